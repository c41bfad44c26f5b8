import { POOL_QUERY_BITS, RankSet, describeError } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import {
  PoolQueryReq,
  PoolQueryResp,
  PoolQueryTargetInfo_TargetState as TargetState,
  PoolQueryTargetReq,
  PoolQueryTargetResp,
} from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../context.js';
import { isLeftOutOfGroup } from '../../system/member.js';
import type { PoolRecord } from '../../system/pool_record.js';

const LIMITS = { timeoutMs: 15_000 };

/** The ranks that have targets in a pool. While its service is unavailable: those of its ranks that the system has not excluded. */
export async function ranksInUse(context: ServerContext, pool: PoolRecord): Promise<number[]> {
  const members = context.ms.requireLeader().state.members.filter(({ rank }) => pool.ranks.includes(rank));
  const out = await ranksOut(context, pool).catch((error: unknown) => {
    context.log.notice(`pool ${pool.uuid} cannot tell which of its ranks are excluded: ${describeError(error)}`);
    return members.filter(isLeftOutOfGroup).map(({ rank }) => rank);
  });
  return members.map(({ rank }) => rank).filter((rank) => !out.includes(rank));
}

async function ranksOut({ harness, config }: ServerContext, { uuid, replicas }: PoolRecord): Promise<number[]> {
  const engine = await harness.waitReadyClient();
  const pool = { sys: config.systemName, id: uuid, svcRanks: [...replicas] };
  const query = { ...pool, queryMask: POOL_QUERY_BITS.disabled_engines };
  const { disabledRanks } = await engine.call(MgmtMethod.POOL_QUERY, PoolQueryReq, query, PoolQueryResp, LIMITS);
  const out: number[] = [];
  // One excluded target is enough to list a rank as disabled.
  for (const rank of RankSet.parse(disabledRanks)) {
    const { infos } = await engine.call(MgmtMethod.POOL_QUERY_TARGETS, PoolQueryTargetReq, { ...pool, rank }, PoolQueryTargetResp, LIMITS);
    if (!infos.some(({ state }) => [TargetState.UP, TargetState.UP_IN, TargetState.DRAIN].includes(state))) out.push(rank);
  }
  return out;
}
