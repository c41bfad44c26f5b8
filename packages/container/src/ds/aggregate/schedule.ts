import type { Epoch, Uuid } from '@daos/common';
import type { VosContainerChange, VosTier } from '@daos/vos';

import type { AggregatorHost } from './host.js';
import type { SpacePressure } from './pressure.js';
import type { Progress } from './progress.js';

/**
 * A target that is never idle tolerates this much reclaimable space, plus this share of its other data. Without a limit, overwrites would
 * fill the pool, and so the host's file system, up to the space pressure threshold.
 */
const TOLERATED_BYTES = 16 * 1024 * 1024;
const TOLERATED_SHARE = 1 / 8;
/** A backlog counts as lag only up to this multiple of its growth in the current round: a single large deletion is no reason to hurry. */
const LAG_PER_GROWTH = 4;
/** The lag that slowed requests can cause. */
const SLOWED_LAG_MAX = 5;
/** How long a measurement of the lag is good for: it is needed between all slices. */
const LAG_LOOK_MS = 1000;

/** What awaits aggregation in a shard. */
interface Backlog {
  /** `bytes`: what a pass would free now. */
  readonly changes: readonly (VosContainerChange & { readonly bytes: number })[];
  readonly reclaimableBytes: number;
  readonly toleratedBytes: number;
}

/** Decides which containers of a shard get a pass: each that was written to once per gap, and more often when that is urgent. */
export class Schedule {
  /** The last measurement in this round, and the least space that was superseded at any of them. */
  private measured: { readonly atMs: number; readonly lag: number; readonly leastBytes: number } | undefined;

  constructor(
    private readonly host: AggregatorHost,
    private readonly gap: Epoch,
    private readonly progress: Progress,
    private readonly pressure: SpacePressure,
  ) {}

  get isEmpty(): boolean {
    const { notified, unencoded, resting } = this.progress;
    return notified.size + unencoded.size + resting.size + this.host.vos.containersChanged().length === 0;
  }

  /** The containers whose old versions take too much space, or slow their requests. They do not wait for an idle target. */
  urgent(): Uuid[] {
    if (this.progress.isHeld) return [];
    const { changes, reclaimableBytes, toleratedBytes } = this.backlog();
    const isExcessive = reclaimableBytes > toleratedBytes;
    return changes.filter(({ bytes, isSlowed }) => (isExcessive && bytes > 0) || isSlowed).map(({ uuid }) => uuid);
  }

  beginRound(): void {
    this.measured = undefined;
  }

  /** The multiple of its usual share of time that aggregation needs. It grows with the backlog, which therefore levels off under any load. */
  lag(): number {
    const atMs = performance.now();
    if (this.measured && atMs - this.measured.atMs < LAG_LOOK_MS) return this.measured.lag;
    const { changes, reclaimableBytes, toleratedBytes } = this.backlog();
    const supersededBytes = changes.reduce((sum, { uuid }) => sum + (this.host.vos.containerUsage(uuid)?.supersededBytes(0n) ?? 0), 0);
    const leastBytes = Math.min(supersededBytes, this.measured?.leastBytes ?? Infinity);
    const ofSpace = Math.min(reclaimableBytes, LAG_PER_GROWTH * (supersededBytes - leastBytes)) / toleratedBytes;
    const ofSpeed = changes.reduce((most, { slowdown = 1 }) => Math.max(most, slowdown), 1);
    this.measured = { atMs, leastBytes, lag: Math.max(ofSpace, Math.min(ofSpeed, SLOWED_LAG_MAX)) };
    return this.measured.lag;
  }

  due(urgent: ReadonlySet<Uuid>): Uuid[] {
    const { host } = this;
    const { isHeld, notified, unencoded, transformed, resting } = this.progress;
    // what a deleted snapshot kept apart is older than a hold
    const due = new Set(isHeld ? [] : [...notified, ...unencoded, ...(host.encoding?.()?.due() ?? [])]);
    for (const change of host.vos.containersChanged()) if (this.isDue(change, urgent.has(change.uuid))) due.add(change.uuid);
    if (!isHeld && this.pressure.isShort) for (const uuid of host.vos.containersToCompact()) due.add(uuid);
    const { isWriterWaiting } = this.pressure;
    return [...due].filter((uuid) => !host.isDeparting(uuid) && !transformed.has(uuid) && !resting.isResting(uuid, isWriterWaiting));
  }

  /** The containers from which a writer can expect space in a tier. `joining`: those whose running pass follows a deleted snapshot. */
  freeing(tier: VosTier, joining: readonly Uuid[]): Uuid[] {
    const { progress } = this;
    const { vos } = this.host;
    const superseded = vos
      .containersChanged()
      .filter(({ uuid, hae }) => progress.canRun(uuid) && vos.supersededEpoch(uuid, tier) > progress.reclaimedTo(uuid, hae))
      .map(({ uuid }) => uuid);
    if (progress.isHeld && !progress.holds.isAll) return superseded;
    const unscanned = [...progress.notified].filter((uuid) => progress.awaitsFullScan(uuid));
    const deferred = vos.containersToCompact().filter((uuid) => !progress.uncompacted.has(uuid));
    return [...superseded, ...joining, ...[...unscanned, ...deferred].filter((uuid) => progress.canRun(uuid))];
  }

  private backlog(): Backlog {
    const { vos } = this.host;
    const changes = vos.containersChanged().map((change) => ({ ...change, bytes: this.reclaimableBytes(change) }));
    const reclaimableBytes = changes.reduce((sum, { bytes }) => sum + bytes, 0);
    const { scm, nvme } = vos.query();
    const otherBytes = Math.max(0, scm.totalBytes - scm.freeBytes + nvme.totalBytes - nvme.freeBytes - reclaimableBytes);
    return { changes, reclaimableBytes, toleratedBytes: TOLERATED_BYTES + otherBytes * TOLERATED_SHARE };
  }

  /** What a pass would free now. */
  private reclaimableBytes({ uuid, hae }: VosContainerChange): number {
    const { host, progress } = this;
    const usage = progress.canRun(uuid) ? host.vos.containerUsage(uuid) : undefined;
    return usage ? Math.max(0, usage.supersededBytes(progress.reclaimedTo(uuid, hae)) - usage.supersededBytes(host.now() - this.gap)) : 0;
  }

  private isDue({ uuid, hae, lastWrite }: VosContainerChange, isUrgent: boolean): boolean {
    const { gap, progress } = this;
    const upper = this.host.now() - gap;
    const done = progress.isHeld ? progress.valuesDone(uuid) : hae;
    if (lastWrite <= done) return false;
    return this.pressure.isShort || isUrgent ? done < upper - gap / 16n : done <= upper - gap;
  }
}
