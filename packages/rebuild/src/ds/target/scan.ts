import { isDaosError, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import { ReqType } from '@daos/engine';
import { getLogger } from '@daos/gurt';
import { vosShardObjects, type VosPage, type VosShardObject } from '@daos/vos';

import type { RunContext } from './run_context.js';

/** Objects that are looked at in one go. */
const PAGE_OBJECTS = 64;

const log = getLogger('rebuild');

/** Goes through all objects of the pool on this target, a few at a time, beside other work. Those of destroyed containers are passed over. */
export async function scanObjects(
  context: RunContext,
  visit: (container: Uuid, object: VosShardObject, rules: { readonly faultLevel: number }) => void | Promise<void>,
  containers: readonly Uuid[] = context.child.vos.containerList(),
): Promise<void> {
  const {
    xs,
    settings: { pool },
  } = context;
  const turns = xs.sched.request({ type: ReqType.MIGRATE, pool });
  try {
    for (const container of containers) {
      const rules = await context.placeRules(container);
      if (!rules) continue;
      let anchor: Uint8Array | undefined;
      do {
        await turns.yield();
        context.checkRunning();
        const page = await nextPage(context, container, anchor);
        for (const object of page.items) await skipUnplaced(object, () => visit(container, object, rules));
        anchor = page.next;
      } while (anchor);
    }
  } finally {
    turns.end();
  }
}

async function nextPage(context: RunContext, container: Uuid, anchor?: Uint8Array): Promise<VosPage<VosShardObject>> {
  const { xs, settings } = context;
  try {
    return await dsContShard(xs, settings.pool, container, (vos) => vosShardObjects(vos, PAGE_OBJECTS, anchor));
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST') || (await context.placeRulesNow(container))) throw error;
    return { items: [], next: undefined };
  }
}

/** An id that no client makes, or one that the pool has become too small for: it stays where it is. */
async function skipUnplaced({ oid: { oid } }: VosShardObject, look: () => void | Promise<void>): Promise<void> {
  try {
    await look();
  } catch (error) {
    if (!isDaosError(error, 'INVAL')) throw error;
    log.warn(`skipping object ${oid.hi}.${oid.lo}: ${error.detail}`);
  }
}
