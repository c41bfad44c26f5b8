import { formatBytes } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { PoolReplaceReq, PoolReplaceResp } from '@daos/proto/mgmt/replace';

import type { ServerContext } from '../../context.js';
import type { CallContext } from '../../grpc/chain.js';
import type { PoolRecord } from '../../system/pool_record.js';
import { confirmReplacements } from '../../system/replacement.js';
import { neighborsOf, type Succession } from '../../system/succession.js';
import { forwardToPool } from '../pools/forward.js';
import type { PoolLocks } from '../pools/locks.js';
import { requireRoom, usagesOf } from '../pools/room.js';
import { storedRecovery } from '../recover/record.js';

const Action = { query: 0, advance: 1, begin: 2, revert: 3 } as const;

/** What one replacement asks of pools. The states are those of `SuccessionStatus` in @daos/pool. */
export class PoolSteps {
  constructor(
    private readonly context: ServerContext,
    private readonly locks: PoolLocks,
    private readonly succession: Succession,
    private readonly call: CallContext,
  ) {}

  get pools(): PoolRecord[] {
    return this.context.ms.requireLeader().state.pools.filter(({ state }) => state === 'Ready');
  }

  ask(pool: PoolRecord, action: keyof typeof Action, tierBytes: bigint[] = []): Promise<PoolReplaceResp> {
    const { context, locks, succession } = this;
    const { ranks, successor, force } = succession;
    const neighbors = neighborsOf(context.ms.requireLeader().state, successor).map((level) => ({ ranks: level }));
    const forward = forwardToPool(context, MgmtMethod.POOL_REPLACE, PoolReplaceReq, PoolReplaceResp, tierBytes.length > 0 ? { locks } : {});
    return forward(
      PoolReplaceReq.fromPartial({ id: pool.uuid, action: Action[action], ranks, successor, force, neighbors, tierBytes }),
      this.call,
    ).catch((error: unknown) => {
      if (!storedRecovery(context.ms.requireLeader().state).lostPools.includes(pool.uuid)) throw error;
      const remedy = `bring its ranks back, or destroy it with dmg pool destroy --force --recursive ${nameOf(pool)}`;
      return PoolReplaceResp.fromPartial({ state: 'refused', detail: `pool ${nameOf(pool)} was lost in a recovery: ${remedy}` });
    });
  }

  /** DER_NOSPACE unless the successor can hold all that the pools may take. */
  async checkRoom(pools: readonly PoolRecord[]): Promise<void> {
    const { context } = this;
    const { successor, overcommit } = this.succession;
    const member = context.ms.requireLeader().state.memberByRank(successor);
    const added = pools.filter(({ ranks }) => !ranks.includes(successor));
    if (overcommit || !member || added.length === 0) return;
    const sum = (tier: number): bigint => added.reduce((bytes, { tierBytes }) => bytes + BigInt(tierBytes[tier] ?? 0), 0n);
    await requireRoom(context, await usagesOf(context, [member]), [sum(0), sum(1)], ': choose a larger rank, or use --overcommit');
  }

  /** The record comes first, so that the destruction of the pool finds its storage. */
  async begin(pool: PoolRecord): Promise<PoolReplaceResp> {
    const db = this.context.ms.requireLeader();
    const { successor } = this.succession;
    await confirmReplacements(db, [successor]);
    await db.updatePool(pool.uuid, ({ ranks }) =>
      ranks.includes(successor) ? undefined : { ranks: [...ranks, successor].sort((a, b) => a - b) },
    );
    return this.ask(pool, 'begin', pool.tierBytes.map(BigInt));
  }
}

export function nameOf({ label, uuid }: PoolRecord): string {
  return label || uuid;
}

export function progressOf(pool: PoolRecord, { state, detail, objects, totalObjects, bytes }: PoolReplaceResp): string {
  if (state === 'filling') return `pool ${nameOf(pool)}: ${objects} of ${totalObjects} objects, ${formatBytes(bytes)} copied`;
  return `pool ${nameOf(pool)}: ${state === 'placed' ? 'its service is moving' : detail || 'beginning'}`;
}
