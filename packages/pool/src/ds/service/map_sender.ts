import type { PoolMap, Uuid } from '@daos/common';

import type { PoolMapRecord } from '../shard/storage.js';
import { mapDeltaOf } from './map_transfer.js';
import type { PoolServiceHost } from './pool_service.js';

/** Sends the maps of one leader to all ranks of its pool, each as a delta from the one before. */
export class MapSender {
  private previous: PoolMap | undefined;

  constructor(
    private readonly host: Pick<PoolServiceHost, 'rank' | 'isMember' | 'pushMap'>,
    private readonly pool: Uuid,
  ) {}

  /** Returns the outcome for each rank. `record` holds `map` in encoded form. */
  send(map: PoolMap, record: PoolMapRecord, signal: AbortSignal): Promise<PromiseSettledResult<void>[]> {
    const { host, pool } = this;
    // A new leader assumes that the ranks have its map, and only lack its term.
    const delta = mapDeltaOf(this.previous ?? map, map);
    this.previous = map;
    // Absent ranks get the map when they return. Excluded ones need it before they can be reintegrated.
    const others = map.ranks().filter((rank) => rank !== host.rank && host.isMember(rank));
    return Promise.allSettled([host.rank, ...others].map((rank) => host.pushMap(pool, rank, record, signal, delta)));
  }
}
