import { MgmtMethod } from '@daos/drpc';
import {
  PoolDrainReq,
  PoolDrainResp,
  PoolExcludeReq,
  PoolExcludeResp,
  PoolExtendReq,
  PoolExtendResp,
  PoolReintReq,
  PoolReintResp,
} from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../context.js';
import { faultInvalidRanks } from '../../faults.js';
import type { UnaryHandler } from '../../grpc/chain.js';
import { domainRanksOf, encodeFaultDomains } from '../../system/fault_domain_tree.js';
import { isAvailable, type Member } from '../../system/member.js';
import { confirmReplacements } from '../../system/replacement.js';
import { isRetired } from '../../system/retired_ranks.js';
import { refuseSuccessor } from '../../system/succession.js';
import type { SystemDb } from '../../system/system_db.js';
import { forwardToPool } from './forward.js';
import type { PoolLocks } from './locks.js';
import { requireRoom, usagesOf } from './room.js';

/** Changes of the ranks that a pool uses. The pool's service decides and keeps the map; here is what the system knows. */
export interface PoolRankHandlers {
  readonly exclude: UnaryHandler<PoolExcludeReq, PoolExcludeResp>;
  readonly drain: UnaryHandler<PoolDrainReq, PoolDrainResp>;
  readonly reintegrate: UnaryHandler<PoolReintReq, PoolReintResp>;
  readonly extend: UnaryHandler<PoolExtendReq, PoolExtendResp>;
}

export function poolRankHandlers(context: ServerContext, locks: PoolLocks): PoolRankHandlers {
  const known = { locks, complete: ({ rank }: { rank: number }, _: unknown, db: SystemDb) => (requireMember(db, rank), {}) };
  return {
    exclude: forwardToPool(context, MgmtMethod.POOL_EXCLUDE, PoolExcludeReq, PoolExcludeResp, known),
    drain: forwardToPool(context, MgmtMethod.POOL_DRAIN, PoolDrainReq, PoolDrainResp, known),
    reintegrate: reintegrateRank(context, locks),
    extend: extendPool(context, locks),
  };
}

function reintegrateRank(context: ServerContext, locks: PoolLocks): UnaryHandler<PoolReintReq, PoolReintResp> {
  const forward = forwardToPool(context, MgmtMethod.POOL_REINT, PoolReintReq, PoolReintResp, {
    locks,
    complete: (_, { tierBytes }) => ({ tierBytes: tierBytes.map(BigInt) }),
  });
  return async (request, call) => {
    const db = context.ms.requireLeader();
    const { ranks } = db.findReadyPool(request.id);
    requireRunning(requireMember(db, request.rank));
    if (ranks.includes(request.rank)) await confirmReplacements(db, [request.rank]);
    return forward(request, call);
  };
}

function extendPool(context: ServerContext, locks: PoolLocks): UnaryHandler<PoolExtendReq, PoolExtendResp> {
  const forward = forwardToPool(context, MgmtMethod.POOL_EXTEND, PoolExtendReq, PoolExtendResp, {
    locks,
    complete: ({ ranks }, pool, db) => ({
      tierBytes: pool.tierBytes.map(BigInt),
      faultDomains: encodeFaultDomains(db.state.members, ranks),
      domainRanks: domainRanksOf(db.state.members, ranks),
    }),
  });
  return async (request, call) => {
    const db = context.ms.requireLeader();
    const pool = db.findReadyPool(request.id);
    const [scm = 0, data = 0] = pool.tierBytes;
    for (const rank of request.ranks) refuseRetired(db, rank);
    refuseSuccessor(db.state, request.ranks);
    for (const rank of request.ranks.filter((each) => !pool.ranks.includes(each))) {
      const member = db.state.memberByRank(rank);
      if (!member) throw new Error(`rank ${rank} not found in fault domain tree`);
      requireRunning(member);
      await requireRoom(context, await usagesOf(context, [member]), [BigInt(scm), BigInt(data)]);
    }
    await confirmReplacements(
      db,
      request.ranks.filter((rank) => !pool.ranks.includes(rank)),
    );
    const response = await forward(request, call);
    await db.updatePool(pool.uuid, ({ ranks }) => ({ ranks: [...new Set([...ranks, ...request.ranks])].sort((a, b) => a - b) }));
    return response;
  };
}

function refuseRetired({ state }: SystemDb, rank: number): void {
  if (isRetired(state, rank)) throw new Error(`rank ${rank} is retired: \`dmg system query\` lists the ranks that a pool can use`);
}

/** Fault 606 for a rank that is no member of the system. */
function requireMember(db: SystemDb, rank: number): Member {
  refuseRetired(db, rank);
  const member = db.state.memberByRank(rank);
  if (!member) throw faultInvalidRanks(String(rank));
  return member;
}

/** A pool's service would wait for a rank that does not run, and then say less. */
function requireRunning(member: Member): void {
  if (!isAvailable(member)) throw new Error(`rank ${member.rank} is ${member.state}: it must be running before a pool can use it`);
}
