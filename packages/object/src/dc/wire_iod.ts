import { IodType, type Checksummer, type Iod, type ShardIod } from '@daos/common';

import { iodRecords } from '../chunks.js';
import type { ObjIod } from '../rpc.js';

const EMPTY = new Uint8Array(0);
const NO_RECXS: readonly bigint[] = [];

/** A descriptor as it travels. */
export function wireIod(iod: ShardIod, checksummer: Checksummer | undefined, checksums?: Uint8Array): ObjIod {
  let recxs = NO_RECXS;
  if (iod.type !== IodType.SINGLE) {
    const pairs = (recxs = new Array<bigint>(2 * iod.recxs.length));
    let at = 0;
    for (const { idx, nr } of iod.recxs) {
      pairs[at++] = idx;
      pairs[at++] = nr;
    }
  } else if (iod.wholeSize !== undefined) {
    recxs = [BigInt(iod.wholeSize)];
  }
  return {
    akey: iod.akey,
    type: iod.type,
    size: iod.size,
    recxs,
    flags: iod.flags ?? 0,
    akeyChecksum: checksummer?.internedKey(iod.akey),
    checksums,
  };
}

/** Descriptors as they travel. With the `exactValues` of an update, they include the checksums of those. */
export function wireIods(iods: readonly Iod[], checksummer: Checksummer | undefined, values?: readonly Uint8Array[]): ObjIod[] {
  const wire = new Array<ObjIod>(iods.length);
  for (let i = 0; i < iods.length; i++) {
    const iod = iods[i] as Iod;
    wire[i] = wireIod(iod, checksummer, values && checksummer?.value(iod, values[i] as Uint8Array)?.bytes);
  }
  return wire;
}

/** The `exactValue` of each descriptor. */
export function exactValues(iods: readonly Iod[], values: readonly Uint8Array[]): Uint8Array[] {
  const exact = new Array<Uint8Array>(iods.length);
  for (let i = 0; i < iods.length; i++) exact[i] = exactValue(iods[i] as Iod, values[i] as Uint8Array);
  return exact;
}

/** The bytes that a descriptor describes: a longer buffer's surplus is not sent. */
export function exactValue(iod: Iod, value: Uint8Array): Uint8Array {
  if (iod.size === 0) return EMPTY;
  const length = iod.type === IodType.SINGLE ? iod.size : iod.size * iodRecords(iod);
  return value.length === length ? value : value.subarray(0, length);
}
