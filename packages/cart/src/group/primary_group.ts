import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { tagAddress } from '../connection/address.js';
import { NO_RANK } from '../wire/frame.js';
import type { GroupMember } from '../types.js';
import { checkGroupId, checkRank, checkVersion, GROUP_ID_DEFAULT } from './group_id.js';
import { checkOnePerRank, checkRanks, ranksThatLeave, sortedRanks, type GroupOp } from './rank_list.js';
import { SecondaryGroup, type SecondaryGroupOptions } from './secondary_group.js';

const log = getLogger('grp');

/** Incarnation of a member of which none is known. */
export const NO_INCARNATION = 0n;
export const URI_LENGTH_MAX = 127;

/** A change of the members of the primary group, as the management service distributes it. */
export interface PrimaryModify {
  readonly op: GroupOp;
  readonly ranks: readonly number[];
  /** One for each rank, HLC of the start of its engine; none are needed to remove. */
  readonly incarnations?: readonly bigint[];
  /** One for each rank, where its tag 0 listens; none are needed to remove. */
  readonly uris?: readonly string[];
  /** Version of the group after the change. */
  readonly version: number;
}

/** A member came or went. `source` tells who found out: a change of the group, or failure detection. */
export interface RankEvent {
  readonly type: 'ALIVE' | 'DEAD';
  readonly source: 'GRPMOD' | 'SWIM';
  readonly rank: number;
  readonly incarnation: bigint;
}

/** What a change did, in ascending order of ranks. */
export interface GroupChange {
  readonly added: readonly number[];
  readonly removed: readonly number[];
  /** Members that stayed and have a newer incarnation: suspicions about them are void. */
  readonly renewed: readonly number[];
  /** Members that stayed and listen elsewhere now. */
  readonly moved: readonly number[];
}

interface Member {
  readonly rank: number;
  readonly uri: string;
  readonly incarnation: bigint;
}

/**
 * All ranks of a system with their URIs. A server's group changes through `modify`, in versions that only grow. A
 * client has a view of it: ranks that it was told of (`rankAdd`) or looked up.
 *
 * Life of a server's group: made empty; `setSelf` when the engine has its rank; `modify` for each version of the
 * system map from then on.
 */
export class PrimaryGroup {
  private members = new Map<number, Member>();
  private sorted: readonly GroupMember[] = [];
  private sortedRanks: readonly number[] = [];
  private currentVersion = 0;
  private self = NO_RANK;
  private minimum: number | undefined;
  private readonly eventCallbacks = new Set<(event: RankEvent) => void>();
  private readonly changeCallbacks = new Set<(change: GroupChange) => void>();
  private readonly secondaries = new Map<string, SecondaryGroup>();

  /** Throws DER_INVAL for an id that is none. */
  constructor(readonly id: string = GROUP_ID_DEFAULT) {
    checkGroupId(id);
  }

  get version(): number {
    return this.currentVersion;
  }

  get size(): number {
    return this.members.size;
  }

  /** This process's rank, undefined before `setSelf` and in clients. */
  get selfRank(): number | undefined {
    return this.self === NO_RANK ? undefined : this.self;
  }

  /** Same as a number for the wire: NO_RANK when there is none. */
  get selfRankOnWire(): number {
    return this.self;
  }

  /** Smallest version of the group in which this rank, in its present incarnation, is a member. */
  get versionMin(): number | undefined {
    return this.minimum;
  }

  /** Ranks in ascending order. */
  ranks(): readonly number[] {
    return this.sortedRanks;
  }

  /** Members in ascending order of ranks. */
  list(): readonly GroupMember[] {
    return this.sorted;
  }

  has(rank: number): boolean {
    return this.members.has(rank);
  }

  /** The rank by which a member is called: its own here, another one in a secondary group. Undefined for others. */
  primaryRankOf(rank: number): number | undefined {
    return this.members.has(rank) ? rank : undefined;
  }

  /** Where tag 0 of a rank listens; undefined for a rank outside the group. */
  uriOf(rank: number): string | undefined {
    return this.members.get(rank)?.uri;
  }

  /** Throws DER_OOG for a rank outside the group. */
  incarnationOf(rank: number): bigint {
    const member = this.members.get(rank);
    if (!member) throw this.outside(rank);
    return member.incarnation;
  }

  /** Tells the group this process's own rank, and below which version no change concerns it. */
  setSelf(rank: number, versionMin?: number): void {
    checkRank(rank, `group ${this.id}`);
    if (versionMin !== undefined) checkVersion(versionMin, `group ${this.id}`);
    this.self = rank;
    this.minimum = versionMin ?? this.minimum;
  }

  /**
   * Changes the members, all or nothing, and reports who came and went to the callbacks.
   * Throws DER_INVAL for an unknown operation, an empty list, a rank twice, missing URIs or incarnations, a URI that is
   * none; DER_GRPVER when the version minimum is not set, or the version is below it or not above the current one.
   */
  modify(change: PrimaryModify): GroupChange {
    const { op, ranks, version } = change;
    const subject = `changing group ${this.id} to version ${version}`;
    checkRanks(op, ranks, subject);
    checkVersion(version, subject);
    const named = op === 'remove' ? [] : this.membersOf(change, subject);
    if (this.minimum === undefined) throw new DaosError('GRPVER', `${subject}: the minimum version is not set`);
    if (version < this.minimum) throw new DaosError('GRPVER', `${subject}: below the minimum version ${this.minimum}`);
    if (version <= this.currentVersion) {
      throw new DaosError('GRPVER', `${subject}: it is already at version ${this.currentVersion}`);
    }
    return this.apply(named, ranksThatLeave(op, this.members.keys(), ranks), version);
  }

  /**
   * Makes the members exactly these, whatever the version was before. For clients and tests; engines use `modify`.
   * Throws DER_INVAL for a URI that is none, changing nothing.
   */
  reset(members: readonly GroupMember[], version: number): GroupChange {
    const named = new Map(members.map(({ rank, uri }) => [rank, this.member(rank, uri, NO_INCARNATION, `group ${this.id}`)]));
    const removed = ranksThatLeave('replace', this.members.keys(), [...named.keys()]);
    return this.apply([...named.values()], removed, version);
  }

  /** Adds one rank to a client's view; the version stays. Throws DER_EXIST for a member, DER_INVAL for a bad URI. */
  rankAdd(rank: number, uri: string): void {
    const subject = `adding rank ${rank} to group ${this.id}`;
    if (this.members.has(rank)) throw new DaosError('EXIST', `${subject}: it is already a member`);
    this.apply([this.member(rank, uri, NO_INCARNATION, subject)], [], this.currentVersion);
  }

  /** Takes one rank out; the version stays. Throws DER_OOG for a rank outside the group. */
  rankRemove(rank: number): void {
    if (!this.members.has(rank)) throw this.outside(rank);
    this.apply([], [rank], this.currentVersion);
  }

  /** Calls `callback` for each rank that comes (ALIVE) or goes (DEAD). Returns a function that ends it. */
  onEvent(callback: (event: RankEvent) => void): () => void {
    this.eventCallbacks.add(callback);
    return () => this.eventCallbacks.delete(callback);
  }

  /** Calls `callback` once for each change, before its events. Returns a function that ends it. */
  onChange(callback: (change: GroupChange) => void): () => void {
    this.changeCallbacks.add(callback);
    return () => this.changeCallbacks.delete(callback);
  }

  /** Reports an event to the callbacks; failure detection uses it with its own source. */
  report(event: RankEvent): void {
    callAll(this.eventCallbacks, event);
  }

  /** Makes a group of some of the ranks, under ranks of its own. Throws DER_EXIST when the id is taken. */
  secondaryCreate(id: string, options?: SecondaryGroupOptions): SecondaryGroup {
    if (id === this.id || this.secondaries.has(id)) throw new DaosError('EXIST', `group ${id} already exists`);
    const group = new SecondaryGroup(this, id, options, () => this.secondaries.delete(id));
    this.secondaries.set(id, group);
    return group;
  }

  /** The secondary group of that id, if there is one. */
  secondary(id: string): SecondaryGroup | undefined {
    return this.secondaries.get(id);
  }

  private membersOf({ ranks, uris, incarnations }: PrimaryModify, subject: string): Member[] {
    checkOnePerRank(ranks, uris, 'URIs', subject);
    checkOnePerRank(ranks, incarnations, 'incarnations', subject);
    return ranks.map((rank, i) => this.member(rank, uris?.[i] ?? '', incarnations?.[i] ?? NO_INCARNATION, subject));
  }

  private member(rank: number, uri: string, incarnation: bigint, subject: string): Member {
    checkRank(rank, subject);
    if (uri.length > URI_LENGTH_MAX) {
      throw new DaosError('INVAL', `${subject}: the URI of rank ${rank} is longer than ${URI_LENGTH_MAX} characters`);
    }
    tagAddress(uri, 0);
    return { rank, uri, incarnation };
  }

  /** Everything is checked: adds or renews `named`, takes out `removed`. */
  private apply(named: readonly Member[], removed: readonly number[], version: number): GroupChange {
    const before = this.members;
    const after = new Map(before);
    for (const rank of removed) after.delete(rank);
    for (const member of named) after.set(member.rank, merged(before.get(member.rank), member));
    const kept = named.map(({ rank }) => rank).filter((rank) => before.has(rank));
    const differs = (field: 'uri' | 'incarnation') => (rank: number) => before.get(rank)?.[field] !== after.get(rank)?.[field];
    const change: GroupChange = {
      added: sortedRanks(named.map(({ rank }) => rank).filter((rank) => !before.has(rank))),
      removed: sortedRanks(removed),
      renewed: sortedRanks(kept.filter(differs('incarnation'))),
      moved: sortedRanks(kept.filter(differs('uri'))),
    };
    this.members = after;
    this.sortedRanks = sortedRanks(after.keys());
    this.sorted = this.sortedRanks.map((rank) => ({ rank, uri: after.get(rank)?.uri ?? '' }));
    this.currentVersion = version;
    for (const group of this.secondaries.values()) group.primaryRanksLeft(change.removed);
    callAll(this.changeCallbacks, change);
    this.reportAll('ALIVE', change.added, after);
    this.reportAll('DEAD', change.removed, before);
    return change;
  }

  private reportAll(type: RankEvent['type'], ranks: readonly number[], members: ReadonlyMap<number, Member>): void {
    for (const rank of ranks) {
      const incarnation = members.get(rank)?.incarnation ?? NO_INCARNATION;
      this.report({ type, source: 'GRPMOD', rank, incarnation });
    }
  }

  private outside(rank: number): DaosError {
    return new DaosError('OOG', `rank ${rank} is not in group ${this.id} (version ${this.currentVersion})`);
  }
}

/** A member that stays keeps the newer incarnation. */
function merged(before: Member | undefined, member: Member): Member {
  const isOlder = before !== undefined && member.incarnation < before.incarnation;
  return isOlder ? { ...member, incarnation: before.incarnation } : member;
}

/** A callback that throws is logged; the change stands and the others hear of it. */
function callAll<T>(callbacks: ReadonlySet<(value: T) => void>, value: T): void {
  for (const callback of [...callbacks]) {
    try {
      callback(value);
    } catch (error) {
      log.error(`a group callback failed: ${(error as Error)?.stack ?? String(error)}`);
    }
  }
}
