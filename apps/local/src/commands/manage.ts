// The commands that act on a system from another process.
import { existsSync, lstatSync, readFileSync, realpathSync } from 'node:fs';

import { ControlClient, formatBytes, loadControlConfig, poolQuery } from '@daos/control';
import { errorMessage } from '@daos/gurt';

import { Administrator } from '../administrator.js';
import { SystemFolder } from '../folder.js';
import { FolderLock } from '../folder_lock.js';
import { POOL_LABEL } from '../local_system.js';
import type { ServiceStatus } from './service.js';

/** As for `systemctl status`. */
const EXIT_NOT_RUNNING = 3;
const TIMEOUTS_MS = { status: 10_000, stop: 300_000 };

export interface DirFlags {
  readonly dir: string;
}

type PoolStatus =
  | { readonly total_bytes: number; readonly free_bytes: number; readonly unavailable_containers?: readonly string[] }
  | { readonly error: string };

/** `daos_local status`. */
export async function runStatus({ dir, json }: DirFlags & { readonly json?: boolean }): Promise<void> {
  const folder = existingFolder(dir);
  const status = await ask(folder, 'status');
  const pool = status?.state === 'running' && folder.exists ? await poolStatus(folder) : undefined;
  const isServed = !pool || !('error' in pool || pool.unavailable_containers);
  const isWhole = status?.state === 'running' && status.processes.every(({ pid }) => pid !== null) && isServed;
  if (!isWhole) process.exitCode = status ? 1 : EXIT_NOT_RUNNING;
  if (json) return void process.stdout.write(`${JSON.stringify({ directory: folder.dir, state: 'stopped', ...status, pool }, null, 2)}\n`);
  const rows = {
    state: status ? `${status.state}, pid ${status.pid}` : 'stopped',
    directory: folder.dir,
    ...(pool && { [`pool ${POOL_LABEL}`]: describePool(pool) }),
    ...status?.addresses,
    ...Object.fromEntries(
      (status?.processes ?? []).map(({ name, pid }) => [name, pid === null ? `down; see ${folder.logDir}/${name}.out` : `pid ${pid}`]),
    ),
  };
  for (const [name, value] of Object.entries(rows)) process.stdout.write(`${`${name}:`.padEnd(15)}${value}\n`);
}

/** `daos_local stop`. */
export async function runStop({ dir }: DirFlags): Promise<void> {
  const folder = existingFolder(dir);
  const status = await ask(folder, 'stop');
  if (status?.state === 'failed') throw new Error(`the system has stopped, but not cleanly: see the logs in ${folder.logDir}`);
  process.stdout.write(status ? `Stopped the system in ${folder.dir}\n` : `The system in ${folder.dir} is not running\n`);
}

/** `daos_local env`. */
export function runEnv({ dir }: DirFlags): void {
  const folder = existingFolder(dir);
  if (!existsSync(folder.env)) throw new Error(`${folder.env} is missing: start the system, and wait until it is ready`);
  process.stdout.write(readFileSync(folder.env));
}

/** `daos_local resize`. */
export async function runResize(capacity: bigint, { dir }: DirFlags): Promise<void> {
  const { folder } = await runningSystem(dir);
  using admin = await Administrator.connect(folder.controlConfig);
  if (!(await admin.growPool(POOL_LABEL, folder.tierBytesFor(capacity)))) {
    throw new Error(`pool ${POOL_LABEL} can already store more than ${formatBytes(capacity)}, and cannot shrink`);
  }
  process.stdout.write(`Pool ${POOL_LABEL} can store ${formatBytes(capacity)}\n`);
}

export async function runningSystem(dir: string): Promise<{ folder: SystemFolder; status: ServiceStatus }> {
  const folder = existingFolder(dir);
  if (!folder.exists) throw new Error(`${folder.dir} has no storage: run this on the host that runs "daos_local start"`);
  const status = await ask(folder, 'status');
  if (status?.state === 'running') return { folder, status };
  throw new Error(`the system in ${folder.dir} is ${status?.state ?? 'stopped'}: this command needs it to be running`);
}

export function socketDirOf({ runDir }: SystemFolder): string {
  return lstatSync(runDir).isSymbolicLink() ? realpathSync(runDir) : runDir;
}

function existingFolder(dir: string): SystemFolder {
  const folder = new SystemFolder(dir);
  if (folder.exists || existsSync(folder.runDir)) return folder;
  throw new Error(`there is no system in ${folder.dir}: name its directory with --dir`);
}

async function ask(folder: SystemFolder, request: keyof typeof TIMEOUTS_MS): Promise<ServiceStatus | undefined> {
  // The link in a copy can lead to the sockets of the original.
  if (!existsSync(folder.runDir) || folder.isCopy) return undefined;
  const reply = await FolderLock.ask(socketDirOf(folder), request, TIMEOUTS_MS[request]);
  if (reply !== '') return reply === undefined ? undefined : (JSON.parse(reply) as ServiceStatus);
  throw new Error(`the system in ${folder.dir} does not respond: if an earlier release or another program started it, stop it there`);
}

async function poolStatus(folder: SystemFolder): Promise<PoolStatus> {
  try {
    using client = new ControlClient(await loadControlConfig(folder.controlConfig));
    const { tiers, health } = await poolQuery(client, POOL_LABEL, ['space'], { timeoutMs: TIMEOUTS_MS.status, health: true });
    const data = tiers?.at(-1);
    if (!data) return { error: 'it reports no space' };
    const space = { total_bytes: Number(data.totalBytes), free_bytes: Number(data.freeBytes) };
    const unavailable = (health?.containers ?? []).filter(({ failures }) => failures < 0).map(({ name }) => name);
    return unavailable.length > 0 ? { ...space, unavailable_containers: unavailable } : space;
  } catch (error) {
    return { error: errorMessage(error) };
  }
}

function describePool(pool: PoolStatus): string {
  if ('error' in pool) return `unavailable: ${pool.error}`;
  const space = `${formatBytes(BigInt(pool.free_bytes))} of ${formatBytes(BigInt(pool.total_bytes))} free in the data tier`;
  return pool.unavailable_containers ? `${space}; unavailable containers: ${pool.unavailable_containers.join(', ')}` : space;
}
