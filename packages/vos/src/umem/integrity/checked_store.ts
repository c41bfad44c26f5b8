import { setTimeout as sleep } from 'node:timers/promises';

import { DaosError, isDaosError } from '@daos/common';

import { EMPTY, compareBytes } from '../../layout/bytes.js';
import { OBJECT_PREFIX_BYTES, levelOf, logicalSpace } from '../levels/level_keys.js';
import type { LmdbStore, RangeBounds, StoreKey, StoreSpan } from '../lmdb_store.js';
import type { UmemEntry } from '../umem.js';
import { CheckedRows, compareKey } from './checked_rows.js';
import { KeyFilter, KeyHash } from './key_filter.js';
import { ROW_CHECKSUM_BYTES, keyChecksum, valueIsIntact } from './row_checksum.js';
import { SealedValues } from './sealed_values.js';

/** Rows on each side of a miss. More than one, because rows that were inserted next to a corrupt key can be out of place as well. */
const MISS_MARGIN_ROWS = 4;
/** A slice of a verification holds the thread for less than a millisecond. */
const SLICE_ROWS = 256;
const SLICE_PAUSE_MS = 2;
/**
 * Without a filter, each lookup that is verified by its neighbors lengthens the next slices by the rows that take about as long. A busy
 * thread runs few slices, and at their usual length it would insert rows faster than the first verification reads them.
 */
const ROWS_PER_VERIFIED_MISS = 16;
const SLICE_ROWS_MAX = 32_768;
/** The filter is rebuilt when it has this many times more keys than the index, since it does not forget removed keys. */
const FILTER_STALE_FACTOR = 8;
const FILTER_STALE_KEYS_MIN = 65_536;
const hash = new KeyHash();

/** Says what is wrong with an intact row, if anything. `mayRepeat` is false if no row before it has the same dkey in another level. */
export type RowCheck = (row: UmemEntry, mayRepeat: boolean) => string | undefined;

/**
 * A store whose rows carry checksums, which its callers do not see. A read returns what was written or fails with DER_CSUM,
 * except that a key which is corrupted while the store is open can read as absent (docs/integrity.md, "Limits").
 *
 * A miss is verified by the rows around it (`CheckedRows`). That costs two seeks, too much for every new key, so a Bloom filter of the
 * stored keys proves most misses without reading the file. A verification of all rows builds the filter. Until the first one has ended,
 * every miss and the position of every write are verified.
 */
export class CheckedStore implements LmdbStore {
  /** Each verification applies it to all rows. */
  rowCheck: RowCheck | undefined;
  /** The first corruption that was found. */
  private damage: DaosError | undefined;
  private onDamage: ((error: DaosError) => void) | undefined;
  private rows: CheckedRows;
  /** Holds every key of the store. */
  private filter: KeyFilter | undefined;
  /** The filters of verifications that are under way. */
  private readonly building: KeyFilter[] = [];
  /** Within one transaction, by key space: writes from `from` to before `to` (undefined: the end) land between rows that were verified. */
  private readonly verifiedGaps = new Map<number | undefined, { readonly from: Uint8Array; readonly to: Uint8Array | undefined }>();
  /** Rows by which the next slices are longer. */
  private owedRows = 0;
  private writing: Promise<unknown> | undefined;
  /** Transactions that were begun. */
  private commits = 0;
  private readonly sealed = new SealedValues();
  private isClosed = false;

  constructor(
    private readonly store: LmdbStore,
    private readonly path: string,
  ) {
    this.rows = this.newRows();
  }

  /** Starts the first verification. `onDamage` gets the first DER_CSUM, now or from within the read that finds it, and DER_NVME_IO if LMDB fails the verification. */
  watch(onDamage: (error: DaosError) => void): void {
    this.onDamage = onDamage;
    // Lookups during the replay of the log are no reason to delay the first requests.
    this.owedRows = 0;
    if (this.damage) onDamage(this.damage);
    else this.verifyInBackground();
  }

  getBinaryFast(key: StoreKey): Uint8Array | undefined {
    if (!this.mayHold(key)) return undefined;
    const found = this.find(key);
    if (!found) this.verifyAbsent(key);
    return found;
  }

  /** False only for a key that is not stored, and for a dkey: in no level. */
  mayHold({ bytes, length }: StoreKey): boolean {
    return this.filter?.mayContain(filterHash(bytes, length)) !== false;
  }

  /** For a dkey in a level above the base: false only if that level has no dkey of the same object. */
  mayHoldObject({ bytes }: StoreKey): boolean {
    return this.filter?.mayContain(objectHash(bytes)) !== false;
  }

  /** As `getBinaryFast`, but a miss is not verified. */
  find(key: StoreKey): Uint8Array | undefined {
    const stored = this.store.getBinaryFast(key);
    if (stored === undefined) return undefined;
    if (!valueIsIntact(keyChecksum(key.bytes, key.length), stored)) throw this.rows.damaged(key.bytes.subarray(0, key.length));
    const length = stored.length - ROW_CHECKSUM_BYTES;
    // lmdb's shared buffer has a length that can be set
    if (!Object.hasOwn(stored, 'length')) return stored.subarray(0, length);
    (stored as { length: number }).length = length;
    return stored;
  }

  /** For a key that is about to be modified. A miss is verified only until all rows have been. */
  holds(key: StoreKey): boolean {
    return this.filter ? this.find(key) !== undefined : this.verifyPosition(key);
  }

  /** Verifies a lookup that has missed, and returns the next key. DER_CSUM. */
  verifyAbsent(key: StoreKey, marginRows = MISS_MARGIN_ROWS): Uint8Array | undefined {
    if (!this.filter) this.owedRows += ROWS_PER_VERIFIED_MISS;
    return this.rows.verifyAbsent(key, marginRows);
  }

  /** As `verifyAbsent`, within a transaction. Writes come in key order, so a run of new keys needs one verification. */
  verifyGap(key: StoreKey): void {
    const gap = this.verifiedGaps.get(key.bytes[0]);
    if (gap && compareKey(gap.from, key) <= 0 && (!gap.to || compareKey(gap.to, key) > 0)) return;
    this.verifiedGaps.set(key.bytes[0], { to: this.verifyAbsent(key, 1), from: key.bytes.slice(0, key.length) });
  }

  getRange(options: object): Iterable<UmemEntry> {
    const bounds = options as RangeBounds;
    return { [Symbol.iterator]: () => this.rows.scan(bounds.start, bounds.end, bounds.reverse === true, bounds.limit ?? Infinity) };
  }

  put(key: StoreKey, value: Uint8Array | StoreSpan): unknown {
    return this.store.put(key, 'start' in value ? this.seal(key, value, value.start, value.end) : this.seal(key, value, 0, value.length));
  }

  putSync(key: StoreKey, value: Uint8Array): boolean {
    const { buffer, start, end } = this.seal(key, value, 0, value.length);
    const isPut = this.store.putSync(key, new Uint8Array(buffer, start, end - start));
    this.sealed.clear();
    return isPut;
  }

  /** The lookup makes sure that a removal which misses is not misdirected: that would resurrect the row. */
  remove(key: StoreKey): unknown {
    const isStored = this.filter ? this.getBinaryFast(key) !== undefined : this.verifyPosition(key);
    return isStored && this.store.remove(key);
  }

  removeSync(key: StoreKey): boolean {
    this.verifyPosition(key);
    return this.store.removeSync(key);
  }

  /** One batch at a time, in which no key is both put and removed. DER_CSUM once the store is known to be corrupt. */
  async batch(action: () => void): Promise<boolean> {
    if (this.damage) throw this.damage;
    this.verifiedGaps.clear();
    this.commits++;
    this.sealed.clear();
    let failure: { readonly error: unknown } | undefined;
    const writing = this.store.batch(() => {
      try {
        action();
      } catch (error) {
        // lmdb commits what was queued before, and that commit has to be awaited
        failure = { error };
      }
    });
    this.writing = writing;
    const isDone = await writing.finally(() => (this.writing = undefined));
    if (failure) throw failure.error;
    this.store.resetReadTxn();
    if (this.isFilterStale()) this.verifyInBackground();
    return isDone;
  }

  transactionSync(action: () => unknown): unknown {
    this.verifiedGaps.clear();
    this.commits++;
    try {
      return this.store.transactionSync(action);
    } finally {
      // a range that was used in a write transaction no longer reads from a snapshot
      this.rows = this.newRows();
    }
  }

  getStats(): ReturnType<LmdbStore['getStats']> {
    return this.store.getStats();
  }

  resetReadTxn(): void {
    this.store.resetReadTxn();
  }

  close(): Promise<void> {
    this.isClosed = true;
    return this.store.close();
  }

  /** Verifies all rows, one slice per step, and renews the filter. Yields the rows of each slice. DER_CSUM, DER_NO_HDL after `close`. */
  async *verify(): AsyncGenerator<number> {
    // the scan would not see the keys of a batch in flight, and the new filter has not received them
    while (this.writing) await this.writing.catch(() => undefined);
    this.checkOpen();
    this.store.resetReadTxn();
    const { entryCount, commits } = this;
    const filter = new KeyFilter(entryCount);
    let total = 0;
    this.building.push(filter);
    try {
      for (let last: Uint8Array | undefined; ;) {
        this.checkOpen();
        const start = last && { bytes: Uint8Array.of(...last, 0), length: last.length + 1 };
        const limit = this.nextSliceRows();
        let count = 0;
        for (const row of this.rows.scan(start, undefined, false, limit)) {
          const { key } = row;
          if (last && compareBytes(last, key) >= 0) throw this.rows.damaged(key, 'is out of order');
          const isFirst = addKey(filter, key, key.length);
          const fault = this.rowCheck?.(row, !isFirst);
          if (fault !== undefined) throw this.rows.damaged(key, fault);
          last = key;
          count++;
        }
        total += count;
        if (count < limit && commits === this.commits && total < entryCount) {
          throw this.rows.damaged(last ?? EMPTY, `is the last of ${total} that can be read, of ${entryCount}`);
        }
        if (count < limit) this.filter = filter;
        yield count;
        if (count < limit) return;
      }
    } finally {
      this.building.splice(this.building.indexOf(filter), 1);
    }
  }

  private verifyInBackground(): void {
    const run = async (): Promise<void> => {
      for await (const count of this.verify()) if (count >= SLICE_ROWS) await sleep(SLICE_PAUSE_MS, undefined, { ref: false });
    };
    run().catch((error: unknown) => {
      if (this.isClosed || isDaosError(error, 'CSUM')) return;
      this.onDamage?.(new DaosError('NVME_IO', `cannot read the index ${this.path}: ${String(error)}`, { cause: error }));
    });
  }

  private get entryCount(): number {
    return this.store.getStats().entryCount ?? 0;
  }

  private isFilterStale(): boolean {
    const count = this.filter?.count ?? 0;
    return count > FILTER_STALE_KEYS_MIN && this.building.length === 0 && count > FILTER_STALE_FACTOR * this.entryCount;
  }

  /** Prepares the write of a row. The result is lent until the next call. */
  private seal(key: StoreKey, value: Uint8Array, start: number, end: number): StoreSpan {
    if (this.filter) addKey(this.filter, key.bytes, key.length);
    else this.verifyPosition(key);
    for (const filter of this.building) addKey(filter, key.bytes, key.length);
    return this.sealed.add(keyChecksum(key.bytes, key.length), value, start, end);
  }

  /** Whether the key is stored. */
  private verifyPosition(key: StoreKey): boolean {
    if (this.store.getBinaryFast(key) !== undefined) return true;
    this.verifyGap(key);
    return false;
  }

  private nextSliceRows(): number {
    const extra = this.filter ? 0 : Math.min(this.owedRows, SLICE_ROWS_MAX - SLICE_ROWS);
    this.owedRows -= extra;
    return SLICE_ROWS + extra;
  }

  private newRows(): CheckedRows {
    return new CheckedRows(this.store, this.path, (error) => {
      if (this.damage) return;
      this.damage = error;
      this.onDamage?.(error);
    });
  }

  private checkOpen(): void {
    if (this.isClosed) throw new DaosError('NO_HDL', `the index ${this.path} is closed`);
  }
}

/** A dkey has the same hash in all levels: one probe covers them, and a move leaves no stale entry. */
function filterHash(bytes: Uint8Array, length: number): KeyHash {
  return hash.of(logicalSpace(bytes[0] as number), bytes, length);
}

/** Stands for all dkeys that one object has in one level. */
function objectHash(bytes: Uint8Array): KeyHash {
  return hash.of(bytes[0] as number, bytes, OBJECT_PREFIX_BYTES);
}

/** As `KeyFilter.add`. */
function addKey(filter: KeyFilter, bytes: Uint8Array, length: number): boolean {
  if (levelOf(bytes) > 0) filter.add(objectHash(bytes));
  return filter.add(filterHash(bytes, length));
}
