import { DaosError, type Uuid } from '@daos/common';
import type { RdbReplica } from '@daos/rdb';

import {
  POOL_RESTORE_ACCEPT,
  POOL_RESTORE_BEGIN,
  POOL_RESTORE_FENCE,
  POOL_RESTORE_RELEASE,
  POOL_RESTORE_SURVEY,
  type RankImage,
} from '../../restore_rpc.js';
import type { DsPool, PoolSystem } from '../system.js';
import { planCodec } from './plan_file.js';

/** Serves the acceptance of rollbacks. */
export function serveRestores(system: PoolSystem): void {
  const { caller, restores, services } = system;
  caller.handle(POOL_RESTORE_SURVEY, async ({ input: { pool, mapVersion, witnessed, fences } }) => {
    const { lease } = started(system, pool);
    lease.judge(witnessed);
    if (fences && !restores.isLeading(pool)) {
      lease.setFenced(true);
      await services.stop(pool);
    }
    const replica = restores.isLeading(pool) ? undefined : await services.logEnd(pool);
    // An acceptance destroys all replicas but one, and this one may be the most recent.
    if (replica?.isRefused) throw new DaosError('CSUM', 'its replica of the pool service is corrupt');
    const { record } = system.lookup(pool);
    return { output: imageOf(system, pool, replica), data: record && record.mapVersion > mapVersion ? [record.map] : [] };
  });
  caller.handle(POOL_RESTORE_ACCEPT, async ({ input }) => {
    await restores.plan(input.pool, input.absentRanks, input.force);
    return { output: {} };
  });
  caller.handle(POOL_RESTORE_BEGIN, async (request) => {
    const plan = request.dataLength > 0 ? planCodec.decode(await request.data()) : undefined;
    await restores.begin(started(system, request.input.pool).uuid, plan, request.input.absentRanks);
    return { output: {} };
  });
  caller.handle(POOL_RESTORE_FENCE, async ({ input: { pool } }) => {
    if (restores.isLeading(pool)) throw new DaosError('BUSY', `rank ${system.xs.engine.rank} leads another acceptance for pool ${pool}`);
    started(system, pool).lease.setFenced(true);
    await services.stop(pool, { destroy: true });
    return { output: {} };
  });
  caller.handle(POOL_RESTORE_RELEASE, async ({ input: { pool } }) => {
    const { lease } = started(system, pool);
    await lease.accept();
    lease.setFenced(false);
    return { output: {} };
  });
}

/** DER_NONEXIST only if the rank's storage lacks the pool. */
function started(system: PoolSystem, pool: Uuid): DsPool {
  if (system.storage.exists(pool) && !system.hasStarted(pool)) throw new DaosError('AGAIN', `pool ${pool} has not started on this rank`);
  return system.lookup(pool);
}

function imageOf(system: PoolSystem, pool: Uuid, replica: ReturnType<RdbReplica['logEnd']> | undefined): RankImage {
  const { lease, map, record } = system.lookup(pool);
  const { state, witnessed } = lease.history;
  const leader = system.restores.leaderOf(pool);
  return {
    isVerified: state !== 'unverified',
    isRolledBack: state === 'rolledBack',
    isFenced: lease.isFenced,
    isDiverged: lease.divergence.isDiverged,
    startedFrom: lease.image.startedFrom,
    ...lease.image.read(),
    witnessed: [...witnessed].map(([rank, mark]) => ({ rank, mark })),
    mapVersion: map?.version ?? 0,
    term: Math.max(record?.term ?? 0, replica?.term ?? 0),
    log: replica && { term: replica.lastTerm, index: replica.lastIndex },
    leading: leader && { problem: leader.problem },
  };
}
