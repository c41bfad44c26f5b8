import { DaosError } from '@daos/common';
import { assert, assertNever, type Random } from '@daos/gurt';

import { Follower } from './follower.js';
import { Leader } from './leader.js';
import { RaftLog } from './log.js';
import { majorityOf, membersEncode } from './members.js';
import type { RaftOutput } from './output.js';
import { FIRST_ELECTION_PART, LAG_BYTES_MAX, type RaftParams } from './params.js';
import { PendingWrite } from './pending_write.js';
import { RollCall } from './roll_call.js';
import type {
  Presence,
  RaftBase,
  RaftChangeEvent,
  RaftEntryKind,
  RaftHardState,
  RaftId,
  RaftMemberChange,
  RaftMessage,
  RaftStored,
  RaftWrite,
  SnapshotPart,
  VoteReply,
  VoteRequest,
} from './types.js';

export type RaftRole = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

export interface RaftOptions {
  readonly id: RaftId;
  readonly params: RaftParams;
  readonly random: Random;
  readonly stored: RaftStored;
  readonly nowMs: number;
}

/** Most entries that are applied in one go. */
const APPLY_MAX = 1024;
const TICKETS = 2 ** 16;

/** In the last two, promises to a leader do not count: it has asked for the election, or has to vote in it. */
type ElectionKind = 'ordinary' | 'transfer' | 'unanimous';

/**
 * The protocol of one replica as a state machine: events come in (`step`, `tick`, `propose`, ...), `take` says what has to
 * be written, sent and applied. It does no I/O and reads no clock: every event brings its time, in ms of a monotonic clock.
 *
 * Ongaro, "Consensus: Bridging Theory and Practice" (2014): election with pre-vote (9.6), replication (3.5) with
 * pipelining (10.2.1) and a leader that writes while its messages travel (10.2.1), snapshots (5), changes of one member at
 * a time (4.1) after catching up (4.2.1), leadership transfer (3.10), reads by read index and by lease (6.4).
 */
export class Raft {
  readonly id: RaftId;
  readonly log: RaftLog;
  private readonly params: RaftParams;
  private readonly random: Random;
  private readonly pending: PendingWrite;
  private readonly follower: Follower;
  private hard: RaftHardState;
  private current: RaftRole = 'follower';
  private leadership: Leader | undefined;
  private leaderId: RaftId | undefined;
  /** Last sign of a leader. Until an election timeout later no other one gets this replica's vote. */
  private heardMs: number;
  private electionMs = 0;
  private votes = new Set<RaftId>();
  private election: ElectionKind = 'ordinary';
  /** From a restart until the first leader or candidacy. */
  private rollCall: RollCall | undefined;

  private messages: RaftMessage[] = [];
  private replies: RaftMessage[] = [];
  private changeEvent: RaftChangeEvent | undefined;

  constructor(options: RaftOptions) {
    this.id = options.id;
    this.params = options.params;
    this.random = options.random;
    this.hard = options.stored.hardState;
    this.log = new RaftLog(options.stored.base, options.stored.entries, options.stored.applied);
    this.pending = new PendingWrite(this.log, this.params);
    this.follower = new Follower(this.id, this.log, this.pending);
    // A promise to a leader that was made before a restart still holds; a new group made none.
    this.heardMs = this.isNew ? -Infinity : options.nowMs;
    this.resetElection(options.nowMs);
    if (this.isSole && (this.isNew || this.hard.vote === this.id)) this.electionMs = options.nowMs;
    if (!this.isNew && !this.isSole && this.canCampaign) {
      this.rollCall = new RollCall(this.id, this.log, this.params, this.random.below(TICKETS), options.nowMs);
    }
  }

  get term(): number {
    return this.hard.term;
  }

  get role(): RaftRole {
    return this.current;
  }

  /** Who leads in the present term, as far as this replica knows. */
  get leader(): RaftId | undefined {
    return this.leaderId;
  }

  get members(): readonly RaftId[] {
    return this.log.members;
  }

  /** This replica leads and has applied an entry of its term: it knows everything that was committed before. */
  get isReady(): boolean {
    return this.current === 'leader' && this.log.termAt(this.log.applied) === this.hard.term;
  }

  /** This replica has applied an entry of the present leader's term: it knows all that was committed before that term. */
  get isCurrent(): boolean {
    return this.leaderId !== undefined && this.log.termAt(this.log.applied) === this.hard.term;
  }

  /** The moment at which `tick` has something to do if nothing happens before. */
  deadlineMs(nowMs: number): number {
    if (this.leadership) return this.leadership.deadlineMs(nowMs);
    return this.canCampaign ? Math.min(this.electionMs, this.rollCall?.deadlineMs ?? Infinity) : Infinity;
  }

  tick(nowMs: number): void {
    if (this.leadership) {
      this.leadership.endTransfer(nowMs);
      // The followers may still hear this leader, and would then begin to wait for an election only now.
      if (this.leadership.isLost(nowMs)) this.resign(this.hard.term, nowMs);
    } else if (this.canCampaign && nowMs >= this.electionMs) {
      this.preCampaign(nowMs);
    } else if (this.rollCall && nowMs >= this.rollCall.deadlineMs) {
      this.messages.push(...this.rollCall.announce(this.hard.term, nowMs));
    }
  }

  /** Appends an entry. DER_NOTLEADER unless this replica leads in `term` and does not hand over. */
  propose(term: number, data: Uint8Array): number {
    if (!this.leadership || term !== this.hard.term || this.leadership.isTransferring) {
      throw new DaosError('NOTLEADER', `${this.id} is not the leader in term ${term}`);
    }
    return this.append('data', data);
  }

  /** Starts an election without waiting. DER_NO_PERM for a non-member, and while another leader may have a lease. */
  campaign(nowMs: number): void {
    if (this.leadership) return;
    if (!this.canCampaign) throw new DaosError('NO_PERM', `${this.id} is not a voting member`);
    if (this.isPromised(nowMs)) throw new DaosError('NO_PERM', `${this.id} follows a leader whose lease may still be valid`);
    this.preCampaign(nowMs);
  }

  /** Gives up leadership of a term; the member with the longest log is asked to take over. */
  resign(term: number, nowMs: number): void {
    if (!this.leadership || term !== this.hard.term) return;
    const successor = this.leadership.successor();
    if (successor) this.messages.push({ kind: 'timeoutNow', from: this.id, to: successor, term });
    this.follow(term, undefined, nowMs);
    if (this.isSole) this.electionMs = nowMs + this.params.resendMs;
  }

  /** Takes over a term that somebody acts in. Nothing when it is not newer. */
  adoptTerm(term: number, nowMs: number): void {
    if (term <= this.hard.term) return;
    const pauseMs = this.leadership ? this.params.resendMs : 0;
    this.follow(term, undefined, nowMs);
    if (this.isSole) this.electionMs = nowMs + pauseMs;
  }

  /** Hands leadership to another member. DER_NOTLEADER, DER_INVAL. */
  transferTo(to: RaftId, nowMs: number): void {
    this.leading().transferTo(to, nowMs);
  }

  /** Adds or removes one member; `change` of an output tells when it is logged. DER_NOTLEADER, DER_BUSY, DER_INVAL. */
  changeMembers(change: RaftMemberChange, nowMs: number): void {
    const members = this.leading().change(change, nowMs);
    if (members) this.logMembers(members, nowMs);
  }

  /** True when no other replica can have become leader yet; else `majorityStampMs` tells when a majority has confirmed it. */
  hasLease(nowMs: number): boolean {
    return this.isSole ? this.current === 'leader' : (this.leadership?.hasLease(nowMs) ?? false);
  }

  /** Asks all members to confirm the leader. */
  confirm(): void {
    this.leadership?.heartbeat();
  }

  /** A majority still followed this leader at this time, or later. */
  majorityStampMs(nowMs: number): number {
    return this.leadership?.majorityStampMs(nowMs) ?? -Infinity;
  }

  /** A message came in. */
  step(message: RaftMessage, nowMs: number): void {
    if (message.kind === 'presence') return this.onPresence(message, nowMs);
    if (message.term > this.hard.term && !this.isAhead(message, nowMs)) return;
    if (message.term < this.hard.term) return this.answerOld(message);
    switch (message.kind) {
      case 'vote':
        return this.onVote(message, nowMs);
      case 'voteReply':
        return this.onVoteReply(message, nowMs);
      case 'append':
        this.hear(message.from, nowMs);
        return this.answerLeader(this.follower.append(message, this.hard.term));
      case 'appendReply':
        return this.leadership?.appendReply(message, nowMs);
      case 'snapshot':
        this.hear(message.from, nowMs);
        return this.answerLeader(this.follower.snapshot(message, this.hard.term));
      case 'snapshotReply':
        return this.leadership?.snapshotReply(message, nowMs);
      case 'timeoutNow':
        if (this.canCampaign && !this.leadership) this.startElection('transfer', nowMs);
        return;
      default:
        return assertNever(message);
    }
  }

  /** What has to be done now. */
  take(nowMs: number): RaftOutput {
    this.advance(nowMs);
    const messages = this.messages;
    if (this.leadership) messages.push(...this.leadership.messages(nowMs));
    const apply =
      this.log.commit > this.log.applied
        ? this.log.slice(this.log.applied + 1, Math.min(APPLY_MAX, this.log.commit - this.log.applied), LAG_BYTES_MAX)
        : [];
    const output: RaftOutput = {
      messages,
      write: this.takeWrite(nowMs),
      apply,
      snapshot: this.follower.takePart(),
      replies: this.replies,
      change: this.changeEvent,
      mark: this.log.mark(),
    };
    this.messages = [];
    this.replies = [];
    this.changeEvent = undefined;
    return output;
  }

  /** The write of an output is on stable storage. */
  written(output: RaftOutput): void {
    this.log.written(output.mark);
  }

  /** Entries up to this one are applied. */
  applied(index: number): void {
    this.log.applied = Math.max(this.log.applied, index);
  }

  /** A part of a snapshot was looked at; `next` is the part that is wanted now. */
  wantPart(part: SnapshotPart, next: number): void {
    this.replies.push(this.follower.wantPart(part, this.hard.term, next));
  }

  /** The state is that of a whole snapshot now, and the log on stable storage is empty behind it. */
  installed(part: SnapshotPart, base: RaftBase): void {
    this.replies.push(this.follower.installed(part, this.hard.term, base));
  }

  private get isNew(): boolean {
    return this.hard.term === 0 && this.log.lastIndex === 0;
  }

  private get isSole(): boolean {
    return this.members.length === 1 && this.members[0] === this.id;
  }

  private get canCampaign(): boolean {
    return this.members.includes(this.id) && !this.follower.isInstalling;
  }

  private leading(): Leader {
    if (!this.leadership) throw new DaosError('NOTLEADER', `${this.id} is not the leader`);
    return this.leadership;
  }

  /** Another replica leads, or may, and was promised that this one elects nobody else for now. */
  private isPromised(nowMs: number): boolean {
    if (this.leadership) return this.hasLease(nowMs);
    return nowMs < this.heardMs + this.params.electionTimeoutMs;
  }

  private resetElection(nowMs: number): void {
    const { electionTimeoutMs } = this.params;
    const least = this.isNew ? electionTimeoutMs * FIRST_ELECTION_PART : electionTimeoutMs;
    this.electionMs = nowMs + least * (1 + this.random.next());
  }

  private follow(term: number, leader: RaftId | undefined, nowMs: number): void {
    if (term > this.hard.term) this.setHard({ term, vote: undefined });
    this.current = 'follower';
    this.leadership = undefined;
    this.leaderId = leader;
    this.election = 'ordinary';
    this.resetElection(nowMs);
  }

  private setHard(hard: RaftHardState): void {
    this.hard = hard;
    this.pending.noteHardState();
  }

  private hear(leader: RaftId, nowMs: number): void {
    assert(!this.leadership, `two leaders in term ${this.hard.term}: ${this.id} and ${leader}`);
    this.follow(this.hard.term, leader, nowMs);
    this.heardMs = nowMs;
    this.rollCall = undefined;
  }

  // --- Terms ---

  /** A message of a newer term: whether it is to be looked at. */
  private isAhead(message: RaftMessage, nowMs: number): boolean {
    if (message.kind === 'vote') {
      if (!message.isTransfer && this.isPromised(nowMs)) return this.refuseVote(message);
      if (message.isPre) {
        this.answerVote(message, this.isUpToDate(message));
        return false;
      }
    } else if (message.kind === 'voteReply' && message.isPre && message.isGranted) {
      if (this.current === 'pre-candidate' && message.term === this.hard.term + 1) this.count(message, nowMs);
      return false;
    }
    this.follow(message.term, undefined, nowMs);
    return true;
  }

  private answerOld(message: RaftMessage): void {
    // The sender has to learn of the newer term: else a leader that cannot reach this replica's term goes on for ever.
    if (message.kind === 'vote') this.refuseVote(message);
    else if (message.kind === 'append' || message.kind === 'snapshot') {
      this.replies.push(this.follower.refuse(message, this.hard.term));
    }
  }

  // --- Election ---

  private preCampaign(nowMs: number): void {
    this.follow(this.hard.term, undefined, nowMs);
    this.current = 'pre-candidate';
    this.votes = new Set([this.id]);
    if (majorityOf(this.members) === 1) return this.startElection('ordinary', nowMs);
    this.askForVotes(true, this.messages);
  }

  private onPresence(presence: Presence, nowMs: number): void {
    const { rollCall } = this;
    // It may not have accepted requests yet when the election began.
    if (this.current === 'candidate' && this.election === 'unanimous' && !this.votes.has(presence.from))
      return this.askForVotes(false, this.replies, presence.from);
    if (!rollCall || !this.members.includes(presence.from)) return;
    if (presence.term > this.hard.term) this.follow(presence.term, undefined, nowMs);
    this.messages.push(...rollCall.hear(presence, this.hard.term, nowMs));
    if (rollCall.isWon(nowMs)) this.startElection('unanimous', nowMs);
  }

  private startElection(kind: ElectionKind, nowMs: number): void {
    this.follow(this.hard.term, undefined, nowMs);
    this.election = kind;
    this.rollCall = undefined;
    this.setHard({ term: this.hard.term + 1, vote: this.id });
    this.current = 'candidate';
    this.votes = new Set([this.id]);
    if (majorityOf(this.members) === 1) return this.lead(nowMs);
    // Its own vote is on stable storage before others hear of it.
    this.askForVotes(false, this.replies);
  }

  private askForVotes(isPre: boolean, out: RaftMessage[], only?: RaftId): void {
    const { lastIndex, lastTerm } = this.log;
    const term = this.hard.term + (isPre ? 1 : 0);
    for (const to of this.members) {
      if (to === this.id || (only !== undefined && to !== only)) continue;
      out.push({ kind: 'vote', from: this.id, to, term, isPre, isTransfer: this.election !== 'ordinary', lastIndex, lastTerm });
    }
  }

  private onVote(request: VoteRequest, nowMs: number): void {
    const isFree = this.hard.vote === request.from || (this.hard.vote === undefined && this.leaderId === undefined);
    const isGranted = isFree && this.isUpToDate(request) && (request.isTransfer || !this.isPromised(nowMs));
    if (isGranted && !request.isPre) {
      if (this.hard.vote === undefined) this.setHard({ term: this.hard.term, vote: request.from });
      this.resetElection(nowMs);
    }
    this.answerVote(request, isGranted);
  }

  private isUpToDate({ lastTerm, lastIndex }: VoteRequest): boolean {
    return lastTerm > this.log.lastTerm || (lastTerm === this.log.lastTerm && lastIndex >= this.log.lastIndex);
  }

  private refuseVote(request: VoteRequest): false {
    this.answerVote(request, false);
    return false;
  }

  private answerVote({ from, isPre, term }: VoteRequest, isGranted: boolean): void {
    this.replies.push({
      kind: 'voteReply',
      from: this.id,
      to: from,
      term: isPre && isGranted ? term : this.hard.term,
      isPre,
      isGranted,
    });
  }

  private onVoteReply(reply: VoteReply, nowMs: number): void {
    if (this.current === 'candidate' && !reply.isPre) this.count(reply, nowMs);
  }

  private count(reply: VoteReply, nowMs: number): void {
    if (!reply.isGranted || !this.members.includes(reply.from)) return;
    this.votes.add(reply.from);
    if (this.votes.size < (this.election === 'unanimous' ? this.members.length : majorityOf(this.members))) return;
    if (reply.isPre) this.startElection('ordinary', nowMs);
    else this.lead(nowMs);
  }

  private lead(nowMs: number): void {
    this.current = 'leader';
    this.leaderId = this.id;
    this.leadership = new Leader(this.id, this.hard.term, this.log, this.params, nowMs);
    // Entries of earlier terms are committed by one of this term only (paper 5.4.2).
    this.append('debut', new Uint8Array());
  }

  // --- Replication ---

  private append(kind: RaftEntryKind, data: Uint8Array): number {
    const entry = { index: this.log.lastIndex + 1, term: this.hard.term, kind, data };
    this.pending.append(entry);
    return entry.index;
  }

  private answerLeader(reply: RaftMessage | undefined): void {
    if (reply) this.replies.push(reply);
  }

  /** Commits what a majority holds, and goes on with changes of the group. */
  private advance(nowMs: number): void {
    const { leadership, log } = this;
    if (!leadership) return;
    const joined = leadership.joined(nowMs);
    if (joined === 'abandoned') this.changeEvent = { kind: 'abandoned' };
    else if (joined) this.logMembers(joined, nowMs);
    const reached = leadership.reached();
    if (reached <= log.commit || log.termAt(reached) !== this.hard.term) return;
    log.commit = reached;
    if (log.membersIndex <= reached && !this.members.includes(this.id)) this.resign(this.hard.term, nowMs);
  }

  private logMembers(members: readonly RaftId[], nowMs: number): void {
    const index = this.append('members', membersEncode(members));
    this.leadership?.followMembers(nowMs);
    this.changeEvent = { kind: 'logged', index };
  }

  private takeWrite(nowMs: number): RaftWrite | undefined {
    return this.pending.take(this.hard, this.leadership, nowMs);
  }
}
