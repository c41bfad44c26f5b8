import type { RpcRequest } from '@daos/cart';
import { DaosError, hlcToMs, type Epoch, type Uuid } from '@daos/common';
import { TierFullError, VosFlag, type VosTier } from '@daos/vos';

import { ObjFlag, type ObjHead } from '../rpc.js';

/** A client pauses for at most 3 s between attempts; this adds a margin. */
const RETRY_WITHIN_MS = 4000;
/** A modification that was first sent this long ago takes precedence over newer ones. */
const OVERDUE_MS = 5000;
/** Smaller modifications cannot use up reclaimed space between two attempts of another client. */
const BULK_BYTES_MIN = 16 * 1024;

export interface SpaceWaitHost {
  now(): Epoch;
  /** True when space is about to be freed in the tier. */
  reclaimFor(pool: Uuid, tier: VosTier): boolean;
}

export type Write = Pick<RpcRequest<{ readonly head: ObjHead }>, 'input' | 'dataLength' | 'timeLeftMs'>;

/**
 * Makes writers wait for reclaimable space. The target holds nothing meanwhile: it fails the modification with DER_UPDATE_AGAIN, and the
 * client retries with backoff. The wait ends with DER_NOSPACE when nothing is left to reclaim, or when the client's deadline leaves no time
 * for another attempt.
 *
 * Space is freed in bursts, and the first client to retry could use up a burst while the others pause. Therefore, after an overdue
 * modification was postponed, new bulk modifications of that pool are postponed too, until every waiting client has retried.
 */
export class SpaceWait {
  /** By pool: until when overdue modifications take precedence, in milliseconds of the hybrid logical clock. */
  private readonly precedenceUntilMs = new Map<Uuid, number>();

  constructor(private readonly host: SpaceWaitHost) {}

  /** A rejected promise when the modification has to give way to overdue ones. */
  refusal(write: Write, bytes = write.dataLength): Promise<never> | undefined {
    if (this.precedenceUntilMs.size === 0) return undefined;
    const { head } = write.input;
    const nowMs = hlcToMs(this.host.now());
    for (const [pool, untilMs] of this.precedenceUntilMs) if (untilMs <= nowMs) this.precedenceUntilMs.delete(pool);
    const givesWay = this.precedenceUntilMs.has(head.pool) && bytes >= BULK_BYTES_MIN && !isOverdue(head, nowMs);
    if (!givesWay || !canRetry(write)) return undefined;
    return Promise.reject(new DaosError('UPDATE_AGAIN', `earlier writes are waiting for space in pool ${head.pool}`));
  }

  /** The error to report for a modification that failed on this target. */
  reported(write: Write, error: unknown): unknown {
    const { head } = write.input;
    if (!(error instanceof TierFullError) || !canRetry(write) || !this.host.reclaimFor(head.pool, error.tier)) return error;
    const nowMs = hlcToMs(this.host.now());
    if (isOverdue(head, nowMs)) this.precedenceUntilMs.set(head.pool, nowMs + RETRY_WITHIN_MS);
    return new DaosError('UPDATE_AGAIN', `waiting for space to be reclaimed in pool ${head.pool}: ${error.detail}`, { cause: error });
  }
}

/** The flags that tell VOS which space a modification may use. */
export function spaceFlagsOf({ flags }: ObjHead): number {
  return flags & ObjFlag.GRANTED ? VosFlag.GRANTED : 0;
}

export function canRetry(write: Write): boolean {
  return write.timeLeftMs() > RETRY_WITHIN_MS;
}

/** The id of a modification is the client's clock at its first attempt. */
function isOverdue({ dtiHlc }: ObjHead, nowMs: number): boolean {
  return nowMs - hlcToMs(dtiHlc) >= OVERDUE_MS;
}
