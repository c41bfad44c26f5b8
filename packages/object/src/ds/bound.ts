// What a target does for bounded arrays; see docs/bounds.md.
import { DaosError, objectIdClass, objectIdToString, type Epoch, type ObjectId, type UnitOid } from '@daos/common';
import { andThen, type Maybe } from '@daos/gurt';
import type { DtxHandle, VosObjects } from '@daos/vos';

import { BOUND_BYTES, BOUND_DKEY, BOUND_IOD, FIRST_DKEY, PLAIN_GROUPS_MAX, boundedGroupOf, decodeBound, isBounded } from '../bound.js';
import { ObjFlag, PRIVATE_BYTES_MAX, type ObjHead } from '../rpc.js';
import type { ModifiedPart } from './lease/grants.js';
import type { ObjPart } from './target.js';

/** The bound of an array, from a shard of its first group. */
export function readBound(container: VosObjects, { unit: oid, flavours }: ObjPart, epoch: Epoch, dtx?: DtxHandle): Maybe<bigint> {
  const request = { oid, flavours, epoch, flags: 0, dkey: BOUND_DKEY, iods: [BOUND_IOD], bytesMax: PRIVATE_BYTES_MAX };
  return andThen(container.fetch(request, dtx), ([found]) => decodeBound(found?.pieces[0]?.data));
}

/** DER_NOTSUPPORTED for a modification that needs a bound or another order of groups, from a client that knows neither. */
export function oldWriterRefusal({ container, flags }: ObjHead, modifies: readonly ModifiedPart[]): Promise<never> | undefined {
  if (flags & ObjFlag.KEEPS_BOUNDS) return undefined;
  const refused = modifies.find(({ oid, dkey }) => isBounded(container, oid) && (isReordered(oid) || (dkey && !FIRST_DKEY.equals(dkey))));
  return refused && Promise.reject(tooOld(refused.oid));
}

/** Throws DER_NOTSUPPORTED when a client looks for a chunk in a group that DAOS's order gives it, where it would read a hole. */
export function checkGroupOfRead({ container, oid, shard }: ObjHead, dkey: Uint8Array): void {
  if (!isBounded(container, oid) || !isReordered(oid) || dkey.length !== BOUND_BYTES) return;
  const { groupCount, groupSize } = objectIdClass(oid);
  if (boundedGroupOf(dkey, groupCount) !== Math.floor(shard / groupSize)) throw tooOld(oid);
}

function isReordered(oid: ObjectId): boolean {
  return objectIdClass(oid).groupCount > PLAIN_GROUPS_MAX;
}

function tooOld(oid: ObjectId): DaosError {
  return new DaosError(
    'NOTSUPPORTED',
    `this access to file object ${objectIdToString(oid)} needs version 0.4.0 or later: upgrade this client`,
  );
}

/** At the leader: refuses a modification at `epoch` unless the bound that its client has seen is still in force. */
export function staleBoundRefusal(
  { flags, epoch: seenAt }: ObjHead,
  { container, unit }: { readonly container: Pick<VosObjects, 'mayBePunchedSince'>; readonly unit?: UnitOid },
  epoch: Epoch,
): Promise<never> | undefined {
  if ((flags & (ObjFlag.KEEPS_BOUNDS | ObjFlag.NOT_AFTER)) !== ObjFlag.KEEPS_BOUNDS || seenAt === 0n) return undefined;
  // A snapshot between the two epochs would have the chunk without the bound.
  if (epoch <= seenAt) return Promise.reject(new DaosError('AGAIN', `this target's clock is behind epoch ${seenAt} of the array's bound`));
  if (unit && container.mayBePunchedSince?.(unit, seenAt) === false) return undefined;
  return Promise.reject(new DaosError('UPDATE_AGAIN', `the array may have been punched since its bound was read at epoch ${seenAt}`));
}
