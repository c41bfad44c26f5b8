import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError, Retry, isDaosError } from '@daos/common';

import { BATCH_ITEMS_MAX, DkeyOutcome, IODS_MAX, ObjFlag, PAGE_BYTES_MAX, type ObjFetchManyIn, type ObjFetchOut } from '../../rpc.js';
import type { ObjTarget } from '../target.js';
import { serveFetch } from './fetch.js';

type FetchReply = RpcReply<ObjFetchOut>;

/** Fetches of one request that wait for the device at the same time. */
const READS_MAX = 16;

/** Serves OBJ_FETCH_MANY: one fetch per dkey, with the replies back to back, for as many dkeys as fit the reply and at least one. */
export async function serveFetchMany(target: ObjTarget, request: RpcRequest<ObjFetchManyIn>): Promise<FetchReply> {
  const { dkeys, iods } = request.input;
  if (dkeys.length === 0 || dkeys.length > BATCH_ITEMS_MAX || dkeys.length * iods.length > IODS_MAX) {
    throw new DaosError('INVAL', `a fetch can have 1 to ${BATCH_ITEMS_MAX} dkeys and at most ${IODS_MAX} values`);
  }
  const replies: FetchReply[] = [];
  const onSent = (): void => replies.forEach((reply) => reply.onSent?.());
  let bytes = 0;
  let fitting = 0;
  while (fitting === replies.length && fitting < dkeys.length) {
    // Sizes are not known in advance: those so far tell how many more are likely to fit.
    const likely = fitting === 0 ? 1 : Math.min(READS_MAX, Math.ceil((fitting * (PAGE_BYTES_MAX - bytes)) / (bytes + 1)));
    if (likely <= 0) break;
    const outcomes = await Promise.allSettled(dkeys.slice(fitting, fitting + likely).map((dkey) => fetchDkey(target, request, dkey)));
    for (const outcome of outcomes) if (outcome.status === 'fulfilled') replies.push(outcome.value);
    const failure = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failure) {
      onSent();
      throw failure.reason;
    }
    for (const { data = [] } of replies.slice(fitting)) {
      for (const { length } of data) bytes += length;
      if (fitting > 0 && bytes > PAGE_BYTES_MAX) break;
      fitting++;
    }
  }
  const sent = replies.slice(0, fitting);
  const { output } = sent.find((reply) => reply.output.mapVersion > 0) ?? (sent[0] as FetchReply);
  return { output: { ...output, iods: sent.flatMap((reply) => reply.output.iods) }, data: sent.flatMap(({ data }) => data ?? []), onSent };
}

async function fetchDkey(target: ObjTarget, { hlc, peer, input }: RpcRequest<ObjFetchManyIn>, dkey: Uint8Array): Promise<FetchReply> {
  const { head, iods } = input;
  try {
    return await serveFetch(target, { hlc, peer, input: { head, dkey, checksumType: 0, checksumChunk: 0, iods } });
  } catch (error) {
    const size = (head.flags & ObjFlag.DKEY_OUTCOMES) === 0 ? undefined : outcomeOf(error, head.apiFlags !== 0);
    if (size === undefined) throw error;
    return { output: { mapVersion: 0, epoch: 0n, enqueueId: 0, checksumType: 0, checksumChunk: 0, iods: iods.map(() => ({ size })) } };
  }
}

/** Undefined for an error that concerns the whole request. */
function outcomeOf(error: unknown, isConditional: boolean): number | undefined {
  if (isConditional && isDaosError(error, 'NONEXIST')) return DkeyOutcome.ABSENT;
  return isDaosError(error, 'INPROGRESS') || Retry.isDamaged(error) ? DkeyOutcome.SKIPPED : undefined;
}
