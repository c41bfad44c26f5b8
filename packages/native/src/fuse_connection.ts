import { closeSync, constants, openSync } from 'node:fs';

import { getLogger } from '@daos/gurt';

import { addon } from './addon.js';
import { mountTable, visibleAt } from './mount_table.js';

const CONNECTIONS = '/sys/fs/fuse/connections';
/** Standard input is a pipe from this process, descriptor 3 the connection's abort file, and SIGUSR1 the parent-death signal. */
const GUARD_SCRIPT = 'abort() { echo 1 >&3; exit; }; trap abort USR1; read -r _; abort';

/**
 * The kernel's side of a FUSE mount, and a guard process that aborts it when this process dies.
 *
 * The kernel ends a connection when its device is closed. But a notification can wait, uninterruptibly, for a page whose READ a killed
 * process will never reply to. That thread keeps the descriptor table, so the device stays open and every caller hangs. For the same reason
 * neither a pipe nor a pidfd reports the death; the parent-death signal does, as it follows the thread that started the guard.
 *
 * Nothing here calls stat(2) on the mount: this thread would have to serve that request.
 */
export class FuseConnection {
  private readonly device: string | undefined;
  private guard: { readonly pid: number; readonly pipe: number } | undefined;

  /** `directory`: the canonical path on which the calling thread has just mounted. */
  constructor(private readonly directory: string) {
    try {
      this.device = visibleAt(mountTable(), directory)?.device;
      if (this.device === undefined) throw new Error('it is not in /proc/self/mountinfo');
      this.guard = startGuard(this.device);
    } catch (error) {
      getLogger('dfuse').warn(
        `cannot guard the mount at ${directory}: ${(error as Error).message}. If this process is killed, its callers may hang until ` +
          `root runs umount -f. To avoid that: mount -t fusectl none ${CONNECTIONS}`,
      );
    }
  }

  /** The path that unmounts it. Undefined after a lazy unmount, or under another mount: its path would then unmount something else. */
  mountPoint(): string | undefined {
    if (this.device === undefined) return this.directory;
    const table = mountTable();
    return table.find((entry) => entry.device === this.device && visibleAt(table, entry.directory) === entry)?.directory;
  }

  /** Aborts the connection, which releases blocked notifications, and ends the guard. */
  abort(): void {
    if (this.guard) addon().fuseGuardStop(this.guard.pid, this.guard.pipe);
    this.guard = undefined;
  }
}

function startGuard(device: string): { pid: number; pipe: number } {
  // a connection is named by its device number, as the kernel encodes it
  const [major = 0, minor = 0] = device.split(':').map(Number);
  const abort = openAbortFile(`${major * 2 ** 20 + minor}/abort`);
  try {
    return addon().fuseGuardStart(GUARD_SCRIPT, abort);
  } finally {
    closeSync(abort);
  }
}

function openAbortFile(name: string): number {
  try {
    return openSync(`${CONNECTIONS}/${name}`, constants.O_WRONLY);
  } catch (error) {
    if (process.getuid?.() !== 0) throw error;
    return addon().fuseOpenControl(name);
  }
}
