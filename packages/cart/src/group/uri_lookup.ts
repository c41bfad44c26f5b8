import { DaosError, isDaosError } from '@daos/common';
import type { Random } from '@daos/gurt';

import { tagAddress, uriOf } from '../connection/address.js';
import { countUriLookup, type NetMetrics } from '../net_metrics.js';
import { URI_LOOKUP } from '../protocol/internal_rpc.js';
import { TAG_SYSTEM, type RpcCaller } from '../types.js';
import type { PrimaryGroup } from './primary_group.js';

/** Tags of one rank that can be asked for. */
export const TAGS_OF_RANK_MAX = 128;
/** Members that are asked for one rank. */
export const LOOKUP_MEMBERS_MAX = 10;
/** How long one member may take to answer. */
const LOOKUP_TRY_MS = 5000;

/**
 * Where a tag of a rank listens, for a peer that asks. Throws DER_INVAL for an unknown group and for a tag that no rank
 * has, DER_OOG for an unknown rank.
 */
export function answerUriLookup(primary: PrimaryGroup, groupId: string, rank: number, tag: number): string {
  const secondary = groupId === primary.id ? undefined : primary.secondary(groupId);
  if (groupId !== primary.id && !secondary) throw new DaosError('INVAL', `group ${groupId} does not exist on this rank`);
  if (tag >= TAGS_OF_RANK_MAX) throw new DaosError('INVAL', `tag ${tag} exceeds the limit of ${TAGS_OF_RANK_MAX - 1}`);
  const primaryRank = secondary ? secondary.s2p(rank) : rank;
  const uri = primary.uriOf(primaryRank);
  if (uri === undefined) throw new DaosError('OOG', `rank ${rank} is not in group ${groupId} (version ${primary.version})`);
  countUriLookup(primaryRank === primary.selfRank);
  return uriOf(tagAddress(uri, tag));
}

/** A client's way to the URIs of ranks that it was not told of: it asks the members it knows. */
export class UriLookup {
  private readonly pending = new Map<number, Promise<void>>();

  constructor(
    private readonly group: PrimaryGroup,
    private readonly caller: RpcCaller,
    private readonly random: Random,
    private readonly metrics: Pick<NetMetrics, 'lookupTimedOut'>,
  ) {}

  /**
   * Adds a rank to the group by asking up to 10 known members, beginning with any one. Calls for the same rank share
   * one search. Throws DER_OOG when none of them knows it.
   */
  learn(rank: number): Promise<void> {
    const known = this.pending.get(rank);
    if (known) return known;
    const search = this.search(rank).finally(() => this.pending.delete(rank));
    this.pending.set(rank, search);
    return search;
  }

  private async search(rank: number): Promise<void> {
    let failure: unknown;
    const members = this.membersToAsk();
    for (const member of members) {
      // Someone else may have told meanwhile.
      if (this.group.has(rank)) return;
      if (!this.group.has(member)) continue;
      try {
        const input = { group: this.group.id, rank, tag: TAG_SYSTEM };
        const { output } = await this.caller.call({ rank: member, tag: TAG_SYSTEM }, URI_LOOKUP, input, { timeoutMs: LOOKUP_TRY_MS });
        if (!this.group.has(rank)) this.group.rankAdd(rank, output.uri);
        return;
      } catch (error) {
        if (isDaosError(error, 'TIMEDOUT')) this.metrics.lookupTimedOut.increment();
        failure = error;
      }
    }
    throw new DaosError(
      'OOG',
      `rank ${rank} is not in the group (version ${this.group.version}), and none of the ${members.length} members queried knows its ` +
        'address',
      { cause: failure },
    );
  }

  private membersToAsk(): number[] {
    const ranks = this.group.ranks();
    const start = this.random.below(Math.max(1, ranks.length));
    return [...ranks.slice(start), ...ranks.slice(0, start)].slice(0, LOOKUP_MEMBERS_MAX);
  }
}
