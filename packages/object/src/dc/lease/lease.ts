import { objectIdEquals, type Epoch, type Iod } from '@daos/common';
import { systemClock } from '@daos/gurt';
import type { ShardPlace } from '@daos/placement';

import { checksummerOf } from '../../checksum.js';
import { LEASED_BYTES_MAX, OBJ_LEASE, TxOpKind, type ObjLeased } from '../../rpc.js';
import type { DcObject } from '../object.js';
import { addressOf, isReadable } from '../replicas.js';
import { dataBytesOf, type TxOperation } from '../tx/operation.js';
import { checkValues } from '../validate.js';
import { exactValues, wireIods } from '../wire_iod.js';
import { heldLeasesOf } from './held.js';
import { ANSWER_MS, Tenure, type Granted, type Grantors } from './tenure.js';

/**
 * Values that a client expects again and again. While it does, their targets promise not to change them for a moment, and need not be asked.
 * The descriptors and values stay as they are.
 */
export class DcLease implements Grantors {
  private readonly tenure = new Tenure(systemClock, this);
  /** Of the pool, when it was used last. */
  private mapVersion = 0;

  /** DER_INVAL for descriptors that do not fit the object, DER_REC2BIG when a value is too short. */
  constructor(
    readonly obj: DcObject,
    readonly dkey: Uint8Array,
    readonly iods: readonly Iod[],
    readonly values: readonly Uint8Array[],
  ) {
    checkValues(obj, dkey, iods, values);
  }

  /** How a transaction demands the values that cannot rely on it. */
  get expectation(): TxOperation {
    const { obj, dkey, iods, values } = this;
    return { kind: TxOpKind.EXPECT, obj, groups: [obj.groupOf(dkey)], dkey, iods, values };
  }

  get isHeld(): boolean {
    return this.tenure.isHeld;
  }

  /** See `Tenure.covers`. */
  covers(epoch: Epoch): boolean {
    this.followMap();
    return this.tenure.covers(epoch);
  }

  /** See `Tenure.take`. */
  take(): Epoch | undefined {
    this.followMap();
    return this.tenure.take();
  }

  release(isDecided: boolean): void {
    this.tenure.release(isDecided);
  }

  forget(): void {
    this.tenure.forget();
  }

  /** Resolves when it does not hinder a modification any more. */
  end(): Promise<void> {
    return this.tenure.giveBack();
  }

  isChangedBy({ obj, dkey }: TxOperation): boolean {
    return objectIdEquals(obj.oid, this.obj.oid) && (!dkey || Buffer.compare(dkey, this.dkey) === 0);
  }

  newHolder(): bigint {
    return this.obj.cont.pool.system.hlc.get();
  }

  /** Each replica is asked: whichever of them are lost, a modification comes to one that knows. */
  async ask(holder: bigint): Promise<Granted | undefined> {
    const { cont } = this.obj;
    const held = heldLeasesOf(cont);
    try {
      const places = this.places();
      if (places.length === 0) return undefined;
      const { mapVersion } = this;
      held.add(this);
      const answers = await Promise.all(places.map((place) => this.call(place, holder, false)));
      return mapVersion === this.mapVersion ? commonTo(answers) : undefined;
    } catch {
      // who does without the lease hears of it
      return undefined;
    }
  }

  async giveBack(holder: bigint): Promise<void> {
    try {
      await Promise.allSettled(this.places().map((place) => this.call(place, holder, true)));
    } catch {
      // it ends by itself
    }
  }

  /** With another map of the pool, other targets may hold the dkey. */
  private followMap(): void {
    const { version } = this.obj.cont.pool.map;
    if (version === this.mapVersion) return;
    this.mapVersion = version;
    this.tenure.forget();
  }

  /** None where values are spread over shards, or on their way to another target. */
  private places(): readonly ShardPlace[] {
    const { obj, dkey, iods, values } = this;
    if (obj.erasure || dataBytesOf({ iods, values }) > LEASED_BYTES_MAX) return [];
    const places = obj.placesOf(obj.groupOf(dkey));
    return places.length === obj.objectClass.groupSize && places.every(isReadable) ? places : [];
  }

  private async call(place: ShardPlace, holder: bigint, givesBack: boolean): Promise<ObjLeased> {
    const { obj, dkey } = this;
    const checksummer = checksummerOf(obj.cont);
    const data = exactValues(this.iods, this.values);
    const input = {
      head: obj.head({ shard: place.shard, flags: 0, apiFlags: 0, dtiHlc: holder }),
      dkey,
      dkeyChecksum: checksummer?.key(dkey),
      checksumType: checksummer?.type ?? 0,
      checksumChunk: checksummer?.chunkBytes ?? 0,
      iods: wireIods(this.iods, checksummer, data),
      givesBack,
    };
    const { cart } = obj.cont.pool.system;
    return (await cart.call(addressOf(place).endpoint, OBJ_LEASE, input, { timeoutMs: ANSWER_MS, data })).output;
  }
}

/** What all of them have granted. */
function commonTo(answers: readonly ObjLeased[]): Granted | undefined {
  const from = answers.map(({ epoch }) => epoch).reduce((a, b) => (a > b ? a : b));
  const until = answers.map((answer) => answer.until).reduce((a, b) => (a < b ? a : b));
  return from < until ? { from, until, ms: Math.min(...answers.map(({ ms }) => ms)) } : undefined;
}
