import { DaosError } from '@daos/common';

import type { RaftLog } from './log.js';
import { reachedByMajority } from './members.js';
import { LEASE_MARGIN, type RaftParams } from './params.js';
import { Progress } from './progress.js';
import type { AppendReply, RaftId, RaftMemberChange, RaftMessage, SnapshotReply } from './types.js';

/** A replica that is to join, while it catches up (thesis 4.2.1). */
interface Joining {
  readonly id: RaftId;
  /** The round ends when it holds this entry; the last round is one that took less than an election timeout. */
  target: number;
  roundMs: number;
}

/** A leader's part of the protocol, for the one term that it leads. */
export class Leader {
  private readonly progress = new Map<RaftId, Progress>();
  private joining: Joining | undefined;
  private transfer: { readonly to: RaftId; readonly untilMs: number; isSent: boolean } | undefined;
  /** Another replica was told to take over: from then on promises to this leader may be broken. */
  private isLeaseGivenUp = false;
  private wantsHeartbeat = false;

  constructor(
    private readonly self: RaftId,
    private readonly term: number,
    private readonly log: RaftLog,
    private readonly params: RaftParams,
    private readonly sinceMs: number,
  ) {
    this.followMembers(sinceMs);
  }

  get isTransferring(): boolean {
    return this.transfer !== undefined;
  }

  /** Last entry that a majority holds on stable storage. A sole member counts what it is about to write. */
  reached(): number {
    const { members, persisted, lastIndex } = this.log;
    if (members.length === 1 && members[0] === this.self) return lastIndex;
    return reachedByMajority(members, (id) => (id === this.self ? persisted : (this.progress.get(id)?.match ?? 0)));
  }

  /** A majority answered messages that were sent at this time or later. */
  majorityStampMs(nowMs: number): number {
    return reachedByMajority(this.log.members, (id) => (id === this.self ? nowMs : (this.progress.get(id)?.stampMs ?? -Infinity)));
  }

  /** No other replica can have become leader by now. */
  hasLease(nowMs: number): boolean {
    if (!this.params.usesLeases || this.isLeaseGivenUp) return false;
    return nowMs < this.majorityStampMs(nowMs) + this.params.electionTimeoutMs * (1 - LEASE_MARGIN);
  }

  /** A majority has been silent for so long that this leader is of no use. */
  isLost(nowMs: number): boolean {
    return nowMs >= this.lostMs(nowMs);
  }

  /** Asks all followers whether they still follow. */
  heartbeat(): void {
    this.wantsHeartbeat = true;
  }

  /** Makes sure that every member but this one has its progress, and nobody else but who is joining. */
  followMembers(nowMs: number): void {
    const wanted = new Set([...this.log.members, ...(this.joining ? [this.joining.id] : [])]);
    for (const id of this.progress.keys()) if (!wanted.has(id)) this.progress.delete(id);
    for (const id of wanted) {
      if (id !== this.self && !this.progress.has(id)) {
        this.progress.set(id, new Progress(this.log.lastIndex + 1, nowMs));
      }
    }
  }

  appendReply(reply: AppendReply, nowMs: number): void {
    const progress = this.progress.get(reply.from);
    if (!progress) return;
    progress.stampMs = Math.max(progress.stampMs, reply.stampMs);
    if (reply.isAccepted) progress.accepted(Math.min(reply.index, this.log.lastIndex), this.log.base.index, nowMs);
    else progress.refused(reply, this.log);
  }

  snapshotReply(reply: SnapshotReply, nowMs: number): void {
    const progress = this.progress.get(reply.from);
    if (!progress) return;
    progress.stampMs = Math.max(progress.stampMs, reply.stampMs);
    if (progress.state !== 'snapshot' || reply.part === progress.part) return;
    progress.part = reply.part;
    progress.isWaiting = false;
    progress.movedMs = nowMs;
  }

  /** What followers have to get now. */
  messages(nowMs: number): RaftMessage[] {
    const out: RaftMessage[] = [];
    for (const [id, progress] of this.progress) this.feed(id, progress, nowMs, out);
    this.wantsHeartbeat = false;
    this.handOver(out);
    return out;
  }

  /**
   * Begins a change of the group. DER_BUSY while another one, or a transfer, is under way; DER_INVAL for one that changes
   * nothing or leaves nobody. Returns the new group when it can be logged at once.
   */
  change(change: RaftMemberChange, nowMs: number): readonly RaftId[] | undefined {
    const { members, membersIndex, commit } = this.log;
    if (this.joining || this.transfer || membersIndex > commit || this.log.termAt(commit) !== this.term) {
      throw new DaosError('BUSY', 'another membership change is in progress');
    }
    if ('remove' in change) {
      if (!members.includes(change.remove)) throw new DaosError('INVAL', `${change.remove} is not a member`);
      if (members.length === 1) throw new DaosError('INVAL', 'the last member cannot be removed');
      return members.filter((id) => id !== change.remove);
    }
    if (members.includes(change.add)) throw new DaosError('INVAL', `${change.add} is already a member`);
    this.joining = { id: change.add, target: this.log.lastIndex, roundMs: nowMs };
    this.followMembers(nowMs);
    return undefined;
  }

  /** Whether the joining replica has caught up (its group is returned, once) or has been silent for too long. */
  joined(nowMs: number): readonly RaftId[] | 'abandoned' | undefined {
    const { joining } = this;
    const progress = joining && this.progress.get(joining.id);
    if (!joining || !progress) return undefined;
    if (progress.match >= joining.target) {
      if (nowMs - joining.roundMs < this.params.electionTimeoutMs) {
        this.joining = undefined;
        return [...this.log.members, joining.id];
      }
      joining.target = this.log.lastIndex;
      joining.roundMs = nowMs;
    }
    if (nowMs < progress.movedMs + this.joinPatienceMs) return undefined;
    this.joining = undefined;
    this.followMembers(nowMs);
    return 'abandoned';
  }

  /** Hands leadership to a member once it holds the whole log. DER_INVAL for one that cannot take it. */
  transferTo(to: RaftId, nowMs: number): void {
    if (to === this.self || !this.log.members.includes(to))
      throw new DaosError('INVAL', `cannot transfer leadership to ${to}: it is the current leader or not a member`);
    this.transfer = { to, untilMs: nowMs + this.params.electionTimeoutMs, isSent: false };
  }

  /** Gives up a transfer that did not end in time. */
  endTransfer(nowMs: number): void {
    if (this.transfer && nowMs >= this.transfer.untilMs) this.transfer = undefined;
  }

  /** The member that is most likely to win an election now: the one with the longest log, as far as is known. */
  successor(): RaftId | undefined {
    let best: { readonly id: RaftId; readonly match: number; readonly stampMs: number } | undefined;
    for (const [id, { match, stampMs }] of this.progress) {
      if (stampMs === -Infinity || !this.log.members.includes(id)) continue;
      if (!best || match > best.match || (match === best.match && stampMs > best.stampMs)) best = { id, match, stampMs };
    }
    return best?.id;
  }

  /** First entry that some follower that answers still needs. */
  neededFrom(nowMs: number): number {
    let needed = Infinity;
    for (const { match, stampMs, state, snapshotFrom } of this.progress.values()) {
      if (nowMs - stampMs > this.params.electionTimeoutMs) continue;
      needed = Math.min(needed, state === 'snapshot' ? snapshotFrom : match);
    }
    return needed;
  }

  deadlineMs(nowMs: number): number {
    let deadline = Math.min(this.lostMs(nowMs), this.transfer?.untilMs ?? Infinity);
    for (const progress of this.progress.values()) {
      deadline = Math.min(deadline, progress.deadlineMs(this.params));
    }
    const joining = this.joining && this.progress.get(this.joining.id);
    return joining ? Math.min(deadline, joining.movedMs + this.joinPatienceMs) : deadline;
  }

  /** What a sole member is about to write is committed for itself only. */
  private get safeCommit(): number {
    return Math.min(this.log.commit, this.log.persisted);
  }

  private get joinPatienceMs(): number {
    return 2 * this.params.electionTimeoutMs;
  }

  private lostMs(nowMs: number): number {
    const heard = Math.max(this.majorityStampMs(nowMs), this.sinceMs);
    return heard + this.params.electionTimeoutMs + this.params.leaseGraceMs;
  }

  private feed(id: RaftId, progress: Progress, nowMs: number, out: RaftMessage[]): void {
    if (progress.state === 'replicate' && progress.isOverdue(this.params, nowMs)) progress.probe();
    if (progress.state !== 'snapshot' && progress.next <= this.log.base.index) progress.beginSnapshot(this.log.applied);
    const isSilent = nowMs >= progress.deadlineMs(this.params);
    const before = out.length;
    if (progress.state === 'replicate') {
      while (progress.next <= this.log.lastIndex && progress.canSend(this.params)) {
        out.push(this.append(id, progress, nowMs));
      }
      const hasNews = progress.isIdle && progress.commit < this.safeCommit;
      if (out.length === before && (isSilent || hasNews || this.wantsHeartbeat)) {
        out.push(this.append(id, progress, nowMs, true));
      }
    } else if (!progress.isWaiting || isSilent || this.wantsHeartbeat) {
      progress.isWaiting = true;
      out.push(progress.state === 'probe' ? this.append(id, progress, nowMs, true) : this.part(id, progress, nowMs));
    }
    if (out.length > before) progress.sentMs = nowMs;
  }

  private append(to: RaftId, progress: Progress, nowMs: number, isEmpty = false): RaftMessage {
    const { log, params } = this;
    const prevIndex = progress.next - 1;
    const entries = isEmpty ? [] : log.slice(progress.next, params.appendEntriesMax, params.appendBytesMax);
    const last = entries.at(-1);
    if (last) progress.sent(last.index, nowMs);
    progress.commit = this.safeCommit;
    return {
      kind: 'append',
      from: this.self,
      to,
      term: this.term,
      prevIndex,
      prevTerm: log.termAt(prevIndex) ?? 0,
      entries,
      commit: progress.commit,
      stampMs: nowMs,
    };
  }

  private part(to: RaftId, progress: Progress, nowMs: number): RaftMessage {
    return {
      kind: 'snapshot',
      from: this.self,
      to,
      term: this.term,
      part: progress.part,
      stampMs: nowMs,
      content: undefined,
    };
  }

  private handOver(out: RaftMessage[]): void {
    const { transfer } = this;
    if (!transfer || transfer.isSent || this.progress.get(transfer.to)?.match !== this.log.lastIndex) return;
    transfer.isSent = true;
    this.isLeaseGivenUp = true;
    out.push({ kind: 'timeoutNow', from: this.self, to: transfer.to, term: this.term });
  }
}
