import type { ObjectId } from '@daos/common';
import type { QuotaCharge } from '@daos/container/ds';
import type { EcStripe, VosObjects, VosUpdate } from '@daos/vos';

import { ObjFlag, PRIVATE_DKEY, type ObjHead } from '../rpc.js';
import { canRetry, type Write } from './space_wait.js';
import type { Admitted, ObjTarget } from './target.js';

/** The type, and the user's bits, in the high word of an object ID. */
const IDENTITY_MASK = 0xff00_0000_ffff_ffffn;
/** The widest field of an inode. */
const FIELD_BYTES_MAX = 8n;

/** What an update writes in one shard. */
export type ShardUpdate = Pick<VosUpdate, 'oid' | 'flavours' | 'dkey' | 'iods'>;

/** What a modification that stores `bytes` of values on this target is charged. One without any only punches values. */
export class Charge implements QuotaCharge {
  constructor(
    private readonly write: Write,
    private readonly container: VosObjects,
    private readonly updates: readonly ShardUpdate[],
    readonly bytes: number,
    private readonly isRemovalOrLock: boolean,
  ) {}

  get isEssential(): boolean {
    return this.isRemovalOrLock || this.bytes === 0 || this.updates.every((update) => this.changesFields(update));
  }

  get isGranted(): boolean {
    return (this.write.input.head.flags & ObjFlag.GRANTED) !== 0;
  }

  addsUse(stripeOf: (oid: ObjectId) => EcStripe | undefined): boolean {
    return this.updates.some((update) => this.container.addsUse?.(update, stripeOf(update.oid.oid)) ?? true);
  }

  canWait(): boolean {
    return canRetry(this.write);
  }

  /**
   * `chmod` and `touch` overwrite fields of an inode. They may append its access time, which is stored only once it differs, and record
   * the times of its directory under the private dkey.
   */
  private changesFields(update: ShardUpdate): boolean {
    if (update.flavours.dkey === 'uint64') return false;
    if (Buffer.compare(update.dkey, PRIVATE_DKEY) === 0) return true;
    if (!update.iods.every(({ size, recxs }) => size === 1 && recxs.every(({ nr }) => nr <= FIELD_BYTES_MAX))) return false;
    const iods = update.iods.map((iod) => ({ ...iod, recxs: iod.recxs.slice(0, 1) }));
    return this.container.addsUse?.({ ...update, iods }) === false;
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
