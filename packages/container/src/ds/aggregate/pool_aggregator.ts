import { DaosError, hlcToMs, isDaosError, type Epoch, type EpochRange, type Uuid } from '@daos/common';
import type { SchedRequest } from '@daos/engine';
import { getLogger, telemetry, type Duration } from '@daos/gurt';
import { clientTiers, type ReclaimMode } from '@daos/pool/ds';
import {
  AggregateFlag,
  type AggregateOptions,
  type VosContainer,
  type VosContainerChange,
  type VosPool,
  type VosPoolInfo,
  type VosTier,
} from '@daos/vos';
import { vosChangesBackfill, vosNeedsAggregation, vosTracksChanges } from '@daos/vos/internal';

import { untilAborted } from '../background.js';
import type { StripeEncoding } from './encoding.js';
import { GrowthWatch } from './growth_watch.js';
import { AggregationHolds, type AggregationHold } from './holds.js';
import { Pass } from './pass.js';
import { aggregationSteps } from './ranges.js';
import { FAILURE_REST_MS, Rests } from './rests.js';
import { stripeOf } from './stripe_of.js';

/** What the container's service says before a container is aggregated. */
export interface ContHistory {
  /** The leader's clock at that moment: every snapshot that is made later has a later epoch. */
  readonly now: Epoch;
  /** Ascending. */
  readonly snapshots: readonly Epoch[];
  /** When a snapshot was deleted last; 0: never. */
  readonly snapshotDeleted: Epoch;
  /** Deduplicated, compressed or encrypted: stays as it is. */
  readonly isTransformed: boolean;
  /** DAOS hash type; 0: values have no checksums, or the scrubber is to leave them alone. */
  readonly checksumType: number;
  /** Of the leader's pool map. */
  readonly mapVersion?: number;
  /** A rewrite is under way. */
  readonly mayBeUndone?: boolean;
}

/** What aggregation needs of its target. */
export interface AggregatorHost {
  readonly target: number;
  readonly vos: Pick<
    VosPool,
    'uuid' | 'containersChanged' | 'containersToBackfill' | 'containerOpen' | 'query' | 'supersededEpoch' | 'hastenRelease'
  >;
  reclaim(): ReclaimMode;
  /** No client I/O keeps this target busy. */
  isIdle(): boolean;
  now(): Epoch;
  /** It is being destroyed. */
  isDeparting(container: Uuid): boolean;
  /** Asks the leader. DER_NONEXIST when the container is not known any more. */
  history(container: Uuid): Promise<ContHistory>;
  /** Records in a cell of erasure-coded arrays: fixed when the container is made. DER_NONEXIST as of `history`. */
  cellRecords(container: Uuid): Promise<number>;
  /** Tells the administrator that stored data is damaged, or contradicts itself. */
  alarm?(container: Uuid, message: string): void;
  /** Undefined where nobody encodes anything. */
  encoding?(): StripeEncoding | undefined;
  /** Takes turns with everything else on the target. */
  readonly turns: AggregatorTurns;
}

/** What aggregation needs of its request handle: see `SchedRequest`. */
export type AggregatorTurns = Pick<SchedRequest, 'yield' | 'sleep' | 'wakeup' | 'abort' | 'whileAsleep' | 'end'>;

export interface AggregatorTiming {
  /** Age, as a span of epochs, below which nothing is touched. */
  readonly gap: Epoch;
  readonly roundMs: number;
  readonly pressureRoundMs: number;
  /** Rests between slices beside client I/O. */
  readonly lazyRestMs: number;
  readonly busyRestMs: number;
}

export const AGGREGATOR_TIMING: Omit<AggregatorTiming, 'gap'> = {
  roundMs: 2000,
  pressureRoundMs: 200,
  lazyRestMs: 1000,
  busyRestMs: 50,
};

/** Below this share of free space in a tier, space is short. */
const PRESSURE_SHARE = 0.2;
/**
 * Once it was, it is until there is so much, or nothing is left to remove. A rebuild that finds no room gives back what it has copied and tries again: without the history that
 * clients have left meanwhile, or it would never end.
 */
const RELIEF_SHARE = 0.6;
/** Between slices of a container that its history slows or bloats. Without a rest, each request of its clients would wait for a slice. */
export const SLOWED_REST_MS = 4;
/** How long a look at the space is good for: it is asked between all slices. */
const SPACE_LOOK_MS = 100;
/** Space counts as short for this long after a writer was told to wait for it: longer than a client pauses between attempts. */
const WANTED_MS = 5000;

/** Passes under way at a time: each may hold a merge window and its visited keys in memory. */
const PASSES_MAX = 8;

const TIERS: readonly VosTier[] = ['scm', 'nvme'];

const log = getLogger('cont');

/**
 * Aggregates the containers of one pool on one target, round after round, until it is stopped.
 *
 * One round: may it run (property `reclaim`; idle in lazy mode, unless space is short or history is costly) → containers that were written to
 * since they were aggregated, or that lost a snapshot → for each: ask the leader for its snapshots, then take the upper
 * bound, then have whole stripes encoded, then aggregate up to each snapshot and up to the bound. A container is looked at once
 * per gap, more often when space is short. Containers take turns, so a long pass delays no other.
 *
 * After an upgrade, a container's first pass completes its change log. That depends neither on `reclaim` nor on an idle target.
 */
export class PoolAggregator {
  private readonly stopped = new AbortController();
  private running: Promise<void> | undefined;
  private readonly passes = new Map<Uuid, Pass>();
  /** Containers that lost a snapshot since they were looked at. */
  private readonly notified = new Set<Uuid>();
  /** Deletions of snapshots that were followed up, by container. */
  private readonly followedUp = new Map<Uuid, Epoch>();
  private readonly transformed = new Set<Uuid>();
  /** Of erasure-coded arrays, by container. */
  private readonly cellRecords = new Map<Uuid, number>();
  private readonly resting = new Rests();
  private readonly scanTime: Duration;
  private readonly holds = new AggregationHolds();
  /** Beside a hold: up to where values were aggregated, by container. */
  private readonly valuesTo = new Map<Uuid, Epoch>();
  /** Containers with stripes that had to wait. */
  private readonly unencoded = new Set<Uuid>();
  /** Containers whose change log is incomplete. The first round lists them: later ones are complete from the start. */
  private unlogged: Set<Uuid> | undefined;
  private readonly backfillRests = new Rests();
  private readonly growth = new GrowthWatch();
  private lookedAtMs = -Infinity;
  private wasShort = false;
  /** It sleeps longer than a round, because it has nothing to do. */
  private isDormant = false;
  private wantedUntilMs = -Infinity;

  constructor(
    private readonly host: AggregatorHost,
    private readonly timing: AggregatorTiming,
  ) {
    const path = `pool/${host.vos.uuid}/vos_aggregation/epr_duration/tgt_${host.target}`;
    this.scanTime = telemetry.duration(path, { description: 'EPR scan duration' });
  }

  start(): void {
    this.running ??= this.loop();
  }

  /** Resolves when nothing of the pool is open here any more. */
  async stop(): Promise<void> {
    this.stopped.abort();
    this.host.turns.abort();
    await Promise.all([this.stopPasses([...this.passes.values()]), this.running]);
    this.host.turns.end();
  }

  /** A snapshot of the container was deleted. */
  snapshotDeleted(container: Uuid): void {
    this.notified.add(container);
    this.resting.forgetPass(container);
    if (this.isDormant) this.host.turns.wakeup();
  }

  /** For a writer that found a tier full: true when space is about to be freed there. Aggregation then runs as under space pressure. */
  reclaimFor(tier: VosTier): boolean {
    return this.host.vos.hastenRelease(tier) || this.hasten(tier, () => true);
  }

  /** The same for a writer that waits for the old versions of its own container. */
  reclaimOf(container: Uuid): boolean {
    return TIERS.some((tier) => this.hasten(tier, (uuid) => uuid === container));
  }

  /** Up to which epoch a container's overwritten values are gone, but for those in snapshots. */
  reclaimedTo(container: Uuid): Epoch {
    const hae = this.host.vos.containersChanged().find(({ uuid }) => uuid === container)?.hae ?? this.host.now();
    return [this.valuesDone(container), this.resting.passedTo(container)].reduce((a, b) => (a > b ? a : b), hae);
  }

  private hasten(tier: VosTier, isMeant: (container: Uuid) => boolean): boolean {
    if (this.host.reclaim() === 'disabled' || !this.hasReclaimable(tier, isMeant)) return false;
    if (!this.isShort()) this.host.turns.wakeup();
    this.wantedUntilMs = performance.now() + WANTED_MS;
    return true;
  }

  private hasReclaimable(tier: VosTier, isMeant: (container: Uuid) => boolean): boolean {
    const { vos } = this.host;
    // a hold on everything lasts only until a rebuild has chosen its epoch
    const isHeld = this.holds.epoch > 0n && !this.holds.isAll;
    const canRun = (uuid: Uuid): boolean => isMeant(uuid) && !this.transformed.has(uuid) && !this.resting.hasFailed(uuid);
    const isJoining = [...this.passes].some(([uuid, { lostSnapshot }]) => lostSnapshot && isMeant(uuid));
    if (!isHeld && (isJoining || [...this.notified].some((uuid) => canRun(uuid) && this.awaitsFullScan(uuid)))) return true;
    return vos.containersChanged().some(({ uuid, hae }) => {
      const superseded = vos.supersededEpoch(uuid, tier);
      return canRun(uuid) && superseded > (isHeld ? this.valuesDone(uuid) : hae) && superseded > this.resting.passedTo(uuid);
    });
  }

  /** It has lost a snapshot, and no pass has looked at it since. */
  private awaitsFullScan(container: Uuid): boolean {
    return this.notified.has(container) && this.resting.passedTo(container) === 0n;
  }

  /** The container is about to be destroyed: lets go of it. */
  async leave(container: Uuid): Promise<void> {
    for (const known of [this.notified, this.followedUp, this.transformed, this.resting, this.valuesTo, this.cellRecords, this.unencoded])
      known.delete(container);
    await this.interrupt(container);
    this.unlogged?.delete(container);
    this.backfillRests.delete(container);
    this.host.encoding?.()?.leave(container);
  }

  /** Ends the container's pass. The next one asks the leader again. */
  async interrupt(container: Uuid): Promise<void> {
    const pass = this.passes.get(container);
    if (pass) await this.stopPasses([pass]);
  }

  /** Resolves when nothing is aggregated any more. */
  async hold(): Promise<AggregationHold> {
    const hold = this.holds.add(() => this.valuesTo.clear());
    await this.stopPasses([...this.passes.values()]);
    return hold;
  }

  private async stopPasses(passes: readonly Pass[]): Promise<void> {
    const ended = passes.map((pass) => pass.stop());
    this.host.turns.wakeup();
    await Promise.all(ended);
  }

  private async loop(): Promise<void> {
    const { signal } = this.stopped;
    const { turns } = this.host;
    while (!signal.aborted) {
      try {
        await this.round();
        await this.pause();
      } catch (error) {
        if (!signal.aborted) log.error(`aggregation of pool ${this.host.vos.uuid} failed: ${String(error)}`);
        await turns.sleep(this.timing.roundMs);
      }
    }
  }

  /** What is written from now on cannot be aggregated within the gap, so without work it sleeps for half of that. */
  private async pause(): Promise<void> {
    const { vos, turns } = this.host;
    const { gap, roundMs, pressureRoundMs } = this.timing;
    if (this.isShort()) return turns.sleep(pressureRoundMs);
    const pending = this.notified.size + this.unencoded.size + this.resting.size + vos.containersChanged().length;
    this.isDormant = pending === 0 && !this.unlogged?.size;
    await turns.sleep(this.isDormant ? Math.max(roundMs, hlcToMs(gap) / 2) : roundMs);
    this.isDormant = false;
  }

  /** One round, until no pass is under way; for tests also from outside. */
  async round(): Promise<void> {
    await this.startPasses();
    let lookedAtMs = performance.now();
    while (this.passes.size > 0) {
      await this.continuePasses();
      if (this.passes.size === 0 || performance.now() - lookedAtMs < this.roundMs()) continue;
      await this.startPasses();
      lookedAtMs = performance.now();
    }
  }

  private roundMs(): number {
    return this.isShort() ? this.timing.pressureRoundMs : this.timing.roundMs;
  }

  /** Gives each container that is due its first turn. */
  private async startPasses(): Promise<void> {
    const unlogged = (this.unlogged ??= new Set(this.host.vos.containersToBackfill()));
    if (unlogged.size > 0) await this.startBackfills(unlogged);
    if (this.host.reclaim() === 'disabled') return;
    const bloated = this.bloated();
    const slowed = new Set([...this.slowed(), ...bloated, ...unlogged]);
    for (const [uuid, pass] of this.passes) pass.isSlowed ||= slowed.has(uuid);
    const waits = this.waitsForIdle();
    if (waits && slowed.size === 0) return;
    const due = this.due(slowed);
    // all history is gone that may go: what is used now is in use
    if (due.size + this.passes.size === 0 && this.holds.epoch === 0n) this.wasShort = false;
    for (const uuid of due) {
      if (this.passes.has(uuid) || (waits && !slowed.has(uuid))) continue;
      while (this.passes.size >= PASSES_MAX) await this.continuePasses();
      if (this.stopped.signal.aborted || this.holds.isAll) return;
      if (!this.host.isDeparting(uuid)) await this.newPass(uuid, slowed.has(uuid), (pass) => this.aggregate(uuid, pass)).turn();
    }
    if ([...bloated].some((container) => due.has(container))) this.growth.aggregated(this.host.vos.query());
  }

  private async startBackfills(unlogged: ReadonlySet<Uuid>): Promise<void> {
    for (const uuid of unlogged) {
      // Half of the passes are left to aggregation, and passes that wait for an idle target do not count.
      const urgent = [...this.passes.values()].filter(({ isSlowed }) => isSlowed);
      if (urgent.length >= PASSES_MAX / 2 || this.stopped.signal.aborted || this.holds.isAll) return;
      if (this.passes.has(uuid) || this.host.isDeparting(uuid) || this.backfillRests.isResting(uuid, false)) continue;
      await this.newPass(uuid, true, (pass) => this.backfill(uuid, pass)).turn();
    }
  }

  /** After a failure, or with a full index, aggregation gets its turn before the next attempt. */
  private async backfill(uuid: Uuid, pass: Pass): Promise<void> {
    const { signal } = pass;
    let container: VosContainer | undefined;
    try {
      const history = await this.asked(this.host.history(uuid), signal);
      container = this.host.vos.containerOpen(uuid);
      const isScanOwed = this.hasLostSnapshot(container, history);
      await vosChangesBackfill(container, history.snapshots, { isScanOwed, signal, yield: () => this.pace(pass) });
      if (!vosTracksChanges(container)) throw new DaosError('NOSPACE', 'the index is full; delete data, or grow the pool');
      this.unlogged?.delete(uuid);
      this.backfillRests.delete(uuid);
    } catch (error) {
      if (signal.aborted || isDaosError(error, 'NO_HDL', 'BUSY')) return;
      this.backfillRests.incomplete(uuid, 0n);
      if (!isDaosError(error, 'NONEXIST')) log.warn(`cannot complete the change log of container ${uuid} yet: ${String(error)}`);
    } finally {
      container?.close();
    }
  }

  /** Gives each pass a turn. Those that would spend it waiting for an idle target do not delay the others. */
  private async continuePasses(): Promise<void> {
    const all = [...this.passes.values()];
    const urgent = this.waitsForIdle() ? all.filter(({ isSlowed }) => isSlowed) : [];
    for (const pass of urgent.length > 0 ? urgent : all) await pass.turn();
  }

  private waitsForIdle(): boolean {
    return this.host.reclaim() === 'lazy' && !this.isShort() && !this.host.isIdle();
  }

  /** Containers with overwritten or punched data, once the shard has grown. */
  private bloated(): Set<Uuid> {
    const { vos } = this.host;
    const changes = this.growth.hasGrown(vos.query()) && this.holds.epoch === 0n ? vos.containersChanged() : [];
    const hasSuperseded = ({ uuid, hae }: VosContainerChange): boolean => TIERS.some((tier) => vos.supersededEpoch(uuid, tier) > hae);
    return new Set(changes.filter(hasSuperseded).map(({ uuid }) => uuid));
  }

  /** To give way to their clients would cost those more than it saves. Beside a hold the keys stay that are in their way. */
  private slowed(): Set<Uuid> {
    const changes = this.holds.epoch > 0n ? [] : this.host.vos.containersChanged();
    return new Set(changes.filter(({ isSlowed }) => isSlowed).map(({ uuid }) => uuid));
  }

  private due(slowed: ReadonlySet<Uuid>): Set<Uuid> {
    // what a deleted snapshot kept apart is older than a hold
    const unfinished = [...this.notified, ...this.unencoded];
    const due = new Set(this.holds.epoch > 0n ? [] : [...unfinished, ...(this.host.encoding?.()?.due() ?? [])]);
    for (const change of this.host.vos.containersChanged()) if (this.isDue(change, slowed.has(change.uuid))) due.add(change.uuid);
    const isWanted = performance.now() < this.wantedUntilMs;
    for (const uuid of due) {
      if (this.host.isDeparting(uuid) || this.transformed.has(uuid) || this.resting.isResting(uuid, isWanted)) due.delete(uuid);
    }
    return due;
  }

  private isDue({ uuid, hae, lastWrite }: VosContainerChange, isSlowed: boolean): boolean {
    const { gap } = this.timing;
    const upper = this.host.now() - gap;
    const done = this.holds.epoch > 0n ? this.valuesDone(uuid) : hae;
    if (lastWrite <= done) return false;
    return this.isShort() || isSlowed ? done < upper - gap / 16n : done <= upper - gap;
  }

  private valuesDone(container: Uuid): Epoch {
    const done = this.valuesTo.get(container) ?? 0n;
    return done > this.holds.epoch ? done : this.holds.epoch;
  }

  private newPass(uuid: Uuid, isSlowed: boolean, run: (pass: Pass) => Promise<void>): Pass {
    const pass = new Pass(this.awaitsFullScan(uuid), (own) => run(own).finally(() => this.passes.delete(uuid)));
    pass.isSlowed = isSlowed;
    this.passes.set(uuid, pass);
    return pass;
  }

  private async aggregate(uuid: Uuid, pass: Pass): Promise<void> {
    const { signal } = pass;
    const wasNotified = this.notified.delete(uuid);
    try {
      const history = await this.asked(this.host.history(uuid), signal);
      if (!this.cellRecords.has(uuid)) this.cellRecords.set(uuid, await this.asked(this.host.cellRecords(uuid), signal));
      if (history.isTransformed) this.transformed.add(uuid);
      else {
        // one bound for both: a container that is aggregated beyond its last write is not looked at again
        const upper = this.upperBound(history);
        const isEncoded = await this.encode(uuid, upper, pass);
        const isAggregated = await this.steps(uuid, history, upper, pass);
        // a pass beside a hold leaves the keys, and none covers a snapshot that was deleted meanwhile
        const passedTo = this.holds.epoch > 0n || this.notified.has(uuid) ? 0n : upper;
        if (!isAggregated && wasNotified) this.notified.add(uuid);
        if (!isAggregated || !isEncoded) {
          this.resting.incomplete(uuid, passedTo);
          return;
        }
      }
      this.resting.delete(uuid);
    } catch (error) {
      if (wasNotified && !isDaosError(error, 'NONEXIST')) this.notified.add(uuid);
      this.failed(uuid, error, signal);
    }
  }

  /** False when stripes are left for later. Nobody encodes while data move: what was copied would lack a part of it. */
  private async encode(uuid: Uuid, upper: Epoch, pass: Pass): Promise<boolean> {
    const encoding = this.host.encoding?.();
    if (!encoding || this.holds.epoch > 0n) return true;
    const container = this.host.vos.containerOpen(uuid);
    try {
      const isDone = await encoding.encode(container, upper, async () => {
        if ((await this.rest(pass)) === 'stop') throw new DaosError('OP_CANCELED', 'nothing is encoded any more');
      });
      if (isDone) this.unencoded.delete(uuid);
      else this.unencoded.add(uuid);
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
      if (this.holds.epoch > 0n) return await this.newerValues(container, history, upper, pass);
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

  private hasLostSnapshot(container: VosContainer, { snapshotDeleted }: ContHistory): boolean {
    // an earlier run of the engine that was through with it has left a later epoch as aggregated
    return snapshotDeleted > container.query().hae && snapshotDeleted > (this.followedUp.get(container.uuid) ?? 0n);
  }

  /** What may be done beside a hold. False when something was left for later. */
  private async newerValues(container: VosContainer, history: ContHistory, upper: Epoch, pass: Pass): Promise<boolean> {
    const { uuid } = container;
    const since = this.valuesDone(uuid);
    const steps = aggregationSteps({ hae: since, snapshots: history.snapshots, upper, isFullScan: false, after: this.holds.epoch });
    for (const { range, flags } of steps) {
      const options = { flags, ...this.slicesOf(pass), valuesOnly: { since } };
      if (!(await this.step(container, range, options))) return false;
    }
    if (!pass.signal.aborted && upper > since) this.valuesTo.set(uuid, upper);
    return true;
  }

  private async step(container: VosContainer, range: { lo: Epoch; hi: Epoch }, options: AggregateOptions): Promise<boolean> {
    const startMs = performance.now();
    try {
      const cellRecords = this.cellRecords.get(container.uuid) ?? 0;
      return await container.aggregate(range, { ...options, stripeOf: (oid) => stripeOf(oid, cellRecords) });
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
    const upper = (own < now ? own : now) - this.timing.gap;
    return upper > 0n ? upper : 0n;
  }

  private slicesOf(pass: Pass): AggregateOptions {
    return { signal: pass.signal, yield: () => this.rest(pass) };
  }

  private async rest(pass: Pass): Promise<'tight' | 'slack' | 'stop'> {
    return this.host.reclaim() === 'disabled' ? 'stop' : this.pace(pass);
  }

  private async pace(pass: Pass): Promise<'tight' | 'slack' | 'stop'> {
    await pass.makeWay();
    const reclaim = this.host.reclaim();
    const { turns } = this.host;
    if (pass.signal.aborted) return 'stop';
    if (this.isShort() || this.host.isIdle()) {
      await turns.yield();
      return 'tight';
    }
    if (pass.isSlowed) {
      await turns.sleep(SLOWED_REST_MS);
      return 'tight';
    }
    await turns.sleep(reclaim === 'lazy' ? this.timing.lazyRestMs : this.timing.busyRestMs);
    return 'slack';
  }

  private isShort(): boolean {
    const now = performance.now();
    if (now - this.lookedAtMs >= SPACE_LOOK_MS) {
      this.lookedAtMs = now;
      this.wasShort = isShortOfSpace(this.host.vos.query(), this.wasShort ? RELIEF_SHARE : PRESSURE_SHARE);
    }
    return this.wasShort || now < this.wantedUntilMs;
  }

  /** What ends by itself is tried in the next round, everything else after a rest. */
  private failed(uuid: Uuid, error: unknown, signal: AbortSignal): void {
    if (signal.aborted || isDaosError(error, 'OP_CANCELED', 'NO_HDL', 'BUSY')) return;
    this.resting.failed(uuid);
    // its destruction is under way, on its own or until somebody repeats it
    if (isDaosError(error, 'NONEXIST')) return;
    if (isDaosError(error, 'CSUM', 'DATA_LOSS')) this.host.alarm?.(uuid, `aggregation: ${error.detail}`);
    log.warn(`aggregation of container ${uuid} is suspended for ${FAILURE_REST_MS / 1000} s: ${String(error)}`);
  }
}

function isShortOfSpace(info: VosPoolInfo, share: number): boolean {
  return clientTiers(info).some(({ totalBytes, freeBytes }) => freeBytes < totalBytes * share);
}
