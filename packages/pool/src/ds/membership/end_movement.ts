import { DaosError, MapOp, poolMapUpdate, uuidGenerate } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import type { PoolService } from '../service/pool_service.js';

export interface MovementEnd {
  /** FINISH_REBUILD or REVERT_REBUILD. */
  readonly op: MapOp;
  /** The map for which data were moved. */
  readonly version: number;
  readonly targets: readonly number[];
}

/**
 * Gives targets the states that they have when their data have moved, or when they could not be. `note` joins the transaction. DER_STALE
 * when the pool has another map by now: then it is not for this one that data have moved.
 */
export async function poolEndMovement(
  service: PoolService,
  { op, version, targets }: MovementEnd,
  note: (tx: RdbTx) => void,
): Promise<void> {
  const id = { clientId: uuidGenerate(), clientTime: service.host.hlc.get() };
  await service.write(
    id,
    async (tx) => {
      const { map } = service;
      if (map.version !== version)
        throw new DaosError('STALE', `pool ${service.uuid} is at map version ${map.version}, but data was moved for version ${version}`);
      const changed = poolMapUpdate(map, op, targets, { excludeRank: true }).map;
      if (op === MapOp.FINISH_REBUILD) service.rebuildFinished(tx, changed);
      const committed = service.replaceMap(tx, changed, op, undefined);
      // last, so that it supersedes what an extension records for any change of the map
      note(tx);
      return { result: undefined, committed };
    },
    () => undefined,
  );
}
