import type { RpcRequest } from '@daos/cart';
import { DaosError } from '@daos/common';
import { LruMap } from '@daos/gurt';

import type { ObjHead } from '../../rpc.js';

/** A cancellation is needed only until the deadline of its request. */
const REMEMBERED_MAX = 65_536;

/** Keeps a modification that its client has given up from getting an epoch, which would be later than that of the client's next one. */
export class Cancellations {
  private readonly ids = new LruMap<string, true>(REMEMBERED_MAX);
  /** Newer modifications need no lookup. */
  private newest = 0n;

  add(head: ObjHead): void {
    this.ids.set(keyOf(head), true);
    if (head.dtiHlc > this.newest) this.newest = head.dtiHlc;
  }

  /** Undefined when a new try of the modification may begin. */
  refusal(request: Pick<RpcRequest<{ readonly head: ObjHead }>, 'input' | 'timeLeftMs'>): Promise<never> | undefined {
    const { head } = request.input;
    const isGivenUp = request.timeLeftMs() <= 1 || (head.dtiHlc <= this.newest && this.ids.has(keyOf(head)));
    return isGivenUp ? Promise.reject(new DaosError('TIMEDOUT', 'the client has given up the modification')) : undefined;
  }
}

function keyOf({ dtiClient, dtiHlc }: ObjHead): string {
  return `${dtiClient} ${dtiHlc}`;
}
