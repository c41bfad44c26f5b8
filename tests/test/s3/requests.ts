import type { RpcCaller } from '@daos/cart';

import { pool } from './fixture.js';

/** The object RPCs of this process, without those that only renew leases. */
export async function requestsOf(work: () => Promise<unknown>): Promise<string[]> {
  const carts = Object.getPrototypeOf((pool as unknown as { dc: { system: { cart: RpcCaller } } }).dc.system.cart) as RpcCaller;
  const { call } = carts;
  const names: string[] = [];
  carts.call = function (...args) {
    if (/^OBJ_(?!LEASE|SESSION)/.test(args[1].name)) names.push(args[1].name);
    return call.apply(this, args) as never;
  };
  await work().finally(() => Object.assign(carts, { call }));
  return names;
}
