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

async function ranksOut(context: ServerContext, pool: PoolRecord): Promise<number[]> {
  const engine = await context.harness.waitReadyClient();
  const query = { ...requestFor(context, pool), queryMask: POOL_QUERY_BITS.disabled_engines };
  const { disabledRanks } = await engine.call(MgmtMethod.POOL_QUERY, PoolQueryReq, query, PoolQueryResp, LIMITS);
  const disabled = RankSet.parse(disabledRanks).ranks;
  const serving = await servingInPart(context, pool, disabled);
  return disabled.filter((rank) => !serving.includes(rank));
}

/** Those of a pool's disabled ranks that still have targets in it: one excluded target is enough to list a rank as disabled. */
export async function servingInPart(context: ServerContext, pool: PoolRecord, disabled: readonly number[]): Promise<number[]> {
  const serving: number[] = [];
  for (const rank of disabled) {
    const engine = await context.harness.readyClient();
    const { infos } = await engine.call(
      MgmtMethod.POOL_QUERY_TARGETS,
      PoolQueryTargetReq,
      { ...requestFor(context, pool), rank },
      PoolQueryTargetResp,
      LIMITS,
    );
    if (infos.some(({ state }) => [TargetState.UP, TargetState.UP_IN, TargetState.DRAIN].includes(state))) serving.push(rank);
  }
  return serving;
}

function requestFor({ config }: ServerContext, { uuid, replicas }: PoolRecord): { sys: string; id: string; svcRanks: number[] } {
  return { sys: config.systemName, id: uuid, svcRanks: [...replicas] };
}
