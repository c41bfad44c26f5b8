import { DaosError, isDaosError, type Epoch, type EpochRange, type Uuid } from '@daos/common';
import { getLogger, telemetry, type Duration } from '@daos/gurt';
import { AggregateFlag, type AggregateOptions, type VosContainer } from '@daos/vos';
import { vosChangesBackfill, vosNeedsAggregation, vosTracksChanges } from '@daos/vos/internal';

import { untilAborted } from '../background.js';
import type { AggregatorHost, ContHistory } from './host.js';
import type { Pace, Pass } from './pass.js';
import type { SpacePressure } from './pressure.js';
import type { Progress } from './progress.js';
import { aggregationSteps } from './ranges.js';
import { FAILURE_REST_MS } from './rests.js';
import { stripeOf } from './stripe_of.js';

const log = getLogger('cont');

/** What a pass does to its container. */
export class PassWork {
  /** Deletions of snapshots that were followed up, by container. */
  private readonly followedUp = new Map<Uuid, Epoch>();
  /** Of erasure-coded arrays, by container. */
  private readonly cellRecords = new Map<Uuid, number>();
  private readonly scanTime: Duration;

  constructor(
    private readonly host: AggregatorHost,
    private readonly gap: Epoch,
    private readonly progress: Progress,
    private readonly pressure: SpacePressure,
    /** Called between slices. */
    private readonly pace: (pass: Pass) => Promise<Pace>,
  ) {
    const path = `pool/${host.vos.uuid}/vos_aggregation/epr_duration/tgt_${host.target}`;
    this.scanTime = telemetry.duration(path, { description: 'EPR scan duration' });
  }

  forget(container: Uuid): void {
    this.followedUp.delete(container);
    this.cellRecords.delete(container);
  }

  /** Completes the change log after an upgrade. */
  async backfill(uuid: Uuid, pass: Pass): Promise<'complete' | 'interrupted' | 'failed'> {
    const { signal } = pass;
    let container: VosContainer | undefined;
    try {
      const history = await this.asked(this.host.history(uuid), signal);
      container = this.host.vos.containerOpen(uuid);
      const isScanOwed = this.hasLostSnapshot(container, history);
      await vosChangesBackfill(container, history.snapshots, { isScanOwed, signal, yield: () => this.pace(pass) });
      if (!vosTracksChanges(container)) throw new DaosError('NOSPACE', 'the index is full; delete data, or grow the pool');
      return 'complete';
    } catch (error) {
      if (signal.aborted || isDaosError(error, 'NO_HDL', 'BUSY')) return 'interrupted';
      if (!isDaosError(error, 'NONEXIST')) log.warn(`cannot complete the change log of container ${uuid} yet: ${String(error)}`);
      return 'failed';
    } finally {
      container?.close();
    }
  }

  /** Fetches the snapshots, fixes the upper bound, has whole stripes encoded, and aggregates up to each snapshot and to the bound. */
  async aggregate(uuid: Uuid, pass: Pass): Promise<void> {
    const { signal } = pass;
    const wasNotified = this.progress.notified.delete(uuid);
    try {
      const history = await this.asked(this.host.history(uuid), signal);
      if (!this.cellRecords.has(uuid)) this.cellRecords.set(uuid, await this.asked(this.host.cellRecords(uuid), signal));
      if (history.isTransformed) this.progress.transformed.add(uuid);
      else {
        // one bound for both: a container that is aggregated beyond its last write is not looked at again
        const upper = this.upperBound(history);
        const isEncoded = await this.encode(uuid, upper, pass);
        const isAggregated = await this.steps(uuid, history, upper, pass);
        const isCompacted = await this.compact(uuid, history, upper, pass);
        if (isCompacted) this.progress.uncompacted.delete(uuid);
        else this.progress.uncompacted.add(uuid);
        // a pass beside a hold leaves the keys, and none covers a snapshot that was deleted meanwhile
        const passedTo = this.progress.isHeld || this.progress.notified.has(uuid) ? 0n : upper;
        if (!isAggregated && wasNotified) this.progress.notified.add(uuid);
        if (!isAggregated || !isEncoded || !isCompacted) {
          this.progress.resting.incomplete(uuid, passedTo);
          return;
        }
      }
      this.progress.resting.delete(uuid);
    } catch (error) {
      if (wasNotified && !isDaosError(error, 'NONEXIST')) this.progress.notified.add(uuid);
      this.failed(uuid, error, signal);
    }
  }

  /** False when stripes are left for later. Nobody encodes while data move: what was copied would lack a part of it. */
  private async encode(uuid: Uuid, upper: Epoch, pass: Pass): Promise<boolean> {
    const encoding = this.host.encoding?.();
    if (!encoding || this.progress.isHeld) return true;
    const container = this.host.vos.containerOpen(uuid);
    try {
      const isDone = await encoding.encode(container, upper, async () => {
        if ((await this.rest(pass)) === 'stop') throw new DaosError('OP_CANCELED', 'nothing is encoded any more');
      });
      if (isDone) this.progress.unencoded.delete(uuid);
      else this.progress.unencoded.add(uuid);
      return isDone;
    } finally {
      container.close();
    }
  }

  /** What the leader answers. */
  private asked<T>(answer: Promise<T>, signal: AbortSignal): Promise<T> {
    return this.host.turns.whileAsleep(untilAborted(answer, signal));
  }

  /** False when something was left for later. */
  private async steps(uuid: Uuid, history: ContHistory, upper: Epoch, pass: Pass): Promise<boolean> {
    const container = this.host.vos.containerOpen(uuid);
    try {
      if (this.progress.isHeld) return await this.newerValues(container, history, upper, pass);
      const { snapshots, snapshotDeleted } = history;
      const { hae } = container.query();
      const isFullScan = this.hasLostSnapshot(container, history);
      const hasWork = vosTracksChanges(container) ? (range: EpochRange) => vosNeedsAggregation(container, range) : undefined;
      const kept = history.mayBeUndone ? AggregateFlag.KEEP_CHANGES : 0;
      for (const { range, flags } of aggregationSteps({ hae, snapshots, upper, isFullScan, hasWork })) {
        const isComplete = await this.step(container, range, { flags: flags | kept, ...this.slicesOf(pass) });
        // what is left must stay above the aggregated epoch, so nothing above may raise that
        if (!isComplete) return false;
      }
      if (isFullScan && upper > 0n) this.followedUp.set(uuid, snapshotDeleted);
      return true;
    } finally {
      container.close();
    }
  }

  /** Does the deferred rewrites if space is short. False when some are left for later. */
  private async compact(uuid: Uuid, { snapshots }: ContHistory, upper: Epoch, pass: Pass): Promise<boolean> {
    const { vos } = this.host;
    if (!this.pressure.isShort || this.progress.isHeld || !vos.containersToCompact().includes(uuid)) return true;
    const container = vos.containerOpen(uuid);
    try {
      // with a slower clock than the last pass had, it would miss some
      if (upper < container.query().hae) return false;
      const steps = aggregationSteps({ hae: 0n, snapshots, upper, isFullScan: false });
      for (const [index, { range }] of steps.entries()) {
        const options = { valuesOnly: { since: range.lo - 1n }, compacts: { isLast: index === steps.length - 1 } };
        if (!(await this.step(container, range, { ...options, ...this.slicesOf(pass) }))) return false;
      }
      return true;
    } finally {
      container.close();
    }
  }

  private hasLostSnapshot(container: VosContainer, { snapshotDeleted }: ContHistory): boolean {
    // an earlier run of the engine that was through with it has left a later epoch as aggregated
    return snapshotDeleted > container.query().hae && snapshotDeleted > (this.followedUp.get(container.uuid) ?? 0n);
  }

  /** What may be done beside a hold. False when something was left for later. */
  private async newerValues(container: VosContainer, history: ContHistory, upper: Epoch, pass: Pass): Promise<boolean> {
    const { uuid } = container;
    const since = this.progress.valuesDone(uuid);
    const steps = aggregationSteps({
      hae: since,
      snapshots: history.snapshots,
      upper,
      isFullScan: false,
      after: this.progress.holds.epoch,
    });
    for (const { range, flags } of steps) {
      const options = { flags, ...this.slicesOf(pass), valuesOnly: { since } };
      if (!(await this.step(container, range, options))) return false;
    }
    if (!pass.signal.aborted && upper > since) this.progress.valuesTo.set(uuid, upper);
    return true;
  }

  private async step(container: VosContainer, range: { lo: Epoch; hi: Epoch }, options: AggregateOptions): Promise<boolean> {
    const startMs = performance.now();
    try {
      const cellRecords = this.cellRecords.get(container.uuid) ?? 0;
      const defersRewrites = !options.compacts && !this.pressure.isShort;
      return await container.aggregate(range, { ...options, defersRewrites, stripeOf: (oid) => stripeOf(oid, cellRecords) });
    } catch (error) {
      if (!isDaosError(error, 'CSUM')) throw error;
      log.error(`container ${container.uuid}: ${error.message}`);
      return container.query().hae >= range.hi;
    } finally {
      this.scanTime.addMs(performance.now() - startMs);
    }
  }

  /** No snapshot that is made from now on lies below it. */
  private upperBound({ now }: ContHistory): Epoch {
    const own = this.host.now();
    const upper = (own < now ? own : now) - this.gap;
    return upper > 0n ? upper : 0n;
  }

  private slicesOf(pass: Pass): AggregateOptions {
    return { signal: pass.signal, yield: () => this.rest(pass) };
  }

  private async rest(pass: Pass): Promise<Pace> {
    return this.host.reclaim() === 'disabled' ? 'stop' : this.pace(pass);
  }

  /** What ends by itself is tried in the next round, everything else after a rest. */
  private failed(uuid: Uuid, error: unknown, signal: AbortSignal): void {
    if (signal.aborted || isDaosError(error, 'OP_CANCELED', 'NO_HDL', 'BUSY')) return;
    this.progress.resting.failed(uuid);
    // its destruction is under way, on its own or until somebody repeats it
    if (isDaosError(error, 'NONEXIST')) return;
    if (isDaosError(error, 'CSUM', 'DATA_LOSS')) this.host.alarm?.(uuid, `aggregation: ${error.detail}`);
    log.warn(`aggregation of container ${uuid} is suspended for ${FAILURE_REST_MS / 1000} s: ${String(error)}`);
  }
}
