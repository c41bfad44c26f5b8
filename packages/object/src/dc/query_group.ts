// Key queries of one redundancy group.
import type { RpcCaller } from '@daos/cart';
import { IodType, QueryFlag, type Epoch, type Recx } from '@daos/common';

import { FIRST_BOUND, FIRST_DKEY } from '../bound.js';
import { OBJ_BOUND_QUERY, OBJ_EC_QUERY, OBJ_QUERY_KEY, type ObjHead, type ObjQueried } from '../rpc.js';
import { queryCells } from './ec/query.js';
import type { DcObject } from './object.js';
import { callReading } from './read.js';
import type { ReplicaRoute } from './replicas.js';
import type { ObjOptions } from './retry.js';
import type { TxRead } from './tx/read_set.js';

export interface ObjQueryKeys {
  readonly dkey?: Uint8Array | undefined;
  readonly akey?: Uint8Array | undefined;
}

/** Nothing found: all fields but `maxEpoch` are absent. */
export interface ObjQueryResult {
  readonly dkey?: Uint8Array | undefined;
  readonly akey?: Uint8Array | undefined;
  readonly recx?: Recx | undefined;
  /** Highest epoch of any modification of the object that the asked groups know; 0 when there is none. */
  readonly maxEpoch: Epoch;
}

export interface FirstGroupResult {
  readonly found: ObjQueryResult;
  readonly bound: bigint;
}

/** With erasure coding it asks only the holders of the first chunk, so the result counts only if there is no other. */
export async function queryFirstGroup(
  obj: DcObject,
  flags: number,
  { akey }: ObjQueryKeys,
  options: ObjOptions,
): Promise<FirstGroupResult> {
  const { erasure } = obj;
  const group = obj.groupOf(FIRST_DKEY);
  const { dataCells = 0, cellRecords = 0 } = erasure?.stripes.shape ?? {};
  const make = (head: ObjHead) => ({ head, akey, dataCells, cellRecords });
  let bound = FIRST_BOUND;
  const ask = async (route: ReplicaRoute | undefined): Promise<ObjQueried> => {
    const call = { obj, group, write: false, route, rpc: OBJ_BOUND_QUERY, flags: 0, apiFlags: flags, make, options };
    const { output } = await callReading(call, () => [{ obj, group }]);
    if (output.bound > bound) bound = output.bound;
    return output;
  };
  const askCell = (route: ReplicaRoute) => ask(route).then((output) => ({ found: output.found, ...resultOf(output) }));
  const found = erasure
    ? await queryCells(obj, erasure, group, flags, {}, options, askCell, FIRST_DKEY)
    : resultOf(await ask(obj.readRoute(group, FIRST_DKEY)));
  return { found, bound };
}

/** As `dcObjQueryKey`, of one group and without checks of the arguments. */
export async function queryGroup(
  obj: DcObject,
  group: number,
  flags: number,
  keys: ObjQueryKeys,
  options: ObjOptions,
  via?: RpcCaller,
): Promise<ObjQueryResult> {
  const { dkey, akey } = keys;
  const seen = (): TxRead[] => [querySeen(obj, group, flags, keys)];
  const { erasure } = obj;
  if (erasure) {
    const { dataCells, cellRecords } = erasure.stripes.shape;
    return queryCells(obj, erasure, group, flags, keys, options, async (route) => {
      const make = (head: ObjHead) => ({ head, dkey, akey, dataCells, cellRecords });
      const { output } = await callReading(
        { obj, group, write: false, route, rpc: OBJ_EC_QUERY, flags: 0, apiFlags: flags, make, options, via },
        seen,
      );
      return { found: output.found, ...resultOf(output) };
    });
  }
  const route = obj.readRoute(group, dkey);
  const make = (head: ObjHead) => ({ head, dkey, akey });
  const { output } = await callReading(
    { obj, group, write: false, route, rpc: OBJ_QUERY_KEY, flags: 0, apiFlags: flags, make, options, via },
    seen,
  );
  return resultOf(output);
}

function resultOf({ found, dkey, akey, recx, maxEpoch }: ObjQueried): ObjQueryResult {
  if (!found) return { maxEpoch };
  const [idx, nr] = recx ?? [];
  return { dkey, akey, recx: idx === undefined || nr === undefined ? undefined : { idx, nr }, maxEpoch };
}

/** What the answer to a query depends on: all below what it was asked about. */
function querySeen(obj: DcObject, group: number, flags: number, { dkey, akey }: ObjQueryKeys): TxRead {
  if (flags === 0 || (flags & QueryFlag.DKEY) !== 0 || !dkey) return { obj, group };
  if ((flags & QueryFlag.AKEY) !== 0 || !akey) return { obj, group, dkey };
  return { obj, group, dkey, iods: [{ akey, type: IodType.ARRAY, recxs: [] }] };
}
