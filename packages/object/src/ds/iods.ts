import { DaosError, IodType, objectIdClass, type Checksummer, type Iod, type Recx, type ShardIod, type UnitOid } from '@daos/common';
import type { IodChecksums } from '@daos/vos';

import { checksummerOf } from '../checksum.js';
import { iodRecords, valueChecksumCount } from '../chunks.js';
import { IODS_MAX, type ObjIod, type ObjValuesIn } from '../rpc.js';
import { checkKey, type Admitted, type ObjPart } from './target.js';

const INDEX_END = 1n << 63n;
const SIZE_MAX = 2 ** 32 - 1;

const NO_RECXS: readonly Recx[] = [];

/** Descriptors as VOS takes them. Throws DER_INVAL for one that no client library would send. */
export function iodsOf(input: Pick<ObjValuesIn, 'dkey' | 'iods'>, { flavours, unit }: ObjPart): ShardIod[] {
  const { iods } = input;
  if (iods.length > IODS_MAX) throw new DaosError('INVAL', `invalid number of descriptors in one request: ${iods.length}`);
  checkKey(input.dkey, flavours.dkey, 'dkey');
  const out: ShardIod[] = [];
  for (const iod of iods) {
    checkKey(iod.akey, flavours.akey, 'akey');
    if (iod.size < 0) throw new DaosError('INVAL', `negative value size ${iod.size}`);
    if (iod.type === IodType.SINGLE && iod.recxs.length > 0) out.push(partOf(iod, unit));
    else out.push({ akey: iod.akey, type: typeOf(iod), size: iod.size, recxs: recxsOf(iod, unit), flags: iod.flags });
  }
  return out;
}

/** A part of a single value. */
function partOf({ akey, size, recxs, flags }: ObjIod, { oid }: UnitOid): ShardIod {
  const wholeSize = Number(recxs[0]);
  const isPart = recxs.length === 1 && objectIdClass(oid).kind === 'ec' && size > 0 && size < wholeSize && wholeSize <= SIZE_MAX;
  if (!isPart) throw new DaosError('INVAL', 'a single value cannot have extents');
  return { akey, type: IodType.SINGLE, size, recxs: NO_RECXS, flags, wholeSize };
}

/**
 * Descriptors of what a transaction has read: an array without extents as a whole, and of type 0 whether the akey exists. Throws
 * DER_INVAL.
 */
export function readIodsOf(iods: readonly ObjIod[], { flavours, unit }: ObjPart): Iod[] {
  return iods.map((iod) => {
    checkKey(iod.akey, flavours.akey, 'akey');
    const type = iod.type === IodType.NONE ? IodType.NONE : typeOf(iod);
    return { akey: iod.akey, type, size: 0, recxs: iod.recxs.length === 0 ? NO_RECXS : recxsOf(iod, unit) };
  });
}

function typeOf(iod: ObjIod): IodType {
  if (iod.type === IodType.SINGLE || iod.type === IodType.ARRAY) return iod.type;
  throw new DaosError('INVAL', `unknown value type ${iod.type}`);
}

function recxsOf(iod: ObjIod, unit: UnitOid): readonly Recx[] {
  const { recxs } = iod;
  if (iod.type === IodType.SINGLE) {
    if (recxs.length > 0) throw new DaosError('INVAL', 'a single value cannot have extents');
    return NO_RECXS;
  }
  if (recxs.length === 0 || recxs.length % 2 !== 0) throw new DaosError('INVAL', 'an array descriptor needs extents');
  const out: Recx[] = [];
  for (let i = 0; i < recxs.length; i += 2) {
    const idx = recxs[i] as bigint;
    const nr = recxs[i + 1] as bigint;
    if (nr === 0n || (idx + nr > INDEX_END && !isParity(unit, idx, nr)))
      throw new DaosError('INVAL', `extent {${idx},${nr}} is empty or out of range`);
    out.push({ idx, nr });
  }
  return out;
}

/** Beyond the indices of users are those of parity. */
function isParity({ oid }: UnitOid, idx: bigint, nr: bigint): boolean {
  return idx >= INDEX_END && idx + nr <= 2n * INDEX_END && objectIdClass(oid).kind === 'ec';
}

/** Bytes that follow the body for one descriptor of an update. */
function valueBytes(iod: Iod): number {
  return iod.type === IodType.SINGLE ? iod.size : iod.size * iodRecords(iod);
}

/** Cuts an update's bytes into one view per descriptor. DER_IO_INVAL when they do not fit the descriptors. */
export function valuesOf(iods: readonly Iod[], data: Uint8Array): Uint8Array[] {
  const only = iods[0];
  if (iods.length === 1 && only && valueBytes(only) === data.length) return [data];
  const values: Uint8Array[] = [];
  let at = 0;
  for (const iod of iods) {
    const length = valueBytes(iod);
    values.push(data.subarray(at, at + length));
    at += length;
  }
  if (at !== data.length) {
    throw new DaosError('IO_INVAL', `descriptors describe ${at} bytes, ${data.length} were sent`);
  }
  return values;
}

/**
 * Checksums to store with the values; undefined where they are off, and for what an update only punches. DER_CSUM when
 * they are missing, too few, or of another kind than the container's: data without checksums among others that have them
 * could not be read together with those.
 */
export function checksumsOf(
  input: ObjValuesIn,
  iods: readonly Iod[],
  { handle }: Pick<Admitted, 'handle'>,
): (IodChecksums | undefined)[] | undefined {
  const checksummer = checksummerOf(handle);
  if (!checksummer) return undefined;
  const { type, chunkBytes } = checksummer;
  if (input.checksumType === 0) {
    if (iods.every(({ size }) => size === 0)) return undefined;
    throw new DaosError('CSUM', 'an update without checksums for a container that has them');
  }
  if (input.checksumType !== type || input.checksumChunk !== chunkBytes) {
    throw new DaosError('CSUM', `checksum type ${input.checksumType} with ${input.checksumChunk} byte chunks is not the container's`);
  }
  const { length } = checksummer.algorithm;
  verifyKeys(input, checksummer);
  return iods.map((iod, i) => {
    const bytes = input.iods[i]?.checksums;
    if (iod.size === 0) return undefined;
    if (bytes?.length !== valueChecksumCount(chunkBytes, iod) * length) {
      throw new DaosError('CSUM', `checksums of value ${i} are missing or have the wrong length`);
    }
    return { type, chunkBytes, length, bytes };
  });
}

/** Checksums of keys are optional; those that were sent must match. */
export function verifyKeys(input: ObjValuesIn, checksummer: Checksummer): void {
  checksummer.verifyKey(input.dkey, input.dkeyChecksum ?? undefined, 'dkey');
  for (const iod of input.iods) checksummer.verifyKey(iod.akey, iod.akeyChecksum ?? undefined, 'akey');
}
