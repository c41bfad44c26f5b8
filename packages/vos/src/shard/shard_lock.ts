import { randomBytes } from 'node:crypto';
import { link, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';

import { DaosError, isNoRoom } from '@daos/common';
import { identifyProcess, processState, waitForProcessEnd } from '@daos/gurt';
import { ProcessLock } from '@daos/native';

/** Who has a shard open: one line of JSON in its folder. */
interface Owner {
  readonly pid: number;
  /** When the process started, in ticks since the boot; with the boot's id, no other process has the same. */
  readonly started: string;
  readonly boot: string;
  /** Inode of the folder: a lock in a copy of it holds nothing. */
  readonly inode: string;
  readonly nonce: string;
}

type WriteText = (path: string, text: string) => Promise<void>;

/** So long is waited for an owner that was killed: its disk may be busy with what it wrote last. */
const ENDING_WAIT_MS = 120_000;

/** Takeovers of locks left behind that may be tried: others try the same at the same time. */
const TRIES_MAX = 8;

/** What the kernel says where a file system has no locks, or none on folders. */
const NO_LOCKS = ['ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'ENOLCK', 'EBADF', 'EINVAL'];

/**
 * Keeps other processes out of a shard. Two things do so:
 * 1. a lock of the kernel on the folder, which ends with the process and holds across containers, whose processes do
 *    not see each other's ids. On the folder, since the file below is replaced, and a lock stays with what it was put on;
 * 2. a file that appears whole or not at all and names its owner: for the message, and for file systems without locks.
 *    One whose owner has ended, however it ended, holds nothing and is replaced.
 * Threads of one process do not keep each other out: they know their shards. An owner that was killed is waited for until it
 * has ended. On a full file system the kernel's lock has to do, so that a shard can still be read and destroyed there. Returns
 * what gives the lock back. DER_BUSY, with the owner's process id when that is known.
 */
export async function lockShard(dir: string, path: string, write: WriteText = writeText): Promise<() => Promise<void>> {
  await ownerLeaves(path);
  const lock = await lockFolder(dir, path);
  try {
    const owner = await becomeOwner(dir, path, write);
    return () => unlock(path, owner).finally(() => lock?.release());
  } catch (error) {
    if (lock && isFull(error)) return () => Promise.resolve(lock.release());
    lock?.release();
    throw error;
  }
}

function writeText(path: string, text: string): Promise<void> {
  return writeFile(path, text, { mode: 0o600 });
}

function isFull(error: unknown): boolean {
  return isNoRoom(error) || isNoRoom((error as Error).cause ?? error);
}

/** Undefined: there are no locks here. */
async function lockFolder(dir: string, path: string): Promise<ProcessLock | undefined> {
  try {
    return ProcessLock.take(dir);
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    if (NO_LOCKS.includes(code)) return undefined;
    if (code !== 'EAGAIN') throw new DaosError('IO', `${dir} cannot be locked: ${message}`, { cause: error });
  }
  const owner = await readOwner(path).catch(() => undefined);
  throw new DaosError('BUSY', `${dir} is open in ${owner && owner !== 'damaged' ? `process ${owner.pid}` : 'another process'}`);
}

/** Waits for an owner that is on its way out; for no other one. */
async function ownerLeaves(path: string): Promise<void> {
  const owner = await readOwner(path).catch(() => undefined);
  if (!owner || owner === 'damaged' || owner.boot !== (await bootId())) return;
  const process = { pid: owner.pid, startTicks: owner.started };
  if (processState(process) === 'ending') await waitForProcessEnd(process, ENDING_WAIT_MS);
}

async function becomeOwner(dir: string, path: string, write: WriteText): Promise<Owner> {
  const owner = await self(dir);
  const own = `${path}.${owner.nonce}`;
  try {
    await write(own, `${JSON.stringify(owner)}\n`);
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      if (await isLinked(own, path)) return owner;
      await removeStale(dir, path, owner);
    }
  } finally {
    await rm(own, { force: true });
  }
  throw new DaosError('BUSY', `${dir}: other processes are opening it concurrently`);
}

async function isLinked(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw new DaosError('IO', `cannot create lock ${to}: ${(error as Error).message}`, { cause: error });
  }
}

async function removeStale(dir: string, path: string, { nonce }: Owner): Promise<void> {
  const seen = await readOwner(path);
  if (!seen) return;
  if (seen !== 'damaged') await checkStale(dir, seen);
  const aside = `${path}.${nonce}.old`;
  try {
    await rename(path, aside);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
    throw new DaosError('IO', `cannot remove stale lock ${path}: ${(error as Error).message}`, { cause: error });
  }
  const moved = await readOwner(aside);
  // another process was faster, and this is its lock: give it back
  if (moved && moved !== 'damaged' && (seen === 'damaged' || moved.nonce !== seen.nonce)) await isLinked(aside, path);
  await rm(aside, { force: true });
}

async function checkStale(dir: string, owner: Owner): Promise<void> {
  const { pid, started, boot, inode } = owner;
  if (pid === process.pid || inode !== (await inodeOf(dir)) || boot !== (await bootId())) return;
  if (processState({ pid, startTicks: started }) === 'ended') return;
  throw new DaosError('BUSY', `${dir} is open in process ${pid}`);
}

async function unlock(path: string, { nonce }: Owner): Promise<void> {
  const owner = await readOwner(path);
  if (owner && owner !== 'damaged' && owner.nonce === nonce) await rm(path, { force: true });
}

/**
 * Undefined: there is no lock. `damaged`: a file that nobody who makes locks has left so. DER_IO when it cannot be read,
 * which says nothing about who holds it.
 */
async function readOwner(path: string): Promise<Owner | 'damaged' | undefined> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new DaosError('IO', `the lock ${path} cannot be read: ${(error as Error).message}`, { cause: error });
  }
  return ownerIn(text) ?? 'damaged';
}

function ownerIn(text: string): Owner | undefined {
  let owner: Partial<Owner>;
  try {
    owner = JSON.parse(text) as Partial<Owner>;
  } catch {
    return undefined;
  }
  const { pid, started, boot, inode, nonce } = owner;
  if (typeof pid !== 'number' || typeof started !== 'string' || typeof boot !== 'string') return undefined;
  if (typeof inode !== 'string' || typeof nonce !== 'string') return undefined;
  return { pid, started, boot, inode, nonce };
}

async function self(dir: string): Promise<Owner> {
  const started = identifyProcess(process.pid)?.startTicks;
  return {
    pid: process.pid,
    started: started ?? '',
    boot: await bootId(),
    inode: await inodeOf(dir),
    nonce: randomBytes(8).toString('hex'),
  };
}

async function inodeOf(dir: string): Promise<string> {
  const { dev, ino } = await stat(dir, { bigint: true });
  return `${dev}:${ino}`;
}

async function bootId(): Promise<string> {
  return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => '')).trim();
}
