import type { IodType, Epoch, IodChecksums, Recx } from '@daos/common';

import { EMPTY } from '../layout/bytes.js';
import type { KeyFlavours } from '../types.js';
import { ValueRecord } from '../value/value_record.js';
import { PartWriter, partRowBytes, partRows, type CopiedLog, type VosShardPart } from './part.js';

/** What happened to an object or a key at an epoch. Minor epochs order what one transaction has done; 0: nothing of this kind. */
export interface VosMark {
  readonly epoch: Epoch;
  readonly updateMinor: number;
  readonly punchMinor: number;
}

/** One version of a value. */
export interface VosVersion {
  readonly epoch: Epoch;
  readonly minor: number;
  /** Missing: a single value. */
  readonly recx?: Recx;
  /** Bytes of a record, or of the single value; 0: punched. */
  readonly size: number;
  /** Of a part of a single value: see `ShardIod`. */
  readonly wholeSize?: number;
  readonly data: Uint8Array;
  readonly checksums?: IodChecksums;
  /** It is known that the bytes are not what was written. */
  readonly isDamaged?: boolean;
}

/** What a part of a shard says, in its order: heads come before what is below them. */
export type VosHistoryRow =
  | { readonly kind: 'object'; readonly marks: readonly VosMark[] }
  | { readonly kind: 'dkey'; readonly key: Uint8Array; readonly marks: readonly VosMark[] }
  | { readonly kind: 'akey'; readonly key: Uint8Array; readonly type: IodType; readonly marks: readonly VosMark[] }
  | { readonly kind: 'value'; readonly version: VosVersion };

/** Values of so many bytes stand beside the rows. */
const BESIDE_BYTES_MIN = 1024;

/** Reads a part that `vosShardExport` has made. Keys and values are views of it. DER_PROTO for anything else. */
export function vosHistoryRows({ rows, data }: VosShardPart): VosHistoryRow[] {
  const beside = data.values();
  return partRows(rows).map((row): VosHistoryRow => {
    if (row.kind !== 'value') {
      const marks = row.log.entries;
      if (row.kind === 'object') return { kind: 'object', marks };
      return row.kind === 'dkey' ? { kind: 'dkey', key: row.key, marks } : { kind: 'akey', key: row.key, type: row.type, marks };
    }
    const { epoch, minor, size, wholeSize, lo, nr, isExtent, checksums, isCorrupted } = row.record;
    const bytes = row.isBeside ? (beside.next().value ?? EMPTY) : row.record.data;
    const version = { epoch, minor, size, data: bytes, isDamaged: isCorrupted, ...(checksums && { checksums }) };
    if (isExtent) return { kind: 'value', version: { ...version, recx: { idx: lo, nr } } };
    return { kind: 'value', version: wholeSize === undefined ? version : { ...version, wholeSize } };
  });
}

/** A part for `vosShardImport` that says what the rows say. */
export function vosHistoryPart(flavours: KeyFlavours, rows: readonly VosHistoryRow[]): VosShardPart {
  const writer = new PartWriter();
  const beside: Uint8Array[] = [];
  for (const row of rows) {
    if (row.kind === 'object') writer.object(flavours, 0n, logOf(row.marks));
    else if (row.kind === 'dkey') writer.dkey(row.key, logOf(row.marks));
    else if (row.kind === 'akey') writer.akey(row.key, row.type, logOf(row.marks));
    else {
      const { epoch, minor, size, wholeSize, recx, data, checksums, isDamaged: isCorrupted = false } = row.version;
      const [lo, hi] = recx ? [recx.idx, recx.idx + recx.nr - 1n] : [0n, 0n];
      const isBeside = data.length >= BESIDE_BYTES_MIN;
      if (isBeside) beside.push(data);
      const here = isBeside ? EMPTY : data;
      writer.value(
        new ValueRecord(epoch, minor, size, lo, hi, recx !== undefined, -1, checksums, here, isBeside, { isCorrupted, wholeSize }),
        isBeside,
      );
    }
  }
  return { rows: writer.end(), data: beside };
}

/** A part in which damaged values are sound. `repairs` has their bytes, by the position of each in `vosHistoryRows`. */
export function vosPartRepair(part: VosShardPart, repairs: ReadonlyMap<number, Pick<VosVersion, 'data' | 'checksums'>>): VosShardPart {
  const beside = part.data.values();
  const data: Uint8Array[] = [];
  const rows = [...partRowBytes(part.rows)].map(({ row, bytes }, position) => {
    if (row.kind !== 'value') return bytes;
    const before = row.isBeside ? beside.next().value : undefined;
    const repair = repairs.get(position);
    const value = repair?.data ?? before;
    if (value) data.push(value);
    if (!repair) return bytes;
    const { epoch, minor, size, lo, hi, isExtent, wholeSize } = row.record;
    const writer = new PartWriter();
    writer.doubts(row.doubts ?? []);
    writer.value(new ValueRecord(epoch, minor, size, lo, hi, isExtent, -1, repair.checksums, EMPTY, true, { wholeSize }), true);
    return writer.end();
  });
  return { rows: Buffer.concat(rows), data };
}

function logOf(marks: readonly VosMark[]): CopiedLog {
  return { entries: marks.map((mark) => ({ ...mark, owner: 0 })), isCorrupted: false };
}
