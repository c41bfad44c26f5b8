import type { CallResult } from '@daos/cart';

import type { ObjAnswer } from '../rpc.js';
import type { DcObject } from './object.js';
import { callCompleting, type Completion, type ShardCall } from './retry.js';
import type { TxRead } from './tx/read_set.js';

/** A request that reads from an object. */
export type ReadCall<Req, Rep> = ShardCall<Req, Rep> & { readonly obj: DcObject };

/** What becomes of the reply to a read. */
export interface Reading<Rep, T> extends Pick<Completion<Rep, T>, 'succeeded'> {
  /** What the reply depends on; without one the reply was that a key does not exist. */
  seen(reply: Rep | undefined): readonly TxRead[];
}

/** Has something read: what is newest, what was there at an epoch, or as a part of a transaction. */
export function completeReading<Req, Rep extends ObjAnswer, T>(call: ReadCall<Req, Rep>, reading: Reading<Rep, T>): Promise<T> {
  const { tx } = call.options;
  return tx ? tx.complete(call, reading) : callCompleting(call, reading);
}

/** As `completeReading`, for a caller that wants the reply itself. */
export function callReading<Req, Rep extends ObjAnswer>(
  call: ReadCall<Req, Rep>,
  seen: Reading<Rep, unknown>['seen'],
): Promise<CallResult<Rep>> {
  return completeReading(call, { seen, succeeded: (result) => result });
}
