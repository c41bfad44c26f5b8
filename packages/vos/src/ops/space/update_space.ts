import { IodType, isDaosError, type Iod } from '@daos/common';

import { SPACE_PER_UPDATE_BYTES, SPACE_PER_VALUE_BYTES } from '../../space.js';
import type { Store } from '../../store.js';
import type { VosUpdate } from '../../types.js';
import type { DataPart } from '../../value/data_store.js';
import type { DataPiece } from '../../value/value_record.js';
import { checkValues } from '../arguments.js';
import { Intake } from './intake.js';
import { Placement, type Place } from './placement.js';

/** An update with no more than this for the data file does not wait for it before the index is changed. */
export const ALONGSIDE_BYTES_MAX = 32 * 1024;
/** Nor does a larger one in a stream of such, while no more than this is on its way with it. */
const STREAM_BYTES_MAX = 4 * 1024 * 1024;
/** The same within a transaction, whose later values cannot even be written while one waits for a flush. A mount's batch has this size. */
const TRANSACTION_BYTES_MAX = 8 * 1024 * 1024;

/** What decides how much space an update takes. */
export type UpdateValues = Pick<VosUpdate, 'dkey' | 'iods' | 'values' | 'checksums' | 'flags' | 'intake'>;

/** Finds room for the values of an update. */
export class UpdateSpace {
  constructor(private readonly store: Store) {}

  /**
   * How much of the update goes to the data file. DER_NOSPACE when it does not fit, DER_OVERLOAD_RETRY when too much is
   * on its way, DER_NVME_IO when the device does not serve.
   */
  check(request: UpdateValues): number {
    const { data, space } = this.store;
    const room = space.steerValues();
    let indexBytes = SPACE_PER_UPDATE_BYTES + request.dkey.length;
    let fileBytes = 0;
    for (let i = 0; i < request.iods.length; i++) {
      const iod = request.iods[i] as Iod;
      indexBytes += SPACE_PER_VALUE_BYTES + iod.akey.length + (request.checksums?.[i]?.bytes.length ?? 0);
      if (iod.type === IodType.ARRAY) indexBytes += SPACE_PER_VALUE_BYTES * iod.recxs.length;
      if (iod.size === 0) continue;
      if (iod.type === IodType.SINGLE) {
        if (data.takes(iod.size)) fileBytes += iod.size;
        else indexBytes += iod.size;
        continue;
      }
      for (const { nr } of iod.recxs) {
        const bytes = Number(nr) * iod.size;
        if (data.takes(bytes)) fileBytes += bytes;
        else indexBytes += bytes;
      }
    }
    // the blocks of an intake count as used already
    space.checkUpdate(indexBytes, Intake.of(request, data) ? 0 : fileBytes, request.flags, room);
    if (fileBytes > 0) data.checkDevice(fileBytes);
    return fileBytes;
  }

  /**
   * Whether an update with so many bytes for the data file is a large one that goes beside the log all the same. Whatever is logged after it
   * waits for its data, so that is for one that is alone on the shard, follows a large one of its container, or continues a
   * transaction. Ask for each.
   */
  isStreamed(containerNo: number, fileBytes: number, isContinued = false): boolean {
    const { data, umem } = this.store;
    const isLarge = fileBytes > ALONGSIDE_BYTES_MAX;
    const follows = isContinued || data.lastLargeOf === containerNo;
    data.lastLargeOf = isLarge ? containerNo : 0;
    if (!isLarge) return false;
    const bytesMax = isContinued ? TRANSACTION_BYTES_MAX : STREAM_BYTES_MAX;
    return (data.pendingBytes === 0 && umem.isAwaited !== true) || (follows && data.pendingBytes + fileBytes <= bytesMax);
  }

  /** See `VosObjects.intake`. While other updates keep the device busy, they overlap with the reception of this one anyway. */
  intake(request: UpdateValues): Intake | undefined {
    const { data } = this.store;
    try {
      checkValues(request.iods, request.values);
      return data.pendingBytes === 0 && this.check(request) > ALONGSIDE_BYTES_MAX ? new Intake(data, request) : undefined;
    } catch (error) {
      // the update reports it, if it still holds then
      if (isDaosError(error)) return undefined;
      throw error;
    }
  }

  /** Reserves blocks for values that `check` has let pass, or takes those of their intake. DER_NOSPACE, DER_REC2BIG. */
  place(request: VosUpdate): Placement {
    const { data, umem } = this.store;
    // nothing may stay reserved when the index rejects the modification
    umem.checkWritable();
    return Intake.of(request, data)?.take() ?? new Placement(data, request);
  }

  /**
   * Writes what goes to the data file and makes it durable, in one trip to the device; then calls `apply` with the places
   * in the order of the values, which checks anew and changes the index. On an error the space is given back.
   */
  async write(request: VosUpdate, apply: (places: Place[]) => void): Promise<void> {
    const placement = this.place(request);
    try {
      await placement.writeDurably(request);
      apply(placement.places);
    } catch (error) {
      placement.cancel();
      throw error;
    }
  }

  /** The space belongs to the index from this batch on. */
  publish(place: readonly DataPart[]): DataPiece[] {
    return place.map(({ reservation, bytes }) => {
      this.store.data.publish(reservation);
      return { block: reservation.offset, bytes: bytes.length };
    });
  }
}
