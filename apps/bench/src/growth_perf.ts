import { accessSync, constants } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';

import { Command, InvalidArgumentError } from 'commander';

import { cgroupProcsFile } from './growth/confined_system.js';
import { GrowingStore, type GrowthRecord, type GrowthSetup } from './growth/growing_store.js';
import { withInterruption } from './measure/interruption.js';
import { byteCount, wholeNumber } from './measure/options.js';
import { formatFigure, terminalTable } from './measure/table.js';
import { inTemporaryDirectory } from './measure/temporary.js';

/** Keys are derived from 32-bit integers. */
const KEYS_MAX = 2 ** 32;
const MB = 1e6;

const ROWS: readonly (readonly [title: string, of: (record: GrowthRecord) => number | null])[] = [
  ['putMany, keys per second', (record) => record.puts_per_s],
  ['  engine CPU time per key, µs', (record) => record.put_cpu_us],
  ['  written per key, bytes', (record) => record.put_written_bytes],
  ['  of those at the device', (record) => record.put_disk_bytes],
  ['getMany, random keys per second', (record) => record.gets_per_s],
  ['  engine CPU time per key, µs', (record) => record.get_cpu_us],
  ['Engine memory, MB', (record) => record.anonymous_bytes / MB],
  ['Mapped page cache, MB', (record) => record.mapped_bytes / MB],
  ['Disk usage, MB', (record) => record.disk_bytes / MB],
  ['Restart after kill -9, s', (record) => record.restart_s],
  ['  engine CPU time, s', (record) => record.restart_cpu_s],
];

const PAGING_ROWS: typeof ROWS = [
  ['Major page faults per put', (record) => record.put_paging?.major_faults ?? null],
  ['  read from disk, bytes', (record) => record.put_paging?.read_bytes ?? null],
  ['Major page faults per get', (record) => record.get_paging?.major_faults ?? null],
  ['  read from disk, bytes', (record) => record.get_paging?.read_bytes ?? null],
];

interface Options extends GrowthSetup {
  readonly keys: readonly number[];
  readonly dir: string;
  readonly json?: boolean;
}

export async function main(argv: readonly string[]): Promise<void> {
  const { keys, dir, json, ...setup } = new Command('growth_perf')
    .description('Fills one target with keys, and measures throughput, memory and restart time at each size.')
    .option('--keys <list>', 'comma-separated, ascending numbers of keys', ascendingCounts, [1_000_000, 10_000_000])
    .option('--size <bytes>', 'size of the pool, of which a fifth holds keys and small values (default: as for npm start)', byteCount)
    .option('--value-size <bytes>', 'size of each value; those below 4 KiB are stored in the index', byteCount, 64)
    .option('--dir <dir>', 'directory in which the system is created', tmpdir())
    .option('--cgroup <dir>', 'run the server in this cgroup, and report paging: for an index larger than its memory limit', joinableCgroup)
    .option('--json', 'print one JSON object per size, as soon as it is measured')
    .parse([...argv])
    .opts<Options>();
  const records: GrowthRecord[] = [];
  const grow = async (store: GrowingStore): Promise<void> => {
    try {
      await store.start();
      for (const count of keys) {
        const record = await store.growTo(count);
        records.push(record);
        if (json) process.stdout.write(`${JSON.stringify(record)}\n`);
      }
    } finally {
      await store.stop();
      if (!json && records.length > 0) process.stdout.write(`${growthTable(records)}\n`);
    }
  };
  await withInterruption((signal) => inTemporaryDirectory(resolve(dir), (own) => grow(new GrowingStore(own, setup, signal))));
}

function growthTable(records: readonly GrowthRecord[]): string {
  const table = terminalTable(['Keys', ...records.map(({ keys }) => keys.toLocaleString('en-US'))]);
  const rows = records[0]?.get_paging ? [...ROWS, ...PAGING_ROWS] : ROWS;
  for (const [title, of] of rows) table.push([title, ...records.map((record) => formatFigure(of(record)))]);
  return table.toString();
}

function ascendingCounts(list: string): number[] {
  const counts = list.split(',').map(wholeNumber);
  if (counts.some((count, i) => count <= (counts[i - 1] ?? 0) || count > KEYS_MAX)) {
    throw new InvalidArgumentError(`expected ascending numbers of keys, of at most ${KEYS_MAX}`);
  }
  return counts;
}

function joinableCgroup(dir: string): string {
  try {
    accessSync(cgroupProcsFile(dir), constants.W_OK);
  } catch {
    throw new InvalidArgumentError('expected a cgroup that this user may join: create it below /sys/fs/cgroup, and set its memory limit');
  }
  return resolve(dir);
}
