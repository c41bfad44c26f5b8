import { DaosError } from '@daos/common';

import type { ByteRange } from '../byte_ranges.js';
import { extentBytes } from './extents.js';
import { recordDecode, recordEncode, unlessDamaged } from './record.js';

/** A blob is zeroed in units of this size, each before its first write. */
export const UNIT_BYTES = 32 * 1024 * 1024;
/** The two differ in every bit: damage must not make a unit that holds data look unused. */
export const UnitState = { UNUSED: 0x55, ZEROED: 0xaa } as const;
const MAGIC = 'DAOSBLOB';

/** Where a blob is on its device. */
export interface BlobPlace {
  /** Of the device, at the blob's last allocation. */
  readonly generation: number;
  readonly extents: readonly ByteRange[];
}

/** Its file holds a record, and then `units`, which are updated in place. */
export interface BlobMap extends BlobPlace {
  /** One `UnitState` each. */
  readonly units: Uint8Array;
}

export function unitCount(extents: readonly ByteRange[]): number {
  return Math.ceil(extentBytes(extents) / UNIT_BYTES);
}

export function blobMapEncode({ generation, extents, units }: BlobMap): Buffer {
  return Buffer.concat([recordEncode(MAGIC, { generation, extents }), units]);
}

/** The record of a map, whatever its units are. Undefined when it is damaged. */
export function blobMapSalvage(bytes: Buffer): BlobPlace | undefined {
  return unlessDamaged(() => recordDecode(MAGIC, bytes, 'a blob map').fields as BlobPlace);
}

/** Every unit counts as used: a wrong guess the other way would erase data. */
export function blobMapRebuilt({ generation, extents }: BlobPlace): BlobMap {
  return { generation, extents, units: new Uint8Array(unitCount(extents)).fill(UnitState.ZEROED) };
}

/** DER_DF_INVAL, DER_DF_INCOMPT. */
export function blobMapDecode(bytes: Buffer, path: string): BlobMap {
  const { fields, end } = recordDecode(MAGIC, bytes, `the blob map ${path}`);
  const map = { ...(fields as BlobPlace), units: bytes.subarray(end) };
  if (map.units.length === unitCount(map.extents) && map.units.every((state) => state === UnitState.UNUSED || state === UnitState.ZEROED))
    return map;
  throw new DaosError('DF_INVAL', `the blob map ${path} is damaged`);
}
