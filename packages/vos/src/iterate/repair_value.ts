import { DaosError, IodType, iodChecksumsVerify, recxChecksumsVerify } from '@daos/common';

import { EMPTY, ownCopy } from '../layout/bytes.js';
import type { AkeyHead } from '../layout/head.js';
import { VosFlag } from '../ops/flags.js';
import { reserveValue, type PlacedPart } from '../ops/space/placement.js';
import { SPACE_PER_VALUE_BYTES } from '../space.js';
import type { Store } from '../store.js';
import { ValueRecord } from '../value/value_record.js';

/** Where a stored value is at this moment; undefined: it is gone. */
export type FindValue = () => { readonly head: AkeyHead; readonly record: ValueRecord } | undefined;

/**
 * Gives a stored value its bytes back, at another place: all else of it stays, but that it is known to be damaged. Resolves when that is durable. DER_CSUM
 * for bytes that do not match the checksums that the value has, DER_NONEXIST when it is gone, DER_NOSPACE.
 */
export async function repairValue(store: Store, find: FindValue, bytes: Uint8Array): Promise<void> {
  const { data, space, umem } = store;
  const now = (): NonNullable<ReturnType<FindValue>> => {
    const found = find();
    if (!found) throw new DaosError('NONEXIST', 'the value was already removed');
    verify(found.record, bytes);
    return found;
  };
  const { record } = now();
  const isInFile = data.takes(bytes.length);
  space.checkUpdate(SPACE_PER_VALUE_BYTES + (isInFile ? 0 : bytes.length), isInFile ? bytes.length : 0, VosFlag.REBUILD);
  const parts: PlacedPart[] = [];
  const writes: Promise<void>[] = [];
  try {
    if (isInFile) reserveValue(data, bytes, !record.isExtent, parts);
    writes.push(...parts.map((part) => data.write(part.reservation, part.bytes)));
    if (isInFile) await Promise.all([...writes, data.flush()]);
    // others went on meanwhile
    const { head, record: present } = now();
    umem.touch();
    for (const { reservation } of parts) data.publish(reservation);
    const places = parts.map((part) => ({ block: part.reservation.offset, bytes: part.bytes.length }));
    const { epoch, minor, size, wholeSize, lo, hi, isExtent, checksums, owner } = present;
    const kept = isInFile ? EMPTY : ownCopy(bytes);
    const state = { wholeSize, ...(owner !== 0 && { owner }), ...(places.length > 1 && { pieces: places }) };
    const sound = new ValueRecord(epoch, minor, size, lo, hi, isExtent, places[0]?.block ?? -1, checksums, kept, false, state);
    if (isExtent) store.extents.write(head, sound);
    else store.singles.write(head, sound);
    store.heads.modified(head);
  } catch (error) {
    // a block may be handed out again only when nothing is on its way to it
    await Promise.allSettled(writes);
    data.cancel(parts.map(({ reservation }) => reservation));
    throw error;
  }
  await umem.durable();
}

function verify({ isExtent, lo, nr, size, checksums }: ValueRecord, bytes: Uint8Array): void {
  if (!checksums) throw new DaosError('CSUM', 'the value has no checksums and cannot be verified');
  if (isExtent) recxChecksumsVerify({ idx: lo, nr }, size, bytes, checksums);
  else iodChecksumsVerify({ akey: EMPTY, type: IodType.SINGLE, size, recxs: [] }, bytes, checksums);
}
