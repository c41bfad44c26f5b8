import type { CallResult } from '@daos/cart';

import type { ObjAnswer } from '../rpc.js';
import type { DcObject } from './object.js';
import { callRetrying, type ShardCall } from './retry.js';
import type { TxRead } from './tx/read_set.js';

/** A request that reads from an object. */
export type ReadCall<Req, Rep> = ShardCall<Req, Rep> & { readonly obj: DcObject };

/** What a transaction depends on after a read. Without a reply, the read has found that a key does not exist. */
export type ReadDependencies<Rep> = (reply: Rep | undefined) => readonly TxRead[];

/** Has something read: what is newest, what was there at an epoch, or as a part of a transaction. */
export function callReading<Req, Rep extends ObjAnswer>(call: ReadCall<Req, Rep>, seen: ReadDependencies<Rep>): Promise<CallResult<Rep>> {
  const { tx } = call.options;
  return tx ? tx.read(call, seen) : callRetrying(call);
}
