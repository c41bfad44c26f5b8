import { closeSync, constants } from 'node:fs';

import { DaosError, LmdbEnv, diskError, isNoRoom, lmdbFileState } from '@daos/common';
import { openInPlace } from '@daos/native';
import * as lmdb from 'lmdb';

import { LastingStore } from './lasting_store.js';
import type { UmemEntry } from './umem.js';

/** Address space of the map beyond the usable bytes: copies of pages under modification, free pages. */
const MAP_FACTOR = 3;
const MAP_HEADROOM_BYTES = 256 * 1024 * 1024;
/** What every system's pages divide. */
const MAP_STEP_BYTES = 64 * 1024;

/** A key as it is handed to LMDB: the first `length` bytes. */
export interface StoreKey {
  readonly bytes: Uint8Array;
  readonly length: number;
}

/**
 * A value as the part of a larger array from `start` to `end`. lmdb takes it at the call, so that one object serves for many
 * values: an array for each would be most of what a checkpoint allocates. lmdb does not document this: `lmdb_contract.test.ts` checks it.
 */
export interface StoreSpan extends Uint8Array {
  start: number;
  end: number;
}

/** The two forms of range that `StoreSeek` uses. */
export interface RangeBounds {
  readonly start: StoreKey;
  readonly end: StoreKey;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** The part of lmdb's database that is used here, with our keys. */
export interface LmdbStore {
  /** A shared buffer with its length set: gone with the next call. */
  getBinaryFast(key: StoreKey): Uint8Array | undefined;
  put(key: StoreKey, value: Uint8Array | StoreSpan): unknown;
  remove(key: StoreKey): unknown;
  /** With `append` the key must be the greatest so far, and pages are filled completely. */
  putSync(key: StoreKey, value: Uint8Array, options?: { readonly append: boolean }): boolean;
  removeSync(key: StoreKey): boolean;
  getRange(options: object): Iterable<UmemEntry>;
  /** A page has the size that the system's had when the file was made. */
  getStats(): { treeBranchPageCount: number; treeLeafPageCount: number; overflowPages: number; pageSize: number; entryCount?: number };
  /**
   * Runs `action`'s puts and removals in one transaction on another thread; resolves when they are durable.
   */
  batch(action: () => void): Promise<boolean>;
  transactionSync(action: () => unknown): unknown;
  /** The next read sees the newest transaction. */
  resetReadTxn(): void;
  close(): Promise<void>;
}

/**
 * Opens (or makes) the LMDB file at `path`. DER_DF_INVAL when it is damaged, DER_NOSPACE without room to open it. With `isUnsynced`
 * transactions are done when the kernel has them: the caller flushes the file, and until then it counts for nothing.
 */
export function openLmdb(path: string, usableBytes: number, { isUnsynced = false } = {}): LmdbStore {
  return new LastingStore(openEnv(path, usableBytes, isUnsynced));
}

export function openEnv(path: string, usableBytes: number, isUnsynced = false): LmdbEnv<LmdbStore> {
  const options = {
    keyEncoder: {
      writeKey(key: StoreKey, target: Uint8Array, start: number): number {
        const { bytes, length } = key;
        for (let i = 0; i < length; i++) target[start + i] = bytes[i] as number;
        return start + length;
      },
      // a copy: the `slice` of a Buffer would be a view of lmdb's scratch space
      readKey: (target: Uint8Array, start: number, end: number): Uint8Array => Uint8Array.prototype.slice.call(target, start, end),
    },
    encoding: 'binary' as const,
    mapSize: Math.ceil((usableBytes * MAP_FACTOR + MAP_HEADROOM_BYTES) / MAP_STEP_BYTES) * MAP_STEP_BYTES,
    noSubdir: true,
    // a commit is done when it is durable: checkpoints count on it
    overlappingSync: false,
    noSync: isUnsynced,
    // batches are ours: around them lmdb would keep promises to itself, whose rejection ends the process
    eventTurnBatching: false,
    noMemInit: true,
    maxDbs: 1,
  };
  try {
    if (lmdbFileState(path) === 'other') throw new Error('it is not an LMDB file');
    closeSync(openInPlace(path, constants.O_RDWR | constants.O_CREAT, 0o664));
    return LmdbEnv.open(path, (file) => lmdb.open(file, options) as unknown as LmdbStore);
  } catch (error) {
    if (error instanceof DaosError) throw error;
    if (isNoRoom(error)) throw diskError(error, `the index ${path}`);
    throw new DaosError('DF_INVAL', `cannot open the index ${path}: ${(error as Error).message}`, { cause: error });
  }
}

/** The bytes of the pages that are in use. */
export function usedBytesOf(store: LmdbStore): number {
  const { treeBranchPageCount, treeLeafPageCount, overflowPages, pageSize } = store.getStats();
  return (treeBranchPageCount + treeLeafPageCount + overflowPages) * pageSize;
}
