import { DaosError } from '@daos/common';
import { systemClock, type Clock, type Timer } from '@daos/gurt';

import type { ObjHead } from '../../rpc.js';

/** Memory of one target for deposits. Beyond it, clients send their values through the leader, whose transfers wait for memory. */
const BYTES_MAX = 256 * 1024 * 1024;
/** What a deposit counts at least, which also bounds their number. */
const BYTES_MIN = 4096;
/** A client waits this long for one attempt, and deposits again for the next. */
const KEEP_MS = 20_000;

/** A target's values of one transaction. */
export interface Deposit {
  readonly data: Uint8Array;
  /** Called once, when nothing reads `data` any more. */
  readonly release: () => void;
}

/**
 * Values that clients have sent straight to this target, and that wait for the leader's prepare request. A deposit is in memory only and
 * promises nothing: a transaction that misses one fails with a retryable error.
 */
export class Deposits {
  private readonly waiting = new Map<string, { readonly deposit: Deposit; readonly expiry: Timer }>();
  private bytes = 0;

  constructor(
    private readonly clock: Pick<Clock, 'setTimer'> = systemClock,
    private readonly bytesMax = BYTES_MAX,
  ) {}

  /** DER_OVERLOAD_RETRY if a deposit of this size exceeds the limit. */
  checkRoom(length: number): void {
    if (this.bytes + Math.max(BYTES_MIN, length) <= this.bytesMax) return;
    throw new DaosError('OVERLOAD_RETRY', `this target holds ${this.bytes} bytes of deposits, and the limit is ${this.bytesMax}`);
  }

  put(head: ObjHead, deposit: Deposit): void {
    this.drop(head);
    const key = keyOf(head);
    this.waiting.set(key, { deposit, expiry: this.clock.setTimer(KEEP_MS, () => this.remove(key)?.release()) });
    this.bytes += Math.max(BYTES_MIN, deposit.data.length);
  }

  /** The caller releases it. DER_INPROGRESS if it has expired, was lost in a restart, or was used by an attempt that failed. */
  take(head: ObjHead): Deposit {
    const deposit = this.remove(keyOf(head));
    if (!deposit) throw new DaosError('INPROGRESS', 'the values that were deposited for the transaction are gone: send it again');
    return deposit;
  }

  drop(head: ObjHead): void {
    if (this.waiting.size > 0) this.remove(keyOf(head))?.release();
  }

  close(): void {
    for (const key of [...this.waiting.keys()]) this.remove(key)?.release();
  }

  private remove(key: string): Deposit | undefined {
    const found = this.waiting.get(key);
    if (!found) return undefined;
    this.waiting.delete(key);
    this.bytes -= Math.max(BYTES_MIN, found.deposit.data.length);
    found.expiry.cancel();
    return found.deposit;
  }
}

/** The pool map determines which values a target gets. The handle keeps other users from supplying them. */
function keyOf({ handle, dtiClient, dtiHlc, mapVersion }: ObjHead): string {
  return `${dtiHlc} ${mapVersion} ${dtiClient} ${handle}`;
}
