import { objectIdClass, objectIdIsErasureCoded, type ObjectId } from '@daos/common';
import type { EcStripe } from '@daos/vos';

/** How the arrays of an object are cut; undefined for one without erasure code. */
export function stripeOf(oid: ObjectId, cellRecords: number): EcStripe | undefined {
  if (!objectIdIsErasureCoded(oid)) return undefined;
  return { cellSize: BigInt(cellRecords), stripeSize: BigInt(cellRecords * objectIdClass(oid).dataCells) };
}
