import { DaosError } from '@daos/common';

import { checkGroupId, checkRank, checkVersion } from './group_id.js';
import type { PrimaryGroup } from './primary_group.js';
import { checkOnePerRank, checkRanks, ranksThatLeave, sortedRanks, type GroupOp } from './rank_list.js';

export interface SecondaryGroupOptions {
  /** A member leaves by itself when its primary rank leaves the primary group. */
  readonly autoRemove?: boolean;
}

export interface SecondaryModify {
  readonly op: GroupOp;
  /** Ranks inside this group. */
  readonly ranks: readonly number[];
  /** The primary rank of each; none are needed to remove. */
  readonly primaryRanks?: readonly number[];
  /** Version of the group after the change. */
  readonly version: number;
}

/**
 * Some of the primary group's ranks under ranks of their own: a pool's engines, for example. Made by
 * `PrimaryGroup.secondaryCreate`, ended by `destroy`. No two members have the same primary rank.
 */
export class SecondaryGroup {
  private primaryByRank = new Map<number, number>();
  private rankByPrimary = new Map<number, number>();
  private currentVersion = 0;

  /** Use `PrimaryGroup.secondaryCreate`. Throws DER_INVAL for an id that is none. */
  constructor(
    readonly primary: PrimaryGroup,
    readonly id: string,
    private readonly options: SecondaryGroupOptions | undefined,
    private readonly onDestroy: () => void,
  ) {
    checkGroupId(id);
  }

  get version(): number {
    return this.currentVersion;
  }

  get size(): number {
    return this.primaryByRank.size;
  }

  /** This process's rank in this group, if it is a member. */
  get selfRank(): number | undefined {
    const { selfRank } = this.primary;
    return selfRank === undefined ? undefined : this.rankByPrimary.get(selfRank);
  }

  /** Ranks in ascending order. */
  ranks(): readonly number[] {
    return sortedRanks(this.primaryByRank.keys());
  }

  /** The rank by which a member is called; undefined for a rank outside the group. */
  primaryRankOf(rank: number): number | undefined {
    return this.primaryByRank.get(rank);
  }

  /** Primary rank of a member. Throws DER_OOG for a rank outside the group. */
  s2p(rank: number): number {
    const primaryRank = this.primaryByRank.get(rank);
    if (primaryRank === undefined) throw new DaosError('OOG', `rank ${rank} is not in group ${this.id}`);
    return primaryRank;
  }

  /** Rank in this group of a primary rank. Throws DER_OOG when it is no member. */
  p2s(primaryRank: number): number {
    const rank = this.rankByPrimary.get(primaryRank);
    if (rank === undefined) throw new DaosError('OOG', `primary rank ${primaryRank} is not in group ${this.id}`);
    return rank;
  }

  setVersion(version: number): void {
    checkVersion(version, `group ${this.id}`);
    this.currentVersion = version;
  }

  /** Adds one member. Throws DER_OOG when its primary rank does not exist, DER_EXIST when either is a member. */
  rankAdd(rank: number, primaryRank: number): void {
    this.apply(new Map([[rank, primaryRank]]), [], this.currentVersion);
  }

  /** Takes one member out. Throws DER_OOG for a rank outside the group. */
  rankRemove(rank: number): void {
    this.s2p(rank);
    this.apply(new Map(), [rank], this.currentVersion);
  }

  /**
   * Changes the members, all or nothing. Throws DER_INVAL for an unknown operation, an empty list, a rank twice or
   * missing primary ranks; DER_OOG for a primary rank that does not exist; DER_EXIST for one that is a member already.
   */
  modify({ op, ranks, primaryRanks, version }: SecondaryModify): void {
    const subject = `changing group ${this.id} to version ${version}`;
    checkRanks(op, ranks, subject);
    checkVersion(version, subject);
    const added = new Map<number, number>();
    if (op !== 'remove') {
      checkOnePerRank(ranks, primaryRanks, 'primary ranks', subject);
      ranks.forEach((rank, i) => {
        const primaryRank = primaryRanks?.[i] ?? rank;
        if (this.primaryByRank.get(rank) !== primaryRank) added.set(rank, primaryRank);
      });
    }
    const leaving = ranksThatLeave(op, this.primaryByRank.keys(), ranks);
    const remapped = op === 'replace' ? [...added.keys()].filter((rank) => this.primaryByRank.has(rank)) : [];
    this.apply(added, [...leaving, ...remapped], version);
  }

  /** Ends the group; its id may be used again. */
  destroy(): void {
    this.primaryByRank.clear();
    this.rankByPrimary.clear();
    this.onDestroy();
  }

  /** The primary group lost these ranks. */
  primaryRanksLeft(primaryRanks: readonly number[]): void {
    if (!this.options?.autoRemove) return;
    for (const primaryRank of primaryRanks) {
      const rank = this.rankByPrimary.get(primaryRank);
      if (rank === undefined) continue;
      this.primaryByRank.delete(rank);
      this.rankByPrimary.delete(primaryRank);
    }
  }

  private apply(added: ReadonlyMap<number, number>, removed: readonly number[], version: number): void {
    const primaryByRank = new Map(this.primaryByRank);
    const rankByPrimary = new Map(this.rankByPrimary);
    for (const rank of removed) {
      rankByPrimary.delete(this.s2p(rank));
      primaryByRank.delete(rank);
    }
    for (const [rank, primaryRank] of added) {
      this.checkNew(rank, primaryRank, primaryByRank, rankByPrimary);
      primaryByRank.set(rank, primaryRank);
      rankByPrimary.set(primaryRank, rank);
    }
    this.primaryByRank = primaryByRank;
    this.rankByPrimary = rankByPrimary;
    this.currentVersion = version;
  }

  private checkNew(
    rank: number,
    primaryRank: number,
    primaryByRank: ReadonlyMap<number, number>,
    rankByPrimary: ReadonlyMap<number, number>,
  ): void {
    const subject = `adding rank ${rank} to group ${this.id}`;
    checkRank(rank, subject);
    if (!this.primary.has(primaryRank)) throw new DaosError('OOG', `${subject}: there is no primary rank ${primaryRank}`);
    if (primaryByRank.has(rank)) throw new DaosError('EXIST', `${subject}: it is already a member`);
    if (rankByPrimary.has(primaryRank)) {
      throw new DaosError('EXIST', `${subject}: primary rank ${primaryRank} is rank ${rankByPrimary.get(primaryRank)}`);
    }
  }
}
