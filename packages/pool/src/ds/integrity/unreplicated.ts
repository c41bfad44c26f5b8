import { setImmediate as nextTurn } from 'node:timers/promises';

import { objectIdClass, type Uuid } from '@daos/common';
import { vosShardObjects, type VosPool } from '@daos/vos';

const PAGE_OBJECTS = 256;

/** Whether a shard has the only copy of some object of these containers. DER_CSUM. */
export async function holdsUnreplicated(vos: VosPool, containers: readonly Uuid[] = vos.containerList()): Promise<boolean> {
  for (const uuid of containers) {
    let anchor: Uint8Array | undefined;
    do {
      await nextTurn();
      if (!vos.containerList().includes(uuid)) break;
      const container = vos.containerOpen(uuid);
      try {
        const page = vosShardObjects(container, PAGE_OBJECTS, anchor);
        if (page.items.some(({ oid }) => objectIdClass(oid.oid).groupSize === 1)) return true;
        anchor = page.next;
      } finally {
        container.close();
      }
    } while (anchor);
  }
  return false;
}
