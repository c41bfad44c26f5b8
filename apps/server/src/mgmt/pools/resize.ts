import { DaosError, isDaosError } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { PoolResizeReq, PoolResizeResp } from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../context.js';
import type { UnaryHandler } from '../../grpc/chain.js';
import { isAvailable } from '../../system/member.js';
import type { PoolLocks } from './locks.js';
import { ranksInUse } from './ranks_in_use.js';
import { requireRoom, usagesOf, withoutFaulty } from './room.js';
import { resizedTierBytes } from './size.js';

const RESIZE_TIMEOUT_MS = 60_000;

/**
 * Grows a pool on the ranks that it has. The system database records the size first, which reserves the storage and gives ranks that join
 * later the new size. The engines follow; a request for the recorded size completes whatever an earlier one left undone.
 */
export function resizePool(context: ServerContext, locks: PoolLocks): UnaryHandler<PoolResizeReq, PoolResizeResp> {
  return async (request) => {
    const { uuid } = context.ms.requireLeader().findReadyPool(request.id);
    return locks.with(uuid, () => resize(context, { ...request, id: uuid }));
  };
}

async function resize(context: ServerContext, request: PoolResizeReq): Promise<PoolResizeResp> {
  const { ms, harness, log } = context;
  const db = ms.requireLeader();
  const pool = db.findReadyPool(request.id);
  const [scm = 0n, nvme = 0n] = pool.tierBytes.map(BigInt);
  const members = db.state.members.filter((member) => pool.ranks.includes(member.rank) && isAvailable(member));
  if (members.length === 0) throw new Error(`no rank of pool ${pool.label} is running: start them with dmg system start`);
  const counted = request.countsAllRanks ? pool.ranks : await ranksInUse(context, pool);
  const requestedBytes = Number(request.totalBytes);
  // A repetition must not count as shrinking because ranks have returned since.
  const isMet = requestedBytes > 0 && requestedBytes === pool.requestedBytes && request.totalBytes < (scm + nvme) * BigInt(counted.length);
  const tierBytes = isMet ? ([scm, nvme] as const) : resizedTierBytes(request, [scm, nvme], counted.length);
  const usages = withoutFaulty(await usagesOf(context, members));
  await requireRoom(context, usages, [tierBytes[0] - scm, tierBytes[1] - nvme], ' in addition to what the pool has');
  const engine = await harness.waitReadyClient();
  await db.updatePool(pool.uuid, () => ({ tierBytes: tierBytes.map(Number), requestedBytes }));
  const ranks = [...usages.keys()];
  const filled = { ...request, totalBytes: 0n, tierBytes: [...tierBytes], ranks };
  const { pendingRanks } = await engine
    .call(MgmtMethod.POOL_RESIZE, PoolResizeReq, filled, PoolResizeResp, { timeoutMs: RESIZE_TIMEOUT_MS })
    .catch((error: unknown) => {
      if (!isDaosError(error)) throw error;
      throw new DaosError(error.der, `${error.detail}; run the command again to complete the resize`, { cause: error });
    });
  log.info(`pool ${pool.uuid} resized to ${tierBytes.join(' and ')} bytes per rank`);
  return {
    status: 0,
    tierBytes: [...tierBytes],
    ranks: [...counted],
    pendingRanks: pool.ranks.filter((rank) => db.state.memberByRank(rank) && (!ranks.includes(rank) || pendingRanks.includes(rank))),
  };
}
