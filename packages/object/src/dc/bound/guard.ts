import { DaosError, pause, type Epoch } from '@daos/common';
import { assert } from '@daos/gurt';

import { FIRST_BOUND, boundFor } from '../../bound.js';
import { ObjFlag } from '../../rpc.js';
import type { DcObject } from '../object.js';
import { dcTxRun } from '../tx/run.js';
import type { DcTx } from '../tx/tx.js';
import { boundUpdate, fetchBound, modifiedChunk } from './record.js';

/** Targets refuse an epoch that aggregation has passed, normally after 20 s. Reading the bound again before that saves a resend of data. */
const SEEN_MS_MAX = 10_000;

interface Seen {
  readonly bound: bigint;
  readonly epoch: Epoch;
  /** Under another map, a shard may have moved without the punches in its history. */
  readonly mapVersion: number;
  readonly untilMs: number;
}

/** What the modifications through one open object share. */
interface Shared {
  seen?: Seen | undefined;
  raising?: Promise<void> | undefined;
}

const sharedByObject = new WeakMap<DcObject, Shared>();

/** Keeps a modification outside a transaction within the bound of its array. */
export class BoundGuard {
  private constructor(
    private readonly obj: DcObject,
    private readonly chunk: bigint,
    private readonly shared: Shared,
  ) {}

  /** Undefined for a modification that needs no bound. */
  static of(obj: DcObject, dkey: Uint8Array | undefined): BoundGuard | undefined {
    const chunk = obj.isBounded && dkey ? modifiedChunk(obj, dkey) : FIRST_BOUND;
    if (chunk === FIRST_BOUND) return undefined;
    let shared = sharedByObject.get(obj);
    if (!shared) sharedByObject.set(obj, (shared = {}));
    return new BoundGuard(obj, chunk, shared);
  }

  /** An epoch at which the bound covered the chunk. Without one, call `raise` and ask again. */
  get seenAt(): Epoch | undefined {
    const { seen } = this.shared;
    const isCurrent = seen?.mapVersion === this.obj.cont.pool.map.version && performance.now() < seen.untilMs;
    return isCurrent && seen.bound >= this.chunk ? seen.epoch : undefined;
  }

  /** A target has refused this epoch. */
  refused(epoch: Epoch | undefined): void {
    if (this.shared.seen?.epoch === epoch) this.shared.seen = undefined;
  }

  /** Reads the bound and raises it if necessary, or waits for another modification that does. `flags`: those of the modification. */
  async raise(flags: number, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { shared, obj } = this;
    if (signal?.aborted) throw new DaosError('CANCELED', `a modification of ${obj.subject} was cancelled`);
    if (timeoutMs <= 0) throw new DaosError('TIMEDOUT', `the group of the first chunk of ${obj.subject} has not replied in time`);
    if (!shared.raising) return (shared.raising = this.transact(flags, timeoutMs, signal).finally(() => (shared.raising = undefined)));
    const ended = new AbortController();
    void Promise.allSettled([shared.raising]).then(() => ended.abort());
    await pause(timeoutMs, signal ? AbortSignal.any([signal, ended.signal]) : ended.signal);
  }

  /** Even a mere read is a transaction, whose read timestamp keeps a punch from taking an earlier epoch. */
  private async transact(flags: number, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { obj, chunk } = this;
    const body = async (tx: DcTx) => {
      const mapVersion = obj.cont.pool.map.version;
      const stored = await fetchBound(obj.reopened(), { tx, timeoutMs });
      const bound = stored >= chunk ? stored : boundFor(chunk, obj.objectClass.groupCount);
      if (bound > stored) tx.add(boundUpdate(obj, bound));
      return { tx, bound, mapVersion };
    };
    const sessionFlags = flags & (ObjFlag.IN_SESSION | ObjFlag.GRANTED);
    const { tx, bound, mapVersion } = await dcTxRun(obj.cont, body, { timeoutMs, signal, sessionFlags });
    assert(bound >= chunk, 'the bound covers a chunk before that is written');
    this.shared.seen = { bound, epoch: tx.epoch, mapVersion, untilMs: performance.now() + SEEN_MS_MAX };
  }
}
