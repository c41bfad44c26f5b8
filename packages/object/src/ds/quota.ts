import type { Iod, ObjectId } from '@daos/common';
import type { QuotaCharge } from '@daos/container/ds';
import type { EcStripe, VosObjects, VosUpdate } from '@daos/vos';

import { ObjFlag, PRIVATE_DKEY, type ObjHead } from '../rpc.js';
import { canRetry, type Write } from './space_wait.js';
import type { Admitted, ObjTarget } from './target.js';

/** The type, and the user's bits, in the high word of an object ID. */
const IDENTITY_MASK = 0xff00_0000_ffff_ffffn;

/** What a quota counts for a key beside its name. */
const KEY_BYTES = 128;

/** What an update writes in one shard. */
export type ShardUpdate = Pick<VosUpdate, 'oid' | 'flavours' | 'dkey' | 'iods'>;

/** What a modification that stores `bytes` of values on this target is charged. One without any only punches values. */
export class Charge implements QuotaCharge {
  constructor(
    private readonly write: Write,
    private readonly container: VosObjects,
    private readonly updates: readonly ShardUpdate[],
    readonly bytes: number,
    private readonly isReplacementOrLock: boolean,
  ) {}

  get isEssential(): boolean {
    return this.isReplacementOrLock || this.bytes === 0;
  }

  get isFreeing(): boolean {
    return (this.write.input.head.flags & ObjFlag.FREES) !== 0 || (this.bytes === 0 && !this.addsUse(() => undefined));
  }

  get keyBytes(): number {
    return this.updates.reduce(
      (sum, { dkey, iods }) => iods.reduce((own, { akey }) => own + KEY_BYTES + akey.length, sum + dkey.length),
      0,
    );
  }

  get isGranted(): boolean {
    return (this.write.input.head.flags & ObjFlag.GRANTED) !== 0;
  }

  addsUse(stripeOf: (oid: ObjectId) => EcStripe | undefined): boolean {
    return this.updates.some((update) => this.container.addsUse?.(update, stripeOf(update.oid.oid)) ?? true);
  }

  amendsRecords(): boolean {
    return (this.write.input.head.flags & ObjFlag.STORES) === 0 && this.updates.every((update) => this.amends(update));
  }

  canWait(): boolean {
    return canRetry(this.write);
  }

  /** A record is an object's private dkey, or an array value under a named dkey. Integer dkeys hold the chunks of bulk data. */
  private amends(update: ShardUpdate): boolean {
    if (update.flavours.dkey === 'uint64') return false;
    if (Buffer.compare(update.dkey, PRIVATE_DKEY) === 0) return true;
    const overwrites = (iod: Iod): boolean => this.container.addsUse?.({ ...update, iods: [iod] }) === false;
    return update.iods.every((iod) => iod.recxs.some((recx) => overwrites({ ...iod, recxs: [recx] })));
  }
}

/** The object of a file system's superblock has its clients' sessions and file locks, which readers need too. */
export function isSuperblock({ hi, lo }: ObjectId): boolean {
  return lo === 0n && (hi & IDENTITY_MASK) === 0n;
}

/** Waits for the target's allowance, if that is spent, and then admits the modification again. Undefined when it need not wait. */
export function awaitAllowance(target: ObjTarget, { handle }: Admitted, head: ObjHead, charge: QuotaCharge): Promise<Admitted> | undefined {
  return handle.allowance?.prepare(charge)?.then(() => target.admitWrite(head));
}
