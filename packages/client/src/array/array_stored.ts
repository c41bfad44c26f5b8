import { QueryFlag, type Epoch, type Recx } from '@daos/common';
import {
  dcObjDkeysFrom,
  dcObjListRecxs,
  dcObjQueryKey,
  forEachBounded,
  type DcObject,
  type ObjOptions,
  type ObjectState,
} from '@daos/object/dc';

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
  return statOfLast(chunkSize, found.dkey ? integerKeyValue(found.dkey) : 0n, found.recx, found.maxEpoch);
}

/** As `statArray`, from the state of each group. */
export function statOfGroups(dc: DcObject, { chunkSize }: ArrayShape, { groups }: ObjectState): ArrayStat & { isInFirstGroup: boolean } {
  const first = dc.groupOf(integerKey(1n));
  let [dkey, idx, nr, epoch, isInFirstGroup] = [0n, 0n, 0n, 0n, true];
  for (const [group, { last = [], maxEpoch }] of groups) {
    if ((last[0] ?? 0n) > dkey) [dkey = 0n, idx = 0n, nr = 0n] = last;
    if (maxEpoch > epoch) epoch = maxEpoch;
    isInFirstGroup &&= group === first || maxEpoch === 0n;
  }
  return { ...statOfLast(chunkSize, dkey, { idx, nr }, epoch), isInFirstGroup };
}

function statOfLast(chunkSize: number, dkey: bigint, recx: Recx | undefined, maxEpoch: Epoch): ArrayStat {
  const [chunk, end] = [BigInt(chunkSize), recx ? recx.idx + recx.nr : 0n];
  // Servers know no chunks: what they mark as lost after a restore may reach beyond one.
  const size = dkey === 0n || !recx ? 0n : chunk * (dkey - 1n) + (end < chunk ? end : chunk);
  // the last extent tells where it begins
  return { size, maxEpoch, isWhole: size === 0n || (dkey === 1n && recx?.idx === 0n) };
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
  for await (const chunk of dcObjDkeysFrom(dc, 1n, options, CHUNKS_PER_PAGE)) if (chunks.push(chunk) > CHUNKS_LISTED_MAX) return undefined;
  return chunks;
}
