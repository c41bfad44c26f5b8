import { DaosError } from '@daos/common';

import { rebuildToWire } from '../../info_wire.js';
import { POOL_REBUILD_FAILURE, POOL_REBUILD_QUERY, POOL_REBUILD_START, POOL_REBUILD_STOP } from '../../membership_rpc.js';
import { POOL_REBUILD_NONE } from '../../types.js';
import { rebuildRulesOf } from '../membership/map_change.js';
import { rebuildHoldSet } from '../membership/rebuild_hold.js';
import { planResumption } from '../membership/rebuild_policy.js';
import { checkPoolHandle, servePoolRpc } from '../serve.js';
import type { PoolRebuild } from '../service/pool_rebuild.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';

/** Serves what concerns the movement of a pool's data. */
export function serveRebuild(system: PoolSystem): void {
  servePoolRpc(system, POOL_REBUILD_QUERY, async (context) => {
    await checkPoolHandle(context);
    return { body: rebuildToWire(context.service.rebuild?.status ?? POOL_REBUILD_NONE) };
  });
  servePoolRpc(system, POOL_REBUILD_FAILURE, async ({ service }) => ({ body: { detail: service.rebuild?.failureDetail ?? '' } }), {
    serverOnly: true,
  });
  servePoolRpc(
    system,
    POOL_REBUILD_START,
    async ({ service }) => {
      const rules = await service.read((tx) => rebuildRulesOf(service, tx));
      if (rules.holdMs) await service.change(async (tx) => rebuildHoldSet(tx, 0));
      const plan = planResumption(service.map, { ...rules, isByHand: true });
      await rebuildOf(service).start(plan?.delayMs);
      return { body: {} };
    },
    { serverOnly: true },
  );
  servePoolRpc(
    system,
    POOL_REBUILD_STOP,
    async ({ service, body }) => {
      await rebuildOf(service).stop(body);
      return { body: {} };
    },
    { serverOnly: true },
  );
}

/** DER_NOSYS where the engine runs without the rebuild module. */
function rebuildOf({ rebuild, uuid }: PoolService): PoolRebuild {
  if (!rebuild) throw new DaosError('NOSYS', `pool ${uuid}: its engines cannot rebuild data (the rebuild module is not loaded)`);
  return rebuild;
}
