import { MapOp, UUID_NIL, isDaosError, pause, type Uuid } from '@daos/common';
import { errorMessage, getLogger } from '@daos/gurt';

import { dcRsvcCall } from '../../dc/service_call.js';
import { POOL_LEAVE } from '../../lease_rpc.js';
import { quorumTolerance } from '../health/tolerance.js';
import { EVENT_DELAY_MS_DEFAULT, eventDelayMs } from '../membership/event_delay.js';
import type { TargetsChange } from '../membership/map_plan.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';
import { costOf, excludeUnless } from './exclude_early.js';

/** Engines that stop together announce that within this time, and are judged together. */
const GATHER_MS = 300;
/** An engine stops after this long, whatever its pools say. */
const LEAVE_MS_MAX = 4000;
/** Leaves time for the exclusion. */
const QUERY_MS_MAX = 2000;
const POLL_MS = 10;
const log = getLogger('pool');

/** Before an orderly stop: lets each pool go on without this engine, and hands over the leadership of its service. */
export async function leavePools(system: PoolSystem): Promise<void> {
  system.isLeaving = true;
  const over = new AbortController();
  const shared = system.poolIds().filter((pool) => (system.lookup(pool).map?.ranks().length ?? 0) > 1);
  const left = shared.map((pool) =>
    leave(system, pool, over.signal).catch((error: unknown) => {
      if (!isDaosError(error)) throw error;
      log.info(`pool ${pool} does not know that this engine stops: ${errorMessage(error)}`);
    }),
  );
  await Promise.race([Promise.all(left), pause(LEAVE_MS_MAX, over.signal)]);
  over.abort();
}

async function leave(system: PoolSystem, pool: Uuid, signal: AbortSignal): Promise<void> {
  const { lease, record } = system.lookup(pool);
  const { rank } = system.xs.engine;
  // A last mark exposes every image from before the stop. Peers that stop too store it with their second mark.
  void lease.renew();
  void lease.mark().then(() => lease.renew());
  await pause(GATHER_MS, signal);
  void lease.mark();
  const others = record?.svcRanks.filter((other) => other !== rank) ?? [];
  const probes = await Promise.allSettled(others.map((other) => system.watch(pool).probe(other, [])));
  const staying = probes.filter((probe) => probe.status === 'fulfilled' && !probe.value.isLeaving).length;
  const replicas = record?.svcRanks.length ?? 0;
  if (quorumTolerance(replicas, replicas - staying) < 0) return;
  await handOver(system, pool, signal);
  const { mapVersion } = (await dcRsvcCall(system.peer(pool), POOL_LEAVE, UUID_NIL, { rank }, { signal })).body;
  // The replicas need not wait for this rank's lease to expire when it reports the map that excludes it.
  while (lease.mapVersion < mapVersion && !signal.aborted) await pause(POLL_MS, signal);
  await lease.renew();
}

async function handOver(system: PoolSystem, pool: Uuid, signal: AbortSignal): Promise<void> {
  const replica = system.replicaOf(pool);
  if (!replica?.isLeader) return;
  replica.resign(replica.term);
  while (!replica.leader() && !signal.aborted) await pause(POLL_MS, signal);
}

/** Serves POOL_LEAVE. Where the administrator has told pools to wait longer for ranks than usual, they wait for this one, too. */
export async function poolLeave(service: PoolService, rank: number): Promise<number> {
  const failures = service.duties?.failures;
  if (!failures || eventDelayMs() > EVENT_DELAY_MS_DEFAULT) return 0;
  const failing = await failingBesides(service, rank);
  const leaving = service.map.ranks().filter((other) => other === rank || failing.has(other) || failures.reportOf(other)?.isLeaving);
  const change: TargetsChange = { op: MapOp.EXCLUDE, targets: [{ rank }], source: 'detection', absence: 'planned' };
  const together = { ...change, targets: leaving.map((other) => ({ rank: other })) };
  const refusal = await excludeUnless(service, change, (tx) => costOf(service, tx, together, 'none'));
  const outcome = refusal === undefined ? 'has left the pool for a planned stop' : `stops but stays in the pool: ${refusal}`;
  log.info(`pool ${service.uuid}: rank ${rank} ${outcome}`);
  return refusal === undefined ? service.mapVersion : 0;
}

/**
 * The serving ranks that do not show now that their shards are open. Reports lag, and a new leader has none. If the pool gave up an intact
 * rank beside one whose disk has just died, it could neither exclude that one nor reintegrate this one.
 */
async function failingBesides(service: PoolService, rank: number): Promise<Set<number>> {
  const failing = new Set(service.map.servingRanks().filter((other) => other !== rank));
  const over = new AbortController();
  const queries = [...failing].map(async (other) => service.host.queryRank(service.uuid, other).then(() => failing.delete(other)));
  await Promise.race([Promise.allSettled(queries), pause(QUERY_MS_MAX, over.signal)]);
  over.abort();
  return failing;
}
