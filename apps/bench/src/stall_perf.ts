import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit, type Container, type KvObject, type Pool } from '@daos/client';
import { ControlClient, loadControlConfig, systemQuery } from '@daos/control';
import { CONTAINER_LABEL, type LocalSystem, POOL_LABEL } from '@daos/local-app';
import { Command, InvalidArgumentError, Option } from 'commander';

import { terminalTable } from './measure/table.js';
import { withTemporarySystem } from './measure/temporary.js';

const SERVERS = 5;
const CLASSES = ['RP_2GX', 'EC_2P1GX'];
/** Of each class. One object does not span all engines, so it could miss the victim. */
const OBJECTS = 16;
const KEY = 'key';
const VALUE = Buffer.alloc(16_384, 'v');
const PAUSE_MS = 50;
/** Lets the replicas learn the outcome of the first writes. */
const SETTLE_MS = 3000;

/** Each takes the victim's engine away, and returns what must happen before the system can stop. */
const FAULTS: Record<string, (system: LocalSystem, pid: number, server: number) => Promise<() => void>> = {
  kill: (_, pid) => Promise.resolve(signal(pid, 'SIGKILL')),
  pause: (_, pid) => Promise.resolve(signal(pid, 'SIGSTOP', 'SIGCONT')),
  stop: (system, _, server) => system.stopServer(server).then(() => () => undefined),
};

interface StallPerfOptions {
  readonly faults: readonly string[];
  readonly dir: string;
  readonly env: Readonly<Record<string, string>>;
  readonly mixed?: boolean;
  readonly leader?: boolean;
  readonly json?: boolean;
}

/** The longest operations that a fault caused on objects of one class. */
interface Stall {
  readonly fault: string;
  readonly class: string;
  readonly read_seconds: number;
  readonly write_seconds: number;
}

function signal(pid: number, now: NodeJS.Signals, later?: NodeJS.Signals): () => void {
  process.kill(pid, now);
  return () => void (later && process.kill(pid, later));
}

/** Repeats an operation on all objects, through the fault and once more after it. Returns the longest call in seconds. */
async function longestCall(
  objects: readonly KvObject[],
  run: (kv: KvObject) => Promise<unknown>,
  isInjected: () => boolean,
): Promise<number> {
  let longestMs = 0;
  for (let isLast = false; !isLast; await sleep(PAUSE_MS)) {
    isLast = isInjected();
    const startedMs = performance.now();
    await Promise.all(objects.map(run));
    longestMs = Math.max(longestMs, performance.now() - startedMs);
  }
  return Math.round(longestMs / 100) / 10;
}

async function measureOn(cont: Container, fault: string, system: LocalSystem, victim: number): Promise<Stall[]> {
  const create = (name: string): Promise<KvObject[]> => Promise.all(Array.from({ length: OBJECTS }, () => cont.kvCreate({ class: name })));
  const objects = await Promise.all(CLASSES.map(async (name) => ({ name, read: await create(name), written: await create(name) })));
  for (const { read } of objects) await Promise.all(read.map((kv) => kv.put(KEY, VALUE)));
  await sleep(SETTLE_MS);
  let undo: (() => void) | undefined;
  const isInjected = (): boolean => undo !== undefined;
  const stalls = objects.map(async ({ name, read, written }): Promise<Stall> => {
    const [reads, writes] = await Promise.all([
      longestCall(read, (kv) => kv.get(KEY), isInjected),
      longestCall(written, (kv) => kv.put(KEY, VALUE), isInjected),
    ]);
    return { fault, class: name, read_seconds: reads, write_seconds: writes };
  });
  const inject = async (): Promise<void> => {
    const [pid] = system.enginePids(victim);
    await sleep(SETTLE_MS);
    if (pid === undefined) throw new Error(`the engine of server ${victim} is not running`);
    undo = await FAULTS[fault]?.(system, pid, victim);
  };
  try {
    return (await Promise.all([Promise.all(stalls), inject()]))[0];
  } finally {
    undo?.();
  }
}

/** The server whose engine leads the pool, or else the last other one: the first leads the management service of a new system. */
async function victimOf(system: LocalSystem, pool: Pool, isLeader: boolean): Promise<number> {
  using client = new ControlClient(await loadControlConfig(system.controlConfig));
  const [{ leaderRank }, { members }] = await Promise.all([pool.query(), systemQuery(client, {})]);
  const address = members.find(({ rank }) => rank === leaderRank)?.addr;
  return system.folder.readPlan().findLastIndex(({ port }) => address?.endsWith(`:${port}`) === isLeader);
}

async function measureFault(fault: string, { dir: parent, env, mixed, leader = false }: StallPerfOptions): Promise<Stall[]> {
  return withTemporarySystem(parent, { servers: SERVERS, targets: 1, engineEnv: env }, async (system) => {
    await using daos = await daosInit({ agentDir: system.agentDir });
    const pool = await daos.poolConnect(POOL_LABEL);
    if (!mixed) await pool.contDestroy(CONTAINER_LABEL);
    await pool.contCreate({ label: 'stalls', props: { rd_fac: '1', rd_lvl: '1' } });
    return await measureOn(await pool.contOpen('stalls', { mode: 'rw' }), fault, system, await victimOf(system, pool, leader));
  });
}

function withVariable(text: string, env: StallPerfOptions['env']): StallPerfOptions['env'] {
  const [, name, value] = /^(\w+)=(.*)$/.exec(text) ?? [];
  if (name === undefined || value === undefined) throw new InvalidArgumentError('expected NAME=VALUE');
  return { ...env, [name]: value };
}

/** The program: parses arguments, runs, prints. */
export async function main(argv: readonly string[]): Promise<void> {
  const names = Object.keys(FAULTS);
  const options = new Command('stall_perf')
    .description(`Measures how long reads and writes stall when one engine fails, on temporary systems of ${SERVERS} servers.`)
    .addOption(
      new Option('--faults <names...>', 'SIGKILL or SIGSTOP of the engine; orderly stop of its server').choices(names).default(names),
    )
    .option('-D, --dir <dir>', "directory for the systems' storage", tmpdir())
    .option('--env <name=value...>', 'environment of the engines, such as CRT_EVENT_DELAY=1', withVariable, {})
    .option('--mixed', 'keep a container without redundancy in the pool')
    .option('--leader', 'fail the engine that leads the pool service')
    .option('--json', 'print one JSON object per result')
    .parse([...argv])
    .opts<StallPerfOptions>();
  const stalls: Stall[] = [];
  for (const fault of options.faults) stalls.push(...(await measureFault(fault, options)));
  const table = terminalTable(['fault', 'class', 'longest read (s)', 'longest write (s)'], [0, 1]);
  table.push(...stalls.map((stall) => [stall.fault, stall.class, stall.read_seconds, stall.write_seconds]));
  process.stdout.write(`${options.json ? stalls.map((stall) => JSON.stringify(stall)).join('\n') : table.toString()}\n`);
}
