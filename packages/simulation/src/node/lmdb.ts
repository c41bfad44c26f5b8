// The part of the package `lmdb` that DAOS uses, on a simulated disk. A transaction is atomic and durable; pages are only counted.
import type { Inode } from '../disk/inode.js';
import type { SimFileSystem } from './file_system.js';

const ABORT = Symbol('ABORT');
const PAGE_BYTES = 4096;
const NODE_BYTES = 10;
const HEADER_PAGES = 2;
/** How `lmdbFileState` recognizes a file. */
const HEADER = Buffer.from(`${'00'.repeat(24)}dec0efbe`, 'hex');
const keySpace = Buffer.alloc(PAGE_BYTES);

/** The key has a character for each byte, so strings sort as LMDB's keys do. */
interface Row {
  readonly key: string;
  readonly value: Buffer;
}
/** Sorted rows by the name of their table. What was committed never changes, so readers keep their snapshot. */
type Tables = ReadonlyMap<string, readonly Row[]>;
type Value = string | (Uint8Array & { readonly start?: number; readonly end?: number });

interface StoreOptions {
  readonly path?: string;
  readonly encoding?: string;
  readonly keyEncoding?: string;
  readonly keyEncoder?: {
    writeKey(key: unknown, target: Uint8Array, start: number): number;
    readKey(source: Uint8Array, start: number, end: number): unknown;
  };
}

interface RangeOptions {
  readonly start?: unknown;
  readonly end?: unknown;
  readonly reverse?: boolean;
  readonly exclusiveStart?: boolean;
  readonly inclusiveEnd?: boolean;
  readonly limit?: number;
  readonly transaction?: { readonly tables: Tables };
}

export function lmdbModule(files: SimFileSystem): object {
  const open = (first: string | StoreOptions, second: StoreOptions = {}): Store => {
    const options = typeof first === 'string' ? { ...second, path: first } : first;
    const fd = files.open(options.path ?? '', 'a');
    const inode = files.inodeOf(fd);
    if (inode.length === 0) {
      files.allocate(fd, 0, HEADER_PAGES * PAGE_BYTES);
      inode.write(0, HEADER);
      inode.persist(inode.mark());
    }
    return new Store(new Environment(files, fd, inode), '', options);
  };
  return { ABORT, open };
}

class Environment {
  /** The writes of the `batch` that is being collected. */
  queued: (() => void)[] = [];
  /** The tables that the running transaction has changed. */
  private changed: Map<string, Row[]> | undefined;
  private batches: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly files: SimFileSystem,
    private readonly fd: number,
    private readonly inode: Inode,
  ) {}

  get committed(): Tables {
    return (this.inode.attachment as Tables | undefined) ?? new Map();
  }

  rows(table: string): readonly Row[] {
    return this.changed?.get(table) ?? this.committed.get(table) ?? [];
  }

  modify<T>(table: string, change: (rows: Row[]) => T): T {
    const { changed } = this;
    if (!changed) return this.transaction(() => this.modify(table, change));
    const rows = changed.get(table) ?? [...this.rows(table)];
    changed.set(table, rows);
    return change(rows);
  }

  transaction<T>(action: () => T): T {
    if (this.changed) return action();
    const changed = (this.changed = new Map());
    try {
      const result = action();
      if (result !== ABORT) this.commit(changed);
      return result;
    } finally {
      this.changed = undefined;
    }
  }

  /** Batches commit in order. Readers see one, and a crash keeps it, a moment before its promise resolves. */
  batch(action: () => void): Promise<boolean> {
    const writes = (this.queued = [] as (() => void)[]);
    action();
    const commit = (): void => this.transaction(() => writes.forEach((write) => write()));
    const committed = this.batches.then(() => this.files.request(this.fd, 'fsync', () => true, commit));
    this.batches = committed.catch(() => undefined);
    return committed.then(() => this.files.idle()).then(() => true);
  }

  /** The file never shrinks, and has to hold the changed tables beside their former versions: the worst case of copy-on-write. */
  private commit(changed: Tables): void {
    const { inode, committed } = this;
    const bytes = PAGE_BYTES * [...committed.values(), ...changed.values()].reduce((sum, rows) => sum + pagesOf(rows), HEADER_PAGES);
    if (bytes > inode.length) {
      this.files.allocate(this.fd, inode.length, bytes - inode.length);
      inode.truncate(bytes);
      inode.persist(inode.mark());
    }
    inode.attachment = new Map([...committed, ...changed]);
  }
}

class Store {
  constructor(
    private readonly environment: Environment,
    private readonly table: string,
    private readonly options: StoreOptions,
  ) {}

  openDB(table: string, options: StoreOptions): Store {
    return new Store(this.environment, table, options);
  }

  get(key: unknown): unknown {
    const value = this.getBinaryFast(key);
    return value && this.options.encoding === 'string' ? value.toString() : value;
  }

  getBinaryFast(key: unknown): Buffer | undefined {
    const [rows, text] = [this.environment.rows(this.table), this.encodeKey(key)];
    const row = rows[countBefore(rows, text, false)];
    return row?.key === text ? Buffer.from(row.value) : undefined;
  }

  putSync(key: unknown, value: Value): boolean {
    return this.store(this.encodeKey(key), encodeValue(value));
  }

  removeSync(key: unknown): boolean {
    return this.store(this.encodeKey(key), undefined);
  }

  clearSync(): void {
    this.environment.modify(this.table, (rows) => rows.splice(0));
  }

  /** Inside `batch` only. */
  put(key: unknown, value: Value): void {
    this.environment.queued.push(this.store.bind(this, this.encodeKey(key), encodeValue(value)));
  }

  /** Inside `batch` only. */
  remove(key: unknown): void {
    this.environment.queued.push(this.store.bind(this, this.encodeKey(key), undefined));
  }

  batch(action: () => void): Promise<boolean> {
    return this.environment.batch(action);
  }

  transactionSync<T>(action: () => T): T {
    return this.environment.transaction(action);
  }

  useReadTransaction(): object {
    return { tables: this.environment.committed, done: () => undefined };
  }

  /** The options are read whenever an iteration begins. */
  getRange(options: RangeOptions = {}): Iterable<{ key: unknown; value: unknown }> {
    return { [Symbol.iterator]: () => this.iterate(options) };
  }

  getKeys(options: RangeOptions): unknown[] {
    return [...this.getRange(options)].map(({ key }) => key);
  }

  getStats(): object {
    const rows = this.environment.rows(this.table);
    const treeLeafPageCount = pagesOf(rows);
    return { pageSize: PAGE_BYTES, entryCount: rows.length, treeBranchPageCount: 0, treeLeafPageCount, overflowPages: 0 };
  }

  resetReadTxn(): void {
    // Reads always see the last commit.
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private store(key: string, value: Buffer | undefined): boolean {
    return this.environment.modify(this.table, (rows) => {
      const at = countBefore(rows, key, false);
      const exists = rows[at]?.key === key;
      rows.splice(at, exists ? 1 : 0, ...(value ? [{ key, value }] : []));
      return exists || value !== undefined;
    });
  }

  private iterate(options: RangeOptions): Iterator<{ key: unknown; value: unknown }> {
    const { reverse = false, exclusiveStart = false, inclusiveEnd = false, limit = Infinity, transaction } = options;
    const rows = transaction ? (transaction.tables.get(this.table) ?? []) : this.environment.rows(this.table);
    const position = (key: unknown, isAfter: boolean, open: number): number =>
      key === undefined ? open : countBefore(rows, this.encodeKey(key), isAfter !== reverse);
    const start = position(options.start, exclusiveStart, reverse ? rows.length : 0);
    const end = position(options.end, inclusiveEnd, reverse ? 0 : rows.length);
    const count = Math.min(limit, reverse ? start - end : end - start);
    let done = 0;
    return {
      next: () => {
        const row = done < count ? rows[reverse ? start - 1 - done : start + done] : undefined;
        done++;
        return row ? { done: false, value: this.decode(row) } : { done: true, value: undefined };
      },
    };
  }

  private encodeKey(key: unknown): string {
    const { keyEncoder } = this.options;
    if (keyEncoder) return keySpace.toString('latin1', 0, keyEncoder.writeKey(key, keySpace, 0));
    return typeof key === 'string' ? key : Buffer.from(key as Uint8Array).toString('latin1');
  }

  private decode({ key, value }: Row): { key: unknown; value: unknown } {
    const { keyEncoder, keyEncoding, encoding } = this.options;
    const bytes = Buffer.from(key, 'latin1');
    return {
      key: keyEncoder ? keyEncoder.readKey(bytes, 0, bytes.length) : keyEncoding === 'binary' ? bytes : key,
      value: encoding === 'string' ? value.toString() : Buffer.from(value),
    };
  }
}

function pagesOf(rows: readonly Row[]): number {
  return Math.ceil(rows.reduce((sum, { key, value }) => sum + NODE_BYTES + key.length + value.length, 0) / PAGE_BYTES);
}

function encodeValue(value: Value): Buffer {
  return typeof value === 'string' ? Buffer.from(value) : Buffer.from(value.subarray(value.start, value.end));
}

/** The number of rows whose keys are less than `key`, or with `orEqual` not greater. */
function countBefore(rows: readonly Row[], key: string, orEqual: boolean): number {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const other = (rows[middle] as Row).key;
    if (other < key || (orEqual && other === key)) low = middle + 1;
    else high = middle;
  }
  return low;
}
