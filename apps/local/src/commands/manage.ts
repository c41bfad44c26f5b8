// The commands that act on a system from another process.
import { existsSync, lstatSync, readFileSync, realpathSync } from 'node:fs';

import { isDaosError } from '@daos/common';
import { formatBytes } from '@daos/control';

import { Administrator } from '../administrator.js';
import { readRecord } from '../disks/record.js';
import { checkResizable } from '../disks/report.js';
import { inDiskTerms } from '../disks/wording.js';
import { SystemFolder } from '../folder.js';
import { FolderLock } from '../folder_lock.js';
import { POOL_LABEL } from '../local_system.js';
import type { ServiceStatus } from './service.js';

const TIMEOUTS_MS = { status: 10_000, check: 28_000, stop: 300_000 };

export interface DirFlags {
  readonly dir: string;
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
  checkResizable(folder.dir);
  using admin = await Administrator.connect(folder.controlConfig);
  const record = readRecord(folder.dir);
  const hasGrown = await admin.growPool(POOL_LABEL, folder.tierBytesFor(capacity)).catch((cause: unknown) => {
    if (!record || !isDaosError(cause, 'NOSPACE')) throw cause;
    const detail = inDiskTerms(cause.detail, record).replace(/ of (SCM|NVMe)\b/, '');
    throw new Error(`the disks are too small for ${formatBytes(capacity)} (${detail}): choose less, or add or replace a disk`, { cause });
  });
  if (!hasGrown) {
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

export function existingFolder(dir: string): SystemFolder {
  const folder = new SystemFolder(dir);
  if (folder.exists || existsSync(folder.runDir)) return folder;
  throw new Error(`there is no system in ${folder.dir}: name its directory with --dir`);
}

export async function ask(folder: SystemFolder, request: keyof typeof TIMEOUTS_MS): Promise<ServiceStatus | undefined> {
  // The link in a copy can lead to the sockets of the original.
  if (!existsSync(folder.runDir) || folder.isCopy) return undefined;
  const reply = await FolderLock.ask(socketDirOf(folder), request, TIMEOUTS_MS[request]);
  if (reply !== '') return reply === undefined ? undefined : (JSON.parse(reply) as ServiceStatus);
  throw new Error(`the system in ${folder.dir} does not respond: if an earlier release or another program started it, stop it there`);
}
