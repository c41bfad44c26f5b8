import { TAG_SYSTEM } from '@daos/cart';
import { availableBytes } from '@daos/common/internal';
import type { VosPoolInfo } from '@daos/vos';

import { POOL_QUERY_AVAILABLE, POOL_QUERY_INDEX_AVAILABLE, POOL_TGT_QUERY_AVAILABLE, POOL_TGT_QUERY_INDEX_AVAILABLE } from '../../rpc.js';
import { checkPoolHandle, checkServer, servePoolRpc } from '../serve.js';
import type { PoolService } from '../service/pool_service.js';
import { SPACE_TIMEOUT_MS } from '../service_host.js';
import type { PoolSystem } from '../system.js';

/** Every update needs index space. With less than this left, the index may refuse the next one. */
const INDEX_BYTES_MIN = 64 * 1024;

/** Serves the queries for the space that clients can still use. */
export function serveAvailable(system: PoolSystem): void {
  const queries = [
    [POOL_QUERY_AVAILABLE, POOL_TGT_QUERY_AVAILABLE, dataAvailable],
    [POOL_QUERY_INDEX_AVAILABLE, POOL_TGT_QUERY_INDEX_AVAILABLE, indexAvailable],
  ] as const;
  for (const [ofPool, ofRank, ofShard] of queries) {
    servePoolRpc(system, ofPool, async (context) => {
      await checkPoolHandle(context);
      return { body: { bytes: await poolAvailable(system, context.service, ofRank) } };
    });
    system.caller.handle(ofRank, async (request) => {
      checkServer(ofRank.name, request);
      return { output: { bytes: (await system.queryShards(request.input.pool)).map((shard) => (shard ? ofShard(shard) : 0)) } };
    });
  }
}

/**
 * Placement spreads data evenly, so writes start to fail when the fullest target is full: its space counts for every target, as in Ceph's
 * MAX AVAIL. That also stands in for ranks that do not reply.
 */
async function poolAvailable(
  system: PoolSystem,
  { uuid: pool, map }: PoolService,
  rpc: typeof POOL_TGT_QUERY_AVAILABLE,
): Promise<number | undefined> {
  const targets = map.servingTargets();
  const ranks = [...new Set(targets.map(({ rank }) => rank))];
  const replies = await Promise.allSettled(
    ranks.map(async (rank) => {
      const to = { rank, tag: TAG_SYSTEM };
      const { bytes } = (await system.caller.call(to, rpc, { pool }, { timeoutMs: SPACE_TIMEOUT_MS })).output;
      return targets.flatMap((target) => (target.rank === rank ? (bytes[target.index] ?? []) : []));
    }),
  );
  const known = replies.flatMap((reply) => (reply.status === 'fulfilled' ? reply.value : []));
  return known.length === 0 ? undefined : known.reduce((a, b) => Math.min(a, b)) * targets.length;
}

/** Bulk data goes to the data file, if the shard has one, and never spills into the index. */
function dataAvailable(info: VosPoolInfo): number {
  const { scm, nvme, sharedRoom } = info;
  if (indexAvailable(info) === 0) return 0;
  return sharedRoom?.nvme ?? availableBytes(nvme.totalBytes > 0 ? nvme : scm);
}

function indexAvailable({ scm, sharedRoom, isDiskFull }: VosPoolInfo): number {
  const bytes = sharedRoom?.scm ?? availableBytes(scm);
  return isDiskFull || bytes < INDEX_BYTES_MIN ? 0 : bytes;
}
