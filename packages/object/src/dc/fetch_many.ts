import { isDaosError, type Iod } from '@daos/common';

import { BATCH_ITEMS_MAX, OBJ_FETCH_MANY, type ObjHead } from '../rpc.js';
import { forEachBounded } from './bounded.js';
import { dcObjFetch } from './fetch.js';
import type { DcObject } from './object.js';
import { callRetrying, type ObjOptions } from './retry.js';
import { FetchReader, type ObjFetched } from './shard_fetch.js';
import { checkFetch } from './validate.js';
import { checksummerFor, wireIod } from './wire_iod.js';

/**
 * Fetches the same small values of many dkeys, with one RPC per redundancy group and 1,024 dkeys. Each dkey is read at a moment of its own.
 * Throws what `dcObjFetch` throws.
 */
export async function dcObjFetchMany(
  obj: DcObject,
  dkeys: readonly Uint8Array[],
  iods: readonly Iod[],
  options: ObjOptions = {},
): Promise<ObjFetched[][]> {
  const batches: { readonly group: number; readonly indices: number[] }[] = [];
  const open = new Map<number, number[]>();
  dkeys.forEach((dkey, index) => {
    checkFetch(obj, dkey, iods, [], 0);
    const group = obj.groupOf(dkey);
    let indices = open.get(group);
    if (!indices || indices.length === BATCH_ITEMS_MAX) {
      open.set(group, (indices = []));
      batches.push({ group, indices });
    }
    indices.push(index);
  });
  const results: ObjFetched[][] = [];
  await forEachBounded(batches.length, async (batch) => {
    const { group, indices } = batches[batch] as (typeof batches)[number];
    const keys = indices.map((index) => dkeys[index] as Uint8Array);
    const found = obj.erasure || options.tx ? undefined : await fetchBatch(obj, group, keys, iods, options);
    await forEachBounded(keys.length, async (i) => {
      results[indices[i] as number] =
        found?.slice(i * iods.length, (i + 1) * iods.length) ?? (await dcObjFetch(obj, keys[i] as Uint8Array, iods, [], options));
    });
  });
  return results;
}

/** Undefined when the dkeys have to be fetched one by one, which also finds a sound replica of a damaged value. */
async function fetchBatch(
  obj: DcObject,
  group: number,
  dkeys: Uint8Array[],
  iods: readonly Iod[],
  options: ObjOptions,
): Promise<ObjFetched[] | undefined> {
  const wire = iods.map((iod) => wireIod(iod, checksummerFor(obj.cont)));
  const make = (head: ObjHead) => ({ head, dkeys, iods: wire });
  try {
    const call = { obj, group, write: false, route: obj.readRoute(group), rpc: OBJ_FETCH_MANY, flags: 0, apiFlags: 0, make, options };
    const { output, data } = await callRetrying(call);
    if (output.iods.length !== dkeys.length * iods.length) return undefined;
    return new FetchReader(obj, output, data).read(
      dkeys.flatMap(() => iods),
      [],
      undefined,
    );
  } catch (error) {
    if (isDaosError(error, 'UNREG', 'CSUM', 'OVERFLOW')) return undefined;
    throw error;
  }
}
