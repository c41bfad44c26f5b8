import { hlcToMs, type Epoch, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import type { VosTier } from '@daos/vos';

import type { AggregationHold } from './holds.js';
import type { AggregatorHost, AggregatorTiming } from './host.js';
import { Pass, type Pace } from './pass.js';
import { PassWork } from './pass_work.js';
import { SpacePressure } from './pressure.js';
import { Progress } from './progress.js';
import { Rests } from './rests.js';
import { Schedule } from './schedule.js';

export const AGGREGATOR_TIMING: Omit<AggregatorTiming, 'gap'> = {
  roundMs: 2000,
  pressureRoundMs: 200,
  lazyRestMs: 1000,
};

/** Passes under way at a time: each may hold a merge window and its visited keys in memory. */
const PASSES_MAX = 8;

const TIERS: readonly VosTier[] = ['scm', 'nvme'];

const log = getLogger('cont');

/**
 * Aggregates the containers of one pool on one target, round after round, until it is stopped.
 *
 * A round starts a `Pass` for each container that `Schedule` finds due, if the property `reclaim` permits it. Passes take turns, so a long
 * one delays no other, and beside clients they keep to the target's budget (`SchedRequest.pace`).
 *
 * After an upgrade, a container's first pass completes its change log. That depends neither on `reclaim` nor on an idle target.
 */
export class PoolAggregator {
  private readonly stopped = new AbortController();
  private running: Promise<void> | undefined;
  private readonly passes = new Map<Uuid, Pass>();
  private readonly progress = new Progress();
  private readonly pressure: SpacePressure;
  private readonly schedule: Schedule;
  private readonly work: PassWork;
  /** Containers whose change log is incomplete. The first round lists them: later ones are complete from the start. */
  private unlogged: Set<Uuid> | undefined;
  private readonly backfillRests = new Rests();
  /** It sleeps longer than a round, because it has nothing to do. */
  private isDormant = false;

  constructor(
    private readonly host: AggregatorHost,
    private readonly timing: AggregatorTiming,
  ) {
    this.pressure = new SpacePressure(host.vos);
    this.schedule = new Schedule(host, timing.gap, this.progress, this.pressure);
    this.work = new PassWork(host, timing.gap, this.progress, this.pressure, (pass) => this.pace(pass));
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
    this.progress.notified.add(container);
    this.progress.resting.forgetPass(container);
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
    return this.progress.reclaimedTo(container, hae);
  }

  private hasten(tier: VosTier, isMeant: (container: Uuid) => boolean): boolean {
    const joining = [...this.passes].filter(([, { lostSnapshot }]) => lostSnapshot).map(([uuid]) => uuid);
    if (this.host.reclaim() === 'disabled' || !this.schedule.freeing(tier, joining).some(isMeant)) return false;
    if (this.isDormant || !this.pressure.isShort) this.host.turns.wakeup();
    this.pressure.writerWaits();
    return true;
  }

  /** The container is about to be destroyed: lets go of it. */
  async leave(container: Uuid): Promise<void> {
    this.progress.forget(container);
    this.work.forget(container);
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
    const hold = this.progress.holds.add(() => this.progress.valuesTo.clear());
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
    const { turns } = this.host;
    const { gap, roundMs, pressureRoundMs } = this.timing;
    if (this.pressure.isShort) return turns.sleep(pressureRoundMs);
    this.isDormant = this.schedule.isEmpty && !this.unlogged?.size;
    await turns.sleep(this.isDormant ? Math.max(roundMs, hlcToMs(gap) / 2) : roundMs);
    this.isDormant = false;
  }

  /** One round, until no pass is under way; for tests also from outside. */
  async round(): Promise<void> {
    this.schedule.beginRound();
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
    return this.pressure.isShort ? this.timing.pressureRoundMs : this.timing.roundMs;
  }

  /** Gives each container that is due its first turn. */
  private async startPasses(): Promise<void> {
    const unlogged = (this.unlogged ??= new Set(this.host.vos.containersToBackfill()));
    if (unlogged.size > 0) await this.startBackfills(unlogged);
    if (this.host.reclaim() === 'disabled') return;
    const urgent = new Set([...this.schedule.urgent(), ...unlogged]);
    for (const [uuid, pass] of this.passes) pass.isUrgent ||= urgent.has(uuid);
    const waits = this.waitsForIdle();
    if (waits && urgent.size === 0) return;
    const due = this.schedule.due(urgent);
    if (due.length + this.passes.size === 0 && !this.progress.isHeld) this.pressure.exhausted();
    for (const uuid of due) {
      if (this.passes.has(uuid) || (waits && !urgent.has(uuid))) continue;
      while (this.passes.size >= PASSES_MAX) await this.continuePasses();
      if (this.stopped.signal.aborted || this.progress.holds.isAll) return;
      if (!this.host.isDeparting(uuid)) await this.newPass(uuid, urgent.has(uuid), (pass) => this.work.aggregate(uuid, pass)).turn();
      // it may have ended within its first slice, and so without a rest
      if (!this.passes.has(uuid)) await this.awaitShare();
    }
  }

  private async startBackfills(unlogged: ReadonlySet<Uuid>): Promise<void> {
    for (const uuid of unlogged) {
      // Half of the passes are left to aggregation, and passes that wait for an idle target do not count.
      const urgent = [...this.passes.values()].filter(({ isUrgent }) => isUrgent);
      if (urgent.length >= PASSES_MAX / 2 || this.stopped.signal.aborted || this.progress.holds.isAll) return;
      if (this.passes.has(uuid) || this.host.isDeparting(uuid) || this.backfillRests.isResting(uuid, false)) continue;
      await this.newPass(uuid, true, (pass) => this.backfill(uuid, pass)).turn();
    }
  }

  /** After a failure, or with a full index, aggregation gets its turn before the next attempt. */
  private async backfill(uuid: Uuid, pass: Pass): Promise<void> {
    const outcome = await this.work.backfill(uuid, pass);
    if (outcome === 'failed') this.backfillRests.incomplete(uuid, 0n);
    if (outcome !== 'complete') return;
    this.unlogged?.delete(uuid);
    this.backfillRests.delete(uuid);
  }

  /** Gives each pass a turn. Those that would spend it waiting for an idle target do not delay the others. */
  private async continuePasses(): Promise<void> {
    const all = [...this.passes.values()];
    const urgent = this.waitsForIdle() ? all.filter(({ isUrgent }) => isUrgent) : [];
    for (const pass of urgent.length > 0 ? urgent : all) await pass.turn();
  }

  private waitsForIdle(): boolean {
    return this.host.reclaim() === 'lazy' && !this.pressure.isShort && !this.host.isIdle();
  }

  private newPass(uuid: Uuid, isUrgent: boolean, run: (pass: Pass) => Promise<void>): Pass {
    const pass = new Pass(this.progress.awaitsFullScan(uuid), (own) => run(own).finally(() => this.passes.delete(uuid)));
    pass.isUrgent = isUrgent;
    this.passes.set(uuid, pass);
    return pass;
  }

  private async pace(pass: Pass): Promise<Pace> {
    await pass.makeWay();
    if (pass.signal.aborted) return 'stop';
    if (!pass.isUrgent && this.waitsForIdle()) {
      await this.host.turns.sleep(this.timing.lazyRestMs);
      return 'slack';
    }
    await this.awaitShare();
    return 'tight';
  }

  private awaitShare(): Promise<void> {
    const { turns } = this.host;
    return this.pressure.isShort ? turns.yield() : turns.pace(this.schedule.lag());
  }
}
