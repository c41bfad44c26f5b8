import { DaosError, isDaosError } from '@daos/common';
import { assert, getLogger, systemClock, systemRandom, type Clock, type Random, type Timer } from '@daos/gurt';

import { asStampMs, raftMessageDecode, raftMessageEncode } from './message.js';
import type { RaftOutput } from './output.js';
import { raftParamsFromEnv, type RaftParams } from './params.js';
import { Raft } from './raft.js';
import { SnapshotSender } from './snapshot_sender.js';
import type { RaftStorage } from './storage.js';
import type { RaftId, RaftMemberChange, RaftMessage, SnapshotPart } from './types.js';

export interface RaftNodeOptions<Result> {
  /** Any text; the same after a restart, another one for another replica. */
  readonly id: RaftId;
  readonly storage: RaftStorage<Result>;
  /** Sends to another replica, which hands the bytes to `receive`. One-way; may lose, repeat and reorder. Must not throw. */
  readonly send: (to: RaftId, bytes: Uint8Array) => void;
  readonly events?: RaftNodeEvents;
  /** Runs after a change of the log or the vote is durable, and before it is acknowledged. Must not reject. */
  readonly afterWrite?: () => Promise<void>;
  readonly clock?: Clock;
  readonly random?: Random;
  /** Default: DAOS's, as the environment changes them. */
  readonly params?: Partial<RaftParams>;
  /** Runs something after everything that came in by now: once per turn of the event loop, by default. */
  readonly schedule?: (run: () => void) => void;
}

/** Called from inside the node: do not wait in them, do not stop the node from them. */
export interface RaftNodeEvents {
  /** This replica leads in `term` and has applied all that was committed before. */
  leading?(term: number): void;
  /** It leads no longer; proposals without an answer may still take effect. */
  following?(term: number): void;
  /** The group or its leader is another one, as far as this replica knows. */
  changed?(): void;
  /** It cannot go on (its storage is broken) and takes no more part. */
  failed?(error: Error): void;
}

/** Proposals that wait for their commit; more are refused with DER_BUSY. */
export const RAFT_PROPOSALS_MAX = 65_536;
/** A full disk is tried again after this time. */
const NOSPACE_RETRY_MS = 1000;

interface Waiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

const log = getLogger('rdb');

/**
 * One replica of a Raft group: drives the protocol (`Raft`) with a clock, a network and a storage. Life cycle: construct,
 * `start`, then `receive` what others send; `stop`. All that comes in during one turn of the event loop shares one flush.
 */
export class RaftNode<Result = void> {
  readonly id: RaftId;
  private readonly raft: Raft;
  private readonly clock: Clock;
  private readonly schedule: (run: () => void) => void;
  private readonly snapshots: SnapshotSender<Result>;
  private readonly proposals = new Map<number, Waiter<Result>>();
  private readonly confirmations: (Waiter<void> & { readonly sinceMs: number })[] = [];
  private change: (Waiter<void> & { index: number }) | undefined;
  private timer: { readonly atMs: number; readonly handle: Timer } | undefined;
  private working: Promise<void> | undefined;
  private isWoken = false;
  private state: 'new' | 'running' | 'stopped' = 'new';
  /** Term in which this replica leads; and whether `leading` was called for it. */
  private ledTerm: number | undefined;
  private isAnnounced = false;
  /** The snapshot that is being received: its last part so far, and the number of the next one. */
  private incoming: { readonly last: SnapshotPart; readonly next: number } | undefined;
  private view = '';

  constructor(private readonly options: RaftNodeOptions<Result>) {
    this.id = options.id;
    this.clock = options.clock ?? systemClock;
    this.schedule = options.schedule ?? ((run) => void setImmediate(run));
    this.raft = new Raft({
      id: options.id,
      params: { ...raftParamsFromEnv(), ...options.params },
      random: options.random ?? systemRandom,
      stored: options.storage.load(),
      nowMs: this.clock.monotonicMs(),
    });
    this.snapshots = new SnapshotSender(options.storage, this.raft.log, this.clock);
  }

  get term(): number {
    return this.raft.term;
  }

  /** The end of the log, committed or not. */
  get lastEntry(): { readonly term: number; readonly index: number } {
    return { term: this.raft.log.lastTerm, index: this.raft.log.lastIndex };
  }

  /** This replica leads, and knows all that was committed before its term. */
  get isLeader(): boolean {
    return this.state === 'running' && this.raft.isReady;
  }

  /** This replica knows all that was committed before the present leader's term; what came later it may still lack. */
  get isCurrent(): boolean {
    return this.state === 'running' && this.raft.isCurrent;
  }

  /** Who leads, as far as this replica knows. */
  leader(): { readonly id: RaftId; readonly term: number } | undefined {
    const { leader, term } = this.raft;
    return this.state === 'running' && leader !== undefined ? { id: leader, term } : undefined;
  }

  /** The group, with a change that is under way. */
  members(): readonly RaftId[] {
    return this.raft.members;
  }

  /** Last entry of the log, what of it is applied, and how far it is cut. */
  position(): { readonly last: number; readonly applied: number; readonly base: number } {
    const { lastIndex, applied, base } = this.raft.log;
    return { last: lastIndex, applied, base: base.index };
  }

  start(): void {
    if (this.state !== 'new') throw new DaosError('ALREADY', `Raft replica ${this.id} was already started`);
    this.state = 'running';
    this.wake();
  }

  /** Takes no more part. What waits fails with DER_CANCELED; a step that is being written ends first. */
  async stop(): Promise<void> {
    this.halt(new DaosError('CANCELED', `Raft replica ${this.id} is stopping`));
    await this.working;
  }

  /** Takes a message of another replica. DER_PROTO for what is none; DER_BAD_TARGET for another replica's. */
  receive(from: RaftId, bytes: Uint8Array): void {
    if (this.state !== 'running') return;
    const message = raftMessageDecode(bytes);
    if (message.from !== from) throw new DaosError('PROTO', `a message that names sender ${message.from} was received from ${from}`);
    if (message.to !== this.id) throw new DaosError('BAD_TARGET', `a message for ${message.to} was delivered to ${this.id}`);
    this.event((nowMs) => this.raft.step(message, nowMs));
  }

  /**
   * Appends an entry and resolves to what it gave when a majority has it and it is applied here. Rejects with that result
   * if it is an Error; DER_NOTLEADER: not led here in `term`, or leadership was lost and the outcome is unknown; DER_BUSY:
   * too much is waiting, nothing happened; DER_CANCELED: the replica stops.
   */
  propose(term: number, data: Uint8Array): Promise<Result> {
    return this.waitFor((waiter) => {
      if (this.proposals.size >= RAFT_PROPOSALS_MAX) {
        throw new DaosError('BUSY', `too many uncommitted proposals (${RAFT_PROPOSALS_MAX})`);
      }
      this.proposals.set(this.raft.propose(term, data), waiter);
    });
  }

  /** Resolves when this replica is sure to lead in `term` at this moment or later; DER_NOTLEADER when it does not. */
  confirmLeadership(term: number): Promise<void> {
    return this.waitFor((waiter) => {
      if (!this.raft.isReady || this.raft.term !== term) throw this.notLeader();
      const sinceMs = this.clock.monotonicMs();
      if (this.raft.hasLease(sinceMs)) return waiter.resolve();
      this.confirmations.push({ ...waiter, sinceMs: asStampMs(sinceMs) });
      this.raft.confirm();
    });
  }

  /**
   * Adds or removes one member. A new one runs already, without a group, and gets all that it lacks first. Resolves when
   * the group is changed; DER_NOTLEADER (perhaps it is), DER_BUSY, DER_INVAL, DER_TIMEDOUT (the new one does not answer).
   */
  changeMembers(change: RaftMemberChange): Promise<void> {
    return this.waitFor((waiter) => {
      if (this.change) throw new DaosError('BUSY', 'another membership change is in progress');
      this.raft.changeMembers(change, this.clock.monotonicMs());
      this.change = { ...waiter, index: Infinity };
    });
  }

  /** Hands leadership to a member, soon; gives up after an election timeout. DER_NOTLEADER, DER_INVAL. */
  transferLeadership(to: RaftId): void {
    this.event((nowMs) => this.raft.transferTo(to, nowMs));
  }

  /** Gives up leadership of `term`; nothing when it is not led here. */
  resign(term: number): void {
    this.event((nowMs) => this.raft.resign(term, nowMs));
  }

  /** Stands for election at once. DER_NO_PERM without a vote, or while another leader's lease may last. */
  campaign(): void {
    this.event((nowMs) => this.raft.campaign(nowMs));
  }

  /** Adopts the term of a caller. DER_STALE when it is older than this replica's. */
  ping(callerTerm: number): void {
    if (callerTerm < this.raft.term) {
      throw new DaosError('STALE', `the caller is in term ${callerTerm}, but the replica is in term ${this.raft.term}`);
    }
    this.event((nowMs) => this.raft.adoptTerm(callerTerm, nowMs));
  }

  private event(happen: (nowMs: number) => void): void {
    if (this.state === 'stopped') throw new DaosError('CANCELED', `Raft replica ${this.id} is stopping`);
    happen(this.clock.monotonicMs());
    this.observe();
    this.wake();
  }

  private waitFor<T>(begin: (waiter: Waiter<T>) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      this.event(() => begin({ resolve, reject }));
    });
  }

  private notLeader(): DaosError {
    return new DaosError('NOTLEADER', `${this.id} is not the leader${this.raft.leader ? `; the leader is ${this.raft.leader}` : ''}`);
  }

  private wake(): void {
    if (this.state !== 'running' || this.isWoken) return;
    this.isWoken = true;
    if (!this.working) this.schedule(() => this.run());
  }

  private run(): void {
    if (this.working || this.state !== 'running') return;
    this.working = this.work().then(
      () => {
        this.working = undefined;
        if (this.isWoken) this.schedule(() => this.run());
      },
      (error: unknown) => this.fail(error instanceof Error ? error : new Error(String(error))),
    );
  }

  /** Does what the protocol asks for, step by step, until it asks for nothing. */
  private async work(): Promise<void> {
    while (this.isWoken && this.state === 'running') {
      this.isWoken = false;
      const nowMs = this.clock.monotonicMs();
      this.raft.tick(nowMs);
      const output = this.raft.take(nowMs);
      this.send(output.messages);
      if (output.write || output.apply.length > 0) await this.step(output);
      if (output.snapshot) await this.install(output.snapshot);
      if (this.options.afterWrite && (output.write || output.snapshot)) await this.options.afterWrite();
      this.send(output.replies);
      this.follow(output);
      this.observe();
      this.snapshots.expire();
      this.setTimer();
    }
  }

  private send(messages: readonly RaftMessage[]): void {
    for (const message of messages) {
      const full = message.kind === 'snapshot' ? this.snapshots.fill(message) : message;
      this.options.send(message.to, raftMessageEncode(full));
    }
  }

  private async step(output: RaftOutput): Promise<void> {
    const appliedTo = output.apply.at(-1)?.index;
    const apply = output.apply.filter(({ kind }) => kind === 'data');
    const results = await this.store(() => this.options.storage.step({ write: output.write, apply, appliedTo }));
    assert(results.length === apply.length, 'every entry has a result');
    this.raft.written(output);
    if (appliedTo !== undefined) this.raft.applied(appliedTo);
    apply.forEach(({ index }, i) => {
      const waiter = this.proposals.get(index);
      const result = results[i] as Result;
      this.proposals.delete(index);
      if (result instanceof Error) waiter?.reject(result);
      else waiter?.resolve(result);
    });
    // The leader may commit now what it just wrote.
    this.isWoken = true;
  }

  /** A full disk ends leadership, not the replica: what has to be stored is tried again until there is room. */
  private async store<T>(run: () => T | Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await run();
      } catch (error) {
        if (!isDaosError(error, 'NOSPACE') || this.state !== 'running') throw error;
        log.error(`Raft replica ${this.id} is out of space: ${error.message}`);
        this.raft.resign(this.raft.term, this.clock.monotonicMs());
        this.observe();
        await new Promise<void>((resolve) => this.clock.setTimer(NOSPACE_RETRY_MS, resolve));
      }
    }
  }

  private async install(message: SnapshotPart): Promise<void> {
    const { part, content } = message;
    if (!content) return;
    // What is answered here leaves with the next step.
    this.isWoken = true;
    const wanted = this.incoming && isSameSnapshot(this.incoming.last, message) ? this.incoming.next : 0;
    if (part !== 0 && part !== wanted) return this.raft.wantPart(message, wanted);
    const order = { isFirst: part === 0, isLast: content.isLast };
    await this.store(() => this.options.storage.installPart(content.base, content.data, order));
    this.incoming = content.isLast ? undefined : { last: message, next: part + 1 };
    if (content.isLast) this.raft.installed(message, content.base);
    else this.raft.wantPart(message, part + 1);
  }

  /** Tells who waits for a change of the group. */
  private follow({ change }: RaftOutput): void {
    if (!this.change) return;
    if (change?.kind === 'logged') this.change.index = change.index;
    if (change?.kind === 'abandoned') {
      this.change.reject(new DaosError('TIMEDOUT', 'the new member failed to catch up with the log'));
      this.change = undefined;
    } else if (this.raft.log.applied >= this.change.index) {
      this.change.resolve();
      this.change = undefined;
    }
  }

  /** Notices what is different since the last event, and tells. */
  private observe(): void {
    const { events } = this.options;
    if (this.ledTerm !== undefined && (this.raft.role !== 'leader' || this.raft.term !== this.ledTerm)) {
      const term = this.ledTerm;
      this.ledTerm = undefined;
      this.rejectAll(this.notLeader());
      this.snapshots.close();
      if (this.isAnnounced) events?.following?.(term);
      this.isAnnounced = false;
    }
    if (this.raft.role === 'leader') this.ledTerm = this.raft.term;
    if (this.raft.isReady && !this.isAnnounced) {
      this.isAnnounced = true;
      events?.leading?.(this.raft.term);
    }
    this.settleConfirmations();
    const view = `${this.raft.leader} ${this.raft.members.join()}`;
    if (view !== this.view) events?.changed?.();
    this.view = view;
  }

  private settleConfirmations(): void {
    if (this.confirmations.length === 0) return;
    const stampMs = this.raft.majorityStampMs(this.clock.monotonicMs());
    while (this.confirmations[0] && this.confirmations[0].sinceMs <= stampMs) this.confirmations.shift()?.resolve();
  }

  private setTimer(): void {
    if (this.state !== 'running') return;
    const nowMs = this.clock.monotonicMs();
    const atMs = this.raft.deadlineMs(nowMs);
    if (atMs === Infinity || (this.timer && this.timer.atMs <= atMs)) return;
    this.timer?.handle.cancel();
    // Not less than a millisecond: a timer may come a little early, and would then be set again and again.
    const handle = this.clock.setTimer(Math.max(1, atMs - nowMs), () => {
      this.timer = undefined;
      this.wake();
    });
    this.timer = { atMs, handle };
  }

  private rejectAll(error: Error): void {
    const waiting = [...this.proposals.values(), ...this.confirmations.splice(0), ...(this.change ? [this.change] : [])];
    this.proposals.clear();
    this.change = undefined;
    for (const { reject } of waiting) reject(error);
  }

  private halt(error: Error): void {
    if (this.state === 'stopped') return;
    this.state = 'stopped';
    this.timer?.handle.cancel();
    this.snapshots.close();
    this.rejectAll(error);
  }

  private fail(error: Error): void {
    this.working = undefined;
    if (this.state === 'stopped') return;
    // Others may still commit what was proposed here: that the storage failed is no answer to it.
    this.halt(new DaosError('NOTLEADER', `${this.id} stopped after a fatal error: ${error.message}`, { cause: error }));
    this.options.events?.failed?.(error);
  }
}

/** Whether two parts belong together: a leader begins anew when it cannot go on, and so does the next leader. */
function isSameSnapshot(a: SnapshotPart, b: SnapshotPart): boolean {
  return a.from === b.from && a.term === b.term && a.content?.base.index === b.content?.base.index;
}
