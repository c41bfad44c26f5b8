import { assert } from '@daos/gurt';

import type { RaftLog } from './log.js';
import type { PendingWrite } from './pending_write.js';
import type { Append, AppendReply, RaftBase, RaftId, SnapshotPart, SnapshotReply } from './types.js';

/**
 * The receiving end of replication: takes a leader's entries and snapshots into the log, and returns what to answer, if anything.
 * `term` is always the present one of this replica.
 */
export class Follower {
  private installing = false;
  private part: SnapshotPart | undefined;

  constructor(
    private readonly id: RaftId,
    private readonly log: RaftLog,
    private readonly pending: PendingWrite,
  ) {}

  /** The last part of a snapshot has come and is not in place yet. */
  get isInstalling(): boolean {
    return this.installing;
  }

  append(message: Append, term: number): AppendReply | undefined {
    if (this.installing) return undefined;
    const { prevIndex, prevTerm, entries } = message;
    if (prevIndex < this.log.commit) {
      // An old message: what is committed here is in the leader's log as well.
      if (prevIndex + entries.length <= this.log.commit) return this.accept(message, term, this.log.commit);
    } else if (this.log.termAt(prevIndex) !== prevTerm) {
      return this.refuse(message, term, prevIndex, this.log.lastOfTerm(prevIndex, prevTerm));
    }
    for (const entry of entries) {
      if (entry.index <= this.log.commit || this.log.termAt(entry.index) === entry.term) continue;
      if (entry.index <= this.log.lastIndex) this.pending.truncateFrom(entry.index);
      this.pending.append(entry);
    }
    const last = prevIndex + entries.length;
    this.log.commit = Math.max(this.log.commit, Math.min(message.commit, last));
    return this.accept(message, term, last);
  }

  /** Keeps a part for `takePart`, unless the log has all that the snapshot holds. */
  snapshot(message: SnapshotPart, term: number): AppendReply | undefined {
    assert(message.content, 'a snapshot part has content on the wire');
    if (this.installing) return undefined;
    if (message.content.base.index <= this.log.commit) return this.accept(message, term, this.log.commit);
    this.installing = message.content.isLast;
    this.part = message;
    return undefined;
  }

  /** The part of a snapshot that has come since the last call. */
  takePart(): SnapshotPart | undefined {
    const { part } = this;
    this.part = undefined;
    return part;
  }

  wantPart({ from, stampMs }: SnapshotPart, term: number, next: number): SnapshotReply {
    this.installing = false;
    return { kind: 'snapshotReply', from: this.id, to: from, term, part: next, stampMs };
  }

  installed(part: SnapshotPart, term: number, base: RaftBase): AppendReply {
    this.installing = false;
    this.log.reset(base);
    return this.accept(part, term, base.index);
  }

  refuse(message: Append | SnapshotPart, term: number, index = 0, hintIndex = 0): AppendReply {
    return {
      kind: 'appendReply',
      from: this.id,
      to: message.from,
      term,
      isAccepted: false,
      index,
      hintIndex,
      hintTerm: this.log.termAt(hintIndex) ?? 0,
      stampMs: message.stampMs,
    };
  }

  private accept(message: Append | SnapshotPart, term: number, index: number): AppendReply {
    return {
      kind: 'appendReply',
      from: this.id,
      to: message.from,
      term,
      isAccepted: true,
      index,
      hintIndex: 0,
      hintTerm: 0,
      stampMs: message.stampMs,
    };
  }
}
