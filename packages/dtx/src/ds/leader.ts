import { DaosError, Retry, isDaosError, type Epoch } from '@daos/common';
import { assert, type Maybe } from '@daos/gurt';
import { DtxHandle, dtxIdText, NO_MEMBERSHIP, type DtxId } from '@daos/vos';

import type { DtxCalls } from './calls.js';
import type { DtxCommitter } from './committer.js';
import { DtxStanding, isAbsent, type DtxHost, type DtxPlace, type DtxShard } from './host.js';
import { dtxKnown, type DtxKnown } from './known.js';
import { checkMapVersion } from './map_version.js';
import { othersOf, participantsEncode, type DtxParticipant } from './participants.js';
import { Patience } from './resync/patience.js';
import type { DtxResync } from './resync/resync.js';
import { takeBack } from './take_back.js';
import type { DtxOrder, DtxTransaction } from './transaction.js';
import type { DtxUnderWay } from './under_way.js';

/** A modification whose epoch comes too late on a target is tried again so often, each time with a fresh one. */
const TRIES_MAX = 3;

/** This target's part of a transaction, made but perhaps not durable yet. */
interface Made {
  readonly handle: DtxHandle;
  /** Resolves when it is durable. */
  readonly durable: Promise<void>;
}

/**
 * Leads transactions: all participants prepare one, and then it counts, or nothing of it stays. The client hears of success when
 * all are prepared; that they are is told to them afterwards (`DtxCommitter`).
 */
export class DtxLeader {
  constructor(
    private readonly host: DtxHost,
    private readonly calls: DtxCalls,
    private readonly underWay: DtxUnderWay,
    private readonly committer: DtxCommitter,
    private readonly resync: DtxResync,
  ) {}

  /**
   * Returns the epoch of the transaction when it counts. Throws what a participant has against it; then it has not happened and will not,
   * except after DER_INPROGRESS (another one is in its way), DER_TIMEDOUT (a participant does not answer) and DER_STALE (the pool map has
   * changed): send it again. DER_EP_OLD when it was sent before and nobody can tell any more what became of it.
   */
  run(transaction: DtxTransaction): Promise<Epoch> {
    const { id, place, participants, isResent, modificationCount = 1 } = transaction;
    if (participants.length > 1) this.resync.watch(place);
    if (isResent && modificationCount > 0) return this.resume(transaction);
    const work = this.underWay.begin(id);
    return this.attempt(transaction, isResent).then(
      (epoch) => {
        this.underWay.end(work);
        return epoch;
      },
      (error: unknown) => this.recover(transaction, error).finally(() => this.underWay.end(work)),
    );
  }

  /** Leads a transaction that may have been executed before. */
  private async resume(transaction: DtxTransaction): Promise<Epoch> {
    const { id, place } = transaction;
    // left by an engine that was restarted, or by a leader that was excluded
    if ((await this.known(place, id)).standing === DtxStanding.PREPARED) await this.resync.settle(place, [id]);
    const work = this.underWay.begin(id);
    try {
      const earlier = await this.epochOf(place, id);
      return earlier ?? (await this.attempt(transaction, true).catch((error: unknown) => this.recover(transaction, error)));
    } finally {
      this.underWay.end(work);
    }
  }

  /** Decides what follows from a failed attempt. `tries` counts that one. */
  private async recover(transaction: DtxTransaction, error: unknown, tries = 1): Promise<Epoch> {
    // An earlier attempt has committed. If this target took no part in it, its epoch is older than any that comes.
    if (isDaosError(error, 'ALREADY')) return (await this.epochOf(transaction.place, transaction.id)) ?? this.host.now();
    // what a wide one has read may have changed: its client reads again
    if (!isDaosError(error, 'TX_RESTART') || transaction.isWide) throw error;
    if (tries === TRIES_MAX) throw new DaosError('INPROGRESS', error.detail, { cause: error });
    return this.attempt(transaction, true).catch((next: unknown) => this.recover(transaction, next, tries + 1));
  }

  private attempt(transaction: DtxTransaction, isResent: boolean): Promise<Epoch> {
    try {
      const made = this.makeHere(transaction);
      if (made instanceof Promise) return made.then((later) => this.haveOthers(transaction, later, isResent));
      return this.haveOthers(transaction, made, isResent);
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  /**
   * The leader does its part first: its checks and conditions hold, and what it writes is in place, before the others hear of it. So when
   * all others have prepared it, it counts, also if the leader is excluded then. Its flush runs in parallel with theirs.
   */
  private haveOthers(transaction: DtxTransaction, { handle, durable }: Made, isResent: boolean): Promise<Epoch> {
    const { id, place, participants, isWide = false, modificationCount = 1, shard } = transaction;
    const others = othersOf(participants);
    const { epoch } = handle;
    assert(this.underWay.has(id), 'operations on one transaction are serialized');
    assert(handle.isComplete || modificationCount === 0 || others.length === 0, "the leader's part is in place before others prepare");
    if (others.length === 0) return durable.then(() => epoch);
    return this.objections(transaction, others, durable, { epoch, isResent }).then((errors) => {
      const error = errors && gravest(errors);
      if (modificationCount === 0) {
        if (error !== undefined) throw error;
        return epoch;
      }
      if (error !== undefined) return this.fail(transaction, epoch, error);
      const counts = (): Epoch => {
        this.committer.add(place, { id, others }, isWide || handle.mustCommitNow);
        return epoch;
      };
      if (shard && isMarked(shard, id)) return counts();
      return this.host.withShard(place, (known) => markCommittable(known, id)).then(counts);
    });
  }

  /** What was against the transaction, when all participants have done their parts or failed; undefined: nothing. */
  private objections(
    { place, send }: DtxTransaction,
    others: readonly DtxParticipant[],
    durable: Promise<void>,
    order: DtxOrder,
  ): Promise<unknown[] | undefined> {
    return new Promise((resolve) => {
      let left = 1 + others.length;
      let errors: unknown[] | undefined;
      const done = (): void => {
        if (--left === 0) resolve(errors);
      };
      const failed = (error: unknown): void => {
        (errors ??= []).push(error);
        done();
      };
      durable.then(done, failed);
      for (const to of others) {
        let isOver = false;
        const end = (error?: unknown): void => {
          if (isOver) return;
          isOver = true;
          this.calls.end(call);
          if (error === undefined) done();
          else failed(silenceOf(to, error));
        };
        const call = this.calls.begin({ place, to, fail: end });
        send(to, order).then(() => end(), end);
      }
    });
  }

  private async fail({ id, place, participants }: DtxTransaction, epoch: Epoch, error: unknown): Promise<never> {
    if (await takeBack(this.host, this.calls, place, { id, epoch }, participants.slice(1))) throw error;
    this.resync.hurry(place);
    if (isDaosError(error, 'TIMEDOUT')) throw error;
    throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} is not yet aborted on all participants`, { cause: error });
  }

  private makeHere(transaction: DtxTransaction, patience?: Patience): Maybe<Made> {
    const { id, place, participants, version, isWide = false, modificationCount = 1, make } = transaction;
    const isSolo = participants.length <= 1;
    const membership = isSolo && !isWide ? NO_MEMBERSHIP : participantsEncode(participants, isWide);
    // while it waited, servers may have gone that knew what it has read
    checkMapVersion(this.host, place, version);
    const handle = new DtxHandle({ id, epoch: this.host.now(), isSolo, version, modificationCount, membership });
    let durable: Promise<void>;
    try {
      durable = make(handle);
    } catch (error) {
      return this.refusedHere(transaction, handle, error, patience);
    }
    if (modificationCount > 0 && handle.isComplete) return { handle, durable };
    return (modificationCount === 0 ? durable : Promise.race([durable, handle.made()])).then(
      () => ({ handle, durable }),
      (error: unknown) => this.refusedHere(transaction, handle, error, patience),
    );
  }

  /** Nobody else has heard of this try: it is made again, at a fresh epoch, when another transaction is in its way. */
  private async refusedHere(transaction: DtxTransaction, handle: DtxHandle, error: unknown, earlier?: Patience): Promise<Made> {
    const { id, place, participants, isWide = false, isResent } = transaction;
    if (isDaosError(error, 'INPROGRESS')) {
      const patience = earlier ?? new Patience(this.host, this.resync, place, id, true);
      await patience.wait(error, handle);
      return this.makeHere(transaction, patience);
    }
    const isFinal = !isDaosError(error, 'ALREADY') && (isWide || !isDaosError(error, 'TX_RESTART'));
    if (isFinal && isResent && participants.length > 1) await this.checkGone(transaction, othersOf(participants), error);
    throw error;
  }

  /**
   * The client is about to hear that a transaction which it has sent before cannot be made. DER_INPROGRESS when another participant has
   * something left of the earlier sending: it will find out that this target knows nothing of that.
   */
  private async checkGone({ id, place }: DtxTransaction, others: readonly DtxParticipant[], cause: unknown): Promise<void> {
    const serving = await this.host.inService(place, others);
    const answers = await Promise.allSettled(serving.map((to) => this.calls.check(to, place, [{ id, epoch: 0n }])));
    if (answers.every((answer) => answer.status === 'fulfilled' && isAbsent(answer.value[0]))) return;
    throw new DaosError('INPROGRESS', `an earlier attempt of transaction ${dtxIdText(id)} has not been cleaned up yet`, { cause });
  }

  private known(place: DtxPlace, id: DtxId): Promise<DtxKnown> {
    return this.host.withShard(place, (shard) => dtxKnown(shard, id));
  }

  /** Epoch of an earlier try that counts, when that is durable; undefined when there is none, and none can come to count any more. */
  private async epochOf(place: DtxPlace, id: DtxId): Promise<Epoch | undefined> {
    const { standing, epoch } = await this.known(place, id);
    if (standing === DtxStanding.UNKNOWN) return undefined;
    const what = `transaction ${dtxIdText(id)}`;
    if (standing === DtxStanding.FORGOTTEN) throw new DaosError('EP_OLD', `${what} is older than the transaction history of this target`);
    if (standing !== DtxStanding.COMMITTED) throw new DaosError('INPROGRESS', `${what} is not decided yet`);
    await this.host.withShard(place, (shard) => shard.flush());
    return epoch;
  }
}

/** The error that the client hears: of those that say something of the transaction itself the first. */
function gravest(errors: readonly unknown[]): unknown {
  return errors.find((one) => !Retry.isParticipantBusy(one)) ?? errors.find((one) => isDaosError(one, 'TX_RESTART')) ?? errors[0];
}

/** As `markCommittable`; false when the container is not open under this handle any more, or the transaction not there. */
function isMarked(shard: Pick<DtxShard, 'dtxMarkCommittable'>, id: DtxId): boolean {
  try {
    shard.dtxMarkCommittable(id);
    return true;
  } catch (error) {
    if (isDaosError(error, 'NO_HDL', 'NONEXIST')) return false;
    throw error;
  }
}

/** From here on it counts. The target that leads since a change of the pool map may have decided it before. */
function markCommittable(shard: DtxShard, id: DtxId): void {
  try {
    shard.dtxMarkCommittable(id);
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST')) throw error;
    throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} was decided by another target`, { cause: error });
  }
}

/** A target that does not answer is no matter between it and the client, who shall look at the pool map and try again. */
function silenceOf({ rank, target }: DtxParticipant, error: unknown): unknown {
  if (!isDaosError(error) || !Retry.isParticipantSilent(error)) return error;
  return new DaosError('TIMEDOUT', `participant rank ${rank} target ${target} is not responding: ${error.detail}`, { cause: error });
}
