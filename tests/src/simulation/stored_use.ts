import type { dsContShard } from '@daos/container/ds';
import type { EngineModule, TargetXstream } from '@daos/engine';
import type { dsPoolChildLookup } from '@daos/pool/ds';
import type { SimThread } from '@daos/simulation';

import { POOL_UUID } from './control_plane.js';

/** The name of an engine module that only the simulation loads, and of its operation on targets. */
export const STORED_USE = 'stored-use';
const UNUSED_MODULE_ID = 31;

export function storedUseModule(thread: SimThread): { module: EngineModule } {
  return {
    module: {
      name: STORED_USE,
      id: UNUSED_MODULE_ID,
      version: 1,
      startTarget(xs) {
        xs.operation(STORED_USE, () => countContainers(thread, xs));
        return {};
      },
    },
  };
}

/** Returns how many containers it has counted. A full count asserts that it finds the stored figures, of each object and in total. */
async function countContainers(thread: SimThread, xs: TargetXstream): Promise<number> {
  const pools = thread.require<{ dsPoolChildLookup: typeof dsPoolChildLookup }>('@daos/pool/ds');
  const containers = thread.require<{ dsContShard: typeof dsContShard }>('@daos/container/ds');
  let uuids: readonly string[];
  try {
    uuids = pools.dsPoolChildLookup(xs, POOL_UUID).vos.containerList();
  } catch (error) {
    // the pool was never extended to this rank
    if (['NONEXIST', 'NO_HDL'].includes((error as { der?: string }).der ?? '')) return 0;
    throw error;
  }
  for (const uuid of uuids) {
    await containers.dsContShard(xs, POOL_UUID, uuid, async (vos) => {
      // what is not known to be exact would be corrected without a comparison
      await vos.settleUsage();
      await vos.countUsage();
    });
  }
  return uuids.length;
}
