import { DaosError, IodType, type Iod, type Recx } from '@daos/common';
import { dcObjFetch, dcObjPunchDkey, dcObjUpdate, type DcObject, type ObjOptions } from '@daos/object/dc';

import type { ArrayShape } from './array_chunks.js';
import { integerKey } from '../keys.js';

/** The cells of one chunk, which is given by the number of its dkey. Each function is one operation on the object. */

/** Below this akey are the cells of a chunk. */
export const ARRAY_AKEY = Buffer.from('0');

const NO_BYTES = new Uint8Array(0);

/** The dkey of a chunk. */
export function chunkKey(chunk: bigint): Uint8Array {
  if (chunk > 0xffff_ffff_ffff_ffffn) throw new DaosError('INVAL', `invalid array index: chunk ${chunk} is beyond 2^64 - 1`);
  return integerKey(chunk);
}

/** The first chunk keeps its dkey, and with it the epoch of the change. */
export async function removeChunk(dc: DcObject, { chunkSize }: ArrayShape, chunk: bigint, options: ObjOptions): Promise<void> {
  if (chunk !== 1n) return dcObjPunchDkey(dc, chunkKey(chunk), options);
  return punchCells(dc, chunk, [{ idx: 0n, nr: BigInt(chunkSize) }], options);
}

export async function hasCell(
  dc: DcObject,
  { cellSize }: ArrayShape,
  chunk: bigint,
  record: bigint,
  options: ObjOptions,
): Promise<boolean> {
  const iod: Iod = { akey: ARRAY_AKEY, type: IodType.ARRAY, size: cellSize, recxs: [{ idx: record, nr: 1n }] };
  const [found] = await dcObjFetch(dc, chunkKey(chunk), [iod], [], { ...options, sizeOnly: true });
  return found !== undefined && found.present.length > 0;
}

export function writeZero(dc: DcObject, { cellSize }: ArrayShape, chunk: bigint, record: bigint, options: ObjOptions): Promise<void> {
  return writeCells(dc, chunk, [{ idx: record, nr: 1n }], cellSize, Buffer.alloc(cellSize), options);
}

export function punchCells(dc: DcObject, chunk: bigint, recxs: readonly Recx[], options: ObjOptions): Promise<void> {
  return writeCells(dc, chunk, recxs, 0, NO_BYTES, options);
}

export async function writeCells(
  dc: DcObject,
  chunk: bigint,
  recxs: readonly Recx[],
  size: number,
  value: Uint8Array,
  options: ObjOptions,
): Promise<void> {
  await dcObjUpdate(dc, chunkKey(chunk), [{ akey: ARRAY_AKEY, type: IodType.ARRAY, size, recxs }], [value], options);
}
