import { DaosError, IodType, type Epoch, type Iod, type UnitOid } from '@daos/common';

import type { IodChecksums, KeyFlavours } from '../contract/values.js';
import { copyBytes } from '../layout/bytes.js';
import type { VosUpdate } from '../types.js';
import { Slab } from '../umem/slab.js';

/**
 * A staged update, big endian, behind the row of its transaction: flavours u8 | dkey length u32, dkey | single values u16, each: akey length
 * u32, akey | checksums: length u32, and unless that is 0: type u8, chunk bytes u32, bytes of one u16, bytes | size u32, value.
 */
const FLAVOURS = ['hashed', 'uint64', 'lexical'] as const;
const FLAT = 1 << 4;
const DKEY_AT = 5;
const CHECKSUM_HEAD_BYTES = 7;

/** Updates are staged for some milliseconds, and go in the order in which they came. */
const slab = new Slab();

export function stagedEncode({ flavours, dkey, iods, values, checksums }: VosUpdate): Uint8Array {
  let length = DKEY_AT + dkey.length + 2;
  for (let i = 0; i < iods.length; i++) {
    const sums = checksums?.[i]?.bytes.length ?? 0;
    length += 12 + (iods[i] as Iod).akey.length + (sums > 0 ? CHECKSUM_HEAD_BYTES + sums : 0) + (values[i] as Uint8Array).length;
  }
  const bytes = slab.take(length);
  bytes[0] = FLAVOURS.indexOf(flavours.dkey) | (FLAVOURS.indexOf(flavours.akey) << 2) | (flavours.isFlat ? FLAT : 0);
  let at = put(bytes, 1, dkey);
  setU16(bytes, at, iods.length);
  at += 2;
  for (let i = 0; i < iods.length; i++) {
    at = put(bytes, at, (iods[i] as Iod).akey);
    const sums = checksums?.[i];
    setU32(bytes, at, sums?.bytes.length ?? 0);
    at += 4;
    if (sums && sums.bytes.length > 0) {
      bytes[at] = sums.type;
      setU32(bytes, at + 1, sums.chunkBytes);
      setU16(bytes, at + 5, sums.length);
      copyBytes(sums.bytes, 0, sums.bytes.length, bytes, at + CHECKSUM_HEAD_BYTES);
      at += CHECKSUM_HEAD_BYTES + sums.bytes.length;
    }
    at = put(bytes, at, values[i] as Uint8Array);
  }
  return bytes;
}

/** The update with views of `bytes`. DER_IO when they are none. */
export function stagedDecode(bytes: Uint8Array, oid: UnitOid, epoch: Epoch): VosUpdate {
  try {
    return decode(bytes, oid, epoch);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new DaosError('IO', 'a staged update is damaged: it is truncated', { cause: error });
  }
}

/** The dkey that a staged update is below. */
export function stagedDkey(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(DKEY_AT, DKEY_AT + getU32(bytes, 1));
}

function decode(bytes: Uint8Array, oid: UnitOid, epoch: Epoch): VosUpdate {
  let at = 1;
  const take = (): Uint8Array => {
    const from = at + 4;
    at = from + getU32(bytes, at);
    if (at > bytes.length) throw new RangeError(`${at} of ${bytes.length} bytes`);
    return bytes.subarray(from, at);
  };
  const dkey = take();
  const count = getU16(bytes, at);
  at += 2;
  const iods: Iod[] = [];
  const values: Uint8Array[] = [];
  const checksums: (IodChecksums | undefined)[] = [];
  let hasChecksums = false;
  for (let i = 0; i < count; i++) {
    const akey = take();
    const sums = getU32(bytes, at);
    at += 4;
    if (sums > 0) {
      hasChecksums = true;
      const from = at + CHECKSUM_HEAD_BYTES;
      checksums.push({
        type: bytes[at] as number,
        chunkBytes: getU32(bytes, at + 1),
        length: getU16(bytes, at + 5),
        bytes: bytes.subarray(from, from + sums),
      });
      at = from + sums;
    } else checksums.push(undefined);
    const value = take();
    iods.push({ akey, type: IodType.SINGLE, size: value.length, recxs: [] });
    values.push(value);
  }
  const flavours = flavoursOf(bytes[0] as number);
  // no spread: the runtime would take each of these objects for one of a new kind, and search it for every property
  return hasChecksums
    ? { oid, flavours, epoch, flags: 0, dkey, iods, values, checksums }
    : { oid, flavours, epoch, flags: 0, dkey, iods, values };
}

/** One object for each: whoever looks at them many times finds them alike. */
const known = new Map<number, KeyFlavours>();

function flavoursOf(bits: number): KeyFlavours {
  let flavours = known.get(bits);
  if (flavours) return flavours;
  const [dkey, akey] = [FLAVOURS[bits & 3], FLAVOURS[(bits >> 2) & 3]];
  if (!dkey || !akey) throw new DaosError('IO', `a staged update is damaged: invalid key types ${bits}`);
  flavours = (bits & FLAT) === 0 ? { dkey, akey } : { dkey, akey, isFlat: true };
  known.set(bits, flavours);
  return flavours;
}

/** Length and bytes; the result is where the next thing begins. */
function put(into: Uint8Array, at: number, bytes: Uint8Array): number {
  setU32(into, at, bytes.length);
  copyBytes(bytes, 0, bytes.length, into, at + 4);
  return at + 4 + bytes.length;
}

// A DataView for each update would cost more than all that is done with it.

function setU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8;
  bytes[at + 1] = value;
}

function setU32(bytes: Uint8Array, at: number, value: number): void {
  setU16(bytes, at, value >>> 16);
  setU16(bytes, at + 2, value & 0xffff);
}

function getU16(bytes: Uint8Array, at: number): number {
  if (at + 2 > bytes.length) throw new RangeError(`${at + 2} of ${bytes.length} bytes`);
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}

function getU32(bytes: Uint8Array, at: number): number {
  return getU16(bytes, at) * 0x1_0000 + getU16(bytes, at + 2);
}
