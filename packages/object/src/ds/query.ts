import type { RpcReply } from '@daos/cart';
import { QueryFlag, type Epoch } from '@daos/common';
import type { EcStripe, VosObjectLife, VosQueryResult } from '@daos/vos';

import type { ObjAnswer } from '../rpc.js';
import { answerOf, checkKey, type AdmittedRead, type ObjTarget, type ReadRequest } from './target.js';

interface QueryKeys {
  readonly dkey?: Uint8Array | undefined;
  readonly akey?: Uint8Array | undefined;
}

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
  return target.read(request, (admitted) => {
    if (keys.dkey) checkKey(keys.dkey, admitted.flavours.dkey, 'dkey');
    if (keys.akey) checkKey(keys.akey, admitted.flavours.akey, 'akey');
    const { unit: oid, flavours, epoch, handle, dtx } = admitted;
    const { container } = handle;
    const { apiFlags: flags } = request.input.head;
    const { dkey, akey } = keys;
    const of = (flags & QueryFlag.RECX) !== 0 ? stripe : undefined;
    const result = container.queryKey({ oid, flavours, epoch, flags, dkey, akey, stripe: of, mayFindNothing: true }, dtx);
    return { output: queryOut(admitted, flags, result) };
  });
}

/** Serves OBJ_EC_QUERY. */
export function serveStripeQuery(
  target: ObjTarget,
  request: ReadRequest & { readonly input: QueryKeys & { readonly dataCells: number; readonly cellRecords: number } },
): RpcReply<QueryOut> | Promise<RpcReply<QueryOut>> {
  const { input } = request;
  const cellSize = BigInt(input.cellRecords);
  return serveQuery(target, request, input, { cellSize, stripeSize: cellSize * BigInt(input.dataCells) });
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
