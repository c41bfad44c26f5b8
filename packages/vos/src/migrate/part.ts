import { DaosError, uuidFromBytes, type Epoch, type IodType, type KeyFlavour } from '@daos/common';
import { Slab } from '@daos/gurt';

import type { DtxIdentity } from '../dtx/active_dtx.js';
import { dtxUuidBytes } from '../dtx/dtx_id.js';
import type { IncarnationLog, LogEntry } from '../ilog/incarnation_log.js';
import { EMPTY, ownCopy, viewOf } from '../layout/bytes.js';
import type { KeyFlavours } from '../types.js';
import { ValueRecord } from '../value/value_record.js';

/**
 * Some of what a shard has of an object, on its way to another one: `rows` are heads and values in the order of the index, `data` the
 * bytes of values from the data file, in the order in which `rows` name them.
 */
export interface VosShardPart {
  readonly rows: Uint8Array;
  readonly data: readonly Uint8Array[];
}

/** What the log of a head says, as far as it is copied. */
export interface CopiedLog {
  readonly entries: readonly LogEntry[];
  readonly isCorrupted: boolean;
}

export interface Doubted {
  /** Transactions in doubt. What the row has at the epoch of one counts only if that commits. */
  readonly doubts?: readonly DtxIdentity[];
}

export interface ObjectRow extends Doubted {
  readonly kind: 'object';
  readonly flavours: KeyFlavours;
  /** Highest epoch of a modification; 0: it is newer than what is copied. */
  readonly maxWrite: Epoch;
  readonly log: CopiedLog;
}

export interface DkeyRow extends Doubted {
  readonly kind: 'dkey';
  readonly key: Uint8Array;
  readonly log: CopiedLog;
}

export interface AkeyRow extends Doubted {
  readonly kind: 'akey';
  readonly key: Uint8Array;
  readonly type: IodType;
  readonly log: CopiedLog;
}

export interface ValueRow extends Doubted {
  readonly kind: 'value';
  /** With its data, unless that `isBeside`. */
  readonly record: ValueRecord;
  readonly isBeside: boolean;
}

/** Heads come before what is below them. */
export type PartRow = ObjectRow | DkeyRow | AkeyRow | ValueRow;

const Tag = { OBJECT: 1, DKEY: 2, AKEY: 3, VALUE: 4, DOUBT: 5 } as const;
const FLAVOURS: readonly KeyFlavour[] = ['hashed', 'uint64', 'lexical'];
const IS_FLAT = 0x80;
const BYTES_MIN = 256;
/** Most parts of a rebuild are one small object. */
const SLAB = new Slab();
const LOG_ENTRY_BYTES = 12;
/** Without the tag and the bytes of the membership. */
const DOUBT_BYTES = 52;
/** Everything of a row but its log, its key and its value. */
const ROW_BYTES_MAX = 32;

/**
 * Writes the rows of a part. Stored as: object: tag u8 | flavours u8, u8 | highest write u64 | log; dkey: tag u8 | log | key u16,
 * bytes; akey: the same with the type of its values u8 behind the tag; value: tag u8 | data stands beside u8 | bytes u32 | record. A log
 * is: corrupted u8 | entries u32 | for each epoch u64, update minor u16, punch minor u16. A row's doubts precede it, each: tag u8 |
 * uuid (16) | hlc u64 | epoch u64 | map version u32 | membership: flags u32, targets u32, groups u32, length u32, bytes.
 */
export class PartWriter {
  private bytes = SLAB.take(BYTES_MIN);
  private view = viewOf(this.bytes);
  private length = 0;

  get size(): number {
    return this.length;
  }

  object({ dkey, akey, isFlat = false }: KeyFlavours, maxWrite: Epoch, log: CopiedLog): void {
    this.begin(Tag.OBJECT, log, 0);
    this.u8(FLAVOURS.indexOf(dkey) | (isFlat ? IS_FLAT : 0));
    this.u8(FLAVOURS.indexOf(akey));
    this.view.setBigUint64(this.length, maxWrite);
    this.length += 8;
    this.log(log);
  }

  dkey(key: Uint8Array, log: CopiedLog): void {
    this.begin(Tag.DKEY, log, key.length);
    this.log(log);
    this.key(key);
  }

  akey(key: Uint8Array, type: IodType, log: CopiedLog): void {
    this.begin(Tag.AKEY, log, key.length);
    this.u8(type);
    this.log(log);
    this.key(key);
  }

  /** `record` has its data, or none and `isBeside`. */
  value(record: ValueRecord, isBeside: boolean): void {
    const bytes = record.encodedBytes;
    this.reserve(ROW_BYTES_MAX + bytes);
    this.u8(Tag.VALUE);
    this.u8(Number(isBeside));
    this.view.setUint32(this.length, bytes);
    this.length = record.encode(this.bytes, this.view, this.length + 4);
  }

  /** Of the row that is written next. */
  doubts(doubts: readonly DtxIdentity[]): void {
    for (const { id, epoch, version, membership } of doubts) {
      const { flags, targetCount, groupCount, bytes } = membership;
      this.reserve(1 + DOUBT_BYTES + bytes.length);
      this.u8(Tag.DOUBT);
      const { view, length: at } = this;
      this.bytes.set(dtxUuidBytes(id.uuid), at);
      view.setBigUint64(at + 16, id.hlc);
      view.setBigUint64(at + 24, epoch);
      [version, flags, targetCount, groupCount, bytes.length].forEach((word, i) => view.setUint32(at + 32 + 4 * i, word));
      this.bytes.set(bytes, at + DOUBT_BYTES);
      this.length += DOUBT_BYTES + bytes.length;
    }
  }

  end(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  private begin(tag: number, { entries }: CopiedLog, keyBytes: number): void {
    this.reserve(ROW_BYTES_MAX + keyBytes + LOG_ENTRY_BYTES * entries.length);
    this.u8(tag);
  }

  private u8(value: number): void {
    this.bytes[this.length++] = value;
  }

  private key(key: Uint8Array): void {
    this.view.setUint16(this.length, key.length);
    this.bytes.set(key, this.length + 2);
    this.length += 2 + key.length;
  }

  private log({ entries, isCorrupted }: CopiedLog): void {
    this.u8(Number(isCorrupted));
    this.view.setUint32(this.length, entries.length);
    this.length += 4;
    for (const { epoch, updateMinor, punchMinor } of entries) {
      this.view.setBigUint64(this.length, epoch);
      this.view.setUint16(this.length + 8, updateMinor);
      this.view.setUint16(this.length + 10, punchMinor);
      this.length += LOG_ENTRY_BYTES;
    }
  }

  private reserve(bytes: number): void {
    if (this.length + bytes <= this.bytes.length) return;
    const grown = new Uint8Array(2 * (this.length + bytes));
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
    this.view = viewOf(grown);
  }
}

/** Rows that were exported in one turn: an object row and what follows it. */
export interface PartSlice {
  readonly rows: PartRow[];
  bytes: number;
}

/** Reads what one or several `PartWriter`s have written; keys and values are views of `rows`. DER_PROTO for anything else. */
export function partSlices(rows: Uint8Array): PartSlice[] {
  const reader = new PartReader(rows);
  const slices: PartSlice[] = [];
  let slice: PartSlice | undefined;
  let count = 0;
  try {
    for (; !reader.isAtEnd; count++) {
      const begin = reader.offset;
      const row = reader.row();
      if (!slice || row.kind === 'object') slices.push((slice = { rows: [], bytes: 0 }));
      slice.rows.push(row);
      slice.bytes += reader.offset - begin;
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new DaosError('PROTO', `a migrated shard part is truncated after ${count} rows`, { cause: error });
  }
  return slices;
}

/** The rows of all `partSlices`. */
export function partRows(rows: Uint8Array): PartRow[] {
  return partSlices(rows).flatMap((slice) => slice.rows);
}

/** As `partRows`, each with the bytes that stand for it. */
export function* partRowBytes(rows: Uint8Array): Generator<{ readonly row: PartRow; readonly bytes: Uint8Array }> {
  const reader = new PartReader(rows);
  while (!reader.isAtEnd) {
    const begin = reader.offset;
    const row = reader.row();
    yield { row, bytes: rows.subarray(begin, reader.offset) };
  }
}

class PartReader {
  private readonly view: DataView;
  private at = 0;

  constructor(private readonly bytes: Uint8Array) {
    this.view = viewOf(bytes);
  }

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length;
  }

  get offset(): number {
    return this.at;
  }

  row(): PartRow {
    const tag = this.u8();
    switch (tag) {
      case Tag.OBJECT:
        return this.object();
      case Tag.DKEY: {
        const log = this.log();
        return { kind: 'dkey', log, key: this.key() };
      }
      case Tag.AKEY: {
        const type = this.u8() as IodType;
        const log = this.log();
        return { kind: 'akey', type, log, key: this.key() };
      }
      case Tag.VALUE:
        return this.value();
      case Tag.DOUBT: {
        const doubts = [this.doubt()];
        while (this.bytes[this.at] === Tag.DOUBT) {
          this.at++;
          doubts.push(this.doubt());
        }
        return { ...this.row(), doubts };
      }
      default:
        throw new DaosError('PROTO', `a migrated shard part has a row of unknown kind ${tag}`);
    }
  }

  private doubt(): DtxIdentity {
    const fixed = this.take(DOUBT_BYTES);
    const view = viewOf(fixed);
    const word = (i: number): number => view.getUint32(32 + 4 * i);
    return {
      id: { uuid: uuidFromBytes(fixed.subarray(0, 16)), hlc: view.getBigUint64(16) },
      epoch: view.getBigUint64(24),
      version: word(0),
      membership: { flags: word(1), targetCount: word(2), groupCount: word(3), bytes: ownCopy(this.take(word(4))) },
    };
  }

  private object(): ObjectRow {
    const dkey = this.u8();
    const akey = this.u8();
    const flavours = { dkey: flavourOf(dkey & ~IS_FLAT), akey: flavourOf(akey), ...(dkey & IS_FLAT && { isFlat: true }) };
    const maxWrite = this.view.getBigUint64(this.at);
    this.at += 8;
    return { kind: 'object', flavours, maxWrite, log: this.log() };
  }

  private value(): ValueRow {
    const isBeside = this.u8() !== 0;
    const bytes = this.view.getUint32(this.at);
    this.at += 4;
    return { kind: 'value', record: ValueRecord.decode(this.take(bytes)), isBeside };
  }

  private log(): CopiedLog {
    const isCorrupted = this.u8() !== 0;
    const count = this.view.getUint32(this.at);
    this.at += 4;
    const entries: LogEntry[] = [];
    for (let left = count; left > 0; left--) {
      const { view, at } = this;
      entries.push({ epoch: view.getBigUint64(at), owner: 0, updateMinor: view.getUint16(at + 8), punchMinor: view.getUint16(at + 10) });
      this.at += LOG_ENTRY_BYTES;
    }
    return { entries, isCorrupted };
  }

  private key(): Uint8Array {
    const length = this.view.getUint16(this.at);
    this.at += 2;
    return this.take(length);
  }

  private u8(): number {
    return this.view.getUint8(this.at++);
  }

  private take(length: number): Uint8Array {
    const end = this.at + length;
    if (end > this.bytes.length) throw new RangeError(`${length} bytes at ${this.at} of ${this.bytes.length}`);
    const taken = length === 0 ? EMPTY : this.bytes.subarray(this.at, end);
    this.at = end;
    return taken;
  }
}

function flavourOf(code: number): KeyFlavour {
  const flavour = FLAVOURS[code];
  if (!flavour) throw new DaosError('PROTO', `a migrated shard part has keys of unknown type ${code}`);
  return flavour;
}

/** Of a log what lies in a range; `counts` tells whether entries of a transaction do. */
export function copyLog(log: IncarnationLog, lo: Epoch, hi: Epoch, counts: (owner: number) => boolean): CopiedLog {
  const entries: LogEntry[] = [];
  for (let i = 0; i < log.count; i++) {
    const entry = log.entry(i);
    if (entry.epoch >= lo && entry.epoch <= hi && counts(entry.owner)) entries.push(entry);
  }
  return { entries, isCorrupted: log.isCorrupted };
}
