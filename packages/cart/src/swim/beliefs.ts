import { assertNever, type Random } from '@daos/gurt';

import { Deadlines } from './deadlines.js';
import { Gossip } from './gossip.js';
import { Members } from './members.js';
import { SwimStatus, type SwimEvent, type SwimState, type SwimUpdate } from './message.js';
import { Outbox } from './outbox.js';
import { PIGGYBACK_MAX } from './parameters.js';
import type { SwimTiming } from './timing.js';

/** A member of the group. Incarnation 0 is unknown: the member is INACTIVE until it is heard of. */
export interface SwimMember {
  readonly rank: number;
  readonly incarnation: bigint;
}

export interface Suspicion {
  /** Who said so; this member itself when it found out. */
  readonly from: number;
  /** When the suspect was last asked itself. */
  askedMs: number;
  /** How often the source was asked, and whether it has answered. */
  readonly checks: number;
  isChecked: boolean;
}

const NOTHING: readonly never[] = [];
const INCARNATION_MAX = 0xffff_ffff_ffff_ffffn;

/**
 * What one member believes of itself and of the others, and the rules by which it changes its mind: a higher incarnation
 * always wins; of one incarnation DEAD wins over SUSPECT over ALIVE.
 */
export class Beliefs {
  readonly members: Members;
  readonly suspicions = new Deadlines<Suspicion>();
  /** What the owner is to be told of. */
  readonly events = new Outbox<SwimEvent>();
  /** After a glitch until a ping is answered: an INACTIVE member is believed to be DEAD when somebody says so. */
  isGlitching = false;
  private readonly gossip: Gossip;
  private ownIncarnation: bigint;
  /** What others were last told of this member. */
  private own: SwimUpdate | undefined;

  constructor(
    public self: number | undefined,
    random: Random,
    private readonly timing: SwimTiming,
    private readonly newIncarnation: () => bigint,
  ) {
    this.members = new Members(random);
    this.gossip = new Gossip(this.members);
    this.ownIncarnation = newIncarnation();
  }

  get incarnation(): bigint {
    return this.ownIncarnation;
  }

  stateOf(rank: number): SwimState | undefined {
    const known = this.members.get(rank);
    return known && { ...known, delayMs: this.members.delayMs(rank) };
  }

  ownState(delayMs: number): SwimState {
    return { incarnation: this.ownIncarnation, status: SwimStatus.ALIVE, delayMs };
  }

  // -- updates

  /** Applies updates; returns the ranks of which this member knows better than the sender. */
  applyAll(nowMs: number, from: number, updates: readonly SwimUpdate[]): readonly number[] {
    let outdated: readonly number[] = NOTHING;
    for (const update of updates) {
      if (update.rank === this.self) this.applyAboutMe(update.state);
      else if (update !== this.members.update(update.rank) && !this.apply(nowMs, from, update)) outdated = [...outdated, update.rank];
    }
    return outdated;
  }

  applyAboutMe({ status, incarnation }: SwimState): void {
    if (isAccusation(status) && incarnation >= this.ownIncarnation) this.raiseIncarnation(incarnation);
  }

  private raiseIncarnation(above: bigint): void {
    if (above >= INCARNATION_MAX) return;
    const fresh = this.newIncarnation();
    this.ownIncarnation = fresh > above ? fresh : above + 1n;
  }

  /** False when the update is older than what is known. */
  private apply(nowMs: number, from: number, update: SwimUpdate): boolean {
    const {
      rank,
      state: { incarnation, status },
    } = update;
    const known = this.members.get(rank);
    if (!known) return true;
    if (incarnation === known.incarnation && status === known.status) return true;
    if (isAccusation(status) && rank !== from && !this.isTrusted(from)) return true;
    const isNewer = incarnation > known.incarnation;
    switch (status) {
      case SwimStatus.ALIVE:
        if (isNewer || known.status === SwimStatus.INACTIVE) this.becomeAlive(update);
        break;
      case SwimStatus.SUSPECT:
        if (known.status === SwimStatus.INACTIVE) return true;
        if (isNewer || (incarnation === known.incarnation && known.status === SwimStatus.ALIVE)) this.becomeSuspect(nowMs, update, from);
        break;
      case SwimStatus.DEAD:
        if (known.status === SwimStatus.INACTIVE && !this.isGlitching) return true;
        if (isNewer || incarnation === known.incarnation) this.becomeDead(update);
        break;
      case SwimStatus.INACTIVE:
        break;
      default:
        assertNever(status);
    }
    return incarnation >= known.incarnation;
  }

  /** Whether what a member says of others counts. */
  isTrusted(from: number): boolean {
    const sender = this.members.get(from);
    return sender !== undefined && sender.status !== SwimStatus.DEAD;
  }

  /** This member has found out itself that another one does not answer. */
  suspect(nowMs: number, rank: number, self: number): void {
    const known = this.members.get(rank);
    if (known?.status === SwimStatus.ALIVE) this.becomeSuspect(nowMs, { rank, state: { ...known, status: SwimStatus.SUSPECT } }, self);
  }

  /** A suspicion has ended. */
  giveUp(rank: number): void {
    const known = this.members.get(rank);
    if (known) this.becomeDead({ rank, state: { ...known, status: SwimStatus.DEAD } });
  }

  private becomeAlive(update: SwimUpdate): void {
    const { rank } = update;
    const wasInactive = this.members.get(rank)?.status === SwimStatus.INACTIVE;
    this.suspicions.delete(rank);
    this.members.set(update);
    if (!wasInactive) this.gossip.add(rank);
    this.tell({ rank, incarnation: update.state.incarnation }, 'ALIVE', 'SWIM');
  }

  private becomeSuspect(nowMs: number, update: SwimUpdate, from: number): void {
    const { rank, state } = update;
    if (this.timing.suspectTimeoutMs === 0) return this.becomeDead({ rank, state: { ...state, status: SwimStatus.DEAD } });
    this.members.set(update);
    this.gossip.add(rank);
    this.suspicions.set(rank, nowMs + this.timing.suspectTimeoutMs, { from, askedMs: -Infinity, checks: 0, isChecked: false });
  }

  private becomeDead(update: SwimUpdate): void {
    const { rank, state } = update;
    this.suspicions.delete(rank);
    this.members.set(update);
    this.gossip.add(rank);
    this.tell({ rank, incarnation: state.incarnation }, 'DEAD', 'SWIM');
  }

  tell({ rank, incarnation }: SwimMember, type: SwimEvent['type'], source: SwimEvent['source']): void {
    this.events.add({ rank, incarnation, type, source });
  }

  // -- members

  addAll(members: readonly SwimMember[]): void {
    this.members.add(
      members.map(({ rank, incarnation }) => ({
        rank,
        state: { incarnation, status: incarnation === 0n ? SwimStatus.INACTIVE : SwimStatus.ALIVE, delayMs: 0 },
      })),
    );
    for (const member of members) this.tell(member, 'ALIVE', 'GRPMOD');
  }

  drop(rank: number): void {
    const known = this.members.get(rank);
    if (!known) return;
    this.forget(rank);
    this.tell({ rank, incarnation: known.incarnation }, 'DEAD', 'GRPMOD');
  }

  /** This member learns which rank it has. */
  become(rank: number): void {
    this.self = rank;
    this.forget(rank);
  }

  private forget(rank: number): void {
    this.members.remove(rank);
    this.suspicions.delete(rank);
    this.gossip.remove(rank);
  }

  refresh(rank: number, incarnation: bigint): void {
    const known = this.members.get(rank);
    if (known && incarnation > known.incarnation) this.becomeAlive({ rank, state: { ...known, status: SwimStatus.ALIVE, incarnation } });
  }

  // -- what is told

  /**
   * The states of the first subject and of this member, then of other subjects and news as far as there is room, and one of those that
   * are dead: news of a death may miss somebody, who would count on the dead one until its own round comes to it.
   */
  compose(first: number, others: readonly number[], ownDelayMs: number): readonly SwimUpdate[] {
    const updates = this.composeWithoutNews(first, ownDelayMs);
    const end = updates.length + PIGGYBACK_MAX;
    for (const rank of others) if (updates.length < end) this.push(updates, rank);
    this.gossip.fill(updates, end);
    const dead = this.members.nextDead();
    if (dead && !updates.includes(dead)) updates.push(dead);
    return updates;
  }

  /** For a member that will probably not receive it: each piece of news is sent only so many times. */
  composeWithoutNews(subject: number, ownDelayMs: number): SwimUpdate[] {
    const updates: SwimUpdate[] = [];
    this.push(updates, subject);
    if (this.self !== undefined) updates.push(this.ownUpdate(this.self, ownDelayMs));
    return updates;
  }

  private ownUpdate(rank: number, delayMs: number): SwimUpdate {
    const { own } = this;
    if (own?.rank === rank && own.state.delayMs === delayMs && own.state.incarnation === this.ownIncarnation) return own;
    return (this.own = { rank, state: this.ownState(delayMs) });
  }

  /** INACTIVE is no news for anybody. */
  private push(updates: SwimUpdate[], rank: number): void {
    const update = this.members.update(rank);
    if (update && update.state.status !== SwimStatus.INACTIVE) updates.push(update);
  }
}

function isAccusation(status: SwimStatus): boolean {
  return status === SwimStatus.SUSPECT || status === SwimStatus.DEAD;
}
