import { DaosError, type Epoch, type UnitOid } from '@daos/common';

import { MINOR_PUNCH, MINOR_WRITE } from '../order.js';
import type { DtxId } from './dtx_id.js';

/** Who takes part, as the transaction's leader sends it along: opaque to VOS. */
export interface DtxMembership {
  readonly targetCount: number;
  readonly groupCount: number;
  readonly flags: number;
  readonly bytes: Uint8Array;
}

/** Flag of a membership, not in DAOS: until the transaction is decided, nobody else modifies what it has read or written. */
export const DTX_WIDE = 1 << 8;

export const NO_MEMBERSHIP: DtxMembership = { targetCount: 0, groupCount: 0, flags: 0, bytes: new Uint8Array(0) };

/** DTXs that one operation names at the most when it has to wait. */
export const DTX_REFRESH_MAX = 4;

/** What the leader said about a transaction that an earlier try of this operation met. */
export interface DtxRefresh {
  readonly id: DtxId;
  readonly state: 'committed' | 'aborted' | 'active';
}

/** A dkey, or without one an object, that a wide transaction has read or written. */
export interface DtxPart {
  readonly oid: UnitOid;
  readonly dkey: Uint8Array | undefined;
}

/** By their numbers: a dkey that a transaction has modified, or without one an object. */
export interface WrittenPart {
  readonly object: number;
  readonly dkey: number | undefined;
}

/** One for all: each update has a handle. */
const NO_REFRESHES: readonly DtxRefresh[] = [];
const NO_IDS: readonly DtxId[] = [];

export interface DtxParams {
  /** None: operations are grouped, but no transaction is kept and nobody else can commit or abort it. */
  readonly id?: DtxId;
  readonly epoch: Epoch;
  /** How far the epoch may be behind another server's clock. Default: not at all. */
  readonly epochBound?: Epoch;
  /** It reads at an epoch that its user has chosen, and cannot begin anew at another: what was aggregated since is DER_EP_OLD. */
  readonly isOfPast?: boolean;
  /** Modifications on this target; the last one prepares the transaction. 0: reads only. */
  readonly modificationCount?: number;
  /**
   * No modification overwrites or punches what an earlier one has written. Each then has the minor epoch of its kind, whichever others
   * this target gets. Default: they are numbered in their order.
   */
  readonly isResolved?: boolean;
  readonly isLeader?: boolean;
  /** This target is the only one: committed as soon as it is prepared. */
  readonly isSolo?: boolean;
  readonly membership?: DtxMembership;
  /** Version of the pool map. */
  readonly version?: number;
  readonly refreshed?: readonly DtxRefresh[];
  /** Reads of what is not committed see the committed state instead of waiting. */
  readonly ignoresUncommitted?: boolean;
  /** Reads of a migration see the committed state. */
  readonly isMigration?: boolean;
  /** Transactions that are committed together with the first modification. */
  readonly coCommit?: readonly DtxId[];
}

/**
 * One server's side of a transaction, passed to each of its operations. Life: made → its modifications, each with its
 * minor epoch → prepared with the last one → committed or aborted through the container, perhaps much later and
 * by its id alone.
 */
export class DtxHandle {
  readonly id: DtxId | undefined;
  readonly epoch: Epoch;
  readonly bound: Epoch;
  readonly modificationCount: number;
  readonly isResolved: boolean;
  readonly isLeader: boolean;
  readonly isSolo: boolean;
  readonly isOfPast: boolean;
  readonly membership: DtxMembership;
  readonly version: number;
  readonly refreshed: readonly DtxRefresh[];
  readonly ignoresUncommitted: boolean;
  readonly isMigration: boolean;
  readonly coCommit: readonly DtxId[];
  /** Modifications that were begun. */
  opSeq = 0;
  /** Modifications that are made. */
  madeCount = 0;
  /** One of its modifications was refused: all were taken back, and it can be used no more. */
  hasFailed = false;
  /** Transactions that an operation has to wait for: ask their leaders, then try again with `refreshed`. */
  readonly waitFor: DtxId[] = [];
  /** Until it is committed it blocks other operations, which could otherwise build on it unseen. */
  mustCommitNow = false;
  /** It was committed before: the operation is a repetition. */
  wasCommitted = false;
  /** Its only modification was prepared, and checked, by an earlier release: see `staged_updates.ts`. */
  wasStaged = false;
  /** Local number while it is open here; 0: none yet, or committed at once. */
  owner = 0;
  /** What it would hold if others had a turn before its end; undefined: it holds that. See `makeInOneGo`. */
  unheld: DtxPart[] | undefined;
  /**
   * Given a list, large values are flushed beside the log without a copy, also when there are several modifications. After a failure the
   * caller keeps all values unchanged until the promises in it have resolved.
   */
  borrowed: Promise<unknown>[] | undefined;
  /** Of a solo one: what its last modification makes readers see. */
  written: WrittenPart[] | undefined;
  /** With costly asserts, of a resolved one: the numbers of the objects and keys that it has written to. */
  writtenHeads: Set<number> | undefined;
  /** The last minor epoch of each object. */
  private minors: Map<string, number> | undefined;
  private waiters: { readonly count: number; readonly resolve: () => void }[] | undefined;

  /** DER_INVAL for a bound below the epoch or a negative count. */
  constructor(params: DtxParams) {
    const { epoch, epochBound = epoch, modificationCount = 1 } = params;
    if (!Number.isInteger(modificationCount) || modificationCount < 0) {
      throw new DaosError('INVAL', `invalid modification count ${modificationCount} for a transaction`);
    }
    this.id = params.id;
    this.epoch = epoch;
    this.bound = epochBound > epoch ? epochBound : epoch;
    this.modificationCount = modificationCount;
    this.isResolved = params.isResolved ?? false;
    this.isLeader = params.isLeader ?? true;
    this.isSolo = params.isSolo ?? false;
    this.isOfPast = params.isOfPast ?? false;
    this.membership = params.membership ?? NO_MEMBERSHIP;
    this.version = params.version ?? 0;
    this.refreshed = params.refreshed ?? NO_REFRESHES;
    this.ignoresUncommitted = params.ignoresUncommitted ?? false;
    this.isMigration = params.isMigration ?? false;
    this.coCommit = params.coCommit ?? NO_IDS;
  }

  /**
   * The caller promises to begin each modification in the turn in which it has made the one before, unless that waits for the device.
   * A solo transaction need not hold anything then, since nobody else runs before it is committed.
   */
  makeInOneGo(): void {
    if (this.isSolo && this.isReal && this.isWide && this.opSeq === 0) this.unheld = [];
  }

  /** The minor epoch of a modification that has begun. Unless the transaction is resolved, it counts the modifications of its object. */
  nextMinor(oid: UnitOid, isPunch = false): number {
    if (this.isResolved) return isPunch ? MINOR_PUNCH : MINOR_WRITE;
    if (this.modificationCount === 1) return this.opSeq;
    const name = nameOfObject(oid);
    const minor = ((this.minors ??= new Map<string, number>()).get(name) ?? 0) + 1;
    this.minors.set(name, minor);
    return minor;
  }

  /** Resolves when `count` modifications are made, which is before they are durable; never if one is refused. */
  made(count = this.modificationCount): Promise<void> {
    if (this.madeCount >= count) return Promise.resolve();
    return new Promise((resolve) => (this.waiters ??= []).push({ count, resolve }));
  }

  /** One of its modifications is made. */
  countMade(): void {
    this.madeCount++;
    if (!this.waiters) return;
    for (const { count, resolve } of this.waiters) if (count <= this.madeCount) resolve();
    this.waiters = this.waiters.filter(({ count }) => count > this.madeCount);
  }

  /** Others can see, commit or abort it. */
  get isReal(): boolean {
    return this.id !== undefined;
  }

  get isWide(): boolean {
    return (this.membership.flags & DTX_WIDE) !== 0;
  }

  /** All of its modifications are made. */
  get isComplete(): boolean {
    return this.madeCount >= this.modificationCount;
  }
}

export function nameOfObject({ oid: { hi, lo }, shard }: UnitOid): string {
  return `${hi}.${lo}.${shard}`;
}
