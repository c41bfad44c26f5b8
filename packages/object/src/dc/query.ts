import { DaosError, IodType, QueryFlag, type Epoch, type Recx } from '@daos/common';

import { OBJ_EC_QUERY, OBJ_QUERY_KEY, type ObjHead, type ObjQueried } from '../rpc.js';
import { forEachBounded } from './bounded.js';
import { queryCells } from './ec/query.js';
import type { DcObject } from './object.js';
import { callReading } from './read.js';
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
 * groups, and so does one for the highest epoch only (flags 0); others ask the dkey's group.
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
  const { groupCount } = obj;
  if (groupCount === 1) return queryGroup(obj, 0, flags, keys, options);
  const max = (flags & QueryFlag.MAX) !== 0;
  let best: ObjQueryResult = { maxEpoch: 0n };
  await forEachBounded(groupCount, async (group) => {
    const found = await queryGroup(obj, group, flags, keys, options);
    best = better(best, found, max);
  });
  return best;
}

/** As `dcObjQueryKey`, of one group and without checks of the arguments. */
export async function queryGroup(
  obj: DcObject,
  group: number,
  flags: number,
  keys: ObjQueryKeys,
  options: ObjOptions,
): Promise<ObjQueryResult> {
  const { dkey, akey } = keys;
  const seen = (): TxRead[] => [querySeen(obj, group, flags, keys)];
  const { erasure } = obj;
  if (erasure) {
    const { dataCells, cellRecords } = erasure.stripes.shape;
    return queryCells(obj, erasure, group, flags, keys, options, async (route) => {
      const make = (head: ObjHead) => ({ head, dkey, akey, dataCells, cellRecords });
      const { output } = await callReading(
        { obj, group, write: false, route, rpc: OBJ_EC_QUERY, flags: 0, apiFlags: flags, make, options },
        seen,
      );
      return { found: output.found, ...resultOf(output) };
    });
  }
  const route = obj.readRoute(group, dkey);
  const make = (head: ObjHead) => ({ head, dkey, akey });
  const { output } = await callReading(
    { obj, group, write: false, route, rpc: OBJ_QUERY_KEY, flags: 0, apiFlags: flags, make, options },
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
