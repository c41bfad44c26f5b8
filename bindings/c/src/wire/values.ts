import { DaosError, type ObjectId, type Recx } from '@daos/common';

import { DAOS_TYPES } from '../api/types/daos_types.js';
import type { Region } from './frame.js';
import { StructView } from './struct.js';

const PAIR_BYTES = 16;

/** 64-bit numbers, one after the other. */
export function wordBytes(words: readonly bigint[]): Buffer {
  const bytes = Buffer.allocUnsafe(8 * words.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let i = 0; i < words.length; i++) view.setBigUint64(8 * i, words[i] as bigint, true);
  return bytes;
}

function pairsOf<T>(bytes: Buffer, make: (first: bigint, second: bigint) => T): T[] {
  const pairs: T[] = [];
  for (let at = 0; at < bytes.length; at += PAIR_BYTES) pairs.push(make(bytes.readBigUInt64LE(at), bytes.readBigUInt64LE(at + 8)));
  return pairs;
}

/** Of `daos_recx_t` or `daos_range_t`. */
export const recxsOf = (bytes: Buffer): Recx[] => pairsOf(bytes, (idx, nr) => ({ idx, nr }));
export const recxBytes = (recxs: readonly Recx[]): Buffer => wordBytes(recxs.flatMap(({ idx, nr }) => [idx, nr]));
export const oidsOf = (bytes: Buffer): ObjectId[] => pairsOf(bytes, (lo, hi) => ({ lo, hi }));
export const oidBytes = (oids: readonly ObjectId[]): Buffer => wordBytes(oids.flatMap(({ lo, hi }) => [lo, hi]));
export const rankBytes = (ranks: readonly number[]): Buffer => Buffer.from(Uint32Array.from(ranks).buffer);

/** Each followed by a zero. */
export function stringBytes(texts: readonly (string | Uint8Array)[]): Buffer {
  return Buffer.concat(texts.flatMap((text) => [Buffer.from(text), Buffer.of(0)]));
}

/** A number of 32 or 64 bits that the caller passes by address. NULL reads as 0, and ignores what is set. */
export class Cell {
  constructor(private readonly region: Region) {}

  get value(): number {
    return Number(this.bigint);
  }

  get bigint(): bigint {
    const { bytes, capacity } = this.region;
    return capacity === 0 ? 0n : capacity === 4 ? BigInt(bytes.readUInt32LE()) : bytes.readBigUInt64LE();
  }

  set(value: number | bigint): void {
    const { bytes, capacity } = this.region;
    if (capacity === 4) bytes.writeUInt32LE(Number(value));
    else if (capacity === 8) bytes.writeBigUInt64LE(BigInt(value));
    this.region.commit();
  }
}

const ANCHOR = DAOS_TYPES.structs.daos_anchor_t;
const [ANCHOR_KEY, ANCHOR_EOF] = [2, 3];
/** Callers only look at `da_type`. The group follows the length, and the position takes the rest. */
const GROUP_AT = ANCHOR.fields.da_flags[1];
const POSITION_AT = GROUP_AT + 2;

/** A `daos_anchor_t`. It holds the whole position, since callers never release one. `da_shard` is its length. The group is stored plus 1. */
export class Anchor {
  private readonly view: StructView<typeof ANCHOR>;

  constructor(private readonly region: Region) {
    this.view = new StructView(ANCHOR, region.isNull ? undefined : region.bytes);
  }

  /** An anchor at the beginning of one redundancy group, which ends with it. */
  static bytesOfGroup(group: number): Buffer {
    const bytes = Buffer.alloc(ANCHOR.size);
    bytes.writeUInt16LE(group + 1, GROUP_AT);
    return bytes;
  }

  get isEof(): boolean {
    return this.view.number('da_type') === ANCHOR_EOF;
  }

  /** As the listings of the client take it. */
  get options(): { anchor: Uint8Array | undefined; group: number | undefined } {
    const [length, part] = [this.view.number('da_shard'), this.view.bytes.readUInt16LE(GROUP_AT)];
    const anchor = length === 0 ? undefined : Buffer.from(this.view.bytes.subarray(POSITION_AT, POSITION_AT + length));
    return { anchor, group: part === 0 ? undefined : part - 1 };
  }

  /** Moves to a position; undefined: to the end. */
  moveTo(position: Uint8Array | undefined): void {
    if (position && POSITION_AT + position.length > ANCHOR.size)
      throw new DaosError('OVERFLOW', `an anchor of ${position.length} bytes is too long`);
    this.view.bytes.fill(0, POSITION_AT).set(position ?? [], POSITION_AT);
    this.view.set({ da_type: position ? ANCHOR_KEY : ANCHOR_EOF, da_shard: position?.length ?? 0 });
    this.region.commit();
  }

  /** As `moveTo`, for an anchor whose earlier content means nothing. */
  resetTo(position: Uint8Array): void {
    this.view.bytes.fill(0);
    this.moveTo(position);
  }
}
