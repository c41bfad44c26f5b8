import type { RaftLog } from './log.js';
import type { RaftParams } from './params.js';
import type { Presence, RaftId } from './types.js';

/** Of `resendMs`, doubling: the first announcements are often lost, because the other replicas are still starting. */
const FIRST_PAUSE_PART = 1 / 8;

/**
 * Lets a group that has restarted as a whole elect a leader without waiting for an election timeout.
 *
 * 1. A restarted replica may have promised a leader to elect no other. While that promise lasts and it has heard no leader, it
 *    announces its presence to all members, repeatedly.
 * 2. A member without a leader replies to the announcement of a better candidate: one with a later log, or with a higher ticket.
 * 3. The member that outranks all others starts a unanimous election, in which promises do not count. It asks a member again
 *    that goes on announcing itself.
 *
 * Announcements only choose the candidate and the moment. Safety rests on the election: a leader steps down before it votes, so no member
 * holds a lease once all have voted. If a member is absent, the promises are waited out as usual.
 */
export class RollCall {
  /** When each member that this one outranks was last heard. */
  private readonly outranked = new Map<RaftId, number>();
  private readonly untilMs: number;
  private nextMs: number;
  private pauseMs: number;

  /** `ticket` is random, so that the leaders of many groups are spread over their hosts. */
  constructor(
    private readonly id: RaftId,
    private readonly log: RaftLog,
    private readonly params: RaftParams,
    private readonly ticket: number,
    nowMs: number,
  ) {
    this.nextMs = nowMs;
    this.pauseMs = params.resendMs * FIRST_PAUSE_PART;
    this.untilMs = nowMs + params.electionTimeoutMs;
  }

  /** When the next announcement is due. */
  get deadlineMs(): number {
    return this.nextMs < this.untilMs ? this.nextMs : Infinity;
  }

  announce(term: number, nowMs: number): Presence[] {
    this.nextMs = nowMs + this.pauseMs;
    this.pauseMs = Math.min(2 * this.pauseMs, this.params.resendMs);
    return this.others.map((to) => this.presence(to, term));
  }

  /** Returns the reply, if there is one. */
  hear(other: Presence, term: number, nowMs: number): Presence[] {
    const own = this.presence(other.from, term);
    const lead = own.lastTerm - other.lastTerm || own.lastIndex - other.lastIndex || own.ticket - other.ticket;
    if (lead < 0 || (lead === 0 && own.from > other.from)) return [own];
    this.outranked.set(other.from, nowMs);
    return [];
  }

  /** An old announcement does not count: its sender may have gone, and the election would then fail. */
  isWon(nowMs: number): boolean {
    return this.areLeadersMembers && this.others.every((id) => nowMs - (this.outranked.get(id) ?? -Infinity) < 2 * this.params.resendMs);
  }

  /** A leader that removes itself holds its lease until that is committed or a later term has a leader, and is not asked for its vote. */
  private get areLeadersMembers(): boolean {
    const { log } = this;
    if (log.membersIndex <= log.commit || log.termAt(log.membersIndex) !== log.lastTerm) return true;
    return log.membersAt(log.membersIndex - 1).every((id) => log.members.includes(id));
  }

  private get others(): RaftId[] {
    return this.log.members.filter((id) => id !== this.id);
  }

  private presence(to: RaftId, term: number): Presence {
    const { lastIndex, lastTerm } = this.log;
    return { kind: 'presence', from: this.id, to, term, lastIndex, lastTerm, ticket: this.ticket };
  }
}
