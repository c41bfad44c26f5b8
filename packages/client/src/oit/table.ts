import {
  Cond,
  DaosError,
  Hash64,
  IodType,
  isDaosError,
  murmur64,
  objectIdToString,
  type Epoch,
  type Iod,
  type ObjectId,
} from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import { dcObjFetch, dcObjListAkeys, dcObjOpen, dcObjUpdate, forEachBounded, type DcObject } from '@daos/object/dc';

import type { ObjectIdTable } from '../container/container_types.js';
import type { ListOptions, ListPage, OpOptions } from '../types.js';
import type { OitPlace } from './registry.js';

/** What an id has when it has no marker; a marker comes behind. */
const UNMARKED = Buffer.alloc(8);
const MARKER_BYTES_MAX = 32;
const OID_BYTES = 16;
const PAGE_IDS_DEFAULT = 512;
const PAGE_IDS_MAX = 4096;
/** An anchor begins with the bucket in progress. */
const BUCKET_BYTES = 4;

type Only = 'unmarked' | ((oid: ObjectId, marker: Uint8Array | undefined) => boolean);

function oidKey({ hi, lo }: ObjectId): Buffer {
  const key = Buffer.alloc(OID_BYTES);
  key.writeBigUInt64LE(lo, 0);
  key.writeBigUInt64LE(hi, 8);
  return key;
}

function keyOid(key: Uint8Array): ObjectId {
  if (key.length !== OID_BYTES) throw new DaosError('DF_INVAL', `corrupt object ID table: it contains an ID of ${key.length} bytes`);
  const view = new DataView(key.buffer, key.byteOffset, OID_BYTES);
  return { lo: view.getBigUint64(0, true), hi: view.getBigUint64(8, true) };
}

function bucketKey(bucket: number): Buffer {
  const key = Buffer.alloc(BUCKET_BYTES);
  key.writeUInt32LE(bucket);
  return key;
}

function valueIod(akey: Uint8Array, size = 0): Iod {
  return { akey, type: IodType.SINGLE, size, recxs: [] };
}

/** The ids of a snapshot's objects: an object with a dkey per bucket and an akey per id. */
export class ClientObjectIdTable implements ObjectIdTable {
  private readonly dc: DcObject;
  private readonly hash = new Hash64();

  constructor(
    cont: DcCont,
    readonly epoch: Epoch,
    private readonly place: OitPlace,
  ) {
    this.dc = dcObjOpen(cont, place.oid, { writable: cont.writable });
  }

  async list(options: ListOptions & { only?: Only } = {}): Promise<ListPage<ObjectId>> {
    const { anchor, limit = PAGE_IDS_DEFAULT, only, ...op } = options;
    if (!Number.isInteger(limit) || limit < 1) throw new DaosError('INVAL', `invalid limit ${limit}: must be a positive integer`);
    if (anchor && anchor.length < BUCKET_BYTES) throw new DaosError('INVAL', 'invalid anchor for an object ID table');
    let bucket = anchor ? Buffer.from(anchor).readUInt32LE() : 0;
    let inner = anchor && anchor.length > BUCKET_BYTES ? anchor.subarray(BUCKET_BYTES) : undefined;
    const items: ObjectId[] = [];
    for (let left = Math.min(limit, PAGE_IDS_MAX); left > 0 && bucket < this.place.buckets;) {
      const page = await dcObjListAkeys(this.dc, bucketKey(bucket), { ...op, limit: left, anchor: inner });
      items.push(...(await this.chosen(bucket, page.items, only, op)));
      left -= page.items.length;
      inner = page.next;
      if (!inner) bucket++;
    }
    return { items, next: bucket < this.place.buckets ? Buffer.concat([bucketKey(bucket), inner ?? Buffer.alloc(0)]) : undefined };
  }

  async mark(oid: ObjectId, marker: Uint8Array | undefined, options?: OpOptions): Promise<void> {
    if (marker && (marker.length === 0 || marker.length > MARKER_BYTES_MAX)) {
      throw new DaosError('INVAL', `a marker must be 1 to ${MARKER_BYTES_MAX} bytes, not ${marker.length}`);
    }
    const value = marker ? Buffer.concat([UNMARKED, marker]) : UNMARKED;
    const akey = oidKey(oid);
    try {
      await dcObjUpdate(this.dc, bucketKey(this.bucketOf(akey)), [valueIod(akey, value.length)], [value], {
        ...options,
        flags: Cond.AKEY_UPDATE,
      });
    } catch (error) {
      if (!isDaosError(error, 'NONEXIST')) throw error;
      throw new DaosError('NONEXIST', `object ${objectIdToString(oid)} is not in the table of snapshot ${this.epoch}`, { cause: error });
    }
  }

  /** Adds ids, all without a marker. */
  async add(oids: readonly ObjectId[], options?: OpOptions): Promise<void> {
    const buckets = new Map<number, Buffer[]>();
    for (const oid of oids) {
      const akey = oidKey(oid);
      const bucket = this.bucketOf(akey);
      const akeys = buckets.get(bucket);
      if (akeys) akeys.push(akey);
      else buckets.set(bucket, [akey]);
    }
    const updates = [...buckets];
    await forEachBounded(updates.length, (i) => {
      const [bucket, akeys] = updates[i] as [number, Buffer[]];
      const iods = akeys.map((akey) => valueIod(akey, UNMARKED.length));
      return dcObjUpdate(
        this.dc,
        bucketKey(bucket),
        iods,
        akeys.map(() => UNMARKED),
        options,
      );
    });
  }

  async close(): Promise<void> {
    this.dc.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.dc.isClosed) await this.close();
  }

  private async chosen(bucket: number, akeys: readonly Uint8Array[], only: Only | undefined, options: OpOptions): Promise<ObjectId[]> {
    if (!only || akeys.length === 0) return akeys.map(keyOid);
    const found = await dcObjFetch(
      this.dc,
      bucketKey(bucket),
      akeys.map((akey) => valueIod(akey)),
      [],
      options,
    );
    return akeys.map(keyOid).filter((oid, i) => {
      const marker = found[i]?.data.subarray(UNMARKED.length);
      const isMarked = marker !== undefined && marker.length > 0;
      return only === 'unmarked' ? !isMarked : only(oid, isMarked ? marker : undefined);
    });
  }

  private bucketOf(akey: Uint8Array): number {
    murmur64(akey, 0, this.hash);
    return (this.hash.lo >>> 0) % this.place.buckets;
  }
}
