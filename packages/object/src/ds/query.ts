import type { RpcReply } from '@daos/cart';
import { QueryFlag, type Epoch } from '@daos/common';
import { andThen, type Maybe } from '@daos/gurt';
import type { EcStripe, VosObjectLife, VosQueryResult } from '@daos/vos';

import type { ObjAnswer } from '../rpc.js';
import { readBound } from './bound.js';
import { refuseIfPunched } from './punched.js';
import { answerOf, checkKey, type AdmittedRead, type ObjTarget, type ReadRequest } from './target.js';

interface QueryKeys {
  readonly dkey?: Uint8Array | undefined;
  readonly akey?: Uint8Array | undefined;
}

type StripeRequest = ReadRequest & { readonly input: QueryKeys & { readonly dataCells: number; readonly cellRecords: number } };
type LifeOut = ObjAnswer & VosObjectLife;

interface QueryOut extends ObjAnswer {
  readonly found: boolean;
  readonly dkey?: Uint8Array | undefined;
  readonly akey?: Uint8Array | undefined;
  readonly recx?: readonly bigint[] | undefined;
  readonly maxEpoch: Epoch;
}

/**
 * Serves OBJ_QUERY_KEY. Nothing that qualifies is an answer, not an error: the sender merges the answers of many
 * shards, and the highest epoch counts in any case.
 */
export function serveQuery(
  target: ObjTarget,
  request: ReadRequest,
  keys: QueryKeys,
  stripe?: EcStripe,
): RpcReply<QueryOut> | Promise<RpcReply<QueryOut>> {
  return target.read(request, (admitted) => ({ output: query(admitted, request, keys, stripe) }));
}

function query(admitted: AdmittedRead, request: ReadRequest, keys: QueryKeys, stripe: EcStripe | undefined): QueryOut {
  if (keys.dkey) checkKey(keys.dkey, admitted.flavours.dkey, 'dkey');
  if (keys.akey) checkKey(keys.akey, admitted.flavours.akey, 'akey');
  const { unit: oid, flavours, epoch, handle, dtx } = admitted;
  const { container } = handle;
  const { apiFlags: flags } = request.input.head;
  const { dkey, akey } = keys;
  const of = (flags & QueryFlag.RECX) !== 0 ? stripe : undefined;
  const result = container.queryKey({ oid, flavours, epoch, flags, dkey, akey, stripe: of, mayFindNothing: true }, dtx);
  refuseIfPunched(admitted, request.input.head);
  return queryOut(admitted, flags, result);
}

/** Serves OBJ_EC_QUERY. */
export function serveStripeQuery(target: ObjTarget, request: StripeRequest): RpcReply<QueryOut> | Promise<RpcReply<QueryOut>> {
  return serveQuery(target, request, request.input, stripeOf(request));
}

/** Serves OBJ_BOUND_QUERY. */
export function serveBoundQuery(target: ObjTarget, request: StripeRequest): Maybe<RpcReply<QueryOut & { readonly bound: bigint }>> {
  return target.read(request, (admitted) => {
    const found = query(admitted, request, request.input, request.input.dataCells > 0 ? stripeOf(request) : undefined);
    const { handle, epoch, dtx } = admitted;
    return andThen(readBound(handle.container, admitted, epoch, dtx), (bound) => ({ output: { bound, ...found } }));
  });
}

function stripeOf({ input }: StripeRequest): EcStripe {
  const cellSize = BigInt(input.cellRecords);
  return { cellSize, stripeSize: cellSize * BigInt(input.dataCells) };
}

function queryOut(admitted: AdmittedRead, flags: number, { dkey, akey, recx, maxWrite: maxEpoch }: VosQueryResult): QueryOut {
  const { mapVersion, epoch, enqueueId } = answerOf(admitted, admitted.epoch);
  const found = flags === 0 || (dkey ?? akey ?? recx) !== undefined;
  return { mapVersion, epoch, enqueueId, found, dkey, akey, recx: recx && [recx.idx, recx.nr], maxEpoch };
}

/** Serves OBJ_LIFE. */
export function serveLife(target: ObjTarget, request: ReadRequest): RpcReply<LifeOut> | Promise<RpcReply<LifeOut>> {
  return target.read(request, (admitted) => {
    const { born, punched } = admitted.handle.container.objectLife(admitted.unit, admitted.epoch);
    return { output: { born, punched, ...answerOf(admitted, admitted.epoch) } };
  });
}

/** Serves OBJ_KEY2ANCHOR. */
export function serveKeyToAnchor(
  target: ObjTarget,
  request: ReadRequest,
  dkey: Uint8Array,
  akey: Uint8Array | undefined,
): RpcReply<ObjAnswer & { anchor: Uint8Array }> | Promise<RpcReply<ObjAnswer & { anchor: Uint8Array }>> {
  return target.read(request, (admitted) => {
    checkKey(dkey, admitted.flavours.dkey, 'dkey');
    if (akey) checkKey(akey, admitted.flavours.akey, 'akey');
    const anchor = admitted.handle.container.keyToAnchor({
      oid: admitted.unit,
      flavours: admitted.flavours,
      dkey,
      ...(akey && { akey }),
    });
    return { output: { anchor, ...answerOf(admitted, admitted.epoch) } };
  });
}
