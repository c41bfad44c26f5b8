import { ReqFlag, ReqType, type RequestClass } from '@daos/engine';

import { ObjFlag, type ObjAnswer, type ObjFetchOut, type ObjUpdateIn, type HeadIn } from '../rpc.js';
import type { ObjItemsOut } from '../rpc/small.js';

/** A client waits at least so long for one attempt. */
const TIMEOUT_MS = 20_000;

/** Updates, transactions and fetches take their turns, as in DAOS; everything else is served when it comes. */
const common = {
  timeoutMs: TIMEOUT_MS,
  pool: ({ head }: HeadIn) => head.pool,
  flags: ({ head }: HeadIn) => ((head.flags & ObjFlag.MAYBE_STARVE) !== 0 ? ReqFlag.NO_REJECT : 0),
  enqueueId: ({ head }: HeadIn) => head.enqueueId,
};

export const UPDATE_CLASS: RequestClass<HeadIn, ObjAnswer> = { ...common, type: ReqType.UPDATE, overloaded: comeAgain };

export const FETCH_CLASS: RequestClass<ObjUpdateIn, ObjFetchOut> = {
  ...common,
  type: ReqType.FETCH,
  overloaded: (enqueueId) => ({ ...comeAgain(enqueueId), checksumType: 0, checksumChunk: 0, iods: [] }),
};

export const ITEMS_CLASS: RequestClass<HeadIn, ObjItemsOut<never>> = {
  ...common,
  type: ReqType.FETCH,
  overloaded: (enqueueId) => ({ ...comeAgain(enqueueId), lengths: [], items: [] }),
};

/** An answer without content: the client shall send the request again with this id. */
function comeAgain(enqueueId: number): ObjAnswer {
  return { mapVersion: 0, epoch: 0n, enqueueId };
}
