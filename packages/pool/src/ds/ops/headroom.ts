import { TAG_SYSTEM } from '@daos/cart';
import { ComponentStatus } from '@daos/common';

import { POOL_QUERY_HEADROOM, POOL_TGT_QUERY_AVAILABLE, POOL_TGT_QUERY_INDEX_AVAILABLE } from '../../rpc.js';
import { checkPoolHandle, servePoolRpc } from '../serve.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';

/** A target may fall behind the mean available space by this part of it. That is the most capacity that colocation costs. */
const IMBALANCE_MAX = 1 / 16;
/** A client's first create waits for the reply. */
const RANK_TIMEOUT_MS = 1000;
/** Clients share a survey for this long per rank, which bounds the leader's rate of requests in any pool. */
const SHARED_MS_PER_RANK = 20;

interface Survey {
  readonly tiers: Promise<[data: number[], index: number[]]>;
  readonly untilMs: number;
}

export function serveHeadroom(system: PoolSystem): void {
  const surveys = new WeakMap<PoolService, Survey>();
  servePoolRpc(system, POOL_QUERY_HEADROOM, async (context) => {
    await checkPoolHandle(context);
    const { service } = context;
    let survey = surveys.get(service);
    if (!survey || performance.now() >= survey.untilMs) surveys.set(service, (survey = startSurvey(system, service)));
    const [dataBytes, indexBytes] = await survey.tiers;
    return { body: { dataBytes, indexBytes } };
  });
}

/** What each target can take before it is fuller than the rest, given its available bytes. A target that has not reported takes nothing. */
export function headroomOf(available: readonly (number | undefined)[]): number[] {
  const known = available.filter((bytes) => bytes !== undefined);
  const floorBytes = Math.ceil((known.reduce((a, b) => a + b, 0) / Math.max(1, known.length)) * (1 - IMBALANCE_MAX));
  return Array.from(available, (bytes = 0) => Math.max(0, bytes - floorBytes));
}

function startSurvey(system: PoolSystem, { uuid: pool, map, host }: PoolService): Survey {
  // A target that is being filled or drained says nothing about the balance of the others.
  const targets = map.targets.filter(({ status, rank }) => status === ComponentStatus.UPIN && host.isMember(rank));
  const ranks = [...new Set(targets.map(({ rank }) => rank))];
  const ofTier = async (rpc: typeof POOL_TGT_QUERY_AVAILABLE): Promise<number[]> => {
    const replies = new Map<number, readonly number[]>();
    await Promise.allSettled(
      ranks.map(async (rank) => {
        const { output } = await system.caller.call({ rank, tag: TAG_SYSTEM }, rpc, { pool }, { timeoutMs: RANK_TIMEOUT_MS });
        replies.set(rank, output.bytes);
      }),
    );
    const available: (number | undefined)[] = [];
    for (const { id, rank, index } of targets) available[id] = replies.get(rank)?.[index];
    return headroomOf(available);
  };
  return {
    tiers: Promise.all([ofTier(POOL_TGT_QUERY_AVAILABLE), ofTier(POOL_TGT_QUERY_INDEX_AVAILABLE)]),
    untilMs: performance.now() + SHARED_MS_PER_RANK * ranks.length,
  };
}
