import type { PoolMap } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import { noteFailures } from '../membership/failure_maps.js';
import { encodeU32 } from './codec.js';
import { PATH_ROOT, PoolKey } from './layout.js';
import { noteRevertedFailures } from './reverted_failures.js';

/**
 * Queues a map, with the records of the failures that it begins or reverts. Those need the map that directly precedes it, `before`.
 * `hasUnclean` tells whether a container may be unclean under that one.
 */
export function storeMap(tx: RdbTx, map: PoolMap, before: PoolMap | undefined, hasUnclean: () => boolean): void {
  tx.update(PATH_ROOT, PoolKey.MAP_VERSION, encodeU32(map.version));
  tx.update(PATH_ROOT, PoolKey.MAP_BUFFER, map.encode());
  if (!before) return;
  noteRevertedFailures(tx, before, map);
  noteFailures(tx, before, map, hasUnclean);
}
