import { dirname } from 'node:path';

import { lmdbIsGivenUp, type LmdbEnv } from '@daos/common';
import { syncFolder } from '@daos/gurt';

import type { LmdbStore, StoreKey, StoreSpan } from './lmdb_store.js';
import type { UmemEntry } from './umem.js';

const ANY_KEY: StoreKey = { bytes: new Uint8Array(1), length: 1 };

/**
 * LMDB, opened again in place when it gives the file up: see `LmdbEnv`. That happens on another thread, in a batch, while there are
 * reads: whichever is the first to hear of it opens the file.
 */
export class LastingStore implements LmdbStore {
  private store: LmdbStore;
  private isWriting = false;
  /** The directory in which the file has a name that may not be durable. */
  private unsyncedDirectory: string | undefined;

  constructor(private env: LmdbEnv<LmdbStore>) {
    this.store = env.store;
  }

  /**
   * Continues on `copy`, which has the same rows and takes the name `path`. Call it between batches. Returns the former environment, for
   * the caller to close. A power loss may bring the former file back until the next batch, which therefore flushes the directory first.
   */
  replace(copy: LmdbEnv<LmdbStore>, path: string): LmdbEnv<LmdbStore> {
    const [former, store] = [this.env, copy.store];
    copy.rename(path);
    [this.env, this.store, this.unsyncedDirectory] = [copy, store, dirname(path)];
    return former;
  }

  getBinaryFast(key: StoreKey): Uint8Array | undefined {
    try {
      return this.store.getBinaryFast(key);
    } catch (error) {
      this.reopenAfter(error);
      return this.store.getBinaryFast(key);
    }
  }

  put(key: StoreKey, value: Uint8Array | StoreSpan): unknown {
    return this.store.put(key, value);
  }

  remove(key: StoreKey): unknown {
    return this.store.remove(key);
  }

  putSync(key: StoreKey, value: Uint8Array, options?: { readonly append: boolean }): boolean {
    return this.store.putSync(key, value, options);
  }

  removeSync(key: StoreKey): boolean {
    return this.store.removeSync(key);
  }

  getRange(options: object): Iterable<UmemEntry> {
    let { store } = this;
    let range = store.getRange(options);
    return {
      [Symbol.iterator]: () => {
        // what can be read now can be until this turn ends
        if (this.isWriting) this.getBinaryFast(ANY_KEY);
        if (this.store !== store) {
          ({ store } = this);
          range = store.getRange(options);
        }
        return range[Symbol.iterator]();
      },
    };
  }

  getStats(): ReturnType<LmdbStore['getStats']> {
    return this.store.getStats();
  }

  async batch(action: () => void): Promise<boolean> {
    if (this.unsyncedDirectory !== undefined) await syncFolder(this.unsyncedDirectory);
    this.unsyncedDirectory = undefined;
    const { store } = this;
    this.isWriting = true;
    try {
      return await store.batch(action);
    } catch (error) {
      if (this.store === store) this.lookAfterFailure();
      throw error;
    } finally {
      this.isWriting = false;
    }
  }

  transactionSync(action: () => unknown): unknown {
    return this.store.transactionSync(action);
  }

  resetReadTxn(): void {
    this.store.resetReadTxn();
  }

  close(): Promise<void> {
    return this.env.close();
  }

  private lookAfterFailure(): void {
    try {
      this.store.resetReadTxn();
      this.store.getStats();
    } catch (error) {
      this.reopenAfter(error);
    }
  }

  private reopenAfter(error: unknown): void {
    if (!lmdbIsGivenUp(error)) throw error;
    this.env.reopen();
    this.store = this.env.store;
  }
}
