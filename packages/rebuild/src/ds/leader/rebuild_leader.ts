import { DaosError, MapOp, Retry, isDaosError, pause, type Epoch, type PoolMap, type RetryClock } from '@daos/common';
import { assert, getLogger } from '@daos/gurt';

import { RebuildOp } from '../../rpc.js';
import { Agenda } from './agenda.js';
import { conductRun, endRun } from './conduct_run.js';
import { cleaningOp, canMove, endsMovement, movingTargets, revertibleTargets, takingPart } from './map_facts.js';
import type { RunSlots } from './run_slots.js';
import {
  REBUILD_RECORD_NEW,
  type RebuildCounts,
  type RebuildEngines,
  type RebuildEvent,
  type RebuildMapChange,
  type RebuildOutcome,
  type RebuildPool,
  type RebuildRecord,
  type RebuildRun,
  type RebuildState,
} from './types.js';

/** Before the next try; it doubles while rebuild goes on failing. */
const RETRY_MS = 5000;
const RETRY_MS_MAX = 60_000;
const NOTHING: RebuildCounts = { found: 0, objects: 0, records: 0, bytes: 0 };
const DATA_LOSS = new DaosError('DATA_LOSS').status;
const STOPPED = new DaosError('OP_CANCELED').status;
const log = getLogger('rebuild');

export interface RebuildLeaderOptions {
  readonly name: string;
  readonly pool: RebuildPool;
  readonly engines: RebuildEngines;
  readonly clock: RetryClock;
  /** Of the pool's service: a later one is a later leader. */
  readonly term: bigint;
  /** Shared by all pools that the engine leads. */
  readonly slots: RunSlots;
  readonly tell: (event: RebuildEvent) => void;
  /** While this is true, no data is copied; see `holdChanged`. */
  readonly isHeld?: () => boolean;
  /** See `PoolServiceExtension.rebuildPrepared`. */
  readonly beforeCopying?: (signal: AbortSignal) => Promise<Epoch>;
  /** See `PoolScrub.takeRebuildLosses`. */
  readonly takeLosses?: () => number;
}

interface Current {
  readonly run: RebuildRun;
  readonly ended: AbortController;
  readonly beganMs: number;
  counts: RebuildCounts;
  /** Its outcome is being stored: a change of the map is its own, or makes that fail. */
  isEnding: boolean;
  /** All engines have passed PREPARE for a deletion. */
  isDeleting?: boolean;
}

/**
 * Has the data of a pool moved when its members have changed, for as long as its service leads in one term.
 *
 * One run at a time, each for one version of the map. Another map ends it, and the next run begins anew for all that is to be done by then:
 * the map says that a movement has ended only when every engine has done its part for that very map. Before data are copied, what an
 * earlier run left half done, or has made superfluous, is deleted everywhere: a shard only gets its history whole.
 */
export class RebuildLeader {
  private readonly agenda: Agenda;
  private retryMs = RETRY_MS;
  private readonly over = new AbortController();
  private record = REBUILD_RECORD_NEW;
  /** Records are stored one after the other, each on top of the last. */
  private stored: Promise<void> = Promise.resolve();
  private current: Current | undefined;
  private generation = 0;
  /** When what was left is deleted. */
  private cleanAtMs = 0;
  private cleanFailures = 0;
  /** The administrator does not even want what was left deleted. */
  private isHalted = false;
  /** Of the last rebuild that did not succeed; a later map brings something new. */
  private failedVersion = 0;
  /**
   * A map may have been replaced before all was moved. Clients have written to places that were given up since; should they be chosen again,
   * what they have is old, and what was deleted meanwhile would rise again.
   */
  private isSuperseded = false;
  /** Engines go on with a run that has failed or lost its leader, until they are ready for the next one. */
  private mayEnginesCopy = true;
  private lastError: DaosError | undefined;
  private wake: (() => void) | undefined;
  private working: Promise<void> | undefined;

  constructor(private readonly options: RebuildLeaderOptions) {
    this.agenda = new Agenda(() => options.clock.monotonicMs());
  }

  /** Goes on where the leader before ended. `delayMs`: as of `request`, for what the map says is to be moved. */
  async start(delayMs: number | undefined): Promise<void> {
    const { pool } = this.options;
    this.record = await pool.load();
    this.mayEnginesCopy = this.record.isUnclean;
    // nobody knows which maps there were since data began to move
    this.isSuperseded = movingTargets(pool.map).length > 0;
    if (this.isSuperseded) this.agenda.request(this.isStopped ? undefined : delayMs);
    this.working = this.work();
  }

  /** Ends what goes on here; engines go on until the next leader tells them something else. */
  async stop(): Promise<void> {
    this.over.abort();
    this.current?.ended.abort();
    this.wake?.();
    await this.working;
  }

  /** The pool has another map. */
  mapChanged(before: PoolMap): void {
    const { current } = this;
    const { map } = this.options.pool;
    if (current && !current.isEnding) current.ended.abort();
    const isMoving = movingTargets(map).length > 0;
    if (isMoving && movingTargets(before).length > 0) this.isSuperseded = true;
    if (endsMovement(before, map)) this.record = { ...this.record, isUnclean: true };
    if (!isMoving) this.agenda.clear();
    this.cleanAtMs = 0;
    this.wake?.();
  }

  /** A hold ends the run that copies. Its partial copies are deleted, and it starts over after the hold. */
  holdChanged(): void {
    const { current } = this;
    if (this.options.isHeld?.() && current?.run.op === RebuildOp.REBUILD && !current.isEnding) current.ended.abort();
    this.wake?.();
  }

  get mayBeCopying(): boolean {
    return this.mayEnginesCopy || this.current?.run.op === RebuildOp.REBUILD;
  }

  /** Data are to be moved after a delay, together with whatever else is; undefined: with the next that is. */
  request(delayMs: number | undefined): void {
    this.isHalted = false;
    this.agenda.request(delayMs);
    this.wake?.();
  }

  /** Has the shards deleted that the map does not count on, also by a later leader. DER_AGAIN before `start` has ended. */
  async reclaim(): Promise<void> {
    if (!this.working) throw new DaosError('AGAIN', `${this.options.name}: the leader of rebuild is starting`);
    // A movement cleans only when it begins to copy, because a salvage may need the writes on its destinations until then.
    if (movingTargets(this.options.pool.map).length > 0) this.isSuperseded = true;
    else await this.save({ isUnclean: true });
    this.wake?.();
  }

  /** Policies have changed, and let data move that they held back. */
  resume(delayMs: number | undefined): void {
    if (!this.isStopped && movingTargets(this.options.pool.map).length > 0) this.request(delayMs);
  }

  /** The administrator wants it to go on, now. */
  async startByHand(delayMs: number | undefined): Promise<void> {
    this.isHalted = false;
    if (this.record.stoppedVersion !== 0) await this.save({ stoppedVersion: 0 });
    if (movingTargets(this.options.pool.map).length > 0) this.agenda.request(delayMs);
    this.wake?.();
  }

  /**
   * The administrator wants it to stop: it waits for `startByHand`, or for another change of the pool's members. DER_NONEXIST when there
   * is nothing to stop, DER_BUSY when all data are moved and only superfluous copies are deleted, DER_NO_PERM while something new waits
   * that cannot have been meant. `force`: also ends a deletion, of half or superfluous copies, that does not succeed.
   */
  async stopByHand({ force = false }: { readonly force?: boolean } = {}): Promise<void> {
    const { name, pool } = this.options;
    const { current, agenda } = this;
    const isMoving = current?.run.op === RebuildOp.REBUILD;
    const isCleaning = this.record.isUnclean && !isMoving;
    const halts = isCleaning && force && this.cleanFailures > 0;
    if (isCleaning && !halts && cleaningOp(pool.map) === RebuildOp.RECLAIM)
      throw new DaosError('BUSY', `${name}: the rebuild is about to finish`);
    if (!isMoving && !isCleaning && agenda.dueMs === undefined) throw new DaosError('NONEXIST', `${name} is not being rebuilt`);
    if (isCleaning && agenda.dueMs !== undefined && this.failedVersion !== 0 && pool.map.version > this.failedVersion) {
      throw new DaosError('NO_PERM', `${name}: another rebuild is queued behind the one that is being stopped`);
    }
    await this.save({ stoppedVersion: pool.map.version });
    agenda.park();
    if (isMoving && current === this.current) current.ended.abort();
    if (halts) {
      this.isHalted = true;
      this.current?.ended.abort();
    }
  }

  get state(): RebuildState {
    const { current, record, agenda, options } = this;
    const { version } = options.pool.map;
    const isMoving = current?.run.op === RebuildOp.REBUILD;
    const isBusy = isMoving || (record.isUnclean && !this.isHalted) || agenda.dueMs !== undefined;
    const last = record.last ?? { version, errorStatus: 0, seconds: 0, ...NOTHING };
    // what it had copied is discarded
    if (this.isStopped) return { state: isBusy ? 'busy' : 'idle', version, errorStatus: STOPPED, seconds: 0, ...NOTHING };
    if (isMoving) return { state: 'busy', ...this.outcome(current, this.lastError) };
    if (!isBusy) return { ...last, state: version < 2 ? 'idle' : 'done' };
    const errorStatus = this.lastError?.status ?? 0;
    // what was copied is told until the copies that it made superfluous are gone, too
    if (cleaningOp(options.pool.map) === RebuildOp.RECLAIM) return { ...last, state: 'busy', errorStatus };
    return { state: 'busy', version, errorStatus, seconds: 0, ...NOTHING };
  }

  /** No data is lost any more, so a run that has copied all else no longer counts as failed. */
  async lossesEnded(): Promise<void> {
    const { last } = this.record;
    if (last?.errorStatus !== DATA_LOSS || this.failedVersion !== 0) return;
    if (this.lastError?.status === DATA_LOSS) this.lastError = undefined;
    await this.save({ last: { ...last, errorStatus: 0 } });
  }

  /** The error behind the status of `state`, if this leader saw it. */
  get failure(): DaosError | undefined {
    return this.lastError?.status === this.state.errorStatus ? this.lastError : undefined;
  }

  private get isStopped(): boolean {
    return this.record.stoppedVersion !== 0 && this.record.stoppedVersion === this.options.pool.map.version;
  }

  private get isOver(): boolean {
    return this.over.signal.aborted;
  }

  private async work(): Promise<void> {
    while (!this.isOver) {
      if (this.next() === undefined) await this.sleep();
      else await this.execute();
    }
  }

  /** What is due now. */
  private next(): RebuildOp | undefined {
    const { agenda, options } = this;
    if (this.record.isUnclean) {
      const isDue = !this.isHalted && this.cleanAtMs <= options.clock.monotonicMs();
      return isDue ? cleaningOp(options.pool.map) : undefined;
    }
    return agenda.isDue && !options.isHeld?.() ? RebuildOp.REBUILD : undefined;
  }

  private async sleep(): Promise<void> {
    const { clock } = this.options;
    const moveAtMs = this.options.isHeld?.() ? undefined : this.agenda.dueMs;
    const atMs = this.record.isUnclean ? (this.isHalted ? undefined : this.cleanAtMs) : moveAtMs;
    const woken = new AbortController();
    this.wake = () => woken.abort();
    if (atMs === undefined) await new Promise<void>((resolve) => woken.signal.addEventListener('abort', () => resolve(), { once: true }));
    else await pause(Math.max(0, atMs - clock.monotonicMs()), woken.signal, clock);
    this.wake = undefined;
  }

  private async execute(): Promise<void> {
    const release = await this.options.slots.take(this.over.signal);
    // it may be another thing by now, or none
    const op = this.next();
    if (release && op !== undefined && !this.isOver) await this.run(op);
    release?.();
  }

  private async run(op: RebuildOp): Promise<void> {
    const { pool, term, clock } = this.options;
    const run = { version: pool.map.version, op, term, generation: ++this.generation };
    const current: Current = { run, ended: new AbortController(), beganMs: clock.monotonicMs(), counts: NOTHING, isEnding: false };
    assert(!this.current, 'a pool has one run at a time');
    this.current = current;
    try {
      if (op === RebuildOp.REBUILD) await this.move(current);
      else await this.clean(current);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      if (!this.isOver) await this.fail(current, error);
    } finally {
      this.current = undefined;
    }
  }

  private async move(current: Current): Promise<void> {
    const { pool, tell } = this.options;
    const { version } = current.run;
    const targets = movingTargets(pool.map);
    this.agenda.clear();
    if (targets.length === 0) return;
    // no data would be copied, and the map would say that all are where they belong
    if (!canMove(pool.map)) return this.agenda.park();
    if (this.isSuperseded) {
      await this.save({ isUnclean: true });
      return this.agenda.request(0);
    }
    assert(!this.record.isUnclean, 'the partial copies of an earlier run are deleted before copying starts');
    if (this.failedVersion === 0) this.lastError = undefined;
    if (this.failedVersion !== version) tell({ kind: 'started', version });
    const onReady = async (): Promise<Epoch | undefined> => {
      const changedUpTo = await this.options.beforeCopying?.(current.ended.signal);
      await this.save({ isUnclean: true });
      this.mayEnginesCopy = true;
      this.options.takeLosses?.();
      return changedUpTo;
    };
    await conductRun({ ...this.params(current), onReady });
    assert(this.record.isUnclean, 'the obligation to delete partial copies is stored before any is made');
    // What has no intact copy cannot be waited for, so the run finishes, but not with success.
    const isLossy = (this.options.takeLosses?.() ?? 0) > 0;
    const loss = isLossy
      ? new DaosError('DATA_LOSS', "all was copied, except data without an intact copy: see the pool's health")
      : undefined;
    await this.changeMap(current, { op: MapOp.FINISH_REBUILD, version, targets }, loss);
    this.retryMs = RETRY_MS;
    this.lastError = loss;
    this.failedVersion = 0;
    tell(loss ? { kind: 'failed', version, error: loss.message } : { kind: 'finished', version });
  }

  private async clean(current: Current): Promise<void> {
    const params = this.params(current);
    const onReady = async (): Promise<undefined> => {
      this.mayEnginesCopy = false;
      current.isDeleting = true;
    };
    await conductRun({ ...params, onReady });
    await endRun(params);
    const { pool } = this.options;
    if (pool.map.version === current.run.version) this.isSuperseded = false;
    // A map that comes before the commit may have given up further places.
    await this.save(() => ({ isUnclean: pool.map.version !== current.run.version }));
    this.cleanFailures = 0;
  }

  private params(current: Current) {
    const { name, pool, engines, clock } = this.options;
    return {
      name: `${name}, run ${current.run.version}.${current.run.generation}`,
      run: current.run,
      ranks: takingPart(pool.map),
      engines,
      clock,
      signal: current.ended.signal,
      onProgress: (counts: RebuildCounts) => void (current.counts = counts),
    };
  }

  /** Decides how it goes on after a run that did not come to its end. */
  private async fail(current: Current, error: DaosError): Promise<void> {
    const { run, ended } = current;
    const { name, pool, clock } = this.options;
    const isOther = pool.map.version !== run.version;
    if (!isOther && !ended.signal.aborted) log.warn(`${name}: run ${run.version}.${run.generation} failed: ${error.message}`);
    if (run.op === RebuildOp.REBUILD) {
      this.failedVersion = run.version;
      if (!this.isStopped) await this.retry(current, error, isOther || ended.signal.aborted);
    } else if (!isOther) {
      this.cleanFailures++;
      this.cleanAtMs = clock.monotonicMs() + RETRY_MS;
      // A destination is on a faulty device, so the movement would fail too, and it holds up the salvage of that device.
      const isBlocked = run.op === RebuildOp.FAIL_RECLAIM && current.isDeleting && error.der === 'NVME_IO';
      if (isBlocked && !this.isStopped) await this.report(current, error);
    }
  }

  /** Tells of a failure, and takes the movement back unless another try may succeed. */
  private async report(current: Current, error: DaosError): Promise<void> {
    if (this.lastError?.der !== error.der) this.options.tell({ kind: 'failed', version: current.run.version, error: error.message });
    this.lastError = error;
    if (!Retry.canRetryRebuildRun(error)) await this.revert(current, error);
  }

  private async retry(current: Current, error: DaosError, isEnded: boolean): Promise<void> {
    const { pool } = this.options;
    let delayMs = RETRY_MS;
    if (!isEnded) {
      await this.report(current, error);
      delayMs = this.retryMs;
      this.retryMs = Math.min(2 * delayMs, RETRY_MS_MAX);
    }
    // whoever changed the map may want it to wait: but this was under way
    if (movingTargets(pool.map).length > 0) this.agenda.request(delayMs);
  }

  /** Takes back what can be taken back. What is out stays so, and is tried again. */
  private async revert(current: Current, error: DaosError): Promise<void> {
    const { pool, name } = this.options;
    const targets = revertibleTargets(pool.map);
    if (targets.length === 0) return;
    try {
      await this.changeMap(current, { op: MapOp.REVERT_REBUILD, version: current.run.version, targets }, error);
      log.warn(`${name}: targets ${targets.join(',')} were reverted to their previous state`);
    } catch (failure) {
      if (!isDaosError(failure)) throw failure;
      log.warn(`${name}: cannot revert the state of its targets: ${failure.message}`);
    }
  }

  private changeMap(current: Current, change: RebuildMapChange, error?: DaosError): Promise<void> {
    current.isEnding = true;
    const last = this.outcome(current, error);
    // Clients write to the destinations even if no run has begun to copy.
    return this.save({ stoppedVersion: 0, last, isUnclean: true }, (record) => this.options.pool.changeMap(change, record));
  }

  private save(
    changes: Partial<RebuildRecord> | (() => Partial<RebuildRecord>),
    store: RebuildPool['store'] = (record) => this.options.pool.store(record),
  ): Promise<void> {
    const saved = this.stored.then(async () => {
      let { record } = this;
      await store(() => (record = { ...this.record, ...(typeof changes === 'function' ? changes() : changes) }));
      this.record = record;
    });
    this.stored = saved.catch(() => undefined);
    return saved;
  }

  private outcome({ run, beganMs, counts }: Current, error?: DaosError): RebuildOutcome {
    const seconds = Math.round((this.options.clock.monotonicMs() - beganMs) / 1000);
    return { version: run.version, errorStatus: error?.status ?? 0, seconds, ...counts };
  }
}
