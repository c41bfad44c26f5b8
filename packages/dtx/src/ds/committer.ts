import { isDaosError } from '@daos/common';
import { assert, type Timer } from '@daos/gurt';
import type { DtxId } from '@daos/vos';

import { DTX_IDS_MAX } from '../rpc.js';
import type { DtxCalls } from './calls.js';
import type { DtxHost, DtxPlace } from './host.js';
import { byTarget, type DtxParticipant } from './participants.js';
import { PlaceMap } from './place_map.js';

/** A transaction that counts, and who has to hear of it. */
export interface DecidedDtx {
  readonly id: DtxId;
  readonly others: readonly DtxParticipant[];
}

/** The others hear of a transaction after so long, along with those that were decided meanwhile. */
const COMMIT_AFTER_MS = 50;
/** After a participant has waited for a commit, those that block operations are sent at once for this long. */
const EAGER_MS = 1000;
const RETRY_AFTER_MS_MAX = 1000;

/** Decided transactions of one container. */
class Queue {
  /** Nobody was told of these yet. */
  fresh: DecidedDtx[] = [];
  /** Somebody did not answer. */
  missed: DecidedDtx[] = [];
  freshTimer: Timer | undefined;
  missedTimer: Timer | undefined;
  retryMs = COMMIT_AFTER_MS;

  constructor(readonly place: DtxPlace) {}
}

/**
 * Tells participants that transactions count. The leader commits last: as long as another one may ask for a transaction, it
 * remembers it. A target that cannot be reached is told later, and holds up nobody.
 */
export class DtxCommitter {
  private readonly queues = new PlaceMap<Queue>();
  private readonly telling = new Set<Promise<void>>();
  private eagerUntilMs = -Infinity;
  private isClosed = false;

  constructor(
    private readonly host: DtxHost,
    private readonly calls: DtxCalls,
  ) {}

  /** Adds a commit to the next batch. `isBlocking`: on the participants, operations that meet the transaction have to wait for it. */
  add(place: DtxPlace, dtx: DecidedDtx, isBlocking: boolean): void {
    if (this.isClosed) return;
    const queue = this.queueOf(place);
    queue.fresh.push(dtx);
    const isUrgent = isBlocking && this.host.clock.monotonicMs() < this.eagerUntilMs;
    if (isUrgent || queue.fresh.length >= DTX_IDS_MAX) this.flush(queue);
    else queue.freshTimer ??= this.host.clock.setTimer(COMMIT_AFTER_MS, () => this.flush(queue));
  }

  /** An operation waits on a participant. Such a workload is likely to wait again, so it gains more from latency than from batches. */
  hurry(place: DtxPlace): void {
    this.eagerUntilMs = this.host.clock.monotonicMs() + EAGER_MS;
    const queue = this.queues.get(place);
    if (queue) this.flush(queue);
  }

  /** Some that were told of in vain are tried again. */
  retry(place: DtxPlace, missed: readonly DecidedDtx[]): void {
    if (this.isClosed || missed.length === 0) return;
    const queue = this.queueOf(place);
    queue.missed.push(...missed);
    if (queue.missedTimer) return;
    queue.missedTimer = this.host.clock.setTimer(queue.retryMs, () => {
      queue.missedTimer = undefined;
      this.tellAll(queue, queue.missed.splice(0));
    });
    queue.retryMs = Math.min(2 * queue.retryMs, RETRY_AFTER_MS_MAX);
  }

  /**
   * Commits on the others, and here each one that all of its others know of. Returns those of which not all have heard: they count here,
   * too, but their entries stay.
   */
  async commit(place: DtxPlace, dtxs: readonly DecidedDtx[]): Promise<readonly DecidedDtx[]> {
    const others = dtxs[0]?.others ?? [];
    if (dtxs.every((dtx) => dtx.others === others)) return this.commitAlike(place, dtxs, others);
    const left = new Map(dtxs.map((dtx) => [dtx, dtx.others.length]));
    const commitKnown = async (): Promise<void> => {
      const known = [...left].filter(([, count]) => count === 0).map(([dtx]) => dtx);
      for (const dtx of known) left.delete(dtx);
      if (!(await this.commitHere(place, known, false))) for (const dtx of known) left.set(dtx, Infinity);
    };
    await Promise.all([
      commitKnown(),
      ...byTarget(dtxs, ({ others }) => others).map(async ({ to, things }) => {
        if (
          !(await this.tell(
            place,
            to,
            things.map(({ id }) => id),
          ))
        )
          return;
        for (const dtx of things) left.set(dtx, (left.get(dtx) ?? 0) - 1);
        await commitKnown();
      }),
    ]);
    for (const count of left.values()) assert(count > 0, 'the leader keeps only the entries that a participant may still ask for');
    const missed = [...left.keys()];
    await this.commitHere(place, missed, true);
    return missed;
  }

  /** As `commit`, of transactions with the same participants, as most are. */
  private async commitAlike(
    place: DtxPlace,
    dtxs: readonly DecidedDtx[],
    others: readonly DtxParticipant[],
  ): Promise<readonly DecidedDtx[]> {
    const ids = dtxs.map(({ id }) => id);
    const told = await Promise.all(others.map((to) => this.tell(place, to, ids)));
    const isKnown = told.every((one) => one);
    return (await this.commitHere(place, dtxs, !isKnown)) && isKnown ? [] : dtxs;
  }

  /** Tells all that is left to tell, once. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const queue of this.queues.all()) {
      queue.freshTimer?.cancel();
      queue.missedTimer?.cancel();
      this.tellAll(queue, [...queue.fresh.splice(0), ...queue.missed.splice(0)]);
    }
    await Promise.all(this.telling);
  }

  private queueOf(place: DtxPlace): Queue {
    const known = this.queues.get(place);
    if (known) return known;
    const queue = new Queue(place);
    this.queues.set(place, queue);
    return queue;
  }

  private flush(queue: Queue): void {
    queue.freshTimer?.cancel();
    queue.freshTimer = undefined;
    this.tellAll(queue, queue.fresh.splice(0));
  }

  private tellAll(queue: Queue, dtxs: readonly DecidedDtx[]): void {
    for (let from = 0; from < dtxs.length; from += DTX_IDS_MAX) {
      const telling = this.tellBatch(queue, dtxs.slice(from, from + DTX_IDS_MAX));
      this.telling.add(telling);
      void telling.finally(() => this.telling.delete(telling));
    }
  }

  private async tellBatch(queue: Queue, batch: readonly DecidedDtx[]): Promise<void> {
    const missed = await this.commit(queue.place, batch);
    if (missed.length === 0) queue.retryMs = COMMIT_AFTER_MS;
    this.retry(queue.place, missed);
    const isIdle = queue.fresh.length === 0 && queue.missed.length === 0;
    if (isIdle && this.queues.get(queue.place) === queue) this.queues.delete(queue.place);
  }

  /** False when it has to be done again. */
  private async commitHere(place: DtxPlace, dtxs: readonly DecidedDtx[], keepsEntry: boolean): Promise<boolean> {
    if (dtxs.length === 0) return true;
    try {
      await this.host.withShard(place, (shard) =>
        shard.dtxCommit(
          dtxs.map(({ id }) => id),
          keepsEntry,
          true,
        ),
      );
      return true;
    } catch (error) {
      // with its container a transaction is over; an index that fails is asked again
      return isDaosError(error, 'NONEXIST');
    }
  }

  /** False when the target has to be told again. */
  private async tell(place: DtxPlace, to: DtxParticipant, ids: readonly DtxId[]): Promise<boolean> {
    assert(!this.host.isHere(to), 'the leader commits last, not as one of the others');
    try {
      await this.calls.commit(to, place, ids);
      return true;
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return true;
      const left = await this.host.inService(place, [to]).catch(() => [to]);
      return left.length === 0;
    }
  }
}
