import type { RpcCaller } from '@daos/cart';
import { DaosError, IodType, QueryFlag, type Epoch, type Recx } from '@daos/common';

import { BOUND_DKEY, FIRST_BOUND, FIRST_DKEY, encodeChunk } from '../bound.js';
import { OBJ_BOUND_QUERY, OBJ_EC_QUERY, OBJ_QUERY_KEY, type ObjHead, type ObjQueried } from '../rpc.js';
import { queryCells } from './ec/query.js';
import { dcObjDkeysFrom } from './list/ascending.js';
import type { DcObject } from './object.js';
import { askGroups } from './per_engine.js';
import { callReading } from './read.js';
import type { ReplicaRoute } from './replicas.js';
import type { ObjOptions } from './retry.js';
import type { TxRead } from './tx/read_set.js';
import { checkAkey, checkDkey } from './validate.js';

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

/**
 * Largest or smallest integer dkey, akey, or extent. What is not asked for must be given. A query for a dkey asks all
 * groups, and so does one for the highest epoch only (flags 0); others ask the dkey's group. Groups beyond a bound are not asked.
 * DER_INVAL for flags that do not go together, or a key query of keys that are not integers.
 */
export async function dcObjQueryKey(
  obj: DcObject,
  flags: number,
  keys: ObjQueryKeys = {},
  options: ObjOptions = {},
): Promise<ObjQueryResult> {
  obj.check(false);
  checkQuery(obj, flags, keys);
  const everywhere = flags === 0 || (flags & QueryFlag.DKEY) !== 0;
  if (!everywhere && keys.dkey) return queryGroup(obj, obj.groupOf(keys.dkey), flags, keys, options);
  return obj.isBounded ? queryBounded(obj, flags, keys, options) : queryGroups(obj, obj.groupsWithin(), flags, keys, options);
}

async function queryBounded(obj: DcObject, flags: number, keys: ObjQueryKeys, options: ObjOptions): Promise<ObjQueryResult> {
  const { found, bound } = await queryFirstGroup(obj, flags, keys, options);
  if (bound === FIRST_BOUND) return found;
  const isMax = (flags & QueryFlag.MAX) !== 0;
  const first = obj.groupOf(FIRST_DKEY);
  const groups = obj.groupsWithin(bound).filter((group) => obj.erasure !== undefined || group !== first);
  const rest = await queryGroups(obj, groups, flags, keys, options);
  const best = obj.erasure ? rest : better(found, rest, isMax);
  if (!best.dkey || !BOUND_DKEY.equals(best.dkey)) return best;
  // The record of the bound is no key of the caller's.
  const { maxEpoch } = best;
  if (!isMax) for await (const chunk of dcObjDkeysFrom(obj, FIRST_BOUND, options)) return { dkey: encodeChunk(chunk), maxEpoch };
  return { maxEpoch };
}

/** With erasure coding it asks only the holders of the first chunk, so the result counts only if there is no other. */
async function queryFirstGroup(
  obj: DcObject,
  flags: number,
  { akey }: ObjQueryKeys,
  options: ObjOptions,
): Promise<{ found: ObjQueryResult; bound: bigint }> {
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

async function queryGroups(
  obj: DcObject,
  groups: readonly number[],
  flags: number,
  keys: ObjQueryKeys,
  options: ObjOptions,
): Promise<ObjQueryResult> {
  if (groups.length === 1) return queryGroup(obj, groups[0] as number, flags, keys, options);
  const max = (flags & QueryFlag.MAX) !== 0;
  const found = await askGroups(obj, groups, (group, via) => queryGroup(obj, group, flags, keys, options, via));
  return found.reduce((best, one) => better(best, one, max), { maxEpoch: 0n });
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

function better(a: ObjQueryResult, b: ObjQueryResult, max: boolean): ObjQueryResult {
  const maxEpoch = a.maxEpoch > b.maxEpoch ? a.maxEpoch : b.maxEpoch;
  if (!b.dkey) return { ...a, maxEpoch };
  if (!a.dkey) return { ...b, maxEpoch };
  const winner = integerKey(b.dkey) > integerKey(a.dkey) === max ? b : a;
  return { ...winner, maxEpoch };
}

function integerKey(key: Uint8Array): bigint {
  if (key.length !== 8) throw new DaosError('IO', `a query returned an integer key of ${key.length} bytes`);
  return new DataView(key.buffer, key.byteOffset, 8).getBigUint64(0, true);
}

function checkQuery(obj: DcObject, flags: number, keys: ObjQueryKeys): void {
  if (flags === 0) return;
  const { MAX, MIN, DKEY, AKEY, RECX } = QueryFlag;
  const asked = flags & (DKEY | AKEY | RECX);
  const direction = flags & (MAX | MIN);
  if ((flags & ~(MAX | MIN | DKEY | AKEY | RECX)) !== 0) throw new DaosError('INVAL', `unknown query flags ${flags}`);
  if (asked === 0 || (direction !== MAX && direction !== MIN)) {
    throw new DaosError('INVAL', 'a key query needs one of MAX and MIN, and at least one of DKEY, AKEY and RECX');
  }
  if ((flags & DKEY) !== 0 && obj.flavours.dkey !== 'uint64') throw new DaosError('INVAL', 'only integer dkeys can be queried');
  if ((flags & AKEY) !== 0 && obj.flavours.akey !== 'uint64') throw new DaosError('INVAL', 'only integer akeys can be queried');
  if ((flags & DKEY) === 0) checkGiven(obj, keys.dkey, checkDkey, 'dkey');
  if ((flags & AKEY) === 0 && (flags & RECX) !== 0) checkGiven(obj, keys.akey, checkAkey, 'akey');
}

function checkGiven(obj: DcObject, key: Uint8Array | undefined, check: (obj: DcObject, key: Uint8Array) => void, what: string): void {
  if (!key) throw new DaosError('INVAL', `a query below a ${what} needs that ${what}`);
  check(obj, key);
}
