import { lmdbIsGivenUp, type LmdbEnv } from '@daos/common';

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

  constructor(private readonly env: LmdbEnv<LmdbStore>) {
    this.store = env.store;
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
