import { DaosError, isDaosError, type Epoch, type Uuid } from '@daos/common';
import { isServing } from '@daos/common/internal';
import type { Xstream } from '@daos/engine';
import { getLogger, systemClock, type Timer } from '@daos/gurt';
import { POOL_SYSTEM, dsPoolLookup, type ContainerAudit, type DsPool } from '@daos/pool/ds';
import { OnlyCopyMark, prepareFaultyTargets } from '@daos/pool/internal';

import { compareRuns, opOf, runText, type RunId } from '../run_id.js';
import type { AuditArgs } from '../target/audit.js';
import { hasFailed } from '../target/placement_plan.js';
import { RebuildTargetOp, type DiscardArgs, type PrepareArgs, type SealArgs, type StartArgs } from '../target/rebuild_target.js';
import type { TargetProgress } from '../target/target_run.js';

/** A run whose leader has not asked for so long ends by itself. */
const FORSAKEN_MS = 300_000;
const LOOK_MS = 30_000;

const log = getLogger('rebuild');

interface Run {
  readonly id: RunId;
  isStarted: boolean;
  askedMs: number;
}

/** What this engine does for the leaders of pools that move data: at most one run a pool. Lives in the system xstream. */
export class RebuildEngine {
  private readonly runs = new Map<Uuid, Run>();
  /** By pool: orders are carried out one after the other. */
  private readonly orders = new Map<Uuid, Promise<unknown>>();
  private timer: Timer | undefined;

  constructor(private readonly xs: Xstream) {}

  /**
   * Has all targets ready; the result is the epoch up to which they have what was written. Ends an older run. DER_STALE for one that is
   * older than another, DER_BUSY while this engine does not know the map, DER_NOSYS for an unknown operation.
   */
  prepare(pool: Uuid, id: RunId): Promise<Epoch> {
    return this.inOrder(pool, async () => {
      opOf(id);
      const known = this.runs.get(pool);
      const order = known ? compareRuns(id, known.id) : 1;
      if (known && order < 0) throw new DaosError('STALE', `rank ${this.xs.engine.rank} is working on ${runText(known.id)}`);
      this.mapOf(pool, id);
      if (order > 0) {
        if (known) await this.endTargets(pool);
        this.runs.set(pool, { id, isStarted: false, askedMs: systemClock.monotonicMs() });
        this.watch();
      }
      await prepareFaultyTargets(this.xs.tls(POOL_SYSTEM), pool);
      await this.xs.onTargets<PrepareArgs, void>(RebuildTargetOp.PREPARE, { pool, version: id.version }, this.targetsOf(pool));
      return this.xs.hlc.get();
    });
  }

  /** Begins; the second time it changes nothing. DER_NONEXIST when it was not prepared. */
  start(pool: Uuid, id: RunId, epoch: Epoch): Promise<void> {
    return this.inOrder(pool, async () => {
      const run = this.running(pool, id);
      if (run.isStarted) return;
      const map = this.mapOf(pool, id);
      const { storage } = this.xs.tls(POOL_SYSTEM);
      const leftAt = storage.targets.map((index) => new OnlyCopyMark(storage, pool, index).completeUntil ?? this.leftAt(pool));
      await this.xs.onTargets<StartArgs, void>(
        RebuildTargetOp.START,
        { pool, run: id, op: opOf(id), epoch, map, leftAt },
        this.targetsOf(pool),
      );
      run.isStarted = true;
      log.info(`pool ${pool}: ${runText(id)} started, covering data up to epoch ${epoch}`);
    });
  }

  /** See `TargetRun.seal`. DER_NONEXIST when the run was not started. */
  async seal(pool: Uuid, id: RunId): Promise<void> {
    this.running(pool, id);
    await this.xs.onTargets<SealArgs, void>(RebuildTargetOp.SEAL, { pool, run: id }, this.targetsOf(pool));
  }

  /** The sum of all targets. DER_NONEXIST when the run was not started. */
  async status(pool: Uuid, id: RunId): Promise<TargetProgress> {
    if (!this.running(pool, id).isStarted) throw new DaosError('NONEXIST', `${runText(id)} was not started on this rank`);
    return sum(await this.xs.onTargets<Uuid, TargetProgress>(RebuildTargetOp.STATUS, pool, this.targetsOf(pool)));
  }

  /** Resolves when nothing of the run, or of an older one, goes on. A newer one is left alone. */
  end(pool: Uuid, id: RunId): Promise<void> {
    return this.inOrder(pool, async () => {
      const run = this.runs.get(pool);
      if (run && compareRuns(id, run.id) >= 0) await this.endTargets(pool);
    });
  }

  /** See `REBUILD_AUDIT`. */
  async audit(pool: Uuid, targets: readonly number[], containers: readonly ContainerAudit[]): Promise<Uuid[]> {
    const { record } = dsPoolLookup(this.xs, pool);
    if (!record) return [];
    const args = { pool, containers, map: record.map, mapVersion: record.mapVersion };
    const verdicts = await Promise.all(targets.map((index) => this.xs.onTarget<AuditArgs, Uuid[]>(index, RebuildTargetOp.AUDIT, args)));
    return containers.map(({ uuid }) => uuid).filter((uuid) => verdicts.every((intact) => intact.includes(uuid)));
  }

  /** Empties a pool's shards on some targets; see `REBUILD_DISCARD`. DER_BUSY when this engine's map says that they serve. */
  discard(pool: Uuid, targets: readonly number[], { spared, keepsReplicas }: Omit<DiscardArgs, 'pool' | 'map'>): Promise<void> {
    return this.inOrder(pool, async () => {
      const { map } = dsPoolLookup(this.xs, pool);
      const { rank } = this.xs.engine;
      for (const index of targets) {
        const target = map?.targetOf(rank, index);
        if (isServing(target)) {
          throw new DaosError(
            'BUSY',
            `target ${index} of rank ${rank} is still in service in pool ${pool} (map ${map?.version}): exclude it first`,
          );
        }
      }
      if (this.runs.has(pool)) await this.endTargets(pool);
      const encoded = map && { bytes: map.encode(), version: map.version };
      for (const index of targets) {
        const isOnlyCopy = new OnlyCopyMark(this.xs.tls(POOL_SYSTEM).storage, pool, index).exists;
        const args = {
          pool,
          map: encoded,
          spared: hasFailed(map?.targetOf(rank, index)) ? spared : [],
          keepsReplicas: keepsReplicas || isOnlyCopy,
        };
        await this.xs.onTarget<DiscardArgs, void>(index, RebuildTargetOp.DISCARD, args);
      }
    });
  }

  close(): void {
    this.timer?.cancel();
  }

  /** See `RunSettings`. */
  private leftAt(pool: Uuid): Epoch | undefined {
    const { map, lease } = dsPoolLookup(this.xs, pool);
    const { servedUntil } = lease.image.read();
    return servedUntil === 0n || map?.hasTargetInService(this.xs.engine.rank) ? undefined : servedUntil;
  }

  /** A target whose device is replaced during a run has not begun it, and so makes the leader restart it. */
  private targetsOf(pool: Uuid): number[] {
    return this.xs.tls(POOL_SYSTEM).targetsOf(pool);
  }

  private running(pool: Uuid, id: RunId): Run {
    const run = this.runs.get(pool);
    const order = run ? compareRuns(id, run.id) : 1;
    if (run && order < 0) throw new DaosError('STALE', `rank ${this.xs.engine.rank} is working on ${runText(run.id)}`);
    if (!run || order > 0) throw new DaosError('NONEXIST', `rank ${this.xs.engine.rank} has not prepared ${runText(id)}`);
    run.askedMs = systemClock.monotonicMs();
    return run;
  }

  /** DER_BUSY when this engine has no map of the version yet, DER_STALE when it has a newer one. */
  private mapOf(pool: Uuid, { version }: RunId): Uint8Array {
    const { record }: DsPool = dsPoolLookup(this.xs, pool);
    const own = record?.mapVersion ?? 0;
    if (!record || own < version)
      throw new DaosError('BUSY', `rank ${this.xs.engine.rank} has pool map version ${own} and has not received version ${version} yet`);
    if (own > version)
      throw new DaosError(
        'STALE',
        `rank ${this.xs.engine.rank} already has pool map version ${own}, but the run is for version ${version}`,
      );
    return record.map;
  }

  private async endTargets(pool: Uuid): Promise<void> {
    await this.xs.onTargets(RebuildTargetOp.END, pool);
    this.runs.delete(pool);
  }

  private inOrder<T>(pool: Uuid, work: () => Promise<T>): Promise<T> {
    const before = this.orders.get(pool) ?? Promise.resolve();
    const done = before.then(work, work);
    this.orders.set(pool, done);
    const forget = (): void => {
      if (this.orders.get(pool) === done) this.orders.delete(pool);
    };
    done.then(forget, forget);
    return done;
  }

  /** Ends runs whose leader has vanished. */
  private watch(): void {
    this.timer ??= systemClock.setTimer(LOOK_MS, () => {
      this.timer = undefined;
      const now = systemClock.monotonicMs();
      for (const [pool, { id, askedMs }] of this.runs) {
        if (now - askedMs < FORSAKEN_MS) continue;
        log.warn(`pool ${pool}: ${runText(id)} is stopping because the leader no longer polls it`);
        this.end(pool, id).catch((error: unknown) => {
          if (!isDaosError(error, 'SHUTDOWN')) log.error(`pool ${pool}: ${runText(id)} cannot be stopped: ${String(error)}`);
        });
      }
      if (this.runs.size > 0) this.watch();
    });
  }
}

function sum(targets: readonly TargetProgress[]): TargetProgress {
  const total = { found: 0, objects: 0, records: 0, bytes: 0 };
  for (const one of targets) {
    total.found += one.found;
    total.objects += one.objects;
    total.records += one.records;
    total.bytes += one.bytes;
  }
  return {
    ...total,
    scanned: targets.every(({ scanned }) => scanned),
    done: targets.every(({ done }) => done),
    status: targets.find(({ status }) => status !== 0)?.status ?? 0,
  };
}
