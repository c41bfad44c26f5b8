import type { RaftParams } from './params.js';
import type { AppendReply } from './types.js';
import type { RaftLog } from './log.js';

/**
 * What a leader knows of one follower. `replicate`: entries are sent before the answers to earlier ones are there.
 * `probe`: it is not known where the logs match; one empty message at a time finds out. `snapshot`: what the follower
 * needs next is cut off the log, it gets the state instead.
 */
export class Progress {
  state: 'replicate' | 'probe' | 'snapshot' = 'replicate';
  /** The follower's log is known to match, durably, up to here. */
  match = 0;
  /** Latest of the leader's own times that came back from this follower. */
  stampMs = -Infinity;
  sentMs = -Infinity;
  /** What it was last told to be committed. */
  commit = 0;
  /** When it last answered with something new, or when waiting for an answer began. */
  movedMs: number;
  /** Part of the snapshot that it wants. */
  part = 0;
  /** Entries from here on are kept for it while it gets a snapshot. */
  snapshotFrom = 0;
  /** A message of which the answer decides what is sent next is on its way. */
  isWaiting = false;
  /** Last entry of each append that is on its way. */
  private inflight: number[] = [];
  /** When `match` last rose. */
  private matchedMs = -Infinity;

  constructor(
    /** First entry to send. */
    public next: number,
    nowMs: number,
  ) {
    this.movedMs = nowMs;
  }

  canSend(params: RaftParams): boolean {
    return this.inflight.length < params.inflightMax;
  }

  /** Entries up to `last` left in one message. */
  sent(last: number, nowMs: number): void {
    if (this.inflight.length === 0) this.movedMs = nowMs;
    this.inflight.push(last);
    this.next = last + 1;
  }

  get isIdle(): boolean {
    return this.inflight.length === 0;
  }

  /** Something was sent and not answered for too long. */
  isOverdue(params: RaftParams, nowMs: number): boolean {
    return this.inflight.length > 0 && nowMs - this.movedMs >= params.resendMs;
  }

  /** Next moment at which silence makes a difference. */
  deadlineMs(params: RaftParams): number {
    if (this.state !== 'replicate') return this.sentMs + params.resendMs;
    const heartbeat = this.sentMs + params.heartbeatMs;
    return this.inflight.length > 0 ? Math.min(heartbeat, this.movedMs + params.resendMs) : heartbeat;
  }

  accepted(index: number, base: number, nowMs: number): void {
    if (index > this.match || this.state !== 'replicate') this.movedMs = nowMs;
    if (index > this.match) this.matchedMs = nowMs;
    this.match = Math.max(this.match, index);
    this.next = Math.max(this.next, this.match + 1);
    this.inflight = this.inflight.filter((last) => last > index);
    if (this.state === 'replicate' || (this.state === 'snapshot' && this.match < base)) return;
    this.state = 'replicate';
    this.isWaiting = false;
    this.next = this.match + 1;
  }

  /** The logs differ at the entry before the refused ones: go back by term (paper 5.3). Late refusals say nothing. */
  refused(reply: AppendReply, log: RaftLog): void {
    if (this.state === 'snapshot') return;
    // The follower has lost entries that it had accepted, so its storage was restored from an old image.
    if (reply.index > 0 && reply.hintIndex < this.match && reply.stampMs > this.matchedMs) this.match = 0;
    if (reply.index <= this.match) return;
    if (this.state === 'probe' && reply.index !== this.next - 1) return;
    const candidate = log.lastOfTerm(Math.min(reply.hintIndex, reply.index - 1), reply.hintTerm);
    this.probe(Math.max(candidate, this.match) + 1);
  }

  /** Starts over where the logs are known to match, or may. */
  probe(next = this.match + 1): void {
    this.state = 'probe';
    this.next = next;
    this.inflight = [];
    this.isWaiting = false;
  }

  beginSnapshot(applied: number): void {
    this.state = 'snapshot';
    this.inflight = [];
    this.isWaiting = false;
    this.part = 0;
    this.snapshotFrom = applied;
  }
}
