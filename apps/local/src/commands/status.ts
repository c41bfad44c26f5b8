import { join } from 'node:path';

import { ControlClient, formatBytes, loadControlConfig, poolQuery, type PoolInfo } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { shellWord } from '@daos/gurt/internal';

import { PROBE_TIMEOUT_MS } from '../clients/probes.js';
import { hasDisks } from '../disks/record.js';
import type { SystemFolder } from '../folder.js';
import { POOL_LABEL } from '../storage/defaults.js';
import { storageReport, type StorageReport } from '../storage/storage_report.js';
import { ask, existingFolder, type DirFlags } from './manage.js';
import type { ServiceStatus } from './service.js';

/** As for `systemctl status`. */
const EXIT_NOT_RUNNING = 3;
const NAME_COLUMNS = 15;

type PoolStatus =
  | { readonly total_bytes: number; readonly free_bytes: number; readonly unavailable_containers?: readonly string[] }
  | { readonly error: string };

/** The output of `--json`. After `connect`, it has no pool and no disks. */
interface Status extends Partial<ServiceStatus>, Partial<StorageReport> {
  readonly directory: string;
  /** Clients are served, perhaps with less redundancy. */
  readonly serves: boolean;
  readonly pool: PoolStatus | undefined;
  readonly problems: NonNullable<PoolInfo['health']>['problems'];
}

/** `daos_local status`. */
export async function runStatus({ dir, json }: DirFlags & { readonly json?: boolean }): Promise<void> {
  const folder = existingFolder(dir);
  const found = await examine(folder);
  const status = { ...found, next: nextCommand(folder, found) };
  if (status.pid === undefined) process.exitCode = EXIT_NOT_RUNNING;
  else if (!status.serves || !status.processes?.every(works) || status.disks?.some(({ state }) => state !== 'ok')) process.exitCode = 1;
  const lines = json
    ? [JSON.stringify(status, null, 2)]
    : rowsOf(folder, status).map(([name, value]) => `${name}: `.padEnd(NAME_COLUMNS) + value);
  process.stdout.write(`${lines.join('\n')}\n`);
}

async function examine(folder: SystemFolder): Promise<Status> {
  const isRunning = (await ask(folder, 'status'))?.state === 'running';
  const [service, queried] = await Promise.all([ask(folder, 'check'), isRunning && folder.exists ? queryPool(folder) : undefined]);
  const info = typeof queried === 'string' ? undefined : queried;
  const pool = typeof queried === 'string' ? { error: queried } : info && poolStatus(info);
  const storage = folder.exists ? await storageReport(folder, info) : undefined;
  const serves =
    isRunning &&
    service?.state === 'running' &&
    service.network_problem === undefined &&
    service.processes.every((each) => works(each) || each.name.startsWith('daos_server')) &&
    !(pool && ('error' in pool || pool.unavailable_containers)) &&
    !storage?.disks.some(({ state }) => state === 'full');
  return { directory: folder.dir, state: 'stopped', serves, ...service, pool, problems: info?.health?.problems ?? [], ...storage };
}

function works({ pid, problem }: ServiceStatus['processes'][number]): boolean {
  return pid !== null && problem === undefined;
}

/** Or why that has failed. */
export async function queryPool(folder: SystemFolder, timeoutMs: number = PROBE_TIMEOUT_MS): Promise<PoolInfo | string> {
  try {
    using client = new ControlClient(await loadControlConfig(folder.controlConfig));
    const parts = ['space', 'rebuild', 'disabled_engines', 'dead_engines'] as const;
    return await poolQuery(client, POOL_LABEL, parts, { timeoutMs, health: true });
  } catch (error) {
    return errorMessage(error);
  }
}

function poolStatus({ tiers, health }: PoolInfo): PoolStatus {
  const data = tiers?.at(-1);
  if (!data) return { error: 'it reports no space' };
  const space = { total_bytes: Number(data.totalBytes), free_bytes: Number(data.freeBytes) };
  const unavailable = (health?.containers ?? []).filter(({ failures }) => failures < 0).map(({ name }) => name);
  return unavailable.length > 0 ? { ...space, unavailable_containers: unavailable } : space;
}

/** The first fault in the order in which they depend on each other. */
function nextCommand(folder: SystemFolder, { pid, disks, next, problems, processes, pool, network_problem }: Status): string | null {
  const full = disks?.find(({ state }) => state === 'full');
  if (full) return fullDiskCommand(full.path);
  // Without a reply from the pool, the report of the disks takes the system for stopped.
  if (next && (pid === undefined || (pool && !('error' in pool)))) return next;
  if (pid === undefined)
    return `daos_local ${folder.exists ? 'start' : 'connect FILE'} --dir ${shellWord(folder.dir)}  # with its usual options`;
  // The pool's advice is meant for clusters: here, servers have no units, and disks have their own commands.
  const advice = hasDisks(folder.dir) ? undefined : problems.find(({ command }) => /^(dmg|daos) /.test(command));
  if (advice) return advice.command.replace(/^dmg /, () => `dmg -o ${shellWord(folder.controlConfig)} `);
  if (pool && 'error' in pool) return `dmg -o ${shellWord(folder.controlConfig)} system query --verbose`;
  const failing = processes?.find((each) => !works(each));
  if (failing?.name === 'daos_agent' && failing.pid !== null && !folder.exists) return 'daos_local status  # on the server';
  if (failing) return `tail ${shellWord(join(folder.logDir, `${failing.name}.out`))}`;
  return network_problem === undefined ? null : 'ip address';
}

export function fullDiskCommand(path: string): string {
  return `df -h ${shellWord(path)}  # then free up space there, or enlarge the disk`;
}

type Row = readonly [name: string, value: string];

function rowsOf(folder: SystemFolder, status: Status): Row[] {
  const { state, pid, pool, disks = [], failures_tolerated: failures, problems, addresses, processes = [], network_problem, next } = status;
  const optional = (name: string, value: string | null | undefined | false): Row[] => (value ? [[name, value]] : []);
  const describeProcess = ({ name, pid: own, problem }: (typeof processes)[number]): string =>
    own === null ? `down; see ${folder.logDir}/${name}.out` : `pid ${own}${problem === undefined ? '' : `, not serving: ${problem}`}`;
  return [
    ['state', pid === undefined ? 'stopped' : `${state}, pid ${pid}`],
    ['directory', folder.dir],
    ...optional(`pool ${POOL_LABEL}`, pool && describePool(pool)),
    ...disks.map((disk): Row => ['disk', [`${disk.path}: ${disk.state}`, disk.problem, describeSpace(disk)].filter(Boolean).join(', ')]),
    ...optional('redundancy', pool && `disk failures still tolerated: ${failures}`),
    ...Object.entries({ ...addresses, ...(network_problem !== undefined && { network: `down: ${network_problem}` }) }),
    ...processes.map((each): Row => [each.name, describeProcess(each)]),
    ...problems.map(({ text }): Row => ['problem', text]),
    ...optional('next', next),
  ];
}

function describeSpace({ free_bytes: free, total_bytes: total }: Record<'free_bytes' | 'total_bytes', number | null>): string {
  return free === null || total === null ? '' : `${formatBytes(BigInt(free))} of ${formatBytes(BigInt(total))} free`;
}

function describePool(pool: PoolStatus): string {
  if ('error' in pool) return `unavailable: ${pool.error}`;
  const space = `${describeSpace(pool)} in the data tier`;
  return pool.unavailable_containers ? `${space}; unavailable containers: ${pool.unavailable_containers.join(', ')}` : space;
}
