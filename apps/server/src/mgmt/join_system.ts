import {
  FAULT_ROLLED_BACK,
  NotLeaderError,
  NotReplicaError,
  POOL_QUERY_BITS,
  RankSet,
  isFault,
  isUnavailable,
  isUninitialized,
} from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { errorMessage } from '@daos/gurt';
import { PoolQueryReq, PoolQueryResp } from '@daos/proto/mgmt/pool';
import type { JoinReq } from '@daos/proto/mgmt/svc';

import type { ServerContext } from '../context.js';
import { RasId, RasSeverity, RasType, rasEvent } from '../events/ras_event.js';
import { FAULT_CHECKER_ENABLED, FAULT_CHECKER_NOT_ENABLED, faultDataPlaneNotStarted, faultReplacedRankEnabled } from '../faults.js';
import { findTwin, joinAddress } from '../system/join.js';
import type { PoolRecord } from '../system/pool_record.js';
import { refuseCopiedStorage } from './copied_storage.js';
import { servingInPart } from './pools/ranks_in_use.js';

/** Less than a joining server waits for one answer. */
const POOL_QUERY_TIMEOUT_MS = 8_000;

type Joined = Awaited<ReturnType<ServerContext['ms']['join']>>;

/** Takes an engine into the system. An event tells of one that is refused; who only asked the wrong server asks again. */
export async function joinSystem(context: ServerContext, request: JoinReq, peer: string): Promise<Joined> {
  const { ms, events } = context;
  try {
    if (request.replace) await refuseEnabledRank(context, request, peer);
    else await refuseCopiedStorage(context, request, peer);
    return await ms.join(request, peer);
  } catch (error) {
    const asksAgain = error instanceof NotLeaderError || error instanceof NotReplicaError || isUnavailable(error) || isUninitialized(error);
    if (!asksAgain && !isFault(error, FAULT_CHECKER_ENABLED, FAULT_CHECKER_NOT_ENABLED, FAULT_ROLLED_BACK)) {
      const why = errorMessage(error);
      const text = `DAOS engine ${request.idx} (rank ${request.rank}) was not allowed to join the system`;
      const fields = { rank: request.rank, incarnation: request.incarnation, extendedInfo: { $case: 'strInfo' as const, value: why } };
      events.publish(rasEvent(RasId.ENGINE_JOIN_FAILED, RasType.INFO, RasSeverity.ERROR, text, fields));
    }
    throw error;
  }
}

/** Pools that count on a rank would find it empty: fault 622 names them. */
async function refuseEnabledRank(context: ServerContext, request: JoinReq, peer: string): Promise<void> {
  const { state } = context.ms.requireLeader();
  const twin = findTwin(state, request, joinAddress(request.addr, peer));
  if (!twin) return;
  const concerned = state.pools.filter((pool) => pool.state === 'Ready' && pool.ranks.includes(twin.rank));
  const enabled = await Promise.all(concerned.map((pool) => isEnabled(context, pool, twin.rank)));
  const names = concerned.filter((_, index) => enabled[index]).map(({ label, uuid }) => label || uuid);
  if (names.length > 0) throw faultReplacedRankEnabled(twin.rank, names);
}

/** A pool that cannot tell now (its leader may have died with the rank) has the engine ask again: fault 611. */
async function isEnabled(context: ServerContext, pool: PoolRecord, rank: number): Promise<boolean> {
  try {
    const { enabledRanks, disabledRanks } = await queryRanks(context, pool);
    if (RankSet.parse(enabledRanks).has(rank)) return true;
    return RankSet.parse(disabledRanks).has(rank) && (await servingInPart(context, pool, [rank])).length > 0;
  } catch (error) {
    const why = errorMessage(error);
    context.log.notice(
      `rank ${rank} waits for its replacement: cannot determine whether it is still enabled in pool ${pool.label || pool.uuid}: ${why}; ` +
        'if the pool service has lost its quorum, restore it with `dmg check` first',
    );
    throw faultDataPlaneNotStarted();
  }
}

async function queryRanks({ harness, config }: ServerContext, pool: PoolRecord): Promise<PoolQueryResp> {
  const request = PoolQueryReq.fromPartial({
    sys: config.systemName,
    id: pool.uuid,
    svcRanks: [...pool.replicas],
    queryMask: POOL_QUERY_BITS.enabled_engines | POOL_QUERY_BITS.disabled_engines,
  });
  const engine = await harness.readyClient();
  return engine.call(MgmtMethod.POOL_QUERY, PoolQueryReq, request, PoolQueryResp, { timeoutMs: POOL_QUERY_TIMEOUT_MS });
}
