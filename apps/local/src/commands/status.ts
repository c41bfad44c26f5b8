import { join } from 'node:path';

import { formatBytes } from '@daos/control';
import { shellWord } from '@daos/gurt/internal';

import { hasDisks } from '../disks/record.js';
import type { SystemFolder } from '../folder.js';
import { startCommand } from '../start_options.js';
import { POOL_LABEL } from '../storage/defaults.js';
import { storageStatus, type PoolStatus, type StorageStatus } from '../storage/storage_status.js';
import { ask, existingFolder, type DirFlags } from './manage.js';
import type { ServiceStatus } from './service.js';

/** As for `systemctl status`. */
const EXIT_NOT_RUNNING = 3;
const NAME_COLUMNS = 15;

/** The output of `--json`. */
export interface Status extends Partial<Omit<ServiceStatus, 'storage'>>, StorageStatus {
  readonly directory: string;
  /** Clients are served, perhaps with less redundancy. */
  readonly serves: boolean;
}

/** `daos_local status`. */
export async function runStatus({ dir, json }: DirFlags & { readonly json?: boolean }): Promise<void> {
  const folder = existingFolder(dir);
  const found = await examine(folder);
  const status = { ...found, next: nextCommand(folder, found) };
  if (status.pid === undefined) process.exitCode = EXIT_NOT_RUNNING;
  else if (!status.serves || status.has_lost_data || !status.processes?.every(works) || status.disks?.some(({ state }) => state !== 'ok'))
    process.exitCode = 1;
  const lines = json
    ? [JSON.stringify(status, null, 2)]
    : rowsOf(folder, status).map(([name, value]) => `${name}: `.padEnd(NAME_COLUMNS) + value);
  process.stdout.write(`${lines.join('\n')}\n`);
}

async function examine(folder: SystemFolder): Promise<Status> {
  const { storage: tested, ...service }: Partial<ServiceStatus> = (await ask(folder, 'check')) ?? {};
  const isRunning = service.state === 'running';
  const storage = tested ?? (await storageStatus(folder, isRunning, service.pid !== undefined));
  const { pool, other_pools: others = {}, disks } = storage;
  const serves =
    isRunning &&
    service.network_problem === undefined &&
    (service.processes ?? []).every((each) => works(each) || each.name.startsWith('daos_server')) &&
    ![pool, ...Object.values(others)].some((each) => each && ('error' in each || each.unavailable_containers)) &&
    !disks?.some(({ state }) => state === 'full');
  return { directory: folder.dir, state: 'stopped', serves, ...service, ...storage };
}

function works({ pid, problem }: ServiceStatus['processes'][number]): boolean {
  return pid !== null && problem === undefined;
}

/** The first fault in the order in which they depend on each other. */
export function nextCommand(folder: SystemFolder, status: Status): string | null {
  const { pid, disks, next, problems, processes, pool, other_pools: others = {}, network_problem } = status;
  const [dir, dmg] = [`--dir ${shellWord(folder.dir)}`, `dmg -o ${shellWord(folder.controlConfig)}`];
  const full = disks?.find(({ state }) => state === 'full');
  if (full) return fullDiskCommand(full.path);
  if (next) return next;
  if (pid === undefined) return folder.exists ? startCommand(folder.dir) : `daos_local connect FILE ${dir}  # with its usual options`;
  if (problems.some(({ command }) => command.startsWith('dmg pool query-targets ')))
    return `daos_local resize SIZE ${dir}  # or delete data`;
  const isOnDisks = hasDisks(folder.dir);
  const isWaiting = isOnDisks && (status.state === 'starting' || disks?.some(({ state }) => state !== 'ok'));
  // The pools' other advice is meant for clusters: here, servers have no units, and disks have their own commands.
  const advised = isOnDisks ? /^(dmg (pool (scrub|reintegrate|rebuild|query)|system accept-rollback)|daos container) / : /^(dmg|daos) /;
  const usable = problems.filter(({ command }) => advised.test(`${command} `));
  const advice = usable.find(({ text }) => !text.startsWith('warning')) ?? usable[0];
  if (advice) return advice.command.replace(/^dmg\b/, () => dmg);
  if (isWaiting) return `daos_local status ${dir}  # again, until the disks have caught up`;
  if ([pool, ...Object.values(others)].some((each) => each && 'error' in each)) return `${dmg} system query --verbose`;
  const failing = processes?.find((each) => !works(each));
  if (failing?.name === 'daos_agent' && failing.pid !== null && !folder.exists) return 'daos_local status  # on the server';
  if (failing) return `tail ${shellWord(join(folder.logDir, `${failing.name}.out`))}`;
  return network_problem === undefined ? null : 'ip address';
}

export function fullDiskCommand(path: string): string {
  return `df -h --output=avail,iavail ${shellWord(path)}  # then free up space or inodes there, or enlarge the disk`;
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
    ...Object.entries(status.other_pools ?? {}).map(([name, other]): Row => [`pool ${name}`, describePool(other)]),
    ...disks.map((disk): Row => [
      'disk',
      [
        `${disk.path}: ${disk.state}`,
        disk.problem,
        disk.successor && `being replaced by ${disk.successor}`,
        describeErrors(disk.errors),
        describeSpace(disk),
      ]
        .filter(Boolean)
        .join(', '),
    ]),
    ...optional('redundancy', pool && `disk failures still tolerated: ${failures}`),
    ...optional('scrub', status.scrub),
    ...Object.entries({ ...addresses, ...(network_problem !== undefined && { network: `down: ${network_problem}` }) }),
    ...processes.map((each): Row => [each.name, describeProcess(each)]),
    ...problems.map(({ text }): Row => ['problem', text]),
    ...processes.flatMap(({ name, warning }) => optional('warning', warning && `${warning}; see ${folder.logDir}/${name}.out`)),
    ...optional('next', next),
  ];
}

function describeErrors(errors: Record<'checksum' | 'repaired' | 'io', number> | undefined): string {
  return errors ? `checksum errors: ${errors.checksum} (${errors.repaired} repaired), I/O errors: ${errors.io}` : '';
}

function describeSpace({ free_bytes: free, total_bytes: total }: Record<'free_bytes' | 'total_bytes', number | null>): string {
  return free === null || total === null ? '' : `${formatBytes(BigInt(free))} of ${formatBytes(BigInt(total))} free`;
}

function describePool(pool: PoolStatus): string {
  if ('error' in pool) return `unavailable: ${pool.error}`;
  const space = `${describeSpace(pool)} in the data tier`;
  return pool.unavailable_containers ? `${space}; unavailable containers: ${pool.unavailable_containers.join(', ')}` : space;
}
