import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError } from '@daos/common';

import { BATCH_ITEMS_MAX, IODS_MAX, PAGE_BYTES_MAX, type ObjFetchManyIn, type ObjFetchOut } from '../../rpc.js';
import type { ObjTarget } from '../target.js';
import { serveFetch } from './fetch.js';

/** Serves OBJ_FETCH_MANY: one fetch per dkey, with the replies back to back. */
export async function serveFetchMany(target: ObjTarget, request: RpcRequest<ObjFetchManyIn>): Promise<RpcReply<ObjFetchOut>> {
  const { head, dkeys, iods } = request.input;
  if (dkeys.length === 0 || dkeys.length > BATCH_ITEMS_MAX || dkeys.length * iods.length > IODS_MAX) {
    throw new DaosError('INVAL', `a fetch can have 1 to ${BATCH_ITEMS_MAX} dkeys and at most ${IODS_MAX} values`);
  }
  const { hlc, peer } = request;
  const replies: RpcReply<ObjFetchOut>[] = [];
  const onSent = (): void => replies.forEach((reply) => reply.onSent?.());
  try {
    let bytes = 0;
    for (const dkey of dkeys) {
      const reply = await serveFetch(target, { hlc, peer, input: { head, dkey, checksumType: 0, checksumChunk: 0, iods } });
      replies.push(reply);
      for (const { length } of reply.data ?? []) bytes += length;
      if (bytes > PAGE_BYTES_MAX) throw new DaosError('OVERFLOW', 'the values exceed the reply limit: fetch fewer dkeys');
    }
  } catch (error) {
    onSent();
    throw error;
  }
  const { output } = replies[0] as RpcReply<ObjFetchOut>;
  return {
    output: { ...output, iods: replies.flatMap((reply) => reply.output.iods) },
    data: replies.flatMap(({ data }) => data ?? []),
    onSent,
  };
}
