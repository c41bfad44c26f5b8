import { ComponentStatus, isDaosError } from '@daos/common';
import { Upkeep, errorMessage, getLogger, type Timer } from '@daos/gurt';

import type { RankReport } from '../../lease_rpc.js';
import { RECENT_MS } from '../lease/terms.js';
import { eventDelayMs } from '../membership/event_delay.js';
import { poolLabel } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import { rebuildHoldMs } from '../membership/rebuild_hold.js';
import { listDoubts, type DoubtList } from './doubts.js';
import { excludeEarly } from './exclude_early.js';
import { planExclusions, type Exclusion } from './exclusion_plan.js';
import type { BrokenLink } from './link_cover.js';
import { findFaults, type Fault } from './problems.js';
import type { RankWatch } from './rank_watch.js';
import { Silences } from './silences.js';

const REVIEW_MS = 250;
const RETRY_MS = 2000;
/** Shorter silences and outages occur on a busy host. */
const DELAY_MS_MIN = 10_000;
/** A rank notices a broken link after about this long. */
const NOTICE_MS = 2000;
/** After a rank is back, its peers need this long to withdraw their reports. */
const STEADY_MS = 4000;
const COMPLAINT_MS = 60_000;
/** A fault gets a second event only if it had been gone for this long. */
const CLEARED_MS = 10_000;
const { UP, DRAIN } = ComponentStatus;
const log = getLogger('pool');

/** Acts on the renewals and reports that the leader of a pool receives: excludes ranks that hold up I/O, and names what is wrong. */
export class FailureWatch {
  /** As of the last review. */
  faults: readonly Fault[] = [];
  private readonly delayMs = Math.max(DELAY_MS_MIN, eventDelayMs());
  private readonly silences: Silences;
  private readonly excluding: Upkeep;
  private exclusions: readonly Exclusion[] = [];
  private readonly refusals = new Map<number, string>();
  private readonly complaints = new Map<number, { readonly host: string; readonly atMs: number }>();
  private readonly told = new Map<string, { readonly text: string; seenMs: number }>();
  /** When the ranks in service entered it, as far as this leader has seen that. */
  private enteredMs: ReadonlyMap<number, number> | undefined;
  private progress = { signature: '', atMs: 0 };
  private timer: Timer | undefined;
  private isStopped = false;

  constructor(
    private readonly service: PoolService,
    readonly watch: RankWatch,
  ) {
    this.silences = new Silences(watch, () => service.serviceRanks().filter((rank) => rank !== service.host.rank));
    this.excluding = new Upkeep(() => this.exclude(), { retryMs: RETRY_MS, onFailure: (error) => this.complain(error) });
  }

  start(): void {
    this.excluding.start();
    this.schedule();
  }

  /** Does not wait for an exclusion, which may be what has made this replica step down. */
  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
    void this.excluding.stop();
  }

  restarted(rank: number): void {
    this.silences.restarted(rank);
  }

  clientFailed(rank: number, host: string): void {
    this.complaints.set(rank, { host, atMs: this.watch.clock.monotonicMs() });
  }

  /** The report of a rank that is renewing its lease. */
  reportOf(rank: number): RankReport | undefined {
    const holder = this.watch.holders.get(rank);
    return holder && this.watch.clock.monotonicMs() - holder.heardMs < RECENT_MS ? holder.report : undefined;
  }

  /** Whether a rank is stopping, or has stopped renewing its lease. One of a release without leases never is. */
  isAway(rank: number): boolean {
    return this.watch.holders.has(rank) && (this.reportOf(rank)?.isLeaving ?? true);
  }

  doubts(): DoubtList {
    const { map } = this.service;
    return listDoubts(map, this.reportsOf(map.ranks()));
  }

  private schedule(): void {
    if (this.isStopped) return;
    this.timer = this.watch.clock.setTimer(REVIEW_MS, () => {
      void this.review()
        .catch((error: unknown) => this.complain(error))
        .finally(() => this.schedule());
    });
  }

  private async review(): Promise<void> {
    const { service, delayMs, complaints } = this;
    const { name, holdMs } = await service.readCommitted((tx) => ({ name: poolLabel(tx) ?? service.uuid, holdMs: rebuildHoldMs(tx) }));
    const nowMs = this.watch.clock.monotonicMs();
    const leader = service.host.rank;
    const ranks = service.map.servingRanks();
    const { enteredMs } = this;
    this.enteredMs = new Map(ranks.map((rank) => [rank, enteredMs ? (enteredMs.get(rank) ?? nowMs) : -Infinity]));
    const silences = this.silences.review(ranks);
    const reports = this.reportsOf(ranks);
    for (const [rank, { atMs }] of complaints) if (nowMs - atMs >= COMPLAINT_MS) complaints.delete(rank);
    const excludedReports = this.lastReportsBesides(new Set(ranks));
    this.faults = findFaults({
      name,
      leader,
      silences,
      reports,
      excludedReports,
      complaints,
      rebuildIdleMs: this.rebuildIdleMs(nowMs, holdMs > 0),
    });
    this.tell(nowMs);
    const wasIdle = this.exclusions.length === 0;
    this.exclusions = planExclusions({ leader, delayMs, silences, reports, links: this.lastingLinks(reports, nowMs) });
    if (wasIdle && this.exclusions.length > 0) this.excluding.request();
  }

  private reportsOf(ranks: readonly number[]): Map<number, RankReport> {
    const reports = new Map<number, RankReport>();
    for (const rank of ranks) {
      const report = this.reportOf(rank);
      if (report) reports.set(rank, report);
    }
    return reports;
  }

  /** A rank whose disk has failed cannot store the map that excludes it, so its renewals do not count as recent. */
  private lastReportsBesides(serving: ReadonlySet<number>): Map<number, RankReport> {
    const others = [...this.watch.holders].filter(([rank]) => !serving.has(rank) && this.service.host.isMember(rank));
    return new Map(others.map(([rank, { report }]) => [rank, report]));
  }

  private lastingLinks(reports: ReadonlyMap<number, RankReport>, nowMs: number): BrokenLink[] {
    const backSinceMs = (rank: number): number =>
      Math.max(this.watch.holders.get(rank)?.steadySinceMs ?? nowMs, this.enteredMs?.get(rank) ?? nowMs);
    const isSteady = (rank: number): boolean => reports.has(rank) && nowMs - backSinceMs(rank) >= STEADY_MS;
    return [...reports].flatMap(([from, { unreachable }]) =>
      unreachable
        .filter(({ rank, seconds }) => 1000 * seconds >= this.delayMs - NOTICE_MS && isSteady(from) && isSteady(rank))
        .map(({ rank: to }) => ({ from, to })),
    );
  }

  private rebuildIdleMs(nowMs: number, isHeld: boolean): number {
    const status = this.service.rebuild?.status;
    const isMoving = status?.state === 'busy' && !isHeld && this.service.map.targetsByStatus(UP | DRAIN | ComponentStatus.DOWN).length > 0;
    const signature = isMoving ? [status.version, status.found, status.objects, status.records, status.bytes].join() : '';
    if (!isMoving || signature !== this.progress.signature) this.progress = { signature, atMs: nowMs };
    return nowMs - this.progress.atMs;
  }

  private tell(nowMs: number): void {
    for (const { kind, subject, text } of this.faults) {
      const known = this.told.get(`${kind} ${subject}`);
      if (!known) this.watch.tell(text, false);
      this.told.set(`${kind} ${subject}`, { text, seenMs: nowMs });
    }
    for (const [key, { text, seenMs }] of this.told) {
      if (nowMs - seenMs < CLEARED_MS) continue;
      this.told.delete(key);
      this.watch.tell(`cleared: ${text}`, true);
    }
  }

  /** One rank per run: what the next one needs may have changed with the map. False while something is left. */
  private async exclude(): Promise<boolean> {
    const { service, refusals } = this;
    for (const exclusion of this.exclusions) {
      const { rank, reason } = exclusion;
      const isStillDue = (): boolean => !this.isStopped && this.exclusions.some((other) => other.rank === rank);
      const refusal = await excludeEarly(service, exclusion, isStillDue);
      if (refusal === undefined) {
        this.watch.tell(`rank ${rank} was excluded because ${reason}`, false);
        this.exclusions = [];
        break;
      }
      if (refusals.get(rank) !== refusal) log.warn(`pool ${service.uuid}: rank ${rank} stays in the pool although ${reason}: ${refusal}`);
      refusals.set(rank, refusal);
    }
    if (this.exclusions.length === 0) refusals.clear();
    return this.exclusions.length === 0;
  }

  private complain(error: unknown): void {
    if (isDaosError(error, 'NOTLEADER', 'SHUTDOWN', 'CANCELED', 'UNINIT')) return;
    log.warn(`pool ${this.service.uuid}: cannot act on failure reports: ${errorMessage(error)}`);
  }
}
