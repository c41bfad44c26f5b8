import { UUID_NIL, isDaosError, pause } from '@daos/common';
import { isInService } from '@daos/common/internal';
import { untilAborted } from '@daos/container/internal';
import type { Xstream } from '@daos/engine';
import { errorMessage, getLogger, systemClock } from '@daos/gurt';
import { PoolRules } from '@daos/object/internal';
import type { DsPoolChild } from '@daos/pool/ds';
import { ScrubMode } from '@daos/vos';
import { ScrubStatistics, vosScrubStore, type VosScrubStore } from '@daos/vos/internal';

import { SCRUB_EXEMPT, type ScrubOrder, type ScrubProgress } from '../../../scrub_rpc.js';
import { Corruptions } from './corruptions.js';
import { newCursor, scrubStateDecode, scrubStateEncode, type Cursor, type ScrubState } from './cursor.js';
import { callLeader } from './leader_calls.js';
import { LocalShards } from './local_shards.js';
import { Pass, type PassHost, type PassRules } from './pass.js';
import { PoolVerifier, canceled } from './pool_verifier.js';
import { Schedule } from './schedule.js';
import { Suspects } from './suspects.js';
import { ScrubTelemetry } from './telemetry.js';

const CHECK_INTERVAL_MS = 1000;
/** After a scheduled pass has failed. */
const RETRY_INTERVAL_MS = 60_000;
/** A restart repeats the work of at most this long. */
const SAVE_INTERVAL_MS = 2000;
/** An order pauses when its leader has not asked for so long. */
const ORDER_EXPIRY_MS = 60_000;

const log = getLogger('csum');

/** The scrubber of one pool on one target. It runs one pass at a time: the leader's order, or else the scheduled one. */
export class PoolScrubber implements PassHost {
  readonly store: VosScrubStore;
  readonly local: LocalShards;
  readonly verifier: PoolVerifier;
  readonly suspects: Suspects;
  private readonly stopped = new AbortController();
  private readonly statistics = new ScrubStatistics();
  private readonly telemetry: ScrubTelemetry;
  private readonly corruptions: Corruptions;
  private readonly schedule: Schedule;
  private readonly state: ScrubState;
  /** Ends the pass or the rest under way. */
  private interrupted = new AbortController();
  private order: (ScrubOrder & { readonly untilMs: number }) | undefined;
  private savedMs = 0;
  private retryAtMs = 0;
  private running: Promise<void> | undefined;

  /** `isDisabled`: it makes only the passes that an administrator asks for. */
  constructor(
    readonly xs: Xstream,
    readonly child: DsPoolChild,
    private readonly isDisabled: boolean,
  ) {
    const { statistics, signal } = this;
    const rules = new PoolRules(xs, child.uuid);
    this.store = vosScrubStore(child.vos);
    this.state = this.load();
    this.telemetry = new ScrubTelemetry(child.uuid, statistics);
    this.corruptions = new Corruptions(xs, child, statistics, this.state.corrupt);
    this.local = new LocalShards({ xs, child, rules, corruptions: this.corruptions, statistics, signal });
    this.verifier = new PoolVerifier(xs, child.uuid, rules, this.local);
    this.suspects = new Suspects(this.verifier, signal);
    this.schedule = new Schedule({
      settings: () => (isDisabled ? { ...child.props.scrub, mode: ScrubMode.OFF } : child.props.scrub),
      hasClients: () => xs.sched.hasClients,
      lastPassWallMs: () => this.store.lastPass.load(),
      statistics,
    });
  }

  get signal(): AbortSignal {
    return this.stopped.signal;
  }

  start(): void {
    this.corruptions.reports.start();
    this.running = this.work();
  }

  /** Calls to the leader that are under way end by themselves, and no longer use the shard. */
  async stop(): Promise<void> {
    this.stopped.abort();
    this.interrupted.abort();
    void this.corruptions.reports.stop();
    await this.running;
    this.saveCorrupt();
    this.telemetry.remove();
  }

  /** Serves SCRUB_POLL. */
  poll(order: ScrubOrder | undefined): ScrubProgress {
    const { xs, state, corruptions } = this;
    const { device } = corruptions;
    const isOwn = order && (order.devices?.some((one) => one === UUID_NIL || (one === device && !this.isDisabled)) ?? true);
    if (this.order?.id !== (isOwn ? order.id : undefined)) this.interrupted.abort();
    this.order = isOwn ? { ...order, untilMs: performance.now() + ORDER_EXPIRY_MS } : undefined;
    if (isOwn && state.ordered?.id !== String(order.id)) state.ordered = { id: String(order.id), cursor: newCursor(), isDone: false };
    const { cursor: { objects, bytes, repaired, unverified } = newCursor(), isDone = true } = (isOwn && state.ordered) || {};
    const totalObjects = isDone ? objects : Math.max(objects, this.objectCount());
    // Errors that arrive after the end would start another scrub.
    const isReported = !isOwn || corruptions.reports.isIdle;
    return { target: xs.target, device, isDone: isDone && isReported, objects, totalObjects, bytes, repaired, unverified };
  }

  advanced(): void {
    this.telemetry.publish();
    if (performance.now() - this.savedMs >= SAVE_INTERVAL_MS) this.save();
    if (this.order && performance.now() > this.order.untilMs) this.poll(undefined);
  }

  private async work(): Promise<void> {
    while (!this.signal.aborted) {
      const { signal } = (this.interrupted = new AbortController());
      const { order, state } = this;
      try {
        this.look();
        if (order && state.ordered?.isDone === false) await this.runOrdered(order, state.ordered, signal);
        else if (performance.now() >= this.retryAtMs && this.schedule.isDue(state.scheduled !== undefined)) await this.runScheduled(signal);
      } catch (error) {
        if (!isDaosError(error, 'CANCELED') && !signal.aborted) {
          log.warn(`a scrubber pass over pool ${this.child.uuid} failed: ${errorMessage(error)}`);
          this.retryAtMs = performance.now() + RETRY_INTERVAL_MS;
        }
      }
      this.telemetry.publish();
      await pause(CHECK_INTERVAL_MS, signal);
    }
  }

  private async runOrdered({ devices }: ScrubOrder, ordered: NonNullable<ScrubState['ordered']>, signal: AbortSignal): Promise<void> {
    try {
      await this.runPass(ordered.cursor, { isUrgent: true, takesAll: devices !== undefined, exempt: [], signal });
    } catch (error) {
      if (signal.aborted || !isDaosError(error) || error.der === 'CANCELED') throw error;
      log.warn(`the scrub of pool ${this.child.uuid} has ended early on this target: ${error.message}`);
      ordered.cursor.unverified++;
    }
    ordered.isDone = true;
    this.save();
  }

  private async runScheduled(signal: AbortSignal): Promise<void> {
    const { xs, child, state, schedule, statistics } = this;
    const isEmpty = child.vos.containerList().length === 0;
    if (!isEmpty && !isInService((await this.verifier.rules.current()).map.targetOf(xs.engine.rank, xs.target))) return;
    const exempt = isEmpty ? [] : ((await untilAborted(callLeader(xs, child.uuid, SCRUB_EXEMPT, {}), signal))?.containers ?? undefined);
    // The previous release still leads the pool.
    if (!exempt) return void (this.retryAtMs = performance.now() + RETRY_INTERVAL_MS);
    const { cursor, startedWallMs } = (state.scheduled ??= { startedWallMs: systemClock.wallMs(), cursor: newCursor() });
    schedule.begin(startedWallMs);
    if (statistics.startedWallMs !== startedWallMs) statistics.beginPass(startedWallMs);
    const pace = async (ms: number, isBusy: boolean): Promise<void> => {
      const publishing = setInterval(() => this.look(), CHECK_INTERVAL_MS);
      await schedule.pace({ ms, isBusy }, () => [cursor.bytes, state.lastBytes], signal).finally(() => clearInterval(publishing));
      if (!schedule.isOn) throw canceled();
    };
    await this.runPass(cursor, { isUrgent: false, takesAll: false, exempt, signal, pace });
    statistics.completePass(schedule.elapsedMs);
    schedule.complete();
    if (cursor.unverified > 0)
      log.warn(`the scheduled scrub of pool ${child.uuid} could not verify ${cursor.unverified} redundancy groups`);
    Object.assign(state, { scheduled: undefined, lastBytes: cursor.bytes });
    if (cursor.objects > 0) this.tryToStore(() => this.store.lastPass.save(startedWallMs));
    if (cursor.objects > 0 || this.store.load()) this.save();
  }

  private look(): void {
    this.corruptions.watchDevice();
    this.saveCorrupt();
    this.telemetry.publish();
  }

  private saveCorrupt(): void {
    const corrupt = this.corruptions.takeChanged();
    if (corrupt) this.save(corrupt);
  }

  private async runPass(cursor: Cursor, rules: PassRules): Promise<void> {
    this.savedMs = performance.now();
    try {
      await untilAborted(new Pass(this, cursor, rules).run(), this.signal);
    } catch (error) {
      if (cursor.objects + cursor.bytes > 0) this.save();
      throw error;
    }
  }

  private objectCount(): number {
    const { vos } = this.child;
    return vos.containerList().reduce((sum, uuid) => {
      const container = vos.containerOpen(uuid);
      const { objectCount } = container.query();
      container.close();
      return sum + objectCount;
    }, 0);
  }

  /** A state that cannot be read costs only the progress. */
  private load(): ScrubState {
    try {
      return scrubStateDecode(this.store.load());
    } catch (error) {
      log.warn(`pool ${this.child.uuid}: the scrubber starts over: ${errorMessage(error)}`);
      return scrubStateDecode(undefined);
    }
  }

  private save(corrupt = this.corruptions.takeChanged()): void {
    this.state.corrupt = corrupt ?? this.state.corrupt;
    this.savedMs = performance.now();
    this.tryToStore(() => this.store.save(scrubStateEncode(this.state)));
  }

  /** A full or failing shard is scrubbed all the same. */
  private tryToStore(store: () => void): void {
    try {
      store();
    } catch (error) {
      if (!isDaosError(error)) throw error;
    }
  }
}
