import { DaosError, Retry, isDaosError, type Epoch } from '@daos/common';
import { assert } from '@daos/gurt';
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

/** Tries of a transaction whose epoch is too old for a participant. Each has a new epoch. */
const TRIES_MAX = 3;

/** The leader's part of a transaction: executed, but perhaps not durable yet. */
interface LocalPart {
  readonly handle: DtxHandle;
  readonly durable: Promise<void>;
}

/**
 * Coordinates the two-phase commit. A transaction is committable once all participants have prepared it, and the client is acknowledged
 * then; `DtxCommitter` sends the commit afterwards. If any participant fails to prepare, all abort.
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
   * Returns the epoch of the transaction once it is committable. Throws the error of a participant; the transaction has then not committed
   * and never will, except after DER_INPROGRESS (blocked by another one), DER_TIMEDOUT (a participant is not responding) and DER_STALE (the
   * pool map has changed): resend it. DER_EP_OLD for a resent transaction whose outcome is no longer recorded.
   */
  async run(transaction: DtxTransaction): Promise<Epoch> {
    const { id, place, participants, isResent, isWide, modificationCount = 1 } = transaction;
    const mayBeKnown = isResent && modificationCount > 0;
    if (participants.length > 1) this.resync.watch(place);
    // A restart of this engine, or the exclusion of a leader, may have left it in doubt.
    if (mayBeKnown && (await this.known(place, id)).standing === DtxStanding.PREPARED) await this.resync.settle(place, [id]);
    const work = this.underWay.begin(id);
    try {
      const committedAt = mayBeKnown ? await this.committedEpoch(place, id) : undefined;
      if (committedAt !== undefined) return committedAt;
      for (let tries = 1; ; tries++) {
        try {
          const local = await this.executeLocally(transaction);
          return await this.prepareAndDecide(transaction, local, isResent || tries > 1);
        } catch (error) {
          // An earlier try has committed. If this target took no part in it, its epoch is older than the present.
          if (isDaosError(error, 'ALREADY')) return (await this.committedEpoch(place, id)) ?? this.host.now();
          // The reads of a wide transaction may be stale, so its client has to restart it.
          if (!isDaosError(error, 'TX_RESTART') || isWide) throw error;
          if (tries === TRIES_MAX) throw new DaosError('INPROGRESS', error.detail, { cause: error });
        }
      }
    } finally {
      this.underWay.end(work);
    }
  }

  /** No other participant knows of this try yet, so it can be repeated at a new epoch while another transaction blocks it. */
  private async executeLocally(transaction: DtxTransaction): Promise<LocalPart> {
    const { id, place, participants, version, isWide = false, isResent, isResolved = false, modificationCount = 1, make } = transaction;
    const isSolo = participants.length <= 1;
    const membership = isSolo && !isWide ? NO_MEMBERSHIP : participantsEncode(participants, isWide);
    let patience: Patience | undefined;
    for (;;) {
      // During a wait, targets that hold its read timestamps may have been excluded.
      checkMapVersion(this.host, place, version);
      const handle = new DtxHandle({ id, epoch: this.host.now(), isSolo, version, modificationCount, membership, isResolved });
      try {
        const durable = make(handle);
        if (modificationCount === 0) await durable;
        else if (!handle.isComplete) await Promise.race([durable, handle.made()]);
        return { handle, durable };
      } catch (error) {
        if (!isDaosError(error, 'INPROGRESS')) {
          const isFinal = !isDaosError(error, 'ALREADY') && (isWide || !isDaosError(error, 'TX_RESTART'));
          if (isFinal && isResent && !isSolo) await this.checkNoEarlierTry(transaction, error);
          throw error;
        }
        patience ??= new Patience(this.host, this.resync, place, id, true);
        await patience.wait(error, handle);
      }
    }
  }

  /**
   * The leader's part is checked and in place before the prepare requests are sent. So the transaction commits once all others have
   * prepared it, even if the leader is excluded then. The leader's flush runs in parallel with theirs.
   */
  private async prepareAndDecide(transaction: DtxTransaction, { handle, durable }: LocalPart, isResent: boolean): Promise<Epoch> {
    const { id, place, participants, isWide = false, modificationCount = 1, shard } = transaction;
    const others = othersOf(participants);
    const { epoch } = handle;
    assert(this.underWay.has(id), 'operations on one transaction are serialized');
    assert(handle.isComplete || modificationCount === 0 || others.length === 0, "the leader's part is in place before others prepare");
    if (others.length === 0) {
      await durable;
      return epoch;
    }
    // An abort must not overtake a prepare request, so all are awaited, also after the first error.
    const errors: unknown[] = [];
    const votes = [durable, ...others.map((to) => this.prepareOn(to, transaction, { epoch, isResent }))];
    const failed: DtxParticipant[] = [];
    const onError = (index: number, error: unknown): void => {
      errors.push(error);
      failed.push(participants[index] as DtxParticipant);
    };
    await Promise.all(votes.map((vote, index) => vote.catch((error: unknown) => onError(index, error))));
    const isReadOnly = modificationCount === 0;
    if (errors.length > 0) {
      const error = errorToReport(errors);
      if (!isReadOnly) await this.abort(transaction, epoch, error, failed);
      throw error;
    }
    if (isReadOnly) return epoch;
    if (!shard || !tryMarkCommittable(shard, id)) await this.host.withShard(place, (current) => markCommittable(current, id));
    this.committer.add(place, { id, others }, isWide || handle.mustCommitNow);
    return epoch;
  }

  /** Sends a prepare request and waits for the reply, or for the exclusion of the participant. */
  private async prepareOn(to: DtxParticipant, { place, send }: DtxTransaction, order: DtxOrder): Promise<void> {
    let call: number | undefined;
    try {
      await new Promise((resolve, reject) => {
        call = this.calls.begin({ place, to, fail: reject });
        send(to, order).then(resolve, reject);
      });
    } catch (error) {
      throw asTimeoutIfSilent(to, error);
    } finally {
      if (call !== undefined) this.calls.end(call);
    }
  }

  /** Aborts a try on all participants. Unless all confirm that, it throws an error that makes the client resend the transaction. */
  private async abort(
    { id, place, participants }: DtxTransaction,
    epoch: Epoch,
    cause: unknown,
    failed: readonly DtxParticipant[],
  ): Promise<void> {
    if (await takeBack(this.host, this.calls, place, { id, epoch }, othersOf(participants))) return;
    const haveVotes = (await this.host.inService(place, failed)).length === failed.length;
    this.resync.retry(place, haveVotes ? undefined : { id, epoch });
    if (isDaosError(cause, 'TIMEDOUT')) throw cause;
    throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} is not yet aborted on all participants`, { cause });
  }

  /**
   * A resent transaction is about to fail for good. DER_INPROGRESS while another participant still holds an earlier try, which it aborts
   * once it learns that this target does not know it.
   */
  private async checkNoEarlierTry({ id, place, participants }: DtxTransaction, cause: unknown): Promise<void> {
    const serving = await this.host.inService(place, othersOf(participants));
    const replies = await Promise.allSettled(serving.map((to) => this.calls.check(to, place, [{ id, epoch: 0n }])));
    if (replies.every((reply) => reply.status === 'fulfilled' && isAbsent(reply.value[0]))) return;
    throw new DaosError('INPROGRESS', `an earlier attempt of transaction ${dtxIdText(id)} has not been cleaned up yet`, { cause });
  }

  private known(place: DtxPlace, id: DtxId): Promise<DtxKnown> {
    return this.host.withShard(place, (shard) => dtxKnown(shard, id));
  }

  /** The epoch of an earlier try that has committed, once that is durable. Undefined if none has, and none can any more. */
  private async committedEpoch(place: DtxPlace, id: DtxId): Promise<Epoch | undefined> {
    const { standing, epoch } = await this.known(place, id);
    if (standing === DtxStanding.UNKNOWN) return undefined;
    const what = `transaction ${dtxIdText(id)}`;
    if (standing === DtxStanding.FORGOTTEN) throw new DaosError('EP_OLD', `${what} is older than the transaction history of this target`);
    if (standing !== DtxStanding.COMMITTED) throw new DaosError('INPROGRESS', `${what} is not decided yet`);
    await this.host.withShard(place, (shard) => shard.flush());
    return epoch;
  }
}

/** Prefers an error about the transaction itself to one about a busy participant. */
function errorToReport(errors: readonly unknown[]): unknown {
  return errors.find((one) => !Retry.isParticipantBusy(one)) ?? errors.find((one) => isDaosError(one, 'TX_RESTART')) ?? errors[0];
}

/** As `markCommittable`, but returns false if the container's handle was closed or the transaction is missing. */
function tryMarkCommittable(shard: Pick<DtxShard, 'dtxMarkCommittable'>, id: DtxId): boolean {
  try {
    shard.dtxMarkCommittable(id);
    return true;
  } catch (error) {
    if (isDaosError(error, 'NO_HDL', 'NONEXIST')) return false;
    throw error;
  }
}

/** The commit point. After a change of the pool map, the acting leader may have decided the transaction already. */
function markCommittable(shard: DtxShard, id: DtxId): void {
  try {
    shard.dtxMarkCommittable(id);
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST')) throw error;
    throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} was decided by another target`, { cause: error });
  }
}

/** A participant's transport error would mislead the client about its own connection. DER_TIMEDOUT makes it refresh the map and retry. */
function asTimeoutIfSilent({ rank, target }: DtxParticipant, error: unknown): unknown {
  if (!isDaosError(error) || !Retry.isParticipantSilent(error)) return error;
  return new DaosError('TIMEDOUT', `participant rank ${rank} target ${target} is not responding: ${error.detail}`, { cause: error });
}
