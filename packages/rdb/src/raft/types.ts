/** Name of a replica: opaque text, never used again for another replica of the same group. */
export type RaftId = string;

/** `debut`: the first entry of a term, without content. `members`: the group from this entry on (`membersEncode`). */
export type RaftEntryKind = 'data' | 'debut' | 'members';

export interface RaftEntry {
  /** The first entry of a log is 1. */
  readonly index: number;
  readonly term: number;
  readonly kind: RaftEntryKind;
  readonly data: Uint8Array;
}

/** What stands in for the entries that were cut off the front of a log. */
export interface RaftBase {
  /** Last entry that was cut; 0 when none was. */
  readonly index: number;
  readonly term: number;
  /** The group as of that entry. */
  readonly members: readonly RaftId[];
}

/** A replica votes once per term: term and vote are on stable storage before anybody hears of them. */
export interface RaftHardState {
  readonly term: number;
  readonly vote: RaftId | undefined;
}

/** What a replica finds when it starts. */
export interface RaftStored {
  readonly hardState: RaftHardState;
  readonly base: RaftBase;
  /** Entries after the base, without gaps. */
  readonly entries: readonly RaftEntry[];
  /** Last entry whose effects the stored state holds; not before the base. */
  readonly applied: number;
}

interface Envelope {
  readonly from: RaftId;
  readonly to: RaftId;
  /** Term of the sender; for a pre-vote and its grant, the term that would begin. */
  readonly term: number;
}

export interface VoteRequest extends Envelope {
  readonly kind: 'vote';
  /** Only asks whether a vote would be given. */
  readonly isPre: boolean;
  /** The leader asked for this election, or it must be unanimous: a lease does not stand against it. */
  readonly isTransfer: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export interface VoteReply extends Envelope {
  readonly kind: 'voteReply';
  readonly isPre: boolean;
  readonly isGranted: boolean;
}

export interface Append extends Envelope {
  readonly kind: 'append';
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly RaftEntry[];
  readonly commit: number;
  /** The leader's clock when it sent this; comes back in the reply and tells how long its lease lasts. */
  readonly stampMs: number;
}

export interface AppendReply extends Envelope {
  readonly kind: 'appendReply';
  /** Accepted: everything up to `index` is as in the leader's log, and durable. Else `prevIndex` did not match. */
  readonly isAccepted: boolean;
  readonly index: number;
  /** For a refusal: the last entry that could match, and its term. */
  readonly hintIndex: number;
  readonly hintTerm: number;
  readonly stampMs: number;
}

/** One part of the leader's state, for a replica whose next entry is cut off already. The driver adds what it carries. */
export interface SnapshotPart extends Envelope {
  readonly kind: 'snapshot';
  /** Parts are numbered from 0; part 0 begins anew. */
  readonly part: number;
  readonly stampMs: number;
  readonly content: RaftSnapshotContent | undefined;
}

export interface RaftSnapshotContent {
  /** Where in the log the snapshot stands. */
  readonly base: RaftBase;
  readonly data: Uint8Array;
  readonly isLast: boolean;
}

export interface SnapshotReply extends Envelope {
  readonly kind: 'snapshotReply';
  /** The part that is wanted next. */
  readonly part: number;
  readonly stampMs: number;
}

/** Leadership is handed over: the receiver starts an election at once. */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeoutNow';
}

/** The sender has no leader: see `RollCall`. A replica of an earlier release rejects it, and counts as absent. */
export interface Presence extends Envelope {
  readonly kind: 'presence';
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly ticket: number;
}

export type RaftMessage = VoteRequest | VoteReply | Append | AppendReply | SnapshotPart | SnapshotReply | TimeoutNow | Presence;

/** Changes of the log and the hard state that go to stable storage together, in this order. */
export interface RaftWrite {
  readonly hardState: RaftHardState | undefined;
  /** Entries from this one on are gone; before `entries` are appended. */
  readonly truncateFrom: number | undefined;
  readonly entries: readonly RaftEntry[];
  /** Entries up to this one are no longer needed. */
  readonly base: RaftBase | undefined;
}

/** A change of the group, one replica at a time. */
export type RaftMemberChange = { readonly add: RaftId } | { readonly remove: RaftId };

/** A change of the group that its leader wants to make, with the outcome of its preparation. */
export type RaftChangeEvent =
  /** The change is in the log; it is made when this entry is applied. */
  | { readonly kind: 'logged'; readonly index: number }
  /** The new replica did not catch up in time; nothing changed. */
  | { readonly kind: 'abandoned' };
