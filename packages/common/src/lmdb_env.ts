import { closeSync, openSync, renameSync } from 'node:fs';

import { lmdbCheckRoom } from './lmdb_file.js';
import { lmdbLockFile } from './lmdb_lock.js';

/** What LMDB says of an environment that it has given up. */
const GIVEN_UP = 'MDB_PANIC';

/** The part of a store of lmdb that is used here. `env` is what it opened; its `close` alone takes no time. */
export interface LmdbHandle {
  readonly env?: { close(): void };
  close(): Promise<void>;
}

/** Whether an error of LMDB says that its store can only be closed: neither reads nor writes succeed any more. */
export function lmdbIsGivenUp(error: unknown): boolean {
  return String((error as { readonly message?: unknown }).message).includes(GIVEN_UP);
}

/**
 * A file that LMDB has open. When the header of the file cannot be written, LMDB gives the file up until it is opened again: a quota
 * that is used up in that moment is enough. So it is opened again in place. What was committed is there, and nothing else.
 */
export class LmdbEnv<Store extends LmdbHandle> {
  private opened: Store | undefined;

  private constructor(
    private path: string,
    private readonly open: (path: string) => Store,
    private readonly release: () => void,
  ) {
    this.opened = open(path);
  }

  /**
   * Opens the file at `path` with `open`, a call of LMDB, so that neither it nor a later transaction ends the process where there is no
   * room. DER_NOSPACE; what `open` throws.
   */
  static open<Store extends LmdbHandle>(path: string, open: (path: string) => Store): LmdbEnv<Store> {
    lmdbCheckRoom(path);
    // the lock is named after the file
    closeSync(openSync(path, 'a', 0o664));
    const release = lmdbLockFile(path);
    try {
      return new LmdbEnv(path, open, release);
    } catch (error) {
      release();
      throw error;
    }
  }

  /** Another one after `reopen`. Throws what `open` throws, when that has failed. */
  get store(): Store {
    return (this.opened ??= this.open(this.path));
  }

  /** For when a transaction has failed, and none is under way. Its stores, tables and iterators are of no use then. */
  reopen(): void {
    const given = this.opened;
    this.opened = undefined;
    if (given) closeNow(given);
    try {
      this.opened = this.open(this.path);
    } catch {
      // tried again, and told, when the store is asked for
    }
  }

  /** Renames the open file, with its lock file. Throws only if the file keeps its name. The caller flushes the directory. */
  rename(to: string): void {
    const from = this.path;
    renameSync(from, to);
    this.path = to;
    try {
      renameSync(`${from}-lock`, `${to}-lock`);
    } catch {
      // The open file has its lock, and the next open initializes the one that it finds.
    }
  }

  close(): Promise<void> {
    return (this.opened?.close() ?? Promise.resolve()).finally(this.release);
  }
}

/** The promise would be kept in a later turn, and until then the file cannot be opened anew. */
function closeNow(store: LmdbHandle): void {
  store.close().catch(() => undefined);
  try {
    store.env?.close();
  } catch {
    // it is closed
  }
}
