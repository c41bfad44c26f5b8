import type { Epoch } from '@daos/common';

import { OBJ_MAX_EPOCHS, type ObjShardEpoch } from '../../rpc/small.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import { readItems, type Item } from './items.js';

/** The highest epoch of each object, with one request per target. Undefined for an object that has to be queried on its own. */
export async function dcObjMaxEpochs(objects: readonly DcObject[], options: ObjOptions): Promise<(Epoch | undefined)[]> {
  const items = objects.map((obj): Item[] => (obj.isBounded ? [{ obj }] : obj.groupsWithin().map((group) => ({ obj, group }))));
  const shards = await readShards(items.flat(), options);
  let at = 0;
  return objects.map(({ isBounded }, i) => {
    let max = 0n;
    for (const shard of shards.slice(at, (at += (items[i] as Item[]).length))) {
      if (!shard || (isBounded && !shard.isAll)) return undefined;
      if (shard.maxEpoch > max) max = shard.maxEpoch;
    }
    return max;
  });
}

/** Those of the arrays that had only their first group a moment ago, with one request per target. It may miss some. */
export async function likelySmall(arrays: readonly DcObject[], options: ObjOptions): Promise<Set<DcObject>> {
  const items = arrays.map((obj) => ({ obj: obj.reopened() }));
  const shards = await readShards(items, options);
  return new Set(arrays.filter((_, i) => shards[i]?.isAll));
}

function readShards(wanted: readonly Item[], options: ObjOptions): Promise<(ObjShardEpoch | undefined)[]> {
  return readItems(wanted, { rpc: OBJ_MAX_EPOCHS, make: (head, items) => ({ head, items }), decode: (_, shard) => shard, options });
}
