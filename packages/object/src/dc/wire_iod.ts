import { IodType, type Checksummer, type Iod, type ShardIod } from '@daos/common';

import { iodRecords } from '../chunks.js';
import type { ObjIod } from '../rpc.js';

const EMPTY = new Uint8Array(0);

/** A descriptor as it travels. */
export function wireIod(iod: ShardIod, checksummer: Checksummer | undefined, checksums?: Uint8Array): ObjIod {
  const recxs: bigint[] = [];
  if (iod.type !== IodType.SINGLE) for (const { idx, nr } of iod.recxs) recxs.push(idx, nr);
  else if (iod.wholeSize !== undefined) recxs.push(BigInt(iod.wholeSize));
  return {
    akey: iod.akey,
    type: iod.type,
    size: iod.size,
    recxs,
    flags: iod.flags ?? 0,
    akeyChecksum: checksummer?.key(iod.akey),
    checksums,
  };
}

/** Descriptors as they travel. With the `exactValues` of an update, they include the checksums of those. */
export function wireIods(iods: readonly Iod[], checksummer: Checksummer | undefined, values?: readonly Uint8Array[]): ObjIod[] {
  return iods.map((iod, i) => wireIod(iod, checksummer, values && checksummer?.value(iod, values[i] as Uint8Array)?.bytes));
}

/** The `exactValue` of each descriptor. */
export function exactValues(iods: readonly Iod[], values: readonly Uint8Array[]): Uint8Array[] {
  return iods.map((iod, i) => exactValue(iod, values[i] as Uint8Array));
}

/** The bytes that a descriptor describes: a longer buffer's surplus is not sent. */
export function exactValue(iod: Iod, value: Uint8Array): Uint8Array {
  if (iod.size === 0) return EMPTY;
  const length = iod.type === IodType.SINGLE ? iod.size : iod.size * iodRecords(iod);
  return value.length === length ? value : value.subarray(0, length);
}
