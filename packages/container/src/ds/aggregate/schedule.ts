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

/** Decides which containers of a shard get a pass: each that was written to once per gap, and more often when that is urgent. */
export class Schedule {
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
    const { vos } = this.host;
    const changes = vos.containersChanged().map((change) => ({ ...change, bytes: this.reclaimableBytes(change) }));
    const reclaimableBytes = changes.reduce((sum, { bytes }) => sum + bytes, 0);
    const { scm, nvme } = vos.query();
    const otherBytes = Math.max(0, scm.totalBytes - scm.freeBytes + nvme.totalBytes - nvme.freeBytes - reclaimableBytes);
    const isExcessive = reclaimableBytes > TOLERATED_BYTES + otherBytes * TOLERATED_SHARE;
    return changes.filter(({ bytes, isSlowed }) => (isExcessive && bytes > 0) || isSlowed).map(({ uuid }) => uuid);
  }

  due(urgent: ReadonlySet<Uuid>): Uuid[] {
    const { host } = this;
    const { isHeld, notified, unencoded, transformed, resting } = this.progress;
    // what a deleted snapshot kept apart is older than a hold
    const due = new Set(isHeld ? [] : [...notified, ...unencoded, ...(host.encoding?.()?.due() ?? [])]);
    for (const change of host.vos.containersChanged()) if (this.isDue(change, urgent.has(change.uuid))) due.add(change.uuid);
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
    return [...superseded, ...joining, ...[...progress.notified].filter((uuid) => progress.canRun(uuid) && progress.awaitsFullScan(uuid))];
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
