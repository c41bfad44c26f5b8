import { DaosError, QueryFlag } from '@daos/common';

import { BOUND_DKEY, FIRST_BOUND, FIRST_DKEY, encodeChunk } from '../bound.js';
import { dcObjDkeysFrom } from './list/ascending.js';
import type { DcObject } from './object.js';
import { askGroups } from './per_engine.js';
import { queryFirstGroup, queryGroup, type FirstGroupResult, type ObjQueryKeys, type ObjQueryResult } from './query_group.js';
import type { ObjOptions } from './retry.js';
import { dcTxRun } from './tx/run.js';
import { checkAkey, checkDkey } from './validate.js';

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
  const first = obj.isBounded ? await queryFirstGroup(obj, flags, keys, options) : undefined;
  if (first?.bound === FIRST_BOUND) return first.found;
  if (flags !== 0 && !options.tx && options.epoch === undefined && (obj.erasure || obj.groupsWithin().length > 1)) {
    // Shards that reply at different epochs could add up to a last key that the object never had.
    const { signal, timeoutMs } = options;
    return dcTxRun(obj.cont, (tx) => dcObjQueryKey(obj, flags, keys, { ...options, tx }), { readOnly: true, signal, timeoutMs });
  }
  return first ? queryBeyond(obj, first, flags, keys, options) : queryGroups(obj, obj.groupsWithin(), flags, keys, options);
}

/** Adds the other groups within the bound. */
async function queryBeyond(
  obj: DcObject,
  { found, bound }: FirstGroupResult,
  flags: number,
  keys: ObjQueryKeys,
  options: ObjOptions,
): Promise<ObjQueryResult> {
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
