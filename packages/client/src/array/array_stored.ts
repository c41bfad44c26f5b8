import { QueryFlag, type Epoch } from '@daos/common';
import { dcObjListDkeys, dcObjListRecxs, dcObjQueryKey, forEachBounded, type DcObject, type ObjOptions } from '@daos/object/dc';

import { integerKey, integerKeyValue } from '../keys.js';
import type { ArrayShape } from './array_chunks.js';
import { ARRAY_AKEY } from './array_cells.js';

/** Where more chunks hold anything, each of them counts as full. */
const CHUNKS_COUNTED_MAX = 16;
/** A chunk of more extents counts as full. */
const EXTENTS_COUNTED_MAX = 1024;
const CHUNKS_PER_PAGE = 1024;
/** Where more chunks hold anything, the whole array counts as full. */
const CHUNKS_LISTED_MAX = 4096;

export interface ArrayStat {
  readonly size: bigint;
  readonly maxEpoch: Epoch;
  /** It is known to have no holes. */
  readonly isWhole: boolean;
}

export async function statArray(dc: DcObject, { chunkSize }: ArrayShape, options: ObjOptions): Promise<ArrayStat> {
  const flags = QueryFlag.MAX | QueryFlag.DKEY | QueryFlag.RECX;
  const found = await dcObjQueryKey(dc, flags, { akey: ARRAY_AKEY }, options);
  const dkey = found.dkey ? integerKeyValue(found.dkey) : 0n;
  const size = dkey === 0n || !found.recx ? 0n : BigInt(chunkSize) * (dkey - 1n) + found.recx.idx + found.recx.nr;
  // the last extent tells where it begins
  const isWhole = size === 0n || (dkey === 1n && found.recx?.idx === 0n);
  return { size, maxEpoch: found.maxEpoch, isWhole };
}

/** Cells of an array that are stored: holes are not. Never too few, and a few requests at most. */
export async function countStored(dc: DcObject, chunkSize: number, size: bigint, options: ObjOptions): Promise<bigint> {
  const chunk = BigInt(chunkSize);
  const last = (size + chunk - 1n) / chunk;
  const chunks =
    last <= CHUNKS_COUNTED_MAX ? Array.from({ length: Number(last) }, (_, i) => BigInt(i) + 1n) : await listChunks(dc, options);
  if (!chunks) return size;
  let stored = 0n;
  if (chunks.length > CHUNKS_COUNTED_MAX) stored = BigInt(chunks.length) * chunk;
  else {
    await forEachBounded(chunks.length, async (i) => {
      const limit = EXTENTS_COUNTED_MAX;
      const { items, next } = await dcObjListRecxs(dc, integerKey(chunks[i] as bigint), ARRAY_AKEY, { ...options, limit });
      stored += next ? chunk : items.reduce((sum, { recx }) => sum + recx.nr, 0n);
    });
  }
  return stored < size ? stored : size;
}

/** Numbers of the chunks that hold anything, from 1 on; undefined: there are too many. */
async function listChunks(dc: DcObject, options: ObjOptions): Promise<bigint[] | undefined> {
  const chunks: bigint[] = [];
  let anchor: Uint8Array | undefined;
  do {
    const page = await dcObjListDkeys(dc, { ...options, limit: CHUNKS_PER_PAGE, ...(anchor && { anchor }) });
    chunks.push(...page.items.map((key) => integerKeyValue(key)).filter((number) => number > 0n));
    anchor = page.next;
    if (chunks.length > CHUNKS_LISTED_MAX) return undefined;
  } while (anchor);
  return chunks;
}
