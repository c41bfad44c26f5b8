import { ClassHint, DaosError, IodType, ObjectType, generateOid, objectIdEquals, type Epoch, type Iod, type ObjectId } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import {
  dcObjFetch,
  dcObjOpen,
  dcObjPunch,
  dcObjPunchAkeys,
  dcObjPunchDkey,
  dcObjUpdate,
  dcTxRun,
  type DcObject,
  type DcTx,
  type ObjOptions,
} from '@daos/object/dc';

import { integerKey } from '../keys.js';

/** Where a table is, and how its ids are spread. */
export interface OitPlace {
  readonly oid: ObjectId;
  /** Number of its dkeys. */
  readonly buckets: number;
}

/** Below the dkey of a snapshot's epoch: the finished table, and one that is being made. */
const TABLE = Buffer.from('table');
const DRAFT = Buffer.from('draft');
const PLACE_BYTES = 20;

function encodePlace({ oid, buckets }: OitPlace): Buffer {
  const bytes = Buffer.alloc(PLACE_BYTES);
  bytes.writeBigUInt64LE(oid.lo, 0);
  bytes.writeBigUInt64LE(oid.hi, 8);
  bytes.writeUInt32LE(buckets, 16);
  return bytes;
}

function decodePlace(data: Uint8Array): OitPlace {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length);
  if (bytes.length !== PLACE_BYTES)
    throw new DaosError('DF_INVAL', `corrupt object ID table location record: ${bytes.length} bytes, expected ${PLACE_BYTES}`);
  return { oid: { lo: bytes.readBigUInt64LE(0), hi: bytes.readBigUInt64LE(8) }, buckets: bytes.readUInt32LE(16) };
}

/** Id of an object that the container keeps for itself: as safe as its users' objects have to be. */
export function internalOid({ pool, redundancyFactor, redundancyLevel }: DcCont, user: ObjectId, shards: number): ObjectId {
  const hints = ClassHint.REDUNDANCY_NONE | shards;
  return generateOid({ user, type: ObjectType.OIT_V2, hints, redundancyFactor, ...pool.map.space(redundancyLevel) });
}

/** Knows where the tables of a container's snapshots are. One object, whose id follows from the container. */
export class OitRegistry {
  private readonly dc: DcObject;

  constructor(private readonly cont: DcCont) {
    this.dc = dcObjOpen(cont, internalOid(cont, { hi: 0n, lo: 0n }, ClassHint.SHARDS_TINY), { writable: cont.writable });
  }

  find(epoch: Epoch, options?: ObjOptions): Promise<OitPlace | undefined> {
    return this.read(epoch, TABLE, options);
  }

  /** Names a table that is going to be made. What an earlier attempt has left is removed. */
  async begin(epoch: Epoch, place: OitPlace, options?: ObjOptions): Promise<void> {
    await dcTxRun(
      this.cont,
      async (tx) => {
        await this.drop(await this.read(epoch, DRAFT, { tx }), tx);
        await this.write(epoch, DRAFT, place, tx);
      },
      options,
    );
  }

  /** The table is complete and takes the place of the one before. False when somebody else has begun one meanwhile, or removed it. */
  finish(epoch: Epoch, place: OitPlace, options?: ObjOptions): Promise<boolean> {
    return dcTxRun(
      this.cont,
      async (tx) => {
        const draft = await this.read(epoch, DRAFT, { tx });
        if (!draft || !objectIdEquals(draft.oid, place.oid)) return false;
        await this.drop(await this.read(epoch, TABLE, { tx }), tx);
        await this.write(epoch, TABLE, place, tx);
        await dcObjPunchAkeys(this.dc, integerKey(epoch), [DRAFT], { tx });
        return true;
      },
      options,
    );
  }

  /** Removes the table of a snapshot, also an unfinished one. Returns whether there was a finished one. */
  remove(epoch: Epoch, options?: ObjOptions): Promise<boolean> {
    return dcTxRun(
      this.cont,
      async (tx) => {
        const table = await this.read(epoch, TABLE, { tx });
        const draft = await this.read(epoch, DRAFT, { tx });
        await this.drop(table, tx);
        await this.drop(draft, tx);
        if (table ?? draft) await dcObjPunchDkey(this.dc, integerKey(epoch), { tx });
        return table !== undefined;
      },
      options,
    );
  }

  private async read(epoch: Epoch, akey: Buffer, options?: ObjOptions): Promise<OitPlace | undefined> {
    const iod: Iod = { akey, type: IodType.SINGLE, size: 0, recxs: [] };
    const [found] = await dcObjFetch(this.dc, integerKey(epoch), [iod], [], options);
    return found && found.size > 0 ? decodePlace(found.data) : undefined;
  }

  private async write(epoch: Epoch, akey: Buffer, place: OitPlace, tx: DcTx): Promise<void> {
    const iod: Iod = { akey, type: IodType.SINGLE, size: PLACE_BYTES, recxs: [] };
    await dcObjUpdate(this.dc, integerKey(epoch), [iod], [encodePlace(place)], { tx });
  }

  private async drop(place: OitPlace | undefined, tx: DcTx): Promise<void> {
    if (place) await dcObjPunch(dcObjOpen(this.cont, place.oid, { writable: true }), { tx });
  }
}
