import { tmpdir, userInfo } from 'node:os';

import { daosInit, type Pool } from '@daos/client';
import { ErasureCode, PoolProp, setGaloisKernel } from '@daos/common';
import { ControlClient, loadControlConfig, poolCreate, poolDestroy, poolExclude, tierBytesOfShare } from '@daos/control';
import { POOL_LABEL } from '@daos/local-app';
import { galoisMultiply } from '@daos/native';
import { Command } from 'commander';

import { DaosWorkload } from './daos_workload.js';
import { measureInTurns, referenceRound } from './measure/in_turns.js';
import { LatencyRecorder, measure } from './measure/latency.js';
import { parseCommands, type PerfCommand } from './measure/perf_command.js';
import { printFigures, type Figure, ratesOf } from './measure/report.js';
import { wholeNumber } from './measure/options.js';
import { withTemporarySystem } from './measure/temporary.js';

const POOL = 'ec_perf';
const ENGINES = 5;
const LOST = 2;
const CODED = 'EC_4P1GX';
const REPLICATED = 'RP_2GX';
/** For comparison only. */
const OTHERS = ['RP_3GX', 'SX'];
const POOL_SHARE = 0.9;
/** Excluded engines are not replaced: what they had is computed at each read. */
const SELF_HEAL_EXCLUDE = 1n;
const MIB = 2 ** 20;
/** One value of whole stripes below each dkey, as in files; they are written again and again. */
const DKEYS = 32;
/** Of a cell, as containers have it unless they say otherwise. */
const CELL_BYTES = 128 * 1024;
const DATA_CELLS = 4;
/** V8 compiles programs while they run: the first thousands of calls, here with small stripes, take several times as long. */
const WARM_UP = { cellBytes: 4096, operations: 1000, credits: 16 };

export interface EcPerfOptions {
  /** Values of 1 MiB that a round writes or reads. */
  readonly values: number;
  readonly rounds: number;
  readonly credits: number;
  /** Folder for the storage of the system. */
  readonly dir: string;
  readonly json?: boolean;
}

/** Time and latencies of one kind of operation, over all rounds. */
interface Total {
  operations: number;
  seconds: number;
  readonly latency: LatencyRecorder;
}

/** Encoding of whole stripes on one core, beside a copy of the same bytes. */
export async function encodingFigure(): Promise<Figure> {
  setGaloisKernel(galoisMultiply);
  const code = new ErasureCode(DATA_CELLS, 1);
  const cells = Array.from({ length: DATA_CELLS }, (_, i) => Buffer.alloc(CELL_BYTES, i + 1));
  const parity = [Buffer.alloc(CELL_BYTES)];
  const from = Buffer.alloc(DATA_CELLS * CELL_BYTES, 'v');
  const to = Buffer.alloc(from.length);
  const encode = (): void => code.encode(cells, parity);
  const { operations, seconds, referenceOpsPerSecond } = await measureInTurns(
    () => referenceRound(1, encode),
    () => referenceRound(1, () => to.set(from)),
  );
  return {
    name: `encoding of ${DATA_CELLS} cells of ${CELL_BYTES} B`,
    opsPerSecond: operations / seconds,
    mbPerSecond: (operations * from.length) / seconds / 1e6,
    p50Us: 0,
    p99Us: 0,
    reference: 'copy in memory',
    ...(referenceOpsPerSecond !== undefined && { referenceOpsPerSecond }),
  };
}

/** Runs all measurements on a system of its own. */
export async function runEcPerf(options: EcPerfOptions): Promise<Figure[]> {
  const figures = [await encodingFigure()];
  await withTemporarySystem(options.dir, { engines: ENGINES, targets: 1 }, async (system) => {
    using admin = new ControlClient(await loadControlConfig(system.controlConfig));
    const daos = await daosInit({ agentDir: system.agentDir });
    try {
      await createPool(admin);
      const pool = await daos.poolConnect(POOL);
      figures.push(...(await measurePool(admin, pool, options)));
      await pool.close();
    } finally {
      await daos.close();
    }
  });
  return figures;
}

async function createPool(admin: ControlClient): Promise<void> {
  // the first pool of the system has most of the storage
  await poolDestroy(admin, POOL_LABEL, { force: true, recursive: true });
  const user = `${userInfo().username}@`;
  const properties = [
    { number: Number(PoolProp.LABEL), value: { $case: 'strval' as const, value: POOL } },
    { number: Number(PoolProp.SELF_HEAL), value: { $case: 'numval' as const, value: SELF_HEAL_EXCLUDE } },
  ];
  const ranks = Array.from({ length: ENGINES }, (_, rank) => rank);
  await poolCreate(admin, { user, userGroup: user, properties, ranks, tierBytes: await tierBytesOfShare(admin, POOL_SHARE) });
}

async function measurePool(admin: ControlClient, pool: Pool, options: EcPerfOptions): Promise<Figure[]> {
  const classes = [CODED, REPLICATED, ...OTHERS];
  const workloads = new Map<string, DaosWorkload>();
  const [update, fetch] = parseCommands('U F', 'UF') as [PerfCommand, PerfCommand];
  for (const name of classes) {
    const small = await workloadOf(pool, name, WARM_UP.cellBytes);
    for (const command of [update, fetch]) {
      const all = small.operations(command);
      await measure(WARM_UP.operations, WARM_UP.credits, (n) => small.run(command, n % all, 0));
    }
    workloads.set(name, await workloadOf(pool, name, CELL_BYTES));
  }
  const run = (names: readonly string[], command: PerfCommand): Promise<Total[]> =>
    inTurns(
      names.map((name) => workloads.get(name) as DaosWorkload),
      command,
      options,
    );
  const [coded, replicated, ...others] = (await run(classes, update)) as [Total, Total, ...Total[]];
  const [healthy] = (await run([CODED], fetch)) as [Total];
  await poolExclude(admin, POOL, { ranks: [LOST] });
  const [degraded] = (await run([CODED], fetch)) as [Total];
  return [
    figureOf(`write of 1 MiB, ${CODED}`, coded, REPLICATED, replicated),
    ...others.map((other, i) => figureOf(`write of 1 MiB, ${OTHERS[i] ?? ''}`, other, REPLICATED, replicated)),
    figureOf(`read of 1 MiB, ${CODED}, one engine of ${ENGINES} lost`, degraded, 'none lost', healthy),
  ];
}

/** Values of two whole stripes in an object of a class, in a container of its own. */
async function workloadOf(pool: Pool, className: string, cellBytes: number): Promise<DaosWorkload> {
  const label = `${className}-${cellBytes}`;
  // a class is refused where more engines may be lost than it makes up for
  await pool.contCreate({ label, props: { rd_lvl: '1', rd_fac: className === 'SX' ? '0' : '1', ec_cell_sz: `${cellBytes}` } });
  const size = 2 * DATA_CELLS * cellBytes;
  const shape = { objects: 1, dkeys: DKEYS, akeys: 1, values: 1, size, array: 'sequential', seed: 0 } as const;
  return DaosWorkload.create(await pool.contOpen(label, { mode: 'rw' }), className, shape);
}

/** Runs a command on all workloads in turns. The first round does not count: there files get their blocks. */
async function inTurns(
  workloads: readonly DaosWorkload[],
  command: PerfCommand,
  { values, rounds, credits }: EcPerfOptions,
): Promise<Total[]> {
  const totals = workloads.map((): Total => ({ operations: 0, seconds: 0, latency: new LatencyRecorder() }));
  for (let round = 0; round <= rounds; round++) {
    for (const [i, workload] of workloads.entries()) {
      const total = totals[i] as Total;
      const all = workload.operations(command);
      const { operations, seconds } = await measure(values, credits, (n) => workload.run(command, n % all, 0), { latency: total.latency });
      if (round === 0) total.latency.reset();
      else {
        total.operations += operations;
        total.seconds += seconds;
      }
    }
  }
  return totals;
}

function figureOf(name: string, total: Total, reference: string, other: Total): Figure {
  return {
    name,
    ...ratesOf(total, MIB),
    reference,
    referenceOpsPerSecond: other.operations / other.seconds,
  };
}

export function ecPerfProgram(): Command {
  return new Command('ec_perf')
    .description(`Compares erasure-coded and replicated objects on a temporary system with ${ENGINES} engines.`)
    .option('-n, --values <n>', 'values of 1 MiB in each round', wholeNumber, DKEYS)
    .option('-r, --rounds <n>', 'number of measured rounds', wholeNumber, 4)
    .option('-C, --credits <n>', 'values in flight', wholeNumber, 8)
    .option('-D, --dir <dir>', "directory for the system's storage", tmpdir())
    .option('--json', 'print one JSON object per result');
}

/** The program: parses arguments, runs, prints. */
export async function main(argv: readonly string[]): Promise<void> {
  const options = ecPerfProgram()
    .parse([...argv])
    .opts<EcPerfOptions>();
  printFigures(await runEcPerf(options), options.json === true);
}
