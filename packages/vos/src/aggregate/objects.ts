import { isDaosError } from '@daos/common';

import type { Container } from '../container_state.js';
import { AkeyHead, ObjectHead, lastOf, type Head, type KeyPath } from '../layout/head.js';
import { Space } from '../layout/spaces.js';
import type { HoldKind } from '../object_holds.js';
import { isChildless } from './rows.js';
import type { AggregationContext } from './aggregation_context.js';

/** True when no keys and no values are left below a head. */
export function isEmpty(container: Container, head: Head): boolean {
  if (head instanceof AkeyHead) return head.values.length === 0 && !head.isSpilled;
  return isChildless(container.store, head instanceof ObjectHead ? Space.DKEY : Space.AKEY, head.no);
}

/** Removes a head whose log is empty when nothing is left below it. True when it did. */
export function removeIfEmpty(container: Container, path: KeyPath): boolean {
  if (!isEmpty(container, lastOf(path))) return false;
  container.detach(path);
  return true;
}

/** Waits until nobody else holds the object. The result ends the hold. */
export async function holdObject({ container, pacer }: AggregationContext, objectNo: number, kind: HoldKind): Promise<() => void> {
  for (;;) {
    try {
      return container.holds.hold(objectNo, kind);
    } catch (error) {
      if (!isDaosError(error, 'BUSY')) throw error;
      await pacer.rest();
    }
  }
}
