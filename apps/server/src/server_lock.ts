import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { diskError, isNoRoom } from '@daos/common';
import { Fault } from '@daos/control';
import { identifyProcess, processState, waitForProcessEnd, type ProcessIdentity } from '@daos/gurt';
import { ProcessLock } from '@daos/native';
import { z } from 'zod';

import { directoryIdOf, isCopiedPidFile } from './host/pid_file.js';

const TRIES_MAX = 5;
/** A server that was killed may still be writing its system database, as long as its disk takes. */
const ENDING_WAIT_MS = 120_000;
const identitySchema = z.object({ pid: z.int().positive(), startTicks: z.string(), directory: z.string().optional() });

/**
 * Keeps a second daos_server from running with the same sockets. A file names the holder; that of a server that died counts for nothing.
 * On a full disk the file cannot be written, so the holder also has the kernel's lock on the directory.
 */
export class ServerLock {
  private constructor(
    private readonly path: string,
    private readonly kernelLock: ProcessLock | undefined,
  ) {}

  /**
   * Rejects with a fault that names the other process. One that was killed is waited for until it has ended; `onWait` is told
   * of it.
   */
  static async take(socketDir: string, onWait?: (pid: number) => void): Promise<ServerLock> {
    const path = join(socketDir, 'daos_server.pid');
    for (let attempt = 0; attempt < TRIES_MAX; attempt++) {
      const failure = tryCreate(path);
      if (failure?.code !== 'EEXIST') return ServerLock.lockDirectory(socketDir, path, failure);
      const holder = readHolder(path);
      if (holder && processState(holder) === 'ending') {
        onWait?.(holder.pid);
        await waitForProcessEnd(holder, ENDING_WAIT_MS);
      }
      if (holder && processState(holder) !== 'ended') throw faultAlreadyRunning(socketDir, holder.pid);
      rmSync(path, { force: true });
    }
    throw new Error(`cannot acquire ${path}: other processes keep acquiring it`);
  }

  /** `noRoom`: why the file was not written. */
  private static lockDirectory(socketDir: string, path: string, noRoom: Error | undefined): ServerLock {
    try {
      return new ServerLock(path, ProcessLock.take(socketDir));
    } catch (error) {
      const isHeld = (error as NodeJS.ErrnoException).code === 'EAGAIN';
      // a file system without locks
      if (!isHeld && !noRoom) return new ServerLock(path, undefined);
      rmSync(path, { force: true });
      throw isHeld ? faultAlreadyRunning(socketDir, 'unknown') : diskError(noRoom, path);
    }
  }

  release(): void {
    const holder = readHolder(this.path);
    if (holder?.pid === process.pid) rmSync(this.path, { force: true });
    this.kernelLock?.release();
  }
}

function faultAlreadyRunning(socketDir: string, pid: number | 'unknown'): Fault {
  return new Fault({
    domain: 'server',
    code: 600,
    description: `another daos_server process is already running (pid: ${pid}) with socket_dir ${socketDir}`,
    resolution: 'stop it first, or configure another socket_dir, port and storage',
  });
}

/** Returns the error if the file exists or the disk is full; throws any other. */
function tryCreate(path: string): NodeJS.ErrnoException | undefined {
  try {
    writeFileSync(path, JSON.stringify({ ...identifyProcess(process.pid), directory: directoryIdOf(path) }), { flag: 'wx', mode: 0o644 });
    return undefined;
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    if (failure.code === 'EEXIST' || isNoRoom(failure)) return failure;
    throw error;
  }
}

function readHolder(path: string): ProcessIdentity | undefined {
  try {
    const holder = identitySchema.parse(JSON.parse(readFileSync(path, 'utf8')));
    return isCopiedPidFile(path, holder) ? undefined : holder;
  } catch {
    // Half written by a process that died there, or gone meanwhile.
    return undefined;
  }
}
