import { ContProp, DaosError, type Uuid } from '@daos/common';

import { contNumber } from '../cont_props.js';
import type { ContService } from '../cont_service.js';

/** What decides where a container's objects are, beside the pool's map and their ids. */
export interface ContPlacement {
  readonly redundancyLevel: number;
  /** Of erasure-coded arrays. */
  readonly cellRecords: number;
}

/** DER_NONEXIST when there is no such container, or it is being destroyed. */
export function contPlacement(service: ContService, container: Uuid): Promise<ContPlacement> {
  return service.pool.read((tx) => {
    service.checkExists(tx, container);
    if (service.isDestroying(tx, container)) throw new DaosError('NONEXIST', `container ${container} is being destroyed`);
    return {
      redundancyLevel: Number(contNumber(tx, container, ContProp.REDUN_LVL)),
      cellRecords: Number(contNumber(tx, container, ContProp.EC_CELL_SZ)),
    };
  });
}
