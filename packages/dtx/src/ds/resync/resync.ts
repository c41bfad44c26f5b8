import { hlcToMs, isDaosError, type Epoch, type Uuid } from '@daos/common';
import { getLogger, type Timer } from '@daos/gurt';
import { dtxIdEquals, type DtxId } from '@daos/vos';

import type { DtxDecider } from './decider.js';
import type { DtxHost, DtxPlace, DtxTry, OpenDtx } from '../host.js';
import { targetNo, type DtxParticipant } from '../participants.js';
import { PlaceMap } from '../place_map.js';
import type { DtxUnderWay } from '../under_way.js';

const log = getLogger('dtx');
/** How often a container is looked at while something is open there. */
const LOOK_MS = 1000;
/** A target that has prepared a transaction asks its leader when it has not heard of it for so long. */
const DOUBT_MS = 1000;
/** What is nobody's business else is tried again sooner, at first after so long, then after twice as long each time. */
const RETRY_MS_MIN = 10;

export interface DtxSurvey {
  readonly oldest: Epoch;
  readonly undecided: readonly { readonly container: Uuid; readonly dtx: OpenDtx }[];
}

/** A container that is looked after. */
class Watched {
  timer: Timer | undefined;
  isLooking = false;
  /** Something may have come since the last look began. */
  isFresh = false;
  /** It has to be looked at again at once. */
  isUrgent = false;
  retryMs = RETRY_MS_MIN;
  /** The last pass could not decide all that was due, so the next one follows after `retryMs`. */
  isBackingOff = false;
  /** Why the last pass failed. A failure that lasts is logged once. */
  failure: string | undefined;
  /** What the last pass has left undecided. */
  undecided: readonly OpenDtx[] = [];
  /** Those for which the last pass has needed excluded participants. */
  inDoubt: readonly OpenDtx[] = [];
  /** By `targetNo`: leaders of transactions that block reads here until their commit arrives. */
  readonly blockingLeaders = new Map<number, DtxParticipant>();

  /** `oldest`: whatever is undecided there is not older, or was prepared later. */
  constructor(
    readonly place: DtxPlace,
    public oldest: Epoch,
  ) {}
}

/** Finds transactions that nobody is going to decide in the usual way: an engine was restarted or excluded, a message was lost. */
export class DtxResync {
  private readonly watched = new PlaceMap<Watched>();
  private isClosed = false;

  constructor(
    private readonly host: DtxHost,
    private readonly underWay: DtxUnderWay,
    private readonly decider: DtxDecider,
  ) {}

  /** Looks after a container until nothing is open there. */
  watch(place: DtxPlace): void {
    const known = this.watched.get(place);
    if (known) known.isFresh = true;
    else this.begin(place, LOOK_MS, this.host.now());
  }

  /** In a container that is being watched, a transaction of this leader blocks reads. */
  noteBlockingLeader(place: DtxPlace, leader: DtxParticipant): void {
    this.watched.get(place)?.blockingLeaders.set(targetNo(leader), leader);
  }

  /** Those that were noted since the last call. */
  takeBlockingLeaders(place: DtxPlace): DtxParticipant[] {
    const noted = this.watched.get(place)?.blockingLeaders;
    const leaders = [...(noted?.values() ?? [])];
    noted?.clear();
    return leaders;
  }

  /** Looks at once: something may have to be decided. */
  hurry(place: DtxPlace): void {
    const known = this.watched.get(place);
    if (!known) {
      this.begin(place, 0, 0n);
      return;
    }
    known.retryMs = RETRY_MS_MIN;
    if (known.isLooking) known.isUrgent = true;
    else this.schedule(known, 0);
  }

  /**
   * As `hurry`, unless passes are failing already: each repeats all undecided transactions, so their backoff has to hold. `refused`: a try
   * that has failed on a participant without a vote.
   */
  retry(place: DtxPlace, refused?: DtxTry): void {
    if (refused) this.decider.noteRefused(refused);
    const known = this.watched.get(place);
    if (known?.isBackingOff) known.isFresh = true;
    else this.hurry(place);
  }

  /** What was led by a target that does not serve any more needs another leader. */
  mapChanged(pool: Uuid): void {
    for (const { place } of this.watched.ofPool(pool)) this.hurry(place);
  }

  /** The transactions of a pool that were undecided at the last pass, and the epoch from which others have to keep their outcomes. */
  survey(pool: Uuid): DtxSurvey {
    const watched = this.watched.ofPool(pool);
    return {
      oldest: watched.reduce((oldest, one) => (one.oldest < oldest ? one.oldest : oldest), this.host.now()),
      undecided: watched.flatMap(({ place, undecided }) => undecided.map((dtx) => ({ container: place.container, dtx }))),
    };
  }

  /** Whether an undecided transaction waits for an excluded participant, which may never return. */
  isInDoubt(place: DtxPlace, { id, epoch }: DtxTry): boolean {
    return this.watched.get(place)?.inDoubt.some((one) => one.epoch === epoch && dtxIdEquals(one.id, id)) ?? false;
  }

  close(): void {
    this.isClosed = true;
    for (const { timer } of this.watched.all()) timer?.cancel();
  }

  /** Finds out about transactions that are in somebody's way. True when that has decided them; they may not even be prepared yet. */
  async settle(place: DtxPlace, ids: readonly DtxId[]): Promise<boolean> {
    const undecided = (): Promise<OpenDtx[]> =>
      this.host.withShard(place, (shard) => shard.dtxOpen(ids).filter(({ isCommitted }) => !isCommitted));
    const open = await undecided();
    if (open.length === 0) return false;
    await this.decider.decide(place, open);
    return (await undecided()).length === 0;
  }

  private begin(place: DtxPlace, delayMs: number, oldest: Epoch): void {
    const watched = new Watched(place, oldest);
    this.watched.set(place, watched);
    this.schedule(watched, delayMs);
  }

  private schedule(watched: Watched, delayMs: number): void {
    if (this.isClosed) return;
    watched.timer?.cancel();
    watched.timer = this.host.clock.setTimer(delayMs, () => void this.look(watched));
  }

  private async look(watched: Watched): Promise<void> {
    const { place } = watched;
    watched.isLooking = true;
    watched.isFresh = false;
    watched.isUrgent = false;
    let openCount = 1;
    let dueCount = 0;
    try {
      watched.inDoubt = await this.decider.decide(place, await this.due(place, await this.open(place)));
      const now = this.host.now();
      const left = await this.open(place);
      watched.undecided = left.filter(({ isCommitted }) => !isCommitted);
      watched.oldest = left.reduce((oldest, { epoch }) => (epoch < oldest ? epoch : oldest), now);
      openCount = left.length;
      dueCount = (await this.due(place, left)).length;
      watched.failure = undefined;
    } catch (error) {
      if (isDaosError(error, 'NONEXIST', 'NO_HDL')) openCount = 0;
      else if (watched.failure !== String(error))
        log.warn(`cannot resync the transactions of container ${place.container}: ${String(error)}`);
      watched.failure = String(error);
    }
    watched.isLooking = false;
    watched.isBackingOff = dueCount > 0;
    if (watched.isUrgent) this.schedule(watched, 0);
    else if (dueCount > 0) {
      this.schedule(watched, watched.retryMs);
      watched.retryMs = Math.min(2 * watched.retryMs, LOOK_MS);
    } else if (openCount > 0 || watched.isFresh) {
      watched.retryMs = RETRY_MS_MIN;
      this.schedule(watched, LOOK_MS);
    } else this.watched.delete(place);
  }

  private open(place: DtxPlace): Promise<readonly OpenDtx[]> {
    return this.host.withShard(place, (shard) => shard.dtxOpen());
  }

  /** Those that have to be decided here and now. */
  private async due(place: DtxPlace, all: readonly OpenDtx[]): Promise<readonly OpenDtx[]> {
    const { host, underWay } = this;
    const open = all.filter(({ id, isReindexed, isCommitted }) => !underWay.has(id) && (isReindexed || !isCommitted));
    if (open.length === 0) return open;
    const serves = await this.decider.servingOf(place, open);
    const now = host.now();
    return open.filter(({ participants, epoch, isReindexed }) => {
      const [leader] = participants;
      // one that is led here is under way until it is decided, if all goes well
      const isOrphan = isReindexed || !leader || !serves(leader) || host.isHere(leader);
      return isOrphan || hlcToMs(now - epoch) >= DOUBT_MS;
    });
  }
}
