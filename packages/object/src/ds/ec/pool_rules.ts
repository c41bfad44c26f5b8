import { DaosError, PoolMap, type Uuid } from '@daos/common';
import { dsContPlacement } from '@daos/container/ds';
import type { Xstream } from '@daos/engine';
import { poolPlacement, type Placement } from '@daos/placement';
import { POOL_SYSTEM, dsPoolChildLookup } from '@daos/pool/ds';

/** Where the objects of a container are, and how their arrays are cut. */
export interface ObjectRules {
  readonly placement: Placement;
  readonly faultLevel: number;
  /** Of erasure-coded arrays. */
  readonly cellRecords: number;
}

/** Name of an operation on the system xstream, which knows the pools' maps. */
const POOL_MAP = 'obj.poolMap';

interface KnownMap {
  readonly version: number;
  readonly bytes: Uint8Array;
}

/** Targets learn from the system xstream where objects are. */
export function provideMaps(xs: Xstream): void {
  xs.operation(POOL_MAP, (pool: Uuid): KnownMap | undefined => {
    const { map } = xs.tls(POOL_SYSTEM).lookup(pool);
    return map && { version: map.version, bytes: map.encode() };
  });
}

/** Says where objects of a pool are, by the newest map that this target knows. */
export class PoolRules {
  private placement: Placement | undefined;

  constructor(
    private readonly xs: Xstream,
    private readonly pool: Uuid,
  ) {}

  get mapVersion(): number {
    return dsPoolChildLookup(this.xs, this.pool).mapVersion;
  }

  /** DER_NONEXIST when the container is gone, DER_BUSY when there is no map yet. */
  async of(container: Uuid): Promise<ObjectRules> {
    const { redundancyLevel: faultLevel, cellRecords } = await dsContPlacement(this.xs, this.pool, container);
    return { placement: await this.current(), faultLevel, cellRecords };
  }

  /** DER_BUSY when there is no map yet. */
  async current(): Promise<Placement> {
    const { xs, pool } = this;
    if (this.placement?.map.version !== this.mapVersion) {
      const known = await xs.onSystem<Uuid, KnownMap | undefined>(POOL_MAP, pool);
      if (!known) throw new DaosError('BUSY', `this target has not received the map of pool ${pool} yet`);
      this.placement = poolPlacement(PoolMap.decode(known.bytes, known.version));
    }
    return this.placement;
  }
}
