import { createHash, type Hash } from 'node:crypto';

import type { EpochRange, KeyFlavour, UnitOid } from '@daos/common';

import { stateOf } from '../container.js';
import { IndexKey } from '../layout/index_key.js';
import { PREFIX_BYTES } from '../layout/heads.js';
import { isLaterCollision } from '../layout/sort_key.js';
import { Space } from '../layout/spaces.js';
import type { KeyFlavours, VosContainer } from '../types.js';
import { vosShardExport, type VosShardExport } from './export.js';
import { partRowBytes, type VosShardPart } from './part.js';
import { placeDecode, placeEncode } from './place.js';

/** A dkey, and a hash of all that a shard has of it in a range of epochs. */
export interface VosDkeyDigest {
  readonly key: Uint8Array;
  readonly digest: Uint8Array;
}

/** Some dkeys of an object. Where two shards give the same digests, they have the same versions. */
export interface VosShardDigests {
  /** Of what the object itself is; missing: the shard has nothing of it in these epochs. */
  readonly object?: Uint8Array;
  readonly dkeys: readonly VosDkeyDigest[];
  /** Where the next ones begin, in all replicas of the object; missing: the end was reached. */
  readonly next?: Uint8Array;
}

export interface VosShardDigestsRequest extends Pick<VosShardExport, 'isInDoubt'> {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epr: EpochRange;
  /** From `next` of any replica. */
  readonly from?: Uint8Array;
  /** From `next` of any replica: the end. */
  readonly to?: Uint8Array;
}

/** There are more in an answer only when a part has more. */
const DKEYS_MAX = 256;
const DIGEST_BYTES = 16;

/** The next dkeys of an object with their digests. DER_INPROGRESS when a transaction of these epochs is not decided. */
export async function vosShardDigests(container: VosContainer, request: VosShardDigestsRequest): Promise<VosShardDigests> {
  const { oid, flavours, epr, from, to, isInDoubt } = request;
  const { heads, no } = stateOf(container);
  const object = heads.findObject(no, oid);
  if (!object) return { dkeys: [] };
  const placeOf = (sortKey: Uint8Array): Uint8Array => new IndexKey().space(Space.DKEY).u48(object.no).raw(sortKey).copy();
  const digests = new Digests();
  let anchor = from && placeEncode({ dkey: placeOf(from) });
  for (;;) {
    const range = { ...(anchor && { anchor }), ...(to && { dkeysTo: placeOf(to) }) };
    const part = await vosShardExport(container, { oid, flavours, epr, withoutBytes: true, ...range, ...(isInDoubt && { isInDoubt }) });
    digests.add(part);
    if (!part.next) return digests.end();
    const { dkey, akey } = placeDecode(part.next);
    const next = dkey.slice(PREFIX_BYTES);
    if (!akey && digests.count >= DKEYS_MAX && mayBegin(next, flavours.dkey)) return { ...digests.end(), next };
    anchor = part.next;
    // a dkey may have any number of versions
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Keys with one hash stand in the order in which they came, which may be another one elsewhere: they stay together. */
function mayBegin(sortKey: Uint8Array, flavour: KeyFlavour): boolean {
  return !isLaterCollision(sortKey, flavour);
}

class Digests {
  private object: Uint8Array | undefined;
  private readonly dkeys: VosDkeyDigest[] = [];
  private current: { readonly key: Uint8Array; readonly hash: Hash } | undefined;
  private akey: Uint8Array | undefined;

  get count(): number {
    return this.dkeys.length;
  }

  /** Heads stand in each part that has something below them: only the first time counts. */
  add({ rows, data }: VosShardPart): void {
    const merged = data.values();
    for (const { row, bytes } of partRowBytes(rows)) {
      if (row.kind === 'object') this.object ??= digestOf(createHash('sha256').update(bytes));
      else if (row.kind === 'dkey') {
        if (this.current && Buffer.compare(this.current.key, row.key) === 0) continue;
        this.close();
        this.current = { key: row.key, hash: createHash('sha256').update(bytes) };
      } else if (row.kind === 'akey') {
        if (this.akey && Buffer.compare(this.akey, row.key) === 0) continue;
        this.akey = row.key;
        this.current?.hash.update(bytes);
      } else {
        this.current?.hash.update(bytes);
        if (row.isBeside) this.current?.hash.update(merged.next().value ?? new Uint8Array(0));
      }
    }
  }

  end(): VosShardDigests {
    this.close();
    return { ...(this.object && { object: this.object }), dkeys: this.dkeys };
  }

  private close(): void {
    if (this.current) this.dkeys.push({ key: this.current.key, digest: digestOf(this.current.hash) });
    this.current = this.akey = undefined;
  }
}

function digestOf(hash: Hash): Uint8Array {
  return hash.digest().subarray(0, DIGEST_BYTES);
}
