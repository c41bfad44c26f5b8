import { setTimeout as sleep } from 'node:timers/promises';

import { isDaosError, lmdbError, type DaosError } from '@daos/common';
import { AssertionError } from '@daos/gurt';

import { IndexKey } from '../../layout/index_key.js';
import type { LmdbStore } from '../lmdb_store.js';
import { positionEncode, positionKey, type LogPosition } from '../log/log_position.js';
import type { Overlay } from '../overlay.js';

const SLICE_BYTES_MAX = 1024 * 1024;
/** A transaction writes each page that it changes to another place: where there is little room, few at a time. */
const SLICE_SHRINKS = 8;
const SLICE_ENTRIES_MIN = 16;
/** LMDB tells the reason of a failure later than the failure. */
const REASON_MS = 1000;
/** Copied by each call of the store. */
const key = new IndexKey();

export interface CheckpointOptions {
  /** Path of the store, to find out whether it is full. */
  readonly path: string;
  /** The most entries that the next transaction may have. */
  readonly sliceEntries: () => number;
  /** Called when a transaction has failed so many times in a row: resolves when to try again, else rejects. */
  readonly onFailure: (error: DaosError, times: number) => Promise<void>;
}

/**
 * Writes what an overlay holds to LMDB, in several transactions, and last the place where a replay begins. A transaction that failed has
 * changed nothing.
 */
export async function writeCheckpoint(
  store: LmdbStore,
  frozen: Overlay,
  position: LogPosition,
  { path, sliceEntries, onFailure }: CheckpointOptions,
): Promise<void> {
  const entries = frozen.sorted();
  let entriesMax = Infinity;
  const withRetries = async <T>(write: () => Promise<T>): Promise<T> => {
    for (let times = 1; ; times++) {
      try {
        return await write();
      } catch (error) {
        await onFailure(await failureOf(error, path), times);
        entriesMax = Math.max(SLICE_ENTRIES_MIN, Math.floor(Math.min(entriesMax, sliceEntries()) / SLICE_SHRINKS));
      }
    }
  };
  for (let at = 0; at < entries.length;)
    at = await withRetries(() => writeSlice(store, frozen, entries, at, Math.min(entriesMax, sliceEntries())));
  await withRetries(() => store.batch(() => store.put(positionKey(), positionEncode(position))));
}

/** Writes what the log holds to LMDB, without the position. No request waits for this thread yet, so only bytes limit a transaction. */
export async function writeReplayed(store: LmdbStore, replayed: Overlay): Promise<void> {
  const entries = replayed.sorted();
  try {
    for (let at = 0; at < entries.length;) at = await writeSlice(store, replayed, entries, at, Infinity);
  } catch (error) {
    throw await reasonOf(error);
  }
}

/** Runs a step of a merge of levels, with the retries of a checkpoint. A full disk only postpones it, and the result is then undefined. */
export async function mergeLevels<T>(
  step: (sliceRows: number) => Promise<T>,
  { path, sliceEntries, onFailure }: CheckpointOptions,
): Promise<T | undefined> {
  for (let times = 1; ; times++) {
    try {
      return await step(sliceEntries());
    } catch (error) {
      const failure = await failureOf(error, path);
      if (isDaosError(failure, 'NOSPACE')) return undefined;
      await onFailure(failure, times);
    }
  }
}

/** Writes the entries from `from` on to LMDB, as many as a slice takes, in a durable transaction; the result is where the next one begins. */
async function writeSlice(store: LmdbStore, frozen: Overlay, entries: Int32Array, from: number, sliceEntries: number): Promise<number> {
  const end = Math.min(entries.length, from + sliceEntries);
  let at = from;
  await store.batch(() => {
    for (let bytes = 0; at < end && bytes < SLICE_BYTES_MAX; at++) {
      const entry = entries[at] as number;
      frozen.readKey(entry, key);
      const value = frozen.spanOf(entry);
      if (value) store.put(key, value);
      else store.remove(key);
      bytes += key.length + (value ? value.end - value.start : 0);
    }
  });
  return at;
}

/** Throws a failed assertion, which is no error of LMDB and must not be retried. */
async function failureOf(error: unknown, path: string): Promise<DaosError> {
  if (error instanceof AssertionError) throw error;
  return lmdbError(await reasonOf(error), `the index ${path}`, path);
}

/** The reason is a promise of its own: rejected without anybody who looks at it, it would end the process. */
async function reasonOf(error: unknown): Promise<unknown> {
  const { commitError } = error as { readonly commitError?: Promise<never> };
  if (!commitError) return error;
  const reason = commitError.catch((cause: unknown) => cause);
  return Promise.race([reason, sleep(REASON_MS, error, { ref: false })]);
}
