import type { RpcCaller } from '@daos/cart';
import { RELAYED_CALLS_MIN, RelayCaller } from '@daos/cart/internal';
import type { DcCont } from '@daos/container/dc';

import { OBJ_RELAY } from '../rpc/relay.js';
import type { DcObject } from './object.js';

/** Groups of one query that are asked at once. */
const GROUPS_IN_FLIGHT_MAX = 4096;

const callers = new WeakMap<RpcCaller, RelayCaller>();

/** Sends the queries that are made together with one request per engine. */
export function perEngine(cont: DcCont): RpcCaller {
  const { cart } = cont.pool.system;
  let caller = callers.get(cart);
  if (!caller) callers.set(cart, (caller = new RelayCaller(cart, OBJ_RELAY, { areIdempotent: true })));
  return caller;
}

/** Queries groups, with a caller for `queryGroup` if they are many. Waits for all that was started; throws the first error. */
export async function askGroups<T>(
  obj: DcObject,
  groups: readonly number[],
  ask: (group: number, via: RpcCaller | undefined) => Promise<T>,
): Promise<T[]> {
  const via = groups.length * (obj.erasure ? obj.objectClass.groupSize : 1) >= RELAYED_CALLS_MIN ? perEngine(obj.cont) : undefined;
  const results: T[] = [];
  for (let from = 0; from < groups.length; from += GROUPS_IN_FLIGHT_MAX) {
    const asked = groups.slice(from, from + GROUPS_IN_FLIGHT_MAX).map((group) => ask(group, via));
    await Promise.allSettled(asked);
    results.push(...(await Promise.all(asked)));
  }
  return results;
}
