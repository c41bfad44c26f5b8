import { DaosError } from '@daos/common';
import { RankSet, describeError } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { PoolSelfHealEvalReq } from '@daos/proto/mgmt/pool';
import { DaosResp, GetGroupStatusReq, GetGroupStatusResp } from '@daos/proto/mgmt/svc';
import type { SystemSelfHealEvalReq } from '@daos/proto/mgmt/system';

import type { ServerContext } from '../context.js';
import type { UnaryHandler } from '../grpc/chain.js';
import { isLegalTransition } from '../system/member.js';
import { excludesDeadRanks, readProperty } from '../system/properties.js';
import { forwardToPool } from './pools/forward.js';
import type { PoolLocks } from './pools/locks.js';

export type PoolSelfHealHandler = UnaryHandler<PoolSelfHealEvalReq, DaosResp>;

export function evalPoolSelfHeal(context: ServerContext, locks: PoolLocks): PoolSelfHealHandler {
  return forwardToPool(context, MgmtMethod.POOL_SELF_HEAL_EVAL, PoolSelfHealEvalReq, DaosResp, { locks });
}

/**
 * Does what the system property `self_heal` says, for what happened while it said something else: dead ranks are excluded
 * (`exclude`), and pools are told the property, so that they exclude or rebuild on their part (`pool_*`).
 */
export function evalSystemSelfHeal(context: ServerContext, evalPool: PoolSelfHealHandler): UnaryHandler<SystemSelfHealEvalReq, DaosResp> {
  return async (_request, call) => {
    const db = context.ms.requireLeader();
    const policy = readProperty(db.state.attributes, 'self_heal');
    const flags = policy.split(';');
    if (excludesDeadRanks(db.state.attributes)) await excludeDeadRanks(context);
    if (!flags.some((flag) => flag.startsWith('pool_'))) return { status: 0 };
    const failures: string[] = [];
    for (const { uuid, label } of db.state.pools.filter(({ state }) => state === 'Ready')) {
      await evalPool(PoolSelfHealEvalReq.fromPartial({ id: uuid, sysPropVal: policy }), call).catch((error: unknown) => {
        failures.push(`pool ${label}: ${describeError(error)}`);
      });
    }
    if (failures.length > 0) throw new Error(failures.join(', '));
    return { status: 0 };
  };
}

async function excludeDeadRanks({ ms, harness, log }: ServerContext): Promise<void> {
  const db = ms.requireLeader();
  const engine = await harness.waitReadyClient();
  const { deadRanks } = await engine.call(MgmtMethod.GROUP_STATUS_GET, GetGroupStatusReq, { mapVersion: 0 }, GetGroupStatusResp);
  const unknown = deadRanks.filter((rank) => !db.state.memberByRank(rank));
  if (unknown.length > 0) throw new DaosError('NONEXIST', `ranks ${new RankSet(unknown)} are reported dead but are not system members`);
  for (const rank of deadRanks) {
    await db.updateMember(rank, ({ state }) => {
      if (!isLegalTransition(state, 'Excluded')) return undefined;
      log.notice(`rank ${rank} is dead: ${state}->Excluded`);
      return { state: 'Excluded', info: 'excluded by self-healing' };
    });
  }
  ms.groupUpdater.request();
}
