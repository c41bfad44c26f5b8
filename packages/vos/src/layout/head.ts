import { IodType, type Epoch } from '@daos/common';
import { Slab } from '@daos/gurt';

import { ValueRecord, isSoleSingle } from '../value/value_record.js';
import { EMPTY, copyBytes, getU48, setU48, viewOf } from './bytes.js';
import { IncarnationLog } from '../ilog/incarnation_log.js';
import { readLog, type SegmentSource } from './log_segments.js';

/**
 * Heads are the index records of objects, dkeys and akeys, kept decoded in memory and written back when a
 * batch ends. `indexKey` is where it stands in the index; `key` are the real key bytes, compared on every
 * hit.
 */
export abstract class Head {
  /** Set while a change waits to be written to the index. */
  isDirty = false;
  /** Set while the cache holds it; a changed head is always there. */
  isCached = false;
  /** Set when a lookup has found it in a `KeyCache`. */
  isReused = false;

  constructor(
    /** Number of the parent: container, object or dkey. */
    readonly parent: number,
    readonly key: Uint8Array,
    readonly hash: number,
    readonly indexKey: Uint8Array,
    /** What the level below is filed under. Unique in the pool, never reused. */
    readonly no: number,
    public log = new IncarnationLog(),
  ) {}

  /** The record as it is stored, when the head has it so. */
  get storedRow(): Uint8Array | undefined {
    return undefined;
  }

  abstract get encodedBytes(): number;
  abstract encode(into: Uint8Array, view: DataView): void;
}

/** An object, a dkey or an akey, with the heads above it. */
export interface KeyPath {
  readonly object: ObjectHead;
  readonly dkey?: DkeyHead | undefined;
  readonly akey?: AkeyHead | undefined;
}

export interface AkeyPath extends KeyPath {
  readonly dkey: DkeyHead;
  readonly akey: AkeyHead;
}

export function lastOf({ object, dkey, akey }: KeyPath): Head {
  return akey ?? dkey ?? object;
}

/**
 * Stored as: no u48 | highest write epoch u64 | log entries u32 | log | epoch of the last synchronization u64 | used bytes f64 | stored
 * bytes f64. Releases before 0.5.0 ignore the last two, and end the row behind the log or the epoch: what is missing is 0.
 * The highest committed epoch u64 follows only if it is not the highest write epoch; releases before 0.7.0 ignore it.
 * So they do a last byte, 1, which is there for `hasDkeyTallies`.
 */
const OBJECT_FIXED_BYTES = 18;
/** Where the highest epoch of a stored object's modifications stands. */
export const OBJECT_MAX_WRITE_AT = 6;
export const OBJECT_LOG_COUNT_AT = 14;
const SYNC_BYTES = 8;
const TALLY_BYTES = 16;
const COMMITTED_BYTES = 8;

export class ObjectHead extends Head {
  /** Highest epoch of any modification of the object, even of an aborted one. */
  maxWrite: Epoch = 0n;
  /** Highest epoch of a committed one; at most `maxWrite`. */
  maxCommitted: Epoch = 0n;
  /** Transactions at or below it are all decided. */
  sync: Epoch = 0n;
  /** Caches `usageShareOf`; 0 until an update needs it. Not stored. */
  usageShare = 0;
  /** Its `Tally`, which only `Ledger` changes. */
  usedBytes = 0;
  storedBytes = 0;
  /** `DkeyHead.usedBytes` applies. That ends when the object is punched, or when an earlier release changes its use and so rewrites this row. */
  hasDkeyTallies = true;

  static decode(parent: number, key: Uint8Array, hash: number, indexKey: Uint8Array, bytes: Uint8Array, source: SegmentSource): ObjectHead {
    const view = viewOf(bytes);
    const log = readLog(source, bytes, view, OBJECT_FIXED_BYTES, view.getUint32(OBJECT_LOG_COUNT_AT));
    const head = new ObjectHead(parent, key, hash, indexKey, getU48(view, 0), log);
    head.maxWrite = view.getBigUint64(6);
    const end = OBJECT_FIXED_BYTES + head.log.encodedBytes;
    if (bytes.length >= end + SYNC_BYTES) head.sync = view.getBigUint64(end);
    if (bytes.length >= end + SYNC_BYTES + TALLY_BYTES) {
      head.usedBytes = view.getFloat64(end + SYNC_BYTES);
      head.storedBytes = view.getFloat64(end + SYNC_BYTES + 8);
    }
    const committedAt = end + SYNC_BYTES + TALLY_BYTES;
    head.maxCommitted = bytes.length >= committedAt + COMMITTED_BYTES ? view.getBigUint64(committedAt) : head.maxWrite;
    head.hasDkeyTallies = (bytes.length - committedAt) % COMMITTED_BYTES === 1;
    return head;
  }

  /** Notes a modification. Returns whether that has changed the head. */
  wrote(epoch: Epoch, isCommitted = true): boolean {
    if (epoch <= (isCommitted ? this.maxCommitted : this.maxWrite)) return false;
    if (epoch > this.maxWrite) this.maxWrite = epoch;
    if (isCommitted) this.maxCommitted = epoch;
    return true;
  }

  override get encodedBytes(): number {
    const optionalBytes = (this.maxCommitted < this.maxWrite ? COMMITTED_BYTES : 0) + (this.hasDkeyTallies ? 1 : 0);
    return OBJECT_FIXED_BYTES + this.log.encodedBytes + SYNC_BYTES + TALLY_BYTES + optionalBytes;
  }

  override encode(_into: Uint8Array, view: DataView): void {
    setU48(view, 0, this.no);
    view.setBigUint64(6, this.maxWrite);
    view.setUint32(OBJECT_LOG_COUNT_AT, this.log.countField);
    const end = this.log.encode(view, OBJECT_FIXED_BYTES);
    view.setBigUint64(end, this.sync);
    view.setFloat64(end + SYNC_BYTES, this.usedBytes);
    view.setFloat64(end + SYNC_BYTES + 8, this.storedBytes);
    if (this.maxCommitted < this.maxWrite) view.setBigUint64(end + SYNC_BYTES + TALLY_BYTES, this.maxCommitted);
    if (this.hasDkeyTallies) view.setUint8(this.encodedBytes - 1, 1);
  }
}

/**
 * Reads of a stored dkey or akey without making a head of it: for listings. Stored first: no u48 | key bytes
 * u16 | log entries u32.
 */
export const KeyRecord = {
  FIXED_BYTES: 12,
  no: (view: DataView): number => getU48(view, 0),
  keyBytes: (view: DataView): number => view.getUint16(6),
  logCount: (view: DataView): number => view.getUint32(8),
} as const;

/** Where the log of a stored dkey, and of a stored akey, begins. */
export const DKEY_LOG_AT = KeyRecord.FIXED_BYTES;
export const AKEY_LOG_AT = KeyRecord.FIXED_BYTES + 24;
/** Where the number of values in a stored akey stands. */
export const AKEY_VALUES_AT = 14;
/** Where the highest epoch of a stored akey's values stands. */
export const AKEY_MAX_EPOCH_AT = 20;

export const DKEY_USED_BYTES_MAX = 0xffff;
const DKEY_TALLY_BYTES = 2;

/** Stored as: no u48 | key bytes u16 | log entries u32 | log | key | used bytes u16, if known. Releases before 0.7.0 ignore the last. */
export class DkeyHead extends Head {
  /** Of this key and all below it, so that its punch reads no other row. See `Ledger.usedBytesOf`. */
  usedBytes: number | undefined;
  /** In memory only: index key of an akey that was there when one was looked for last. */
  akeyFound: Uint8Array | undefined;

  static decode(parent: number, key: Uint8Array, hash: number, indexKey: Uint8Array, bytes: Uint8Array, source: SegmentSource): DkeyHead {
    const view = viewOf(bytes);
    const head = new DkeyHead(parent, key, hash, indexKey, KeyRecord.no(view), DkeyHead.logOf(bytes, source, view));
    const end = DKEY_LOG_AT + IncarnationLog.bytesFor(KeyRecord.logCount(view)) + KeyRecord.keyBytes(view);
    if (bytes.length === end + DKEY_TALLY_BYTES) head.usedBytes = view.getUint16(end);
    return head;
  }

  /** The log of a stored dkey. */
  static logOf(bytes: Uint8Array, source: SegmentSource, view = viewOf(bytes)): IncarnationLog {
    return readLog(source, bytes, view, DKEY_LOG_AT, KeyRecord.logCount(view));
  }

  /** The key of a stored dkey. */
  static keyOf(bytes: Uint8Array): Uint8Array {
    const view = viewOf(bytes);
    const at = KeyRecord.FIXED_BYTES + IncarnationLog.bytesFor(KeyRecord.logCount(view));
    return bytes.subarray(at, at + KeyRecord.keyBytes(view));
  }

  override get encodedBytes(): number {
    return KeyRecord.FIXED_BYTES + this.log.encodedBytes + this.key.length + (this.usedBytes === undefined ? 0 : DKEY_TALLY_BYTES);
  }

  override encode(into: Uint8Array, view: DataView): void {
    setU48(view, 0, this.no);
    view.setUint16(6, this.key.length);
    view.setUint32(8, this.log.countField);
    const keyAt = this.log.encode(view, KeyRecord.FIXED_BYTES);
    into.set(this.key, keyAt);
    if (this.usedBytes !== undefined) view.setUint16(keyAt + this.key.length, this.usedBytes);
  }
}

/** Bits of an akey's flags. */
const SPILLED = 1;
const LIVE = 2;
const REMOVALS = 4;
const FLAGS_AT = 13;
const rows = new Slab();
const NO_VALUES: readonly ValueRecord[] = [];

/**
 * An akey with its newest values, so that most reads end here. Single value: `values` is the newest version
 * alone. Array: `values` are all extents until they are spilled to spaces of their own. Stored as: no u48 | key
 * bytes u16 | log entries u32 | kind u8 | flags u8 | values u16 | record size u32 | highest value epoch u64 |
 * width classes u64 | log | key | values.
 */
export class AkeyHead extends Head {
  kind: IodType = IodType.NONE;
  /** Array: extents are not in `values`. Single value: older versions are in the VALUE space. */
  isSpilled = false;
  /** Spilled array: the LIVE and TIME rows are there; arrays stored by version 1 of the layout have none. */
  hasLive = false;
  /** Array: some of its records are removals. */
  hasRemovals = false;
  /** Size of all records of the array that are not holes; 0 while there is none. */
  recordSize = 0;
  /** Highest epoch of any value. */
  maxEpoch: Epoch = 0n;
  /** Width classes of the extents in the VALUE space, one bit each. */
  widthClasses = 0n;
  /** Not stored: first and last index of the spilled extents, once they were asked for. */
  bounds: { readonly lo: bigint; readonly hi: bigint } | undefined;
  private records: readonly ValueRecord[] | undefined = NO_VALUES;
  /**
   * The whole head as it is stored, while all there is to know of its only value stands in it: the next one is written over it.
   * Nothing but the log and the flags changes in a head while it has this.
   */
  private row: Uint8Array = EMPTY;
  /** Where the value begins in it. */
  private valueAt = 0;
  /** The version of the log that it has. */
  private rowVersion = 0;
  private isPacked = false;

  static decode(parent: number, key: Uint8Array, hash: number, indexKey: Uint8Array, bytes: Uint8Array, source: SegmentSource): AkeyHead {
    const view = viewOf(bytes);
    const logCount = KeyRecord.logCount(view);
    const head = new AkeyHead(parent, key, hash, indexKey, KeyRecord.no(view), readLog(source, bytes, view, AKEY_LOG_AT, logCount));
    head.kind = bytes[12] as IodType;
    const flags = bytes[FLAGS_AT] as number;
    head.isSpilled = (flags & SPILLED) !== 0;
    head.hasLive = (flags & LIVE) !== 0;
    head.hasRemovals = (flags & REMOVALS) !== 0;
    head.recordSize = view.getUint32(16);
    head.maxEpoch = view.getBigUint64(AKEY_MAX_EPOCH_AT);
    head.widthClasses = view.getBigUint64(28);
    let at = AKEY_LOG_AT + IncarnationLog.bytesFor(logCount) + KeyRecord.keyBytes(view);
    const count = view.getUint16(AKEY_VALUES_AT);
    if (count === 1 && isSoleSingle(bytes, at)) {
      head.adopt(bytes, at);
      return head;
    }
    const values = new Array<ValueRecord>(count);
    for (let i = 0; i < count; i++) {
      const value = ValueRecord.decode(bytes, at, view);
      at += value.encodedBytes;
      values[i] = value;
    }
    head.values = values;
    return head;
  }

  get values(): readonly ValueRecord[] {
    return (this.records ??= [ValueRecord.decode(this.row, this.valueAt)]);
  }

  set values(values: readonly ValueRecord[]) {
    this.records = values;
    this.row = EMPTY;
    this.isPacked = false;
  }

  /** Takes the head as it was stored. No record is made of its value until somebody asks. */
  private adopt(row: Uint8Array, valueAt: number): void {
    this.isPacked = true;
    this.row = row;
    this.valueAt = valueAt;
    this.rowVersion = this.log.version;
    this.records = undefined;
  }

  /** A single value as the only one: committed, sound, and with its data. */
  keep(record: ValueRecord): void {
    this.records = undefined;
    const view = this.layRow(record.encodedBytes);
    record.encode(this.row, view, this.valueAt);
  }

  /** Makes a row with all but the value. */
  private layRow(valueBytes: number): DataView {
    this.isPacked = true;
    this.valueAt = AKEY_LOG_AT + this.log.encodedBytes + this.key.length;
    this.rowVersion = this.log.version;
    this.row = rows.take(this.valueAt + valueBytes);
    const view = viewOf(this.row);
    this.encodeFields(this.row, view);
    return view;
  }

  override get storedRow(): Uint8Array | undefined {
    const isCurrent = this.isPacked && this.rowVersion === this.log.version && this.row[FLAGS_AT] === this.flags;
    return isCurrent ? this.row : undefined;
  }

  static logOf(bytes: Uint8Array, source: SegmentSource): IncarnationLog {
    const view = viewOf(bytes);
    return readLog(source, bytes, view, AKEY_LOG_AT, KeyRecord.logCount(view));
  }

  /** Undefined when the log is empty or corrupt. */
  static newestLogEpoch(view: DataView): Epoch | undefined {
    return IncarnationLog.newestEpoch(view, AKEY_LOG_AT, KeyRecord.logCount(view));
  }

  static keyOf(bytes: Uint8Array): Uint8Array {
    const view = viewOf(bytes);
    const at = AKEY_LOG_AT + IncarnationLog.bytesFor(KeyRecord.logCount(view));
    return bytes.subarray(at, at + KeyRecord.keyBytes(view));
  }

  override get encodedBytes(): number {
    const fixed = AKEY_LOG_AT + this.log.encodedBytes + this.key.length;
    return fixed + (this.isPacked ? this.row.length - this.valueAt : valuesBytes(this.values));
  }

  override encode(into: Uint8Array, view: DataView): void {
    let at = this.encodeFields(into, view);
    if (this.isPacked) copyBytes(this.row, this.valueAt, this.row.length, into, at);
    else for (const value of this.values) at = value.encode(into, view, at);
  }

  private get flags(): number {
    return (this.isSpilled ? SPILLED : 0) | (this.hasLive ? LIVE : 0) | (this.hasRemovals ? REMOVALS : 0);
  }

  /** All but the values; the result is where they begin. */
  private encodeFields(into: Uint8Array, view: DataView): number {
    setU48(view, 0, this.no);
    view.setUint16(6, this.key.length);
    view.setUint32(8, this.log.countField);
    into[12] = this.kind;
    into[FLAGS_AT] = this.flags;
    view.setUint16(AKEY_VALUES_AT, this.isPacked ? 1 : this.values.length);
    view.setUint32(16, this.recordSize);
    view.setBigUint64(AKEY_MAX_EPOCH_AT, this.maxEpoch);
    view.setBigUint64(28, this.widthClasses);
    const at = this.log.encode(view, AKEY_LOG_AT);
    copyBytes(this.key, 0, this.key.length, into, at);
    return at + this.key.length;
  }
}

export function valuesBytes(values: readonly ValueRecord[]): number {
  let bytes = 0;
  for (const value of values) bytes += value.encodedBytes;
  return bytes;
}
