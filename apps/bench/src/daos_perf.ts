import { Command } from 'commander';
import { daosInit, type Container, type Pool } from '@daos/client';

import { breakDown, breakdownJson, breakdownTable, phasesOf, type BreakdownColumn } from './breakdown/breakdown.js';
import { DaosWorkload } from './daos_workload.js';
import { scaledCount, wholeNumber } from './measure/options.js';
import { ECHO_REFERENCE, measureEcho } from './references/echo_reference.js';
import { measure, type Measured } from './measure/latency.js';
import { parseCommands, type PerfCommand } from './measure/perf_command.js';
import { printFigures, type Figure, ratesOf } from './measure/report.js';

const CLASS_BY_TAG: Readonly<Record<string, string>> = {
  TINY: 'S1',
  LARGE: 'SX',
  R2S: 'RP_2G1',
  R3S: 'RP_3G1',
  R4S: 'RP_4G1',
  EC2P1: 'EC_2P1G1',
  EC2P2: 'EC_2P2G1',
  EC4P2: 'EC_4P2G1',
  EC8P2: 'EC_8P2G1',
};
const CREDITS_MAX = 1024;
const ECHO_SECONDS_MAX = 5;
const ECHO_OPERATIONS_MIN = 20_000;
/** Of the engines, when the agent's folder is not named. */
const SOCKET_DIR = '/var/run/daos_server';

export interface DaosPerfOptions {
  readonly pool: string;
  readonly cont?: string;
  readonly agentDir?: string;
  readonly objects: number;
  readonly dkeys: number;
  readonly akeys: number;
  readonly values: number;
  readonly size: number;
  /** `R`: random order of extents. */
  readonly array?: boolean | string;
  readonly seed?: number;
  readonly class: string;
  readonly credits: number;
  readonly type: string;
  /** Seconds to wait before each command. */
  readonly wait?: number;
  readonly run: string;
  readonly json?: boolean;
  readonly reference: boolean;
  /** Tells where the time goes instead of running commands. */
  readonly breakdown?: boolean;
  readonly socketDir?: string;
}

/** Runs the commands in a container (its own, destroyed afterwards, unless one is named) and returns the figures. */
export async function runDaosPerf(options: DaosPerfOptions): Promise<Figure[]> {
  const commands = parseCommands(options.run, 'UFV');
  return withContainer(options, (pool, label) => runInContainer(pool, label, commands, options));
}

/** Breaks updates and fetches of the run's values down into the parts of their way. */
export async function runBreakdown(options: DaosPerfOptions): Promise<BreakdownColumn[]> {
  const [update, fetch] = parseCommands('U F', 'UF') as [PerfCommand, PerfCommand];
  return withContainer(options, async (pool, label) => {
    const cont = await pool.contOpen(label, { mode: 'rw' });
    try {
      const workload = await workloadOf(cont, options);
      const total = workload.operations(update);
      const runOf = (command: PerfCommand) => (i: number) => workload.run(command, i % total, 0);
      const bytes = `${options.size} B`;
      const works = [
        { name: `update ${bytes}`, op: 'update', run: runOf(update) },
        { name: `fetch ${bytes}`, op: 'fetch', run: runOf(fetch) },
      ] as const;
      const socketDir = options.socketDir ?? options.agentDir ?? process.env['DAOS_AGENT_DRPC_DIR'] ?? SOCKET_DIR;
      return await breakDown(socketDir, works, phasesOf(creditsOf(options)));
    } finally {
      await cont.close();
    }
  });
}

async function withContainer<T>(options: DaosPerfOptions, run: (pool: Pool, label: string) => Promise<T>): Promise<T> {
  if (options.type !== 'daos') throw new Error(`-T ${options.type}: only "daos" is supported`);
  if (options.size < 4) throw new Error(`-s ${options.size}: the value size must be at least 4 bytes`);
  const daos = await daosInit(options.agentDir === undefined ? {} : { agentDir: options.agentDir });
  try {
    const pool = await daos.poolConnect(options.pool);
    const label = options.cont ?? `daos_perf-${process.pid}`;
    if (options.cont === undefined) await pool.contCreate({ label });
    try {
      return await run(pool, label);
    } finally {
      if (options.cont === undefined) await pool.contDestroy(label, { force: true });
    }
  } finally {
    await daos.close();
  }
}

async function runInContainer(pool: Pool, label: string, commands: readonly PerfCommand[], options: DaosPerfOptions): Promise<Figure[]> {
  const inFlight = creditsOf(options);
  const cont = await pool.contOpen(label, { mode: 'rw' });
  try {
    const workload = await workloadOf(cont, options);
    const totals = commands.map((command) => workload.operations(command));
    const count = Math.max(ECHO_OPERATIONS_MIN, ...totals);
    const echo = options.reference ? await measureEcho(options.size, inFlight, count, ECHO_SECONDS_MAX) : undefined;
    const figures: Figure[] = [];
    for (const [i, command] of commands.entries()) {
      if (options.wait) await sleep(options.wait * 1000);
      if (command.verbose) process.stderr.write(`${command.letter}: ${totals[i] ?? 0} operations, ${command.iterations} times\n`);
      const measured = await runCommand(workload, command, inFlight);
      if (command.print) figures.push(figureOf(command, options, inFlight, measured, echo));
    }
    return figures;
  } finally {
    await cont.close();
  }
}

function creditsOf({ credits }: DaosPerfOptions): number {
  return credits <= 0 ? 1 : Math.min(credits, CREDITS_MAX);
}

function workloadOf(cont: Container, options: DaosPerfOptions): Promise<DaosWorkload> {
  const array = options.array === undefined || options.array === false ? undefined : options.array === 'R' ? 'random' : 'sequential';
  const shape = { ...options, array, seed: options.seed ?? 0 } as const;
  return DaosWorkload.create(cont, CLASS_BY_TAG[options.class] ?? options.class, shape);
}

async function runCommand(workload: DaosWorkload, command: PerfCommand, inFlight: number): Promise<Measured> {
  const total = workload.operations(command);
  return measure(total * command.iterations, inFlight, (i) => workload.run(command, i % total, Math.floor(i / total)));
}

function figureOf(
  command: PerfCommand,
  options: DaosPerfOptions,
  inFlight: number,
  measured: Measured,
  echo: Measured | undefined,
): Figure {
  const verb = { U: 'update', F: 'fetch', V: 'verify' }[command.letter] ?? command.letter;
  const bytes = command.size ?? options.size - (command.offset ?? 0);
  return {
    name: `daos_perf ${verb} ${bytes} B ${options.array ? 'array' : 'single value'}, ${inFlight} in flight`,
    ...ratesOf(measured, bytes),
    ...(echo ? { reference: ECHO_REFERENCE, referenceOpsPerSecond: echo.operations / echo.seconds } : {}),
  };
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export function daosPerfProgram(): Command {
  return new Command('daos_perf')
    .description('Measures the object layer through the network: updates, fetches, verification.')
    .option('-P, --pool <pool>', 'pool, by label or UUID', 'tank')
    .option('-u, --pool-uuid <pool>', 'alias of --pool')
    .option('-X, --cont <container>', 'existing container; default: a new one, destroyed afterwards')
    .option('--agent-dir <dir>', 'directory of the agent socket')
    .option('-o, --objects <n>', 'objects', wholeNumber, 1)
    .option('-d, --dkeys <n>', 'dkeys per object', wholeNumber, 256)
    .option('-a, --akeys <n>', 'akeys per dkey', wholeNumber, 16)
    .option('-n, --values <n>', 'values or extents per akey', wholeNumber, 16)
    .option('-s, --size <bytes>', 'size of a value', scaledCount, 64)
    .option('-A, --array [order]', 'array values; R: their extents in random order')
    .option('-G, --seed <n>', 'seed of the random order', scaledCount, 0)
    .option('-c, --class <class>', 'TINY (S1), LARGE (SX), or a class name', 'LARGE')
    .option('-C, --credits <n>', 'operations in flight, up to 1024; 0: synchronous', scaledCount, 16)
    .option('-T, --type <type>', 'daos (echo needs the echo classes, which do not exist yet)', 'daos')
    .option('-w, --wait <seconds>', 'pause before each command', scaledCount, 0)
    .option(
      '-R, --run <commands>',
      'U update, F fetch, V verify; parameters after ";": p print, v verbose, i=N iterations, k new keys each, ' +
        'O= D= a= n= fewer objects, dkeys, akeys, values, o= s= part of an array value',
      'U;p F;p',
    )
    .option('--breakdown', 'break down update and fetch latency, with 1 and with -C operations in flight; engines must be on this host')
    .option('--socket-dir <dir>', "with --breakdown: directory of the engine sockets, if different from the agent's")
    .option('--no-reference', 'do not measure the TCP echo')
    .option('--json', 'print one JSON object per result');
}

/** The program: parses arguments, runs, prints. */
export async function main(argv: readonly string[]): Promise<void> {
  const { poolUuid, ...options } = daosPerfProgram()
    .parse([...argv])
    .opts<DaosPerfOptions & { poolUuid?: string }>();
  const run = { ...options, pool: poolUuid ?? options.pool };
  if (options.breakdown === true) {
    const columns = await runBreakdown(run);
    process.stdout.write(
      options.json === true ? columns.map((column) => `${breakdownJson(column)}\n`).join('') : `${breakdownTable(columns)}\n`,
    );
    return;
  }
  const figures = await runDaosPerf(run);
  printFigures(figures, options.json === true);
}
