import { DaosError, isDaosError, pause, type Epoch, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { dtxIdText, type DtxId } from '@daos/vos';

import { DtxCalls } from './calls.js';
import { DtxCommitter } from './committer.js';
import { DtxDecider } from './resync/decider.js';
import { DtxStanding, type DtxHost, type DtxPlace, type DtxShard, type DtxTry } from './host.js';
import { dtxKnown, dtxStanding, type DtxKnown } from './known.js';
import { DtxLeader } from './leader.js';
import { checkMapVersion, mapVersionComes } from './map_version.js';
import { DtxParticipation } from './participant.js';
import type { DtxParticipant } from './participants.js';
import { DtxResync, type DtxSurvey } from './resync/resync.js';
import { abortHere } from './take_back.js';
import type { DtxTask, DtxTransaction } from './transaction.js';
import { DtxUnderWay } from './under_way.js';

const DECIDE_MS_MAX = 12_000;
const DECIDE_PAUSE_MS = 20;
const log = getLogger('dtx');

/** The transactions that one target leads and takes part in. */
export class Dtx {
  private readonly calls: DtxCalls;
  private readonly resync: DtxResync;
  private readonly committer: DtxCommitter;
  private readonly leader: DtxLeader;
  private readonly participation: DtxParticipation;
  private readonly underWay = new DtxUnderWay();

  constructor(private readonly host: DtxHost) {
    const { underWay } = this;
    this.calls = new DtxCalls(host);
    this.committer = new DtxCommitter(host, this.calls);
    this.resync = new DtxResync(host, underWay, new DtxDecider(host, this.calls, underWay, this.committer));
    this.leader = new DtxLeader(host, this.calls, underWay, this.committer, this.resync);
    this.participation = new DtxParticipation(host, underWay, this.resync);
  }

  /** Leads a transaction: see `DtxLeader.run`. */
  async lead(transaction: DtxTransaction): Promise<Epoch> {
    const { place, version } = transaction;
    if (version > this.host.mapVersion(place)) await mapVersionComes(this.host, place, version);
    return await this.leader.run(transaction);
  }

  /** Takes part in one: see `DtxParticipation.prepare`. */
  async prepare(task: DtxTask): Promise<void> {
    const { place, version } = task;
    if (version > this.host.mapVersion(place)) await mapVersionComes(this.host, place, version);
    await this.participation.prepare(task);
  }

  /** Serves DTX_COMMIT. The leader waits for the answer only to forget them, which is not worth a flush. */
  async commit(place: DtxPlace, ids: readonly DtxId[]): Promise<void> {
    await this.host.withShard(place, (shard) => shard.dtxCommit(ids, false, true));
  }

  /** Serves DTX_ABORT. `version` is that of the sender's pool map. DER_INPROGRESS while the transaction is being prepared here. */
  async abort(place: DtxPlace, tried: DtxTry, version: number): Promise<void> {
    checkMapVersion(this.host, place, version);
    if (this.underWay.has(tried.id)) throw new DaosError('INPROGRESS', `transaction ${dtxIdText(tried.id)} is in progress`);
    try {
      await this.host.withShard(place, (shard) => abortHere(shard, tried));
    } catch (error) {
      // a container that was never opened here, or is gone
      if (!isDaosError(error, 'NONEXIST')) throw error;
    }
  }

  /**
   * Serves DTX_CHECK. The sender may commit what all have prepared: no crash takes it back any more, nor a leader of before, whose
   * orders this target refuses when it knows the sender's pool map. Without tries it is only a request for pending commits.
   */
  async check(place: DtxPlace, tries: readonly DtxTry[], version: number): Promise<readonly DtxStanding[]> {
    this.committer.hurry(place);
    if (tries.length === 0 || version > this.host.mapVersion(place)) return tries.map(() => DtxStanding.UNDECIDED);
    const standings = await this.standingsOf(place, tries);
    // somebody waits for it, and it may be for this target to decide it
    if (standings.includes(DtxStanding.PREPARED)) this.resync.hurry(place);
    if (version >= this.host.mapVersion(place)) return standings;
    // Since the sender's map, this target may have been excluded and emptied: then it has prepared what it does not know. And a target
    // that the sender does not ask may have got a vote.
    return standings.map((standing) => (standing === DtxStanding.COMMITTED ? standing : DtxStanding.UNDECIDED));
  }

  /** What this target durably knows of a transaction, for its client. */
  async outcome(place: DtxPlace, id: DtxId): Promise<DtxKnown> {
    const [standing = DtxStanding.UNDECIDED] = await this.check(place, [{ id, epoch: 0n }], this.host.mapVersion(place));
    return standing === DtxStanding.COMMITTED ? this.host.withShard(place, (shard) => dtxKnown(shard, id)) : { standing, epoch: 0n };
  }

  /** A read has met an undecided transaction: asks the leaders that may be holding back its commit to send their batches. */
  requestCommits(place: DtxPlace): void {
    // This is only a hint: the commits come anyway.
    for (const leader of this.resync.takeBlockingLeaders(place)) this.calls.check(leader, place, []).catch(() => undefined);
  }

  /**
   * Resolves when the transactions up to an epoch are decided on this target, `self`, so that a snapshot at it is final. DER_TIMEDOUT, and
   * DER_UNREACH while the pool counts on a shard that is closed or failing: the caller retries until it is back or excluded.
   */
  async decidedUpTo(place: DtxPlace, upTo: Epoch, self?: DtxParticipant): Promise<void> {
    const { host } = this;
    const undecided = (shard: DtxShard): DtxId[] =>
      shard.dtxOpen().flatMap(({ id, epoch, isCommitted }) => (epoch <= upTo && !isCommitted ? [id] : []));
    const endMs = host.clock.monotonicMs() + DECIDE_MS_MAX;
    try {
      for (let ids; (ids = await host.withShard(place, undecided))[0];) {
        if (host.clock.monotonicMs() >= endMs) throw new DaosError('TIMEDOUT', `transaction ${dtxIdText(ids[0])} is in doubt`);
        if (!(await this.resync.settle(place, ids))) await pause(DECIDE_PAUSE_MS, undefined, host.clock);
      }
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return;
      if (!isDaosError(error, 'AGAIN', 'NVME_IO', 'UNREACH', 'NO_HDL', 'SHUTDOWN')) throw error;
      // When it is opened again, its log may hold transactions below the epoch.
      if (self && (await host.inService(place, [self]).catch(() => [self])).length === 0) return;
      const remedy = 'retry when it has recovered or is excluded';
      throw new DaosError('UNREACH', `a shard cannot take part in the snapshot (${error.detail}); ${remedy}`, { cause: error });
    }
  }

  /** A container was opened: what a restart has left undecided there is decided now. */
  opened(place: DtxPlace): void {
    this.resync.hurry(place);
  }

  /** This target knows a new map of the pool: nobody waits any longer for targets that do not serve any more. */
  mapChanged(pool: Uuid): void {
    // without a map, calls end by their deadlines
    this.calls.mapChanged(pool).catch((error: unknown) => log.warn(`cannot read the map of pool ${pool}: ${String(error)}`));
    this.resync.mapChanged(pool);
  }

  /** See `DtxHost.inServiceSince`. */
  async inServiceSince(place: DtxPlace): Promise<number | undefined> {
    return await this.host.inServiceSince?.(place);
  }

  /** See `DtxResync.isInDoubt`. */
  isInDoubt(place: DtxPlace, tried: DtxTry): boolean {
    return this.resync.isInDoubt(place, tried);
  }

  /** See `DtxResync.survey` and `DtxCalls.takeSuspects`. */
  survey(pool: Uuid): DtxSurvey & { readonly suspects: number[] } {
    return { ...this.resync.survey(pool), suspects: this.calls.takeSuspects(pool) };
  }

  async close(): Promise<void> {
    this.resync.close();
    await this.committer.close();
  }

  private async standingsOf(place: DtxPlace, tries: readonly DtxTry[]): Promise<readonly DtxStanding[]> {
    try {
      return await this.host.withShard(place, async (shard) => {
        const standings = tries.map((tried) => dtxStanding(shard, tried, this.underWay.has(tried.id)));
        await shard.flush();
        return standings;
      });
    } catch (error) {
      if (!isDaosError(error, 'NONEXIST')) throw error;
      // the pool is here, but the container was never opened
      return tries.map(({ id }) => (this.underWay.has(id) ? DtxStanding.UNDECIDED : DtxStanding.UNKNOWN));
    }
  }
}
