import { TAG_SYSTEM } from '@daos/cart';
import { ComponentStatus, type PoolMap, type Uuid } from '@daos/common';
import type { VosPoolInfo } from '@daos/vos';

import { POOL_QUERY_AVAILABLE, POOL_TGT_QUERY_AVAILABLE } from '../../rpc.js';
import { checkPoolHandle, checkServer, servePoolRpc } from '../serve.js';
import { SPACE_TIMEOUT_MS } from '../service_host.js';
import type { PoolSystem } from '../system.js';

/** Every update needs index space. With less than this left, the index may refuse the next one. */
const INDEX_BYTES_MIN = 64 * 1024;
const WRITTEN = ComponentStatus.UPIN | ComponentStatus.UP | ComponentStatus.DRAIN;

/** Serves the queries for the space that clients can still use. */
export function serveAvailable(system: PoolSystem): void {
  servePoolRpc(system, POOL_QUERY_AVAILABLE, async (context) => {
    await checkPoolHandle(context);
    return { body: { bytes: await poolAvailable(system, context.service.uuid, context.service.map) } };
  });
  system.caller.handle(POOL_TGT_QUERY_AVAILABLE, async (request) => {
    checkServer(POOL_TGT_QUERY_AVAILABLE.name, request);
    return { output: { bytes: (await system.queryShards(request.input.pool)).map(shardAvailable) } };
  });
}

/**
 * Placement spreads data evenly, so writes start to fail when the fullest target is full: its space counts for every target, as in Ceph's
 * MAX AVAIL. That also stands in for ranks that do not reply or run an earlier release.
 */
async function poolAvailable(system: PoolSystem, pool: Uuid, map: PoolMap): Promise<number | undefined> {
  const targets = map.targets.filter(({ status }) => (status & WRITTEN) !== 0);
  const ranks = [...new Set(targets.map(({ rank }) => rank))];
  const replies = await Promise.allSettled(
    ranks.map(async (rank) => {
      const to = { rank, tag: TAG_SYSTEM };
      const { bytes } = (await system.caller.call(to, POOL_TGT_QUERY_AVAILABLE, { pool }, { timeoutMs: SPACE_TIMEOUT_MS })).output;
      return targets.flatMap((target) => (target.rank === rank ? (bytes[target.index] ?? []) : []));
    }),
  );
  const known = replies.flatMap((reply) => (reply.status === 'fulfilled' ? reply.value : []));
  return known.length === 0 ? undefined : known.reduce((a, b) => Math.min(a, b)) * targets.length;
}

/** Bulk data goes to the data file, if the shard has one, and never spills into the index. */
function shardAvailable({ scm, nvme, isDiskFull }: VosPoolInfo): number {
  if (isDiskFull || unreserved(scm) < INDEX_BYTES_MIN) return 0;
  return unreserved(nvme.totalBytes > 0 ? nvme : scm);
}

function unreserved({ freeBytes, systemBytes, rebuildBytes }: VosPoolInfo['scm']): number {
  return Math.max(0, freeBytes - systemBytes - rebuildBytes);
}
