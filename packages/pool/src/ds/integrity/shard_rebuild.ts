import { ComponentStatus, DaosError, MapOp, UUID_NIL, poolMapExclude, type Uuid } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import { dcRsvcCall } from '../../dc/service_call.js';
import { POOL_EXCLUDE_CORRUPT, POOL_REINT_CORRUPT, type RankTargets } from '../../membership_rpc.js';
import type { ServiceRpc } from '../../service_rpc.js';
import { poolChangeTargets } from '../membership/map_change.js';
import { namedTargets } from '../membership/map_plan.js';
import { servePoolRpc } from '../serve.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';

/** Operations of the system xstream, with which a target has its corrupt shard rebuilt. Each is one attempt. */
export const ShardRebuildOp = {
  /** DER_BUSY when the target is not in service, DER_AGAIN while this engine has no map of the pool. */
  CHECK_IN_SERVICE: 'pool.checkShardInService',
  /** DER_RF when the pool would lose data, DER_AGAIN until this engine knows of the exclusion. */
  EXCLUDE: 'pool.excludeShard',
  REINTEGRATE: 'pool.reintegrateShard',
} as const;

export interface CorruptShard {
  readonly pool: Uuid;
  readonly target: number;
  /** Every object of the shard has redundancy or can be carried over to the new shard. */
  readonly losesNothing: boolean;
}

const { UPIN, DOWN, DOWNOUT, DRAIN } = ComponentStatus;
const SERVER = { serverOnly: true } as const;

export function serveShardRebuild(system: PoolSystem): void {
  const { xs, stopping } = system;
  const call = <Req, Rep>(pool: Uuid, rpc: ServiceRpc<Req, Rep>, body: Req): Promise<unknown> =>
    dcRsvcCall(system.peer(pool), rpc, UUID_NIL, body, { signal: stopping.signal });
  const own = (target: number) => [{ rank: xs.engine.rank, targets: [target] }];
  xs.operation(ShardRebuildOp.CHECK_IN_SERVICE, (shard: CorruptShard) => {
    // an existing exclusion is not the repair's to undo
    if (statusOf(system, shard) !== UPIN) throw new DaosError('BUSY', 'the target is not in service');
  });
  xs.operation(ShardRebuildOp.EXCLUDE, async (shard: CorruptShard) => {
    const { pool, target, losesNothing } = shard;
    // An exclusion would do nothing, and the drain's verification waits for this repair.
    if (statusOf(system, shard) === DRAIN) throw new DaosError('NO_PERM', 'the target is being drained');
    await call(pool, POOL_EXCLUDE_CORRUPT, { targets: own(target), losesNothing });
    if ((statusOf(system, shard) & (DOWN | DOWNOUT)) === 0) throw new DaosError('AGAIN', 'the new pool map has not arrived');
  });
  xs.operation(ShardRebuildOp.REINTEGRATE, async ({ pool, target }: CorruptShard) => {
    await call(pool, POOL_REINT_CORRUPT, { targets: own(target) });
  });
  serveLeader(system);
}

function serveLeader(system: PoolSystem): void {
  servePoolRpc(
    system,
    POOL_EXCLUDE_CORRUPT,
    async ({ service, request, body: { targets, losesNothing } }) => {
      await service.read((tx) => checkRebuildable(service, tx, targets, losesNothing));
      return { body: await poolChangeTargets(service, request, { op: MapOp.EXCLUDE, targets, source: 'admin' }) };
    },
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_REINT_CORRUPT,
    async ({ service, request, body: { targets } }) => ({
      body: await poolChangeTargets(service, request, { op: MapOp.REINT, targets, source: 'admin' }),
    }),
    SERVER,
  );
}

/** An exclusion protects only containers with a redundancy factor. */
function checkRebuildable(service: PoolService, tx: RdbTx, targets: readonly RankTargets[], losesNothing: boolean): void {
  if (!service.rebuild) {
    throw new DaosError('NO_PERM', `pool ${service.uuid} does not copy data to a reintegrated target`);
  }
  if (losesNothing) return;
  const ids = namedTargets(service.map, { targets, source: 'admin' }).map(({ id }) => id);
  const [container] = [...service.uncleanContainers(tx), ...service.containersAtRisk(tx, poolMapExclude(service.map, ids).map, 0)];
  if (container !== undefined) throw new DaosError('RF', `it may have the only copy of objects of container ${container}`);
}

function statusOf(system: PoolSystem, { pool, target }: CorruptShard): number {
  const isStarting = system.storage.exists(pool) && !system.poolIds().includes(pool);
  const map = isStarting ? undefined : system.lookup(pool).map;
  if (!map) throw new DaosError('AGAIN', `this engine has no map of pool ${pool} yet`);
  return map.targetOf(system.xs.engine.rank, target)?.status ?? 0;
}
