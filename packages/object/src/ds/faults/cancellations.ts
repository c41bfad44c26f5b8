import type { RpcRequest } from '@daos/cart';
import { DaosError, type Epoch } from '@daos/common';
import { LruMap } from '@daos/gurt';

import { ObjFlag, type ObjHead } from '../../rpc.js';

export type HeadRequest = Pick<RpcRequest<{ readonly head: ObjHead }>, 'input' | 'hlc' | 'timeLeftMs'>;

/** A cancellation is needed only until the deadline of its request. */
const REMEMBERED_MAX = 65_536;

/** Keeps a modification that its client has given up from getting an epoch, which would be later than that of the client's next one. */
export class Cancellations {
  /** By modification, the HLC of its latest cancellation. */
  private readonly cancelledAt = new LruMap<string, Epoch>(REMEMBERED_MAX);
  /** Newer modifications need no lookup. */
  private newest = 0n;

  add({ input: { head }, hlc }: HeadRequest): void {
    const key = keyOf(head);
    if (hlc >= (this.cancelledAt.get(key) ?? 0n)) this.cancelledAt.set(key, hlc);
    if (head.dtiHlc > this.newest) this.newest = head.dtiHlc;
  }

  /** Undefined when a new try of the modification may begin. */
  refusal(request: HeadRequest): Promise<never> | undefined {
    const isGivenUp = request.timeLeftMs() <= 1 || this.covers(request);
    return isGivenUp ? Promise.reject(new DaosError('TIMEDOUT', 'the client has given up the modification')) : undefined;
  }

  /**
   * A commit that is called again keeps its ID, so a cancellation covers only what was sent before it. A first attempt always was:
   * its HLC may be that of a relay.
   */
  private covers({ input: { head }, hlc }: HeadRequest): boolean {
    const cancelledAt = head.dtiHlc <= this.newest ? this.cancelledAt.get(keyOf(head)) : undefined;
    return cancelledAt !== undefined && (hlc <= cancelledAt || (head.flags & ObjFlag.RESEND) === 0);
  }
}

function keyOf({ dtiClient, dtiHlc }: ObjHead): string {
  return `${dtiClient} ${dtiHlc}`;
}
