import { IodType } from '@daos/common';

import type { ReplicaRoute } from '../replicas.js';
import type { DcObject } from '../object.js';
import { queryGroup } from '../query_group.js';
import type { ObjOptions } from '../retry.js';
import { dcTxRun } from '../tx/run.js';
import type { Erasure } from './erasure.js';
import { listExtents, type ExtentsPage, type ExtentsRange } from './extents.js';
import { fetchCells } from './fetch.js';
import { askKeyHolders } from './members.js';

/** One page of what an akey has, as `dcObjListRecxs`: extents, or one for a single value. */
export async function listArray(
  obj: DcObject,
  erasure: Erasure,
  dkey: Uint8Array,
  akey: Uint8Array,
  range: ExtentsRange,
  options: ObjOptions,
  /** Lists what one shard has. */
  askShard: (route: ReplicaRoute) => Promise<ExtentsPage>,
): Promise<ExtentsPage> {
  const { tx, epoch, timeoutMs, signal } = options;
  // several shards tell of one moment
  if (!tx && !epoch) {
    return dcTxRun(obj.cont, (own) => listArray(obj, erasure, dkey, akey, range, { ...options, tx: own }, askShard), {
      readOnly: true,
      timeoutMs,
      signal,
    });
  }
  const group = obj.groupOf(dkey);
  const seen = [{ obj, group, dkey, iods: [{ akey, type: IodType.ARRAY, recxs: [] }] }];
  const page = await listExtents(obj, erasure, dkey, akey, range, { ...options, seen }, (flags, keys) =>
    queryGroup(obj, obj.groupOf(dkey), flags, keys, options),
  );
  if (page.items.length > 0 || range.anchor) return page;
  const [single] = await fetchCells(obj, dkey, [{ akey, type: IodType.SINGLE, size: 0, recxs: [] }], [], { ...options, sizeOnly: true });
  if (!single || single.size === 0) return page;
  const shards = await askKeyHolders(obj, erasure, dkey, options, askShard);
  return shards.find(({ items }) => items.length > 0) ?? page;
}
