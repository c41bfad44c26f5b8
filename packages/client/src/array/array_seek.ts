import { dcObjDkeysFrom, type DcObject, type ObjOptions } from '@daos/object/dc';

/** Holes of an array, as far as whole chunks are missing. The dkey of a chunk is its number plus one. */

/** The first index from one on in a chunk that is stored; undefined when there is none. */
export async function seekData(dc: DcObject, chunkSize: bigint, from: bigint, options: ObjOptions): Promise<bigint | undefined> {
  for await (const dkey of dcObjDkeysFrom(dc, from / chunkSize + 1n, options)) return later(from, (dkey - 1n) * chunkSize);
  return undefined;
}

/** The first index from one on in a chunk that is not stored. */
export async function seekHole(dc: DcObject, chunkSize: bigint, from: bigint, options: ObjOptions): Promise<bigint> {
  let missing = from / chunkSize + 1n;
  for await (const dkey of dcObjDkeysFrom(dc, missing, options)) {
    if (dkey !== missing) break;
    missing++;
  }
  return later(from, (missing - 1n) * chunkSize);
}

function later(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
