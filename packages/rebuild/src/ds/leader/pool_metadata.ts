import type { PoolMap } from '@daos/common';
import type { PoolService } from '@daos/pool/ds';
import { POOL_PATH_ROOT, PoolKey, poolEndMovement } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';

import { endsMovement } from './map_facts.js';
import { rebuildRecordDecode, rebuildRecordEncode } from './record.js';
import { REBUILD_RECORD_NEW, type RebuildPool, type RebuildRecord } from './types.js';

/** Map and record of rebuild, as the leader of the pool's service has them. */
export function rebuildPoolOf(service: PoolService): RebuildPool {
  return {
    get map() {
      return service.map;
    },
    load: () => service.read((tx) => loadRecord(tx, service.map)),
    store: (record) => service.change(async (tx) => storeRecord(tx, record())),
    changeMap: (change, record) => poolEndMovement(service, change, (tx) => storeRecord(tx, record())),
  };
}

/** Joins the transaction that replaces the map, because a later leader cannot tell from the map that a movement was abandoned. */
export function noteEndedMovement(tx: RdbTx, before: PoolMap, next: PoolMap): void {
  if (endsMovement(before, next)) storeRecord(tx, { ...loadRecord(tx, before), isUnclean: true });
}

function loadRecord(tx: RdbTx, map: PoolMap): RebuildRecord {
  const value = tx.lookup(POOL_PATH_ROOT, PoolKey.REBUILD);
  // An older release or the checker has changed the members, and no RECLAIM has run since.
  return value ? rebuildRecordDecode(value) : { ...REBUILD_RECORD_NEW, isUnclean: map.version > 1 };
}

function storeRecord(tx: RdbTx, record: RebuildRecord): void {
  tx.update(POOL_PATH_ROOT, PoolKey.REBUILD, rebuildRecordEncode(record));
}
