import { ComponentStatus, DaosError, EPOCH_MAX, PoolMap, isDaosError, type Epoch, type UnitOid, type Uuid } from '@daos/common';
import { dsContHoldStill, dsContShard, type AggregationHold } from '@daos/container/ds';
import { dsDtx } from '@daos/dtx/ds';
import type { Xstream } from '@daos/engine';
import { POOL_CHILDREN, checkServer, dsPoolChildLookup, dsPoolReplaceShard, type DsPoolChild } from '@daos/pool/ds';
import { vosDtxActive, vosShardObjects, type VosContainer } from '@daos/vos';
import { vosDtxDissolve } from '@daos/vos/internal';

import { REBUILD_ADDS, REBUILD_ANNOUNCE, REBUILD_KEPT_SINCE, REBUILD_LIST, RebuildOp } from '../../rpc.js';
import { serveRepair } from '../reconcile/repair.js';
import { serveReconciliation } from '../reconcile/serve.js';
import { compareRuns, runText, type RunId } from '../run_id.js';
import { auditTarget, type AuditArgs } from './audit.js';
import { LostGroups } from './lost_groups.js';
import { isUnreplicated } from './placement_plan.js';
import { serveReads } from './serve_reads.js';
import { TargetRun, type TargetProgress } from './target_run.js';
import { reportUnnoticedLosses } from './unnoticed_losses.js';

/** Objects that are looked at in one go. */
const PAGE_OBJECTS = 64;
/** Less than the leader waits for an answer. */
const FREE_WITHIN_MS = 100_000;
const FREE_PAUSE_MS = 100;

/** Names of operations that the system xstream runs on targets. */
export const RebuildTargetOp = {
  PREPARE: 'rebuild.prepare',
  START: 'rebuild.start',
  SEAL: 'rebuild.seal',
  STATUS: 'rebuild.status',
  END: 'rebuild.end',
  AUDIT: 'rebuild.audit',
  DISCARD: 'rebuild.discard',
} as const;

export interface PrepareArgs {
  readonly pool: Uuid;
  readonly version: number;
}

export interface DiscardArgs {
  readonly pool: Uuid;
  /** Encoded. Missing if the engine has none. */
  readonly map: { readonly bytes: Uint8Array; readonly version: number } | undefined;
  /** Containers whose objects without replicas, and shards of lost groups, stay. */
  readonly spared: readonly Uuid[];
  /** Objects with replicas stay: what has changed since is found out later. */
  readonly keepsReplicas: boolean;
}

export interface StartArgs {
  readonly pool: Uuid;
  readonly run: RunId;
  readonly op: RebuildOp;
  readonly epoch: Epoch;
  /** Encoded. */
  readonly map: Uint8Array;
  /** By target; see `RunSettings`. */
  readonly leftAt: readonly (Epoch | undefined)[];
}

export interface SealArgs {
  readonly pool: Uuid;
  readonly run: RunId;
}

/** The runs of one target, one a pool. */
class RebuildTarget {
  private readonly runs = new Map<Uuid, TargetRun>();
  /** Pools whose history stays as it is. */
  private readonly still = new Map<Uuid, AggregationHold | undefined>();
  /** By open shard: the epoch of the last run that may have deleted what it had received as a stand-in. */
  private readonly disturbed = new WeakMap<DsPoolChild, Epoch>();

  constructor(private readonly xs: Xstream) {}

  /** DER_BUSY while this target does not know the map. */
  async prepare({ pool, version }: PrepareArgs): Promise<void> {
    const { mapVersion, vos } = dsPoolChildLookup(this.xs, pool);
    if (mapVersion < version)
      throw new DaosError(
        'BUSY',
        `target ${this.xs.target} has pool map version ${mapVersion} and has not received version ${version} yet`,
      );
    if (!this.still.has(pool)) this.still.set(pool, await dsContHoldStill(this.xs, pool));
    // what nobody has open may have transactions of an earlier run of this engine
    for (const container of vos.containerList()) dsDtx(this.xs).opened({ pool, container });
  }

  start({ pool, run, op, epoch, map, leftAt }: StartArgs): void {
    // The engine repeats this if another target failed to start. A second run would lose the announcements so far.
    const running = this.runs.get(pool);
    if (running && compareRuns(run, running.settings.run) === 0) return;
    this.xs.hlc.receive(epoch);
    // what is newer is not copied: overwritten values may give their space back
    if (op === RebuildOp.REBUILD) this.still.get(pool)?.upTo(epoch);
    const decoded = PoolMap.decode(map, run.version);
    if (decoded.targetsByStatus(ComponentStatus.DOWN).length > 0) this.disturbed.set(dsPoolChildLookup(this.xs, pool), epoch);
    this.runs.set(pool, new TargetRun(this.xs, { pool, run, op, epoch, leftAt: leftAt[this.xs.target], map: decoded }));
  }

  /** Serves REBUILD_KEPT_SINCE. */
  keptSince(pool: Uuid): Epoch {
    const child = dsPoolChildLookup(this.xs, pool);
    return this.disturbed.get(child) ?? child.openedAt;
  }

  /** DER_NONEXIST when nothing was begun. */
  status(pool: Uuid): TargetProgress {
    return this.running(pool).progress;
  }

  /** Resolves when nothing of a run goes on; aggregation does again. */
  async end(pool: Uuid): Promise<void> {
    const run = this.runs.get(pool);
    await run?.end();
    if (run && this.runs.get(pool) === run) this.runs.delete(pool);
    this.still.get(pool)?.end();
    this.still.delete(pool);
  }

  /** Removes the objects of the pool from this target. */
  async discard({ pool, map, spared, keepsReplicas }: DiscardArgs): Promise<void> {
    const children = this.xs.tls(POOL_CHILDREN);
    await children.settled(pool);
    if (children.isCorrupt(pool)) return dsPoolReplaceShard(this.xs, pool, spared);
    const { vos } = dsPoolChildLookup(this.xs, pool);
    const decoded = map && PoolMap.decode(map.bytes, map.version);
    const own = decoded?.targetOf(this.xs.engine.rank, this.xs.target);
    const healthy = vos.containerList().filter((container) => !spared.includes(container));
    const unclean = new Set([...spared, ...(own ? await reportUnnoticedLosses(this.xs, pool, own, healthy) : [])]);
    const isOnlyCopy = onlyCopies(this.xs, pool, decoded);
    for (const container of vos.containerList()) {
      await whenFree(() =>
        dsContShard(this.xs, pool, container, async (shard) => {
          const isSpared = unclean.has(container);
          if (!isSpared) await decideOpen(shard, keepsReplicas);
          if (isSpared && !keepsReplicas) await discardObjects(shard, async (oid) => !(await isOnlyCopy(container, oid)));
          else if (!isSpared && keepsReplicas) await discardObjects(shard, isUnreplicated);
          else if (!isSpared) await shard.discard({ lo: 0n, hi: EPOCH_MAX });
        }),
      );
    }
  }

  /** DER_NONEXIST while this target has not begun the run, DER_STALE when it has begun a later one. */
  runFor(pool: Uuid, wanted: RunId): TargetRun {
    const run = this.running(pool);
    const order = compareRuns(wanted, run.settings.run);
    if (order === 0) return run;
    throw new DaosError(order < 0 ? 'STALE' : 'NONEXIST', `target ${this.xs.target} is working on ${runText(run.settings.run)}`);
  }

  /** Returns the run's epoch. DER_STALE unless this target works for the run; DER_UNREACH if its storage may be outdated. */
  checkRun(pool: Uuid, wanted: RunId): Epoch {
    dsPoolChildLookup(this.xs, pool).lease.checkCurrent();
    const run = this.runs.get(pool);
    if (run && compareRuns(wanted, run.settings.run) === 0) return run.settings.epoch;
    throw new DaosError('STALE', `target ${this.xs.target} is not working on ${runText(wanted)}: the run must restart`);
  }

  private running(pool: Uuid): TargetRun {
    const run = this.runs.get(pool);
    if (!run) throw new DaosError('NONEXIST', `target ${this.xs.target} has no rebuild run for pool ${pool}`);
    return run;
  }
}

/** Tells the shards of this failed target that may have no other source. A query that fails ends the discard. */
function onlyCopies(xs: Xstream, pool: Uuid, map: PoolMap | undefined): (container: Uuid, unit: UnitOid) => Promise<boolean> {
  const own = map?.targetOf(xs.engine.rank, xs.target);
  if (!map || !own) return () => Promise.resolve(true);
  const lostGroups = new LostGroups(xs, pool, map, [own], (request) => request());
  return async (container, unit) => {
    try {
      return isUnreplicated(unit) || (await lostGroups.isHeldBy(own, container, unit));
    } catch (error) {
      // An object that cannot be placed, or a container that is being destroyed.
      if (isDaosError(error, 'INVAL', 'NONEXIST')) return true;
      throw error;
    }
  };
}

/** Aggregation, or a discard whose caller has given up, is in the way, and ends by itself. */
async function whenFree(work: () => Promise<void>): Promise<void> {
  const untilMs = performance.now() + FREE_WITHIN_MS;
  for (;;) {
    try {
      await work();
      return;
    } catch (error) {
      if (!isDaosError(error, 'BUSY') || performance.now() > untilMs) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, FREE_PAUSE_MS));
  }
}

/**
 * What the target was writing when it left was decided without it, and comes with the copies. Nothing may stay of that, or it would be asked for
 * when nobody remembers it any more. With `keepsWrites` its data stays, as possibly the only copy, until it is compared with the sources.
 */
async function decideOpen(shard: VosContainer, keepsWrites: boolean): Promise<void> {
  const open = [...vosDtxActive(shard)];
  const committed = open.filter(({ isCommittable }) => isCommittable).map(({ id }) => id);
  if (committed.length > 0) await shard.dtxCommit(committed);
  const undecided = open.filter(({ isCommittable }) => !isCommittable);
  if (keepsWrites)
    await vosDtxDissolve(
      shard,
      undecided.map(({ id }) => id),
    );
  await Promise.all(
    undecided.map(({ id, epoch }) =>
      shard.dtxAbort(id, epoch).catch((error: unknown) => {
        if (!isDaosError(error, 'NONEXIST', 'NO_PERM')) throw error;
      }),
    ),
  );
}

async function discardObjects(shard: VosContainer, isGoing: (oid: UnitOid) => boolean | Promise<boolean>): Promise<void> {
  let anchor: Uint8Array | undefined;
  do {
    const page = vosShardObjects(shard, PAGE_OBJECTS, anchor);
    for (const { oid } of page.items) if (await isGoing(oid)) await shard.discard({ lo: 0n, hi: EPOCH_MAX }, oid);
    anchor = page.next;
  } while (anchor);
}

export function startRebuildTarget(xs: Xstream): void {
  const target = new RebuildTarget(xs);
  xs.operation(RebuildTargetOp.PREPARE, (args: PrepareArgs) => target.prepare(args));
  xs.operation(RebuildTargetOp.START, (args: StartArgs) => target.start(args));
  xs.operation(RebuildTargetOp.SEAL, ({ pool, run }: SealArgs) => target.runFor(pool, run).seal());
  xs.operation(RebuildTargetOp.STATUS, (pool: Uuid) => target.status(pool));
  xs.operation(RebuildTargetOp.END, (pool: Uuid) => target.end(pool));
  xs.operation(RebuildTargetOp.AUDIT, (args: AuditArgs) => auditTarget(xs, args));
  xs.operation(RebuildTargetOp.DISCARD, (args: DiscardArgs) => target.discard(args));
  // others wait for works in the shard, and a run has some until it is ended
  xs.tls(POOL_CHILDREN).onStop((pool) => target.end(pool), true);
  xs.handle(REBUILD_ANNOUNCE, (request) => {
    checkServer(REBUILD_ANNOUNCE.name, request);
    const { pool, run, sourceId } = request.input;
    target.runFor(pool, run).sources.add(sourceId);
    return { output: {} };
  });
  xs.handle(REBUILD_ADDS, (request) => {
    checkServer(REBUILD_ADDS.name, request);
    return { output: {} };
  });
  xs.handle(REBUILD_LIST, (request) => {
    checkServer(REBUILD_LIST.name, request);
    const { pool, run, targetId, from } = request.input;
    return { output: target.runFor(pool, run).list(targetId, from) };
  });
  xs.handle(REBUILD_KEPT_SINCE, (request) => {
    checkServer(REBUILD_KEPT_SINCE.name, request);
    return { output: { epoch: target.keptSince(request.input.pool) } };
  });
  serveReads(xs, (pool, run) => target.checkRun(pool, run));
  serveRepair(xs);
  serveReconciliation(xs, (pool) => target.end(pool));
}
