import { closeSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

import { Fault } from '@daos/control';
import { identifyProcess, processState, waitForProcessEnd, type ProcessIdentity } from '@daos/gurt';
import { z } from 'zod';

const TRIES_MAX = 5;
/** A server that was killed may still be writing its system database, as long as its disk takes. */
const ENDING_WAIT_MS = 120_000;
const identitySchema = z.object({ pid: z.int().positive(), startTicks: z.string() });

/** Keeps a second daos_server from running with the same sockets. The file of a server that died counts for nothing. */
export class ServerLock {
  private constructor(private readonly path: string) {}

  /**
   * Rejects with a fault that names the other process. One that was killed is waited for until it has ended; `onWait` is told
   * of it.
   */
  static async take(socketDir: string, onWait?: (pid: number) => void): Promise<ServerLock> {
    const path = join(socketDir, 'daos_server.pid');
    for (let attempt = 0; attempt < TRIES_MAX; attempt++) {
      if (tryCreate(path)) return new ServerLock(path);
      const holder = readHolder(path);
      if (holder && processState(holder) === 'ending') {
        onWait?.(holder.pid);
        await waitForProcessEnd(holder, ENDING_WAIT_MS);
      }
      if (holder && processState(holder) !== 'ended') {
        throw new Fault({
          domain: 'server',
          code: 600,
          description: `another daos_server process is already running (pid: ${holder.pid}) with socket_dir ${socketDir}`,
          resolution: 'stop it first, or configure another socket_dir, port and storage',
        });
      }
      rmSync(path, { force: true });
    }
    throw new Error(`cannot acquire ${path}: other processes keep acquiring it`);
  }

  release(): void {
    const holder = readHolder(this.path);
    if (holder?.pid === process.pid) rmSync(this.path, { force: true });
  }
}

function tryCreate(path: string): boolean {
  const own = identifyProcess(process.pid);
  try {
    const file = openSync(path, 'wx', 0o644);
    writeSync(file, JSON.stringify(own));
    closeSync(file);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

function readHolder(path: string): ProcessIdentity | undefined {
  try {
    return identitySchema.parse(JSON.parse(readFileSync(path, 'utf8')));
  } catch {
    // Half written by a process that died there, or gone meanwhile.
    return undefined;
  }
}
