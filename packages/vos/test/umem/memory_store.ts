import type { LmdbStore, StoreKey, StoreSpan } from '../../src/umem/lmdb_store.js';
import { compareBytes } from '../../src/layout/bytes.js';
import type { UmemEntry } from '../../src/umem/umem.js';

const PAGE_BYTES = 4096;

/** Bounds of a range as lmdb takes them. */
interface RangeOptions {
  readonly start: StoreKey | undefined;
  readonly end: StoreKey | undefined;
  readonly reverse?: boolean;
  readonly exclusiveStart?: boolean;
  readonly inclusiveEnd?: boolean;
  readonly limit?: number;
}

/**
 * What VOS uses of LMDB, in memory: ordered rows, transactions that are made as a whole or not at all, ranges that see
 * the rows as they were when the iteration began, and values lent until the next look-up. For programs whose subject
 * is what happens above LMDB, at a tenth of what opening a file of its costs. `memory_store.test.ts` compares the two.
 */
export class MemoryStore implements LmdbStore {
  /** In order. Never changed outside of a transaction, which works on a copy. */
  private rows: readonly UmemEntry[] = [];
  private changed: UmemEntry[] | undefined;
  private lent = lendable(PAGE_BYTES);

  constructor(rows: Iterable<UmemEntry> = []) {
    this.rows = [...rows];
  }

  getBinaryFast(key: StoreKey): Uint8Array | undefined {
    const rows = this.changed ?? this.rows;
    const row = rows[placeOf(rows, key)];
    if (!row || compareKey(row.key, key) !== 0) return undefined;
    if (row.value.length > this.lent.byteLength) this.lent = lendable(row.value.length * 2);
    const { lent } = this;
    // what is behind the value is whatever was there before
    lent.set(row.value);
    (lent as { length: number }).length = row.value.length;
    return lent;
  }

  put(key: StoreKey, value: Uint8Array | StoreSpan): boolean {
    return this.putSync(key, 'start' in value ? value.subarray(value.start, value.end) : value);
  }

  remove(key: StoreKey): boolean {
    return this.removeSync(key);
  }

  putSync(key: StoreKey, value: Uint8Array): boolean {
    const rows = this.inTransaction();
    const row = { key: key.bytes.slice(0, key.length), value: Uint8Array.prototype.slice.call(value) };
    const at = placeOf(rows, key);
    const isThere = at < rows.length && compareKey((rows[at] as UmemEntry).key, key) === 0;
    rows.splice(at, isThere ? 1 : 0, row);
    return true;
  }

  removeSync(key: StoreKey): boolean {
    const rows = this.inTransaction();
    const at = placeOf(rows, key);
    if (at === rows.length || compareKey((rows[at] as UmemEntry).key, key) !== 0) return false;
    rows.splice(at, 1);
    return true;
  }

  getRange(options: object): Iterable<UmemEntry> {
    // bounds are read when an iteration begins
    return { [Symbol.iterator]: () => this.iterate(options as RangeOptions) };
  }

  getStats(): ReturnType<LmdbStore['getStats']> {
    let bytes = 0;
    for (const { key, value } of this.rows) bytes += key.length + value.length;
    return {
      treeBranchPageCount: 1,
      treeLeafPageCount: Math.ceil(bytes / PAGE_BYTES),
      overflowPages: 0,
      pageSize: PAGE_BYTES,
      entryCount: this.rows.length,
    };
  }

  batch(action: () => void): Promise<boolean> {
    this.transactionSync(action);
    return Promise.resolve(true);
  }

  transactionSync(action: () => unknown): unknown {
    this.changed = [...this.rows];
    try {
      const result = action();
      this.rows = this.changed;
      return result;
    } finally {
      this.changed = undefined;
    }
  }

  resetReadTxn(): void {
    // every read sees the newest transaction
  }

  /** The rows stay: the next life of the shard opens the same object. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  private inTransaction(): UmemEntry[] {
    if (!this.changed) throw new Error('modifications belong into transactions');
    return this.changed;
  }

  private *iterate({
    start,
    end,
    reverse = false,
    exclusiveStart = false,
    inclusiveEnd = false,
    limit = Infinity,
  }: RangeOptions): Generator<UmemEntry> {
    const rows = this.changed ?? this.rows;
    const [first, last] = reverse ? [end, start] : [start, end];
    const [skipsFirst, takesLast] = reverse ? [!inclusiveEnd, !exclusiveStart] : [exclusiveStart, inclusiveEnd];
    const from = first ? placeOf(rows, first, skipsFirst) : 0;
    const to = last ? placeOf(rows, last, takesLast) : rows.length;
    for (let i = 0; i < Math.min(limit, to - from); i++) yield rows[reverse ? to - 1 - i : from + i] as UmemEntry;
  }
}

/** Place of the first row that is not before the key; `isBehind`: that is behind it. */
function placeOf(rows: readonly UmemEntry[], key: StoreKey, isBehind = false): number {
  let [from, to] = [0, rows.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    const order = compareKey((rows[middle] as UmemEntry).key, key);
    if (order < 0 || (order === 0 && isBehind)) from = middle + 1;
    else to = middle;
  }
  return from;
}

function compareKey(stored: Uint8Array, { bytes, length }: StoreKey): number {
  return compareBytes(stored, bytes.length === length ? bytes : bytes.subarray(0, length));
}

/** Bytes whose `length` can be set, as in lmdb's shared buffer. */
function lendable(bytes: number): Uint8Array {
  return Object.defineProperty(new Uint8Array(bytes), 'length', { value: bytes, writable: true });
}
