import { DaosError, IodType, type Epoch } from '@daos/common';

import type { Container } from '../container_state.js';
import type { VosPastExtent, VosRestate } from '../contract/requests.js';
import type { DtxHandle } from '../dtx/handle.js';
import { Intent } from '../dtx/view.js';
import { EMPTY, ownCopy } from '../layout/bytes.js';
import type { AkeyPath } from '../layout/head.js';
import type { VosUpdate } from '../types.js';
import { MINOR_RESTATED } from '../value/extent/extent_ref.js';
import { ValueRecord, type DataPiece } from '../value/value_record.js';
import { checkIods, checkValues, checkWriteEpoch } from './arguments.js';
import { VosFlag } from './flags.js';
import { ownedBy, type Place } from './space/placement.js';
import { UpdateSpace } from './space/update_space.js';
import { WriteScope } from './write_scope.js';

/**
 * Adds extents to an array's past, in a transaction: each lies over all that was written until its epoch. They say what readers find there anyway,
 * so nobody who has read is in their way, and they in nobody's. Aggregation looks at these epochs again. Resolves when it is durable.
 *
 * DER_NONEXIST without such an array, DER_EXIST when one of the extents is there already, DER_INVAL for another size of records, DER_UPDATE_AGAIN
 * while the object is being discarded, DER_NOSPACE.
 */
export async function restateArray(container: Container, request: VosRestate, handle: DtxHandle): Promise<void> {
  const { store } = container;
  const { oid, flavours, dkey, akey, size, extents } = request;
  const iods = extents.map(({ recx }) => ({ akey, type: IodType.ARRAY, size, recxs: [recx] }));
  const values = extents.map(({ value }) => value);
  checkIods(dkey, iods, flavours);
  checkValues(iods, values);
  for (const { epoch } of extents) checkWriteEpoch(epoch);
  const space = new UpdateSpace(store);
  const update: VosUpdate = { oid, flavours, epoch: handle.epoch, flags: VosFlag.REBUILD, dkey, iods, values };
  const scope = new WriteScope(container, Intent.UPDATE);
  scope.begin(oid, handle.epoch, handle);
  const apply = (places: readonly Place[]): void => {
    container.checkOpen();
    const path = arrayOf(container, request);
    const { object, dkey: parent, akey: head } = path;
    scope.apply(oid, dkey);
    let oldest: Epoch = handle.epoch;
    extents.forEach((extent, i) => {
      const place = places[i];
      const pieces = place && space.publish(place);
      const record = recordOf(extent, size, scope.owner, pieces);
      scope.write(path, record);
      const { epoch } = record;
      if (epoch < oldest) oldest = epoch;
      // this shard may have had no part in the write of that epoch, and aggregation passes by what was not written to
      container.wrote(epoch);
      container.changes.note(epoch, object, parent);
      object.wrote(epoch);
    });
    store.heads.modified(object);
    store.heads.modified(head);
    container.cameIn(oldest);
    scope.wrote(object.no);
    handle.mustCommitNow = true;
    scope.succeed();
  };
  try {
    arrayOf(container, request);
    if (space.check(update) === 0) apply([]);
    else {
      container.dtx.pause(handle);
      await space.write(update, (places) => {
        // others went on meanwhile
        scope.resume();
        apply(places);
      });
    }
  } catch (error) {
    throw scope.fail(error);
  }
  await store.umem.durable();
}

function arrayOf(container: Container, { oid, flavours, dkey, akey, size, extents }: VosRestate): AkeyPath {
  const { heads, extents: stored } = container.store;
  const object = heads.findObject(container.no, oid);
  if (object && container.holds.isDiscarding(object.no)) throw new DaosError('UPDATE_AGAIN', 'the object is being discarded');
  const dkeyHead = object && heads.findDkey(object.no, dkey, flavours.dkey);
  const head = dkeyHead && heads.findAkey(dkeyHead.no, akey, flavours.akey);
  if (!object || !dkeyHead || head?.kind !== IodType.ARRAY) throw new DaosError('NONEXIST', 'the array does not exist');
  if (head.recordSize !== size)
    throw new DaosError('INVAL', `record size ${size} does not match the array's record size ${head.recordSize}`);
  for (const { recx, epoch } of extents) {
    const ref = { lo: recx.idx, hi: recx.idx + recx.nr - 1n, epoch, minor: MINOR_RESTATED };
    if (stored.find(head, ref)) throw new DaosError('EXIST', `an extent at record ${recx.idx} of epoch ${epoch} already exists`);
  }
  return { object, dkey: dkeyHead, akey: head };
}

function recordOf(
  { recx, epoch, value, checksums }: VosPastExtent,
  size: number,
  owner: number,
  pieces: readonly DataPiece[] | undefined,
): ValueRecord {
  const block = pieces?.[0]?.block ?? -1;
  const sums = checksums && { ...checksums, bytes: ownCopy(checksums.bytes) };
  const data = block < 0 ? ownCopy(value) : EMPTY;
  return ownedBy(new ValueRecord(epoch, MINOR_RESTATED, size, recx.idx, recx.idx + recx.nr - 1n, true, block, sums, data), owner, pieces);
}
