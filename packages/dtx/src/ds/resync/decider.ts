import { isDaosError, type Epoch } from '@daos/common';
import { assert, getLogger } from '@daos/gurt';

import { DTX_IDS_MAX } from '../../rpc.js';
import type { DtxCalls } from '../calls.js';
import type { DecidedDtx, DtxCommitter } from '../committer.js';
import { DtxStanding, isAbsent, type DtxHost, type DtxMember, type DtxPlace, type DtxTry, type OpenDtx } from '../host.js';
import { dtxKnown } from '../known.js';
import { byTarget, targetNo, type DtxParticipant } from '../participants.js';
import { abortHere, takeBack } from '../take_back.js';
import type { DtxUnderWay } from '../under_way.js';

const log = getLogger('dtx');
const REFUSED_MAX = 65_536;

/** What targets know of one try, by `targetNo`. */
type Standings = ReadonlyMap<number, DtxStanding>;

/** An open transaction whose acting leader this target is. */
interface Led extends DecidedDtx, DtxTry {
  readonly dtx: OpenDtx;
  /** Excluded participants whose votes are needed all the same. */
  readonly missed: readonly DtxParticipant[];
}

/**
 * Decides transactions whose usual course was cut short. The acting leader, the first participant that the pool counts on, asks all others:
 * what all have prepared counts, since the client may have been told so; what one does not know does not. The others ask the acting leader.
 *
 * An excluded participant has no vote, because the rest of its redundancy group stands for it. In an unclean container there may be no
 * such rest, so a transaction over several groups waits for all its participants, or until the owner has accepted the loss.
 * A rebuild copies such a transaction as it is, and its destinations learn the outcome (`learn`).
 */
export class DtxDecider {
  /** Epochs of tries of this leader that have failed on a participant without a vote, such as one that is being filled. */
  private readonly refused = new Set<Epoch>();

  constructor(
    private readonly host: DtxHost,
    private readonly calls: DtxCalls,
    private readonly underWay: DtxUnderWay,
    private readonly committer: DtxCommitter,
  ) {}

  noteRefused({ epoch }: DtxTry): void {
    this.refused.add(epoch);
    // Tries that others have decided stay in the set.
    const [oldest = epoch] = this.refused;
    if (this.refused.size > REFUSED_MAX) this.refused.delete(oldest);
  }

  /** Decides those that can be decided now. Returns those for which it has needed excluded participants. */
  async decide(place: DtxPlace, open: readonly OpenDtx[]): Promise<OpenDtx[]> {
    const inDoubt: OpenDtx[] = [];
    for (let from = 0; from < open.length; from += DTX_IDS_MAX) {
      inDoubt.push(...(await this.decideSome(place, open.slice(from, from + DTX_IDS_MAX))));
    }
    return inDoubt;
  }

  /** Which of the participants of any of them the pool counts on. */
  async servingOf(place: DtxPlace, open: readonly OpenDtx[]): Promise<(participant: DtxParticipant) => boolean> {
    const all = byTarget(open, ({ participants }) => participants).map(({ to }) => to);
    const serving = new Set((await this.host.inService(place, all)).map(targetNo));
    return (participant) => serving.has(targetNo(participant));
  }

  private async decideSome(place: DtxPlace, open: readonly OpenDtx[]): Promise<OpenDtx[]> {
    const version = this.host.mapVersion(place);
    const serves = await this.servingOf(place, open);
    const led: Led[] = [];
    const followed: { readonly dtx: OpenDtx; readonly leader: DtxParticipant }[] = [];
    const isIncomplete = ({ isWide, isCommitted, participants }: OpenDtx): boolean =>
      !isCommitted && !(isWide ? participants.every(serves) : participants.some(serves));
    const isUnclean = open.some(isIncomplete) && (await this.host.isUnclean(place).catch(() => undefined));
    // Under a later map, the container may be healthy just because the missing participants are back.
    const needsAll = this.host.mapVersion(place) !== version || (isUnclean ?? true);
    const copies = open.filter(({ isCopy, participants }) => isCopy && (!needsAll || participants.some(serves)));
    for (const dtx of open) {
      const { id, epoch } = dtx;
      if (dtx.isCopy || this.underWay.has(id)) continue;
      const [leader, ...others] = dtx.participants.filter(serves);
      if (!leader) continue;
      const missed = needsAll && isIncomplete(dtx) ? dtx.participants.filter((one) => !serves(one)) : [];
      if (this.host.isHere(leader)) led.push({ id, epoch, others, dtx, missed });
      else followed.push({ dtx, leader });
    }
    const byLeader = byTarget(followed, ({ leader }) => [leader]);
    await Promise.all([
      this.lead(place, led),
      this.learn(place, copies, serves, version),
      ...byLeader.map(({ to, things }) =>
        this.follow(
          place,
          to,
          things.map(({ dtx }) => dtx),
          version,
        ),
      ),
    ]);
    return isUnclean ? open.filter(isIncomplete) : [];
  }

  private async lead(place: DtxPlace, found: readonly Led[]): Promise<void> {
    if (found.length === 0) return;
    const works = found.map(({ id }) => this.underWay.begin(id));
    try {
      const led = await this.stillOpen(place, found);
      const asking = this.standingsOf(place, led, ({ others, missed }) => [...others, ...missed]);
      const [standings, isDurable] = await Promise.all([asking, this.flushes(place)]);
      const members = led.some(({ missed }) => missed.length > 0) ? await this.members(place) : [];
      const counting: Led[] = [];
      const ending: Promise<unknown>[] = [];
      for (const one of led) {
        const votes = standings.get(one);
        const known = [...(votes?.values() ?? [])];
        assert(
          [...one.others, ...one.missed].every((voter) => votes?.has(targetNo(voter))),
          'every participant with a vote is asked',
        );
        assert(this.underWay.has(one.id), 'operations on one transaction are serialized');
        const isRefused = this.refused.has(one.epoch);
        const isPrepared = isDurable && !isRefused && known.every((standing) => standing === DtxStanding.PREPARED);
        // One that was refilled may not know a transaction that a silent one has committed.
        const wasRefused = members.some((member) => member.since <= (one.dtx.version ?? -1) && isAbsent(votes?.get(targetNo(member))));
        const mayAbort = one.missed.length === 0 || wasRefused || !known.includes(DtxStanding.UNDECIDED);
        if (one.dtx.isCommitted || isPrepared || known.includes(DtxStanding.COMMITTED)) counting.push(one);
        else if (mayAbort && (known.some(isAbsent) || (isRefused && !known.includes(DtxStanding.UNDECIDED))))
          ending.push(takeBack(this.host, this.calls, place, one, one.others));
      }
      await Promise.all([...ending, this.commit(place, counting, isDurable)]);
    } finally {
      for (const work of works) this.underWay.end(work);
    }
  }

  /** They may have been decided since they were found. From now on nobody else leads them here. */
  private stillOpen(place: DtxPlace, found: readonly Led[]): Promise<readonly Led[]> {
    return this.host.withShard(place, (shard) =>
      found.filter(({ id, epoch, dtx }) => {
        const known = dtxKnown(shard, id);
        return known.epoch === epoch && (known.standing === DtxStanding.PREPARED || dtx.isCommitted);
      }),
    );
  }

  /** This target's vote, like any other, needs its part to be durable, and the flush of the prepare may have failed. */
  private async flushes(place: DtxPlace): Promise<boolean> {
    try {
      await this.host.withShard(place, (shard) => shard.flush());
      return true;
    } catch (error) {
      log.debug(`cannot flush container ${place.container} to decide its transactions: ${String(error)}`);
      return false;
    }
  }

  /** They count from here on: readers at the acting leader see them before the others do, unless its own part may be lost. */
  private async commit(place: DtxPlace, counting: readonly Led[], isDurable: boolean): Promise<void> {
    if (counting.length === 0) return;
    await this.host.withShard(place, async (shard) => {
      for (const { id, dtx } of counting) if (isDurable && !dtx.isCommitted) await unlessDecided(() => shard.dtxMarkCommittable(id));
    });
    const missed = await this.committer.commit(place, counting);
    // those from before a restart are looked at again
    this.committer.retry(
      place,
      missed.filter((one) => !(one as Led).dtx.isReindexed),
    );
  }

  private async follow(place: DtxPlace, leader: DtxParticipant, dtxs: readonly OpenDtx[], version: number): Promise<void> {
    const standings = await this.ask(place, leader, dtxs);
    await this.apply(place, dtxs, standings, version);
  }

  /**
   * A copy commits if the transaction has committed anywhere. It aborts when no participant in service holds the transaction, and no
   * target in service has committed it: the participants may have been emptied or lost after another copy has learned of the commit.
   */
  private async learn(
    place: DtxPlace,
    copies: readonly OpenDtx[],
    serves: (one: DtxParticipant) => boolean,
    version: number,
  ): Promise<void> {
    if (copies.length === 0) return;
    const elsewhere = (targets: readonly DtxParticipant[]): DtxParticipant[] => targets.filter((one) => !this.host.isHere(one));
    const votersOf = ({ participants }: OpenDtx): DtxParticipant[] => elsewhere(participants.filter(serves));
    const votes = await this.standingsOf(place, copies, votersOf);
    const unknown = copies.filter((dtx) => isAbsent(outcomeOf(votes.get(dtx), votersOf(dtx))));
    const members = unknown.length > 0 ? elsewhere(await this.members(place)) : [];
    const polled = await this.standingsOf(place, unknown, ({ participants }) => [
      ...members,
      ...elsewhere(participants.filter((one) => !serves(one))),
    ]);
    const outcomes = copies.map((dtx) =>
      polled.has(dtx) ? outcomeOf(polled.get(dtx), members) : outcomeOf(votes.get(dtx), votersOf(dtx)),
    );
    await this.apply(place, copies, outcomes, version);
  }

  private async members(place: DtxPlace): Promise<readonly DtxMember[]> {
    return (await this.host.members?.(place)) ?? [];
  }

  /** Does here what others have decided. */
  private async apply(place: DtxPlace, dtxs: readonly OpenDtx[], standings: readonly DtxStanding[], version: number): Promise<void> {
    // another leader may have asked this target since, and relies on what it was told
    if (this.host.mapVersion(place) !== version) return;
    const committed = dtxs.filter((_, i) => standings[i] === DtxStanding.COMMITTED).map(({ id }) => id);
    const unknown = dtxs.filter((_, i) => isAbsent(standings[i]));
    await this.host.withShard(place, async (shard) => {
      if (committed.length > 0) await shard.dtxCommit(committed);
      await Promise.all(unknown.map((dtx) => unlessDecided(() => abortHere(shard, dtx))));
    });
  }

  /** What the others know of each. */
  private async standingsOf<T extends DtxTry>(
    place: DtxPlace,
    tries: readonly T[],
    targetsOf: (one: T) => readonly DtxParticipant[],
  ): Promise<ReadonlyMap<T, Standings>> {
    const found = new Map(tries.map((one) => [one, new Map<number, DtxStanding>()]));
    await Promise.all(
      byTarget(tries, targetsOf).map(async ({ to, things }) => {
        const standings = await this.ask(place, to, things);
        things.forEach((one, i) => found.get(one)?.set(targetNo(to), standings[i] ?? DtxStanding.UNDECIDED));
      }),
    );
    return found;
  }

  private async ask(place: DtxPlace, to: DtxParticipant, tries: readonly DtxTry[]): Promise<readonly DtxStanding[]> {
    try {
      return await this.calls.check(
        to,
        place,
        tries.map(({ id, epoch }) => ({ id, epoch })),
      );
    } catch (error) {
      log.debug(`cannot query rank ${to.rank} target ${to.target} for the status of ${tries.length} transactions: ${String(error)}`);
      return tries.map(() => DtxStanding.UNDECIDED);
    }
  }
}

/** Committed if any target says so, and unknown if all `witnesses` do. */
function outcomeOf(standings: Standings | undefined, witnesses: readonly DtxParticipant[]): DtxStanding {
  if ([...(standings?.values() ?? [])].includes(DtxStanding.COMMITTED)) return DtxStanding.COMMITTED;
  return witnesses.every((one) => isAbsent(standings?.get(targetNo(one)))) ? DtxStanding.UNKNOWN : DtxStanding.UNDECIDED;
}

/** Does something with a transaction. Its leader may have decided it a moment before: then that counts. */
async function unlessDecided(work: () => void | Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST', 'NO_PERM')) throw error;
  }
}
