import { execFileSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { BIO_BLOCK_BYTES, BioFile } from '@daos/bio';
import { RawDevice, kdevFormat, withDevice } from '@daos/bio/internal';
import { daosInit } from '@daos/client';
import { LoopDevice } from '@daos/gurt/testing';
import { POOL_LABEL } from '@daos/local-app';
import { alignedBuffer } from '@daos/native';
import { Command } from 'commander';

import { DaosWorkload } from './daos_workload.js';
import { measure } from './measure/latency.js';
import { parseCommands } from './measure/perf_command.js';
import { printFigures, type Figure, ratesOf } from './measure/report.js';
import { wholeNumber } from './measure/options.js';
import { withSystem, inTemporaryDirectory } from './measure/temporary.js';

const MIB = 2 ** 20;
const DIRECTIONS = ['write', 'read'] as const;

type Direction = (typeof DIRECTIONS)[number];
/** Measures a transfer of each value. */
type Measurer = (name: string, direction: Direction, transfer: (value: number) => Promise<unknown>) => Promise<void>;

interface KdevPerfOptions {
  readonly values: number;
  readonly credits: number;
  readonly dir: string;
  readonly json?: boolean;
}

async function runKdevPerf(options: KdevPerfOptions): Promise<Figure[]> {
  const { values, credits } = options;
  return inTemporaryDirectory(options.dir, async (dir) => {
    let device: LoopDevice | undefined;
    try {
      const { path } = (device = new LoopDevice(join(dir, 'image'), (2 * values + 1024) * MIB, BIO_BLOCK_BYTES));
      // or reads would come from the page cache of the image
      execFileSync('losetup', ['--direct-io=on', path]);
      const fio = { write: fioRate(path, 'write', options), read: fioRate(path, 'read', options) };
      const figures: Figure[] = [];
      const measurer: Measurer = async (name, direction, transfer) => {
        const rates = ratesOf(await measure(values, credits, transfer), MIB);
        figures.push({ name: `${direction} of 1 MiB, ${name}`, ...rates, reference: 'fio', referenceOpsPerSecond: fio[direction] });
      };
      for (const run of [measureBlob, measureEngine]) {
        execFileSync('blkdiscard', ['--force', path], { stdio: 'ignore' });
        await run(dir, path, values, measurer);
      }
      return figures;
    } finally {
      device?.detach();
    }
  });
}

/** Its writes are durable, like ours, with one flush for as many as are in flight. */
function fioRate(path: string, direction: Direction, { values, credits }: KdevPerfOptions): number {
  const job = {
    name: 'kdev',
    filename: path,
    rw: direction,
    bs: MIB,
    size: values * MIB,
    direct: 1,
    ioengine: 'io_uring',
    iodepth: credits,
    fdatasync: credits,
  };
  const args = [...Object.entries(job).map(([name, value]) => `--${name}=${value}`), '--output-format=json'];
  const { jobs } = JSON.parse(execFileSync('fio', args, { encoding: 'utf8' })) as { jobs: [Record<Direction, { iops: number }>] };
  return jobs[0][direction].iops;
}

async function measureBlob(storageDir: string, path: string, values: number, measurer: Measurer): Promise<void> {
  const store = await withDevice(RawDevice.open(path, { isExclusive: true }), (device) =>
    kdevFormat(device, { systemName: 'bench', storageDir }),
  );
  await mkdir(join(store.directory, 'pool'));
  const file = await BioFile.create(join(store.directory, 'pool', 'blob'), values * MIB);
  const buffer = alignedBuffer(MIB, BIO_BLOCK_BYTES).fill(1);
  try {
    await measurer('blob', 'write', (value) => Promise.all([file.write(value * MIB, [buffer]), file.flush()]));
    await measurer('blob', 'read', async (value) => (await file.readLease(value * MIB, MIB)).release());
  } finally {
    await file.close();
  }
}

async function measureEngine(dir: string, path: string, values: number, measurer: Measurer): Promise<void> {
  await withSystem({ dir: join(dir, 'system'), targets: 1, dataTier: () => ({ class: 'kdev', bdev_list: [path] }) }, async (system) => {
    await using daos = await daosInit({ agentDir: system.agentDir });
    const pool = await daos.poolConnect(POOL_LABEL);
    const shape = { objects: 1, dkeys: values, akeys: 1, values: 1, size: MIB, array: 'sequential', seed: 0 } as const;
    const workload = await DaosWorkload.create(await pool.contOpen(await pool.contCreate(), { mode: 'rw' }), 'S1', shape);
    for (const [index, command] of parseCommands('U F', 'UF').entries()) {
      await measurer('client and engine', DIRECTIONS[index] as Direction, async (value) => workload.run(command, value, 0));
    }
  });
}

export async function main(argv: readonly string[]): Promise<void> {
  const options = new Command('kdev_perf')
    .description('Compares class kdev with fio, on a loop device that it creates. Needs root.')
    .option('-n, --values <n>', 'values of 1 MiB that are written and read', wholeNumber, 4096)
    .option('-C, --credits <n>', 'values in flight', wholeNumber, 8)
    .option('-D, --dir <dir>', "directory for the device's image", tmpdir())
    .option('--json', 'print one JSON object per result')
    .parse([...argv])
    .opts<KdevPerfOptions>();
  printFigures(await runKdevPerf(options), options.json === true);
}
