import type { ObjectId } from '@daos/common';
import type { QuotaCharge } from '@daos/container/ds';
import type { VosObjects, VosUpdate } from '@daos/vos';

import { ObjFlag, type ObjHead } from '../rpc.js';
import { canRetry, type Write } from './space_wait.js';
import type { Admitted, ObjTarget } from './target.js';

/** The type, and the user's bits, in the high word of an object ID. */
const IDENTITY_MASK = 0xff00_0000_ffff_ffffn;

/** What an update writes in one shard. */
export type ShardUpdate = Pick<VosUpdate, 'oid' | 'flavours' | 'dkey' | 'iods'>;

/** What a modification that stores `bytes` of values on this target is charged. One without any only punches values. */
export function chargeOf(
  write: Write,
  container: VosObjects,
  updates: readonly ShardUpdate[],
  bytes: number,
  isEssential: boolean,
): QuotaCharge {
  return {
    bytes,
    isEssential: isEssential || bytes === 0,
    isGranted: (write.input.head.flags & ObjFlag.GRANTED) !== 0,
    addsUse: (stripeOf) => updates.some((update) => container.addsUse?.(update, stripeOf(update.oid.oid)) ?? true),
    canWait: () => canRetry(write),
  };
}

/** The object of a file system's superblock has its clients' sessions and file locks, which readers need too. */
export function isSuperblock({ hi, lo }: ObjectId): boolean {
  return lo === 0n && (hi & IDENTITY_MASK) === 0n;
}

/** Waits for the target's allowance, if that is spent, and then admits the modification again. Undefined when it need not wait. */
export function awaitAllowance(target: ObjTarget, { handle }: Admitted, head: ObjHead, charge: QuotaCharge): Promise<Admitted> | undefined {
  return handle.allowance?.prepare(charge)?.then(() => target.admitWrite(head));
}
