// What a target does for bounded arrays; see docs/bounds.md.
import { DaosError, objectIdToString, type Epoch, type UnitOid } from '@daos/common';
import { andThen, type Maybe } from '@daos/gurt';
import type { DtxHandle, VosObjects } from '@daos/vos';

import { BOUND_DKEY, BOUND_IOD, FIRST_DKEY, decodeBound, isBounded } from '../bound.js';
import { ObjFlag, PRIVATE_BYTES_MAX, type ObjHead } from '../rpc.js';
import type { ModifiedPart } from './lease/grants.js';
import type { ObjPart } from './target.js';

/** The bound of an array, from a shard of its first group. */
export function readBound(container: VosObjects, { unit: oid, flavours }: ObjPart, epoch: Epoch, dtx?: DtxHandle): Maybe<bigint> {
  const request = { oid, flavours, epoch, flags: 0, dkey: BOUND_DKEY, iods: [BOUND_IOD], bytesMax: PRIVATE_BYTES_MAX };
  return andThen(container.fetch(request, dtx), ([found]) => decodeBound(found?.pieces[0]?.data));
}

/** DER_NOTSUPPORTED for a modification that needs a bound, from a client that keeps none. */
export function oldWriterRefusal({ container, flags }: ObjHead, modifies: readonly ModifiedPart[]): Promise<never> | undefined {
  if (flags & ObjFlag.KEEPS_BOUNDS) return undefined;
  const beyond = modifies.find(({ oid, dkey }) => dkey && isBounded(container, oid) && !FIRST_DKEY.equals(dkey));
  if (!beyond) return undefined;
  const what = `file object ${objectIdToString(beyond.oid)} can be modified beyond its first chunk only by version 0.3.0 or later`;
  return Promise.reject(new DaosError('NOTSUPPORTED', `${what}: upgrade this client`));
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
