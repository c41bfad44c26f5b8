import { DaosError } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { dsPoolSvcExtend, dsPoolSvcReint, type PoolSvcTarget } from '@daos/pool/ds';
import { dsPoolSvcReplace } from '@daos/pool/internal';
import type { RankTargets } from '@daos/pool/rpc';
import type { PoolReplaceReq } from '@daos/proto/mgmt/replace';

import { createTargets, requireInGroup, sizePerTarget } from './pool_create.js';

export interface MgmtPoolExtendParams {
  readonly ranks: readonly number[];
  /** Bytes of the SCM and the NVMe tier on each rank. */
  readonly tierBytes: readonly bigint[];
  /** Complete path to each new rank, as in a pool's creation; empty: they join the pool's only node. */
  readonly faultDomains: readonly number[];
  /** All members of each of those domains. */
  readonly domainRanks?: readonly { readonly id: number; readonly ranks: readonly number[] }[];
}

/**
 * Adds ranks to a pool: its storage there, then the service takes them in. Storage that is there already is left as it
 * is, also when the service refuses: a rank may be a member, and a repeated call goes on where this one ended.
 * DER_OOG for a rank outside the group, DER_ALREADY when all are members, DER_NOSPACE.
 */
export async function mgmtPoolExtend(
  xs: Xstream,
  pool: PoolSvcTarget,
  { ranks, tierBytes, faultDomains, domainRanks }: MgmtPoolExtendParams,
): Promise<void> {
  const sorted = [...new Set(ranks)].sort((a, b) => a - b);
  requireInGroup(xs, sorted);
  await createTargets(xs, sorted, { poolUuid: pool.poolUuid, ...sizePerTarget(xs, pool.poolUuid, tierBytes) });
  await dsPoolSvcExtend(xs, pool, {
    ranks: sorted,
    targetsPerRank: xs.engine.targetCount,
    ...(faultDomains.length > 0 ? { faultDomains, domainRanks } : {}),
  });
}

/** Takes targets back into a pool; an engine that has lost its storage gets it anew when the sizes are given. */
export async function mgmtPoolReint(
  xs: Xstream,
  pool: PoolSvcTarget,
  targets: readonly RankTargets[],
  tierBytes: readonly bigint[],
): Promise<void> {
  const ranks = targets.map(({ rank }) => rank);
  if (ranks.length === 0) throw new DaosError('INVAL', `pool ${pool.poolUuid}: no ranks specified`);
  requireInGroup(xs, ranks);
  if (tierBytes.length > 0) await createTargets(xs, ranks, { poolUuid: pool.poolUuid, ...sizePerTarget(xs, pool.poolUuid, tierBytes) });
  await dsPoolSvcReint(xs, pool, targets);
}

/** One step of a replacement. */
export async function mgmtPoolReplace(xs: Xstream, pool: PoolSvcTarget, request: PoolReplaceReq): ReturnType<typeof dsPoolSvcReplace> {
  const { action, ranks, successor, force, tierBytes } = request;
  if (tierBytes.length > 0) {
    requireInGroup(xs, [successor]);
    await createTargets(xs, [successor], { poolUuid: pool.poolUuid, ...sizePerTarget(xs, pool.poolUuid, tierBytes) });
  }
  return dsPoolSvcReplace(xs, pool, action, { ranks, successor, force, neighbors: request.neighbors.map((level) => level.ranks) });
}
