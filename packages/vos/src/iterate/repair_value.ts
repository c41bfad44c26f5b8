import { DaosError, IodType, iodChecksumsVerify, recxChecksumsVerify, type IodChecksums } from '@daos/common';

import { stateOf } from '../container.js';
import { EMPTY, ownCopy } from '../layout/bytes.js';
import type { AkeyHead } from '../layout/head.js';
import type { VosVersion } from '../migrate/history.js';
import { VosFlag } from '../ops/flags.js';
import { reserveValue, type PlacedPart } from '../ops/space/placement.js';
import type { ScrubPlace } from '../scrub/source.js';
import { SPACE_PER_VALUE_BYTES } from '../space.js';
import type { Store } from '../store.js';
import type { VosContainer } from '../types.js';
import { ValueRecord } from '../value/value_record.js';

export interface AkeyPlace extends ScrubPlace {
  readonly akey: Uint8Array;
}

/** Where a stored value is at this moment; undefined: it is gone. */
export type FindValue = () => { readonly head: AkeyHead; readonly record: ValueRecord } | undefined;

/**
 * Gives a stored value its bytes back, at another place: all else of it stays, but that it is known to be damaged. Resolves when that is durable. DER_CSUM
 * for bytes that do not match the checksums that the value has, DER_NONEXIST when it is gone, DER_NOSPACE.
 */
export function repairValue(store: Store, find: FindValue, bytes: Uint8Array): Promise<void> {
  return rewriteValue(store, find, bytes, (record) => {
    verify(record, bytes);
    return record.checksums;
  });
}

/** As `repairValue`, for the stored version with the same place and extent. It takes the given checksums, and verifies nothing. */
export function vosVersionRewrite(container: VosContainer, { oid, flavours, dkey, akey }: AkeyPlace, version: VosVersion): Promise<void> {
  const state = stateOf(container);
  const { heads, extents, singles } = state.store;
  const { epoch, minor, recx, data, checksums } = version;
  const find: FindValue = () => {
    state.checkOpen();
    const object = heads.findObject(state.no, oid);
    const parent = object && heads.findDkey(object.no, dkey, flavours.dkey);
    const head = parent && heads.findAkey(parent.no, akey, flavours.akey);
    if (head?.kind !== (recx ? IodType.ARRAY : IodType.SINGLE)) return undefined;
    const record = recx ? extents.find(head, { epoch, minor, lo: recx.idx, hi: recx.idx + recx.nr - 1n }) : singles.recordAt(head, epoch);
    return record?.dataBytes === data.length ? { head, record } : undefined;
  };
  return rewriteValue(state.store, find, data, () => checksums && { ...checksums, bytes: ownCopy(checksums.bytes) });
}

async function rewriteValue(
  store: Store,
  find: FindValue,
  bytes: Uint8Array,
  checksumsOf: (record: ValueRecord) => IodChecksums | undefined,
): Promise<void> {
  const { data, space, umem } = store;
  const now = (): NonNullable<ReturnType<FindValue>> => {
    const found = find();
    if (!found) throw new DaosError('NONEXIST', 'the value was already removed');
    return found;
  };
  const { record } = now();
  const checksums = checksumsOf(record);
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
    const { epoch, minor, size, wholeSize, lo, hi, isExtent, owner } = present;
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
