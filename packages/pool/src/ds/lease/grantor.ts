import { ComponentStatus, type Epoch, type PoolMap, type PoolTarget } from '@daos/common';
import { isReplaced } from '@daos/common/internal';
import { assert } from '@daos/gurt';

import type { LeaseGrant, LeaseRenewal, RankReport } from '../../lease_rpc.js';
import { GRANT_MS, RECENT_MS, RENEW_MS } from './terms.js';

/** What the engine knows when a renewal arrives. */
export interface GrantorView {
  readonly map: PoolMap;
  readonly replicas: LeaseGrant['replicas'];
  /** False until the engine knows that its storage has not gone back in time. */
  readonly isCurrent: boolean;
  readonly nowMs: number;
}

/** The last renewal of a rank. */
export interface Holder {
  mapVersion: number;
  grantedUntilMs: number;
  /** When it last renewed with the current map. */
  heardMs: number;
  /** Since when it has renewed without an interruption. */
  steadySinceMs: number;
  oldestOpen: Epoch;
  report: RankReport;
}

const { NEW, DOWN, DOWNOUT } = ComponentStatus;

/**
 * One service replica's part in the leases of a pool. No I/O and no clock.
 *
 * Invariant: once it has called a map version settled, every rank either has that version or holds no grant of this replica, now or later.
 */
export class LeaseGrantor {
  readonly holders = new Map<number, Holder>();
  private writable = 0;
  private settled = 0;
  private configuration: string | undefined;
  /** Before a restart, or in another configuration, grants were made that this object does not know. */
  private unknownUntilMs = Infinity;
  /** Ranks that may use an older map than `version`, the longest grant last. */
  private lagging: { readonly version: number; readonly ranks: number[] } | undefined;
  private horizon = { epoch: 0n, version: 0, atMs: -Infinity };

  renew(rank: number, renewal: LeaseRenewal, view: GrantorView): Omit<LeaseGrant, 'witnessed'> {
    const { map, replicas, nowMs } = view;
    this.follow(view);
    this.writable = Math.max(this.writable, renewal.writable);
    const isGranted = view.isCurrent && replicas.length > 0 && renewal.mapVersion >= map.version;
    assert(!isGranted || renewal.mapVersion >= this.settled, 'no lease is granted for a map that is older than a settled one');
    const known = this.holders.get(rank);
    this.holders.set(rank, {
      mapVersion: Math.max(known?.mapVersion ?? 0, renewal.mapVersion),
      grantedUntilMs: isGranted ? nowMs + GRANT_MS : (known?.grantedUntilMs ?? -Infinity),
      heardMs: renewal.mapVersion >= map.version ? nowMs : (known?.heardMs ?? -Infinity),
      steadySinceMs: known && nowMs - known.heardMs < RECENT_MS ? known.steadySinceMs : nowMs,
      oldestOpen: renewal.oldestOpen,
      report: renewal.report,
    });
    if (view.isCurrent && this.settled < map.version && this.isSettled(view)) this.settled = map.version;
    return { isGranted, mapVersion: map.version, replicas, settled: this.settled, writable: this.writable, horizon: this.horizonOf(view) };
  }

  private follow({ replicas, nowMs }: GrantorView): void {
    const configuration = configurationOf(replicas);
    if (configuration === this.configuration) return;
    this.configuration = configuration;
    this.unknownUntilMs = nowMs + GRANT_MS;
    this.settled = 0;
    this.lagging = undefined;
  }

  /** Takes constant time per renewal, after one sort per map: no grant for an older map is extended. */
  private isSettled({ map, nowMs }: GrantorView): boolean {
    const untilMs = (rank: number): number => Math.max(this.unknownUntilMs, this.holders.get(rank)?.grantedUntilMs ?? 0);
    const isHarmless = (rank: number): boolean => (this.holders.get(rank)?.mapVersion ?? 0) >= map.version || nowMs >= untilMs(rank);
    if (this.lagging?.version !== map.version) {
      const ranks = ranksOf(map.targets.filter((target) => leftAt(target) > this.writable));
      this.lagging = { version: map.version, ranks: ranks.sort((a, b) => untilMs(a) - untilMs(b)) };
    }
    const { ranks } = this.lagging;
    for (let last = ranks.at(-1); last !== undefined && isHarmless(last); last = ranks.at(-1)) ranks.pop();
    return ranks.length === 0;
  }

  /** A silent rank holds it back with its last report, for as long as it is in the pool. */
  private horizonOf({ map, nowMs }: GrantorView): Epoch {
    if (this.horizon.version !== map.version || nowMs - this.horizon.atMs >= RENEW_MS) {
      const ranks = map.servingRanks();
      const epochs = ranks.map((rank) => this.holders.get(rank)?.oldestOpen ?? 0n);
      this.horizon = { epoch: epochs.reduce((a, b) => (a < b ? a : b), epochs[0] ?? 0n), version: map.version, atMs: nowMs };
    }
    return this.horizon.epoch;
  }
}

export function configurationOf(replicas: LeaseGrant['replicas']): string {
  return replicas
    .map(({ rank, generation }) => `${rank}.${generation}`)
    .sort()
    .join();
}

/** The first map version in which a target serves nothing. Drains set no flags, and serve to their end. */
function leftAt({ status, flags, failSeq, inOutVersion }: PoolTarget): number {
  if (status === NEW) return isReplaced({ status, failSeq }) ? failSeq : 0;
  if (status === DOWN) return failSeq;
  if (status === DOWNOUT) return flags === 0 ? Math.max(failSeq, inOutVersion) : failSeq;
  return Infinity;
}

function ranksOf(targets: readonly PoolTarget[]): number[] {
  return [...new Set(targets.map(({ rank }) => rank))];
}
