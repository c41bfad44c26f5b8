import { LruMap } from '@daos/gurt';
import { DaosError, UUID_NIL, isDaosError, type Epoch, type Uuid } from '@daos/common';
import { tlsKey, TlsTag, type TargetXstream } from '@daos/engine';
import { POOL_CHILDREN, dsPoolChildLookup, type DsPoolChild, type PoolChildren } from '@daos/pool/ds';
import { checkAttached } from '@daos/pool/internal';
import type { ScrubPlace, VosContainer, VosTier } from '@daos/vos';

import { GRANT_HAS_QUOTA, GRANT_IN_REWRITE } from '../types.js';
import { CachedStanding } from './admission/cached_standing.js';
import { OpenContainer, TargetHandle } from './admission/target_handle.js';
import type { StripeEncoding } from './aggregate/encoding.js';
import type { AggregationHold } from './aggregate/holds.js';
import type { ContHistory } from './aggregate/host.js';
import { startAggregation, type TargetAggregation } from './aggregate/target_aggregation.js';
import type { ContGrant } from './cont_service.js';
import type { DsContHandle } from './handle.js';
import { openOrCreate } from './open_or_create.js';
import type { ContPlacement } from './ops/placement.js';
import type { ContModuleOptions } from './options.js';
import type { UsageRequest } from './quota/reports.js';
import { TargetQuotas } from './quota/target_quotas.js';
import type { ContHealth } from './redundancy.js';
import { SCRUB_HOOKS, type FindSoundBytes } from './scrub_hooks.js';
import { ContTargetOp, type ContSnapshotTaken, type ContStatusChange, type ContUuids } from './target_op.js';
import { TargetUndos, type DiscardRequest } from './undo/target_undos.js';

export interface HandleUuids {
  readonly pool: Uuid;
  readonly handles: readonly Uuid[];
}

export interface HandleUuid {
  readonly pool: Uuid;
  readonly handle: Uuid;
}

/** Closed handles that are remembered, so that a late answer of the leader does not bring one back. */
const REVOKED_MAX = 4096;
/** Unknown handles that are refused without asking again, and for how long. */
const UNKNOWN_MAX = 1024;
const UNKNOWN_MS = 1000;

/** What goes on in containers of its own accord. */
interface Background {
  readonly aggregation: TargetAggregation;
  /** Containers that are being destroyed: nothing begins in them. */
  readonly departing: Set<Uuid>;
}

/** Containers that are open on one target, and the handles that were granted there. */
export class ContTarget {
  readonly quotas: TargetQuotas;
  readonly undos: TargetUndos;
  private readonly handles = new Map<Uuid, TargetHandle>();
  /** By pool and container UUID. */
  private readonly containers = new Map<string, OpenContainer>();
  private readonly fetching = new Map<Uuid, Promise<DsContHandle>>();
  private readonly revoked = new LruMap<Uuid, true>(REVOKED_MAX);
  private readonly unknown = new LruMap<Uuid, number>(UNKNOWN_MAX);
  /** Containers whose grants may predate a rewrite: a notification can overtake the grant that opens one here. */
  private readonly rewritten = new LruMap<Uuid, true>(REVOKED_MAX);
  private settleWrites: SettleWrites = () => Promise.resolve();
  private rewriteHooks: RewriteHooks | undefined;
  private readonly openHooks: ((pool: Uuid, container: Uuid) => void)[] = [];
  private readonly closeHooks: (() => void)[] = [];
  private readonly destroyHooks: ((container: Uuid) => void)[] = [];
  /** What goes on in shards without a handle, by pool and container. */
  private readonly works = new Map<string, Set<Promise<unknown>>>();

  constructor(
    private readonly xs: TargetXstream,
    private readonly background: Background,
  ) {
    this.quotas = new TargetQuotas(xs, (pool, container, work) => this.withShard(pool, container, work), background.aggregation);
    this.undos = new TargetUndos(xs, (pool, container, work) => this.withShard(pool, container, work));
    background.aggregation.onHistory((pool, container, history) => this.containers.get(`${pool}/${container}`)?.epochs.update(history));
  }

  /** See `dsContHandleLookup`. */
  lookup(pool: Uuid, handle: Uuid): DsContHandle | Promise<DsContHandle> {
    const known = this.handles.get(handle);
    if (known && known.poolUuid === pool) return known;
    if (known || this.isUnknown(handle)) throw noHandle(handle);
    const running = this.fetching.get(handle);
    if (running) return running;
    const fetch = (this.revoked.has(handle) ? this.fetchRevoked(pool, handle) : this.fetch(pool, handle)).finally(() =>
      this.fetching.delete(handle),
    );
    this.fetching.set(handle, fetch);
    return fetch;
  }

  /** The leader lets a handle in: also one that was taken away when its open failed half way. */
  async grant(grant: ContGrant): Promise<void> {
    this.revoked.delete(grant.handle);
    try {
      await this.admit(grant, dsPoolChildLookup(this.xs, grant.pool).mapVersion);
    } catch (error) {
      // a shard that is being rewritten, is failing or is corrupt fetches the handle with the first request that it can serve
      if (!isDaosError(error, 'AGAIN', 'NVME_IO') && !(isDaosError(error, 'CSUM') && this.children.isCorrupt(grant.pool))) throw error;
    }
  }

  /** Opens the container here, making it when it is new, and lets the handle in. `mapVersion`: not newer than the grant. */
  private async admit(grant: ContGrant, mapVersion: number): Promise<DsContHandle> {
    const known = this.handles.get(grant.handle);
    if (known) return known;
    const child = dsPoolChildLookup(this.xs, grant.pool);
    const open = this.containers.get(`${grant.pool}/${grant.container}`) ?? (await this.openContainer(child, grant, mapVersion));
    // A close or another grant may have come meanwhile.
    const now = this.handles.get(grant.handle);
    if (now) return now;
    if (this.revoked.has(grant.handle)) {
      this.releaseIfUnused(open);
      throw noHandle(grant.handle);
    }
    open.handles++;
    if (grant.isUnclean !== open.health.isUnclean) open.health.notified(grant.isUnclean);
    if (grant.capas & GRANT_IN_REWRITE || (open.handles === 1 && this.rewritten.has(grant.container))) open.rewrite.notified();
    this.unknown.delete(grant.handle);
    const allowance = this.quotas.allowanceOf(grant.pool, child.vos, open.vos);
    if (grant.capas & GRANT_HAS_QUOTA) allowance.notified();
    const mayBeStale = (grant.capas & GRANT_IN_REWRITE) !== 0 || this.rewritten.has(grant.container);
    const standing = new CachedStanding(open.rewrite, grant, mayBeStale, () => this.fetchGrant(grant.pool, grant.handle));
    const handle = new TargetHandle(child, open, grant, allowance, standing);
    this.handles.set(grant.handle, handle);
    return handle;
  }

  revoke({ handles }: HandleUuids): void {
    for (const handle of handles) {
      this.revoked.set(handle, true);
      this.forget(handle);
    }
  }

  /** See `dsContOnOpen`. */
  onOpen(hook: (pool: Uuid, container: Uuid) => void): void {
    this.openHooks.push(hook);
  }

  /** See `dsContOnShardClose`. */
  onShardClose(hook: () => void): void {
    this.closeHooks.push(hook);
  }

  /** See `dsContOnDestroy`. */
  onDestroy(hook: (container: Uuid) => void): void {
    this.destroyHooks.push(hook);
  }

  /** See `dsContShard`. */
  async withShard<T>(pool: Uuid, container: Uuid, work: (vos: VosContainer) => T | Promise<T>): Promise<T> {
    if (this.background.departing.has(container)) throw new DaosError('NONEXIST', `container ${container} is being destroyed`);
    const vos = dsPoolChildLookup(this.xs, pool).vos.containerOpen(container);
    const key = `${pool}/${container}`;
    const works = this.works.get(key) ?? new Set();
    this.works.set(key, works);
    const running = (async () => work(vos))();
    works.add(running);
    try {
      return await running;
    } finally {
      vos.close();
      works.delete(running);
      if (works.size === 0) this.works.delete(key);
    }
  }

  /** See `dsContOnAggregation`. */
  onAggregation(make: (pool: Uuid) => StripeEncoding): void {
    this.background.aggregation.onAggregation(make);
  }

  /** See `dsContAggregationGap`. */
  get aggregationGap(): Epoch {
    return this.background.aggregation.poolWideGap;
  }

  /** See `dsContReclaimFor`. */
  reclaimFor(pool: Uuid, tier: VosTier): boolean {
    return this.background.aggregation.reclaimFor(pool, tier);
  }

  /** See `dsContOnSnapshot`. */
  onSnapshot(settleWrites: SettleWrites): void {
    this.settleWrites = settleWrites;
  }

  /** See `dsContOnRewrite`. */
  onRewrite(hooks: RewriteHooks): void {
    this.rewriteHooks = hooks;
  }

  /** Resolves when this target writes nothing at or below the epoch any more. */
  async snapshotTaken(snapshot: ContSnapshotTaken): Promise<void> {
    this.xs.hlc.receive(snapshot.epoch);
    await this.settleWrites(snapshot);
    const rewrite = this.containers.get(`${snapshot.pool}/${snapshot.container}`)?.rewrite;
    await rewrite?.verify(UUID_NIL);
    if (rewrite?.restraining(UUID_NIL)) await this.rewriteHooks?.frozen(snapshot.container);
  }

  /** See `dsContHoldStill`. */
  async holdStill(pool: Uuid): Promise<AggregationHold | undefined> {
    const hold = await this.background.aggregation.hold(pool);
    try {
      await this.settleWrites();
    } catch (error) {
      hold?.end();
      throw error;
    }
    return hold;
  }

  /** The failed targets of an unclean container may return with transactions in doubt. */
  mayBeUnclean(pool: Uuid, container: Uuid, mapVersion: number): boolean {
    return !this.containers.get(`${pool}/${container}`)?.health.isKnownHealthy(mapVersion);
  }

  rewriteChanging({ pool, container }: ContUuids): void {
    this.rewritten.set(container, true);
    this.containers.get(`${pool}/${container}`)?.rewrite.changing();
    this.rewriteHooks?.rewriteChanging();
  }

  /** For an aborted rewrite, which admits no further write or pass. */
  async quiesce(uuids: ContUuids): Promise<void> {
    this.rewriteChanging(uuids);
    await this.background.aggregation.interrupt(uuids.pool, uuids.container);
    await this.settleWrites();
  }

  statusChanged({ pool, container, isUnclean }: ContStatusChange): void {
    this.containers.get(`${pool}/${container}`)?.health.notified(isUnclean);
  }

  /** Verifies the health of open containers while the leader that sent the map is likely to be reachable. */
  mapChanged(pool: Uuid): void {
    const { mapVersion } = dsPoolChildLookup(this.xs, pool);
    for (const open of this.containers.values()) {
      // after a failure the next request repeats the query and reports its error
      if (open.pool === pool) open.health.verify(mapVersion)?.catch(() => undefined);
    }
  }

  /** Removes the container and its data from this target. Nothing there is success. A detached index then fails with DER_NVME_IO. */
  async destroy({ pool, container }: ContUuids): Promise<void> {
    for (const [uuid, { poolUuid, containerUuid }] of this.handles) {
      if (poolUuid === pool && containerUuid === container) this.forget(uuid);
    }
    for (const hook of this.destroyHooks) hook(container);
    const { aggregation, departing } = this.background;
    departing.add(container);
    try {
      await this.children.settled(pool);
      this.quotas.leave(pool, container);
      this.undos.leave(pool, container);
      await Promise.all([aggregation.leave(pool, container), this.worksEnd(`${pool}/${container}`)]);
      const child = dsPoolChildLookup(this.xs, pool);
      await child.vos.containerDestroy(container).finally(() => checkAttached(child, this.xs.target));
    } catch (error) {
      if (!isDaosError(error, 'NONEXIST')) throw error;
    } finally {
      departing.delete(container);
    }
  }

  /** Before the pool's shard is closed. */
  async closePool(pool: Uuid): Promise<void> {
    for (const hook of this.closeHooks) hook();
    this.quotas.leave(pool);
    this.undos.leave(pool);
    for (const [uuid, { poolUuid }] of this.handles) if (poolUuid === pool) this.forget(uuid);
    await Promise.all([...this.works.keys()].filter((key) => key.startsWith(pool)).map((key) => this.worksEnd(key)));
  }

  private get children(): PoolChildren {
    return this.xs.tls(POOL_CHILDREN);
  }

  /** Ends when nothing goes on in a shard any more; what fails there is a matter of those who began it. */
  private async worksEnd(key: string): Promise<void> {
    // a work may begin the next one in its last step
    for (let works = this.works.get(key); works; works = this.works.get(key)) await Promise.allSettled(works);
  }

  private fetchGrant(pool: Uuid, handle: Uuid): Promise<ContGrant> {
    return this.xs.onSystem<HandleUuid, ContGrant>(ContTargetOp.FETCH, { pool, handle });
  }

  private async fetch(pool: Uuid, handle: Uuid): Promise<DsContHandle> {
    const { mapVersion } = dsPoolChildLookup(this.xs, pool);
    const grant = await this.fetchGrant(pool, handle).catch((error: unknown) => {
      if (isDaosError(error, 'NO_HDL')) this.unknown.set(handle, performance.now() + UNKNOWN_MS);
      throw error;
    });
    return this.admit(grant, mapVersion);
  }

  /**
   * An open that failed may have been repeated while this target was excluded. So a revocation stands unless the service, which replies
   * after any close that has reached this target, still has the handle.
   */
  private async fetchRevoked(pool: Uuid, handle: Uuid): Promise<DsContHandle> {
    this.revoked.delete(handle);
    try {
      return await this.fetch(pool, handle);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      if (!this.handles.has(handle)) this.revoked.set(handle, true);
      throw noHandle(handle);
    }
  }

  private isUnknown(handle: Uuid): boolean {
    const until = this.unknown.peek(handle);
    return until !== undefined && performance.now() < until;
  }

  /** `mapVersion`: not newer than the grant. */
  private async openContainer(child: DsPoolChild, grant: ContGrant, mapVersion: number): Promise<OpenContainer> {
    const { pool, container } = grant;
    const key = `${pool}/${container}`;
    const vos = await openOrCreate(child.vos, container);
    try {
      if (this.children.lookup(pool) !== child) throw new DaosError('AGAIN', `the shard of pool ${pool} was reopened`);
    } catch (error) {
      vos.close();
      throw error;
    }
    const known = this.containers.get(key);
    if (known) {
      vos.close();
      return known;
    }
    const open = new OpenContainer(this.xs, vos, grant, { mapVersion, gap: this.background.aggregation.poolWideGap });
    this.containers.set(key, open);
    for (const hook of this.openHooks) hook(pool, container);
    return open;
  }

  private forget(handle: Uuid): void {
    const known = this.handles.get(handle);
    if (!known) return;
    this.handles.delete(handle);
    known.open.handles--;
    this.releaseIfUnused(known.open);
  }

  private releaseIfUnused(open: OpenContainer): void {
    if (open.handles > 0) return;
    this.containers.delete(`${open.pool}/${open.uuid}`);
    open.vos.close();
  }
}

function noHandle(handle: Uuid): DaosError {
  return new DaosError('NO_HDL', `container handle ${handle} is not known: it was closed or evicted`);
}

const CONT_TARGET = tlsKey<ContTarget>('cont.target', TlsTag.TGT);

/**
 * The handle on this target: at once when it is known here, after asking the pool's service otherwise (the engine was
 * restarted since the open). Call it in a target xstream. DER_NO_HDL when the handle was closed, evicted or never
 * existed; DER_NONEXIST when the pool is not on this target.
 */
export function dsContHandleLookup(xs: TargetXstream, poolUuid: Uuid, handle: Uuid): DsContHandle | Promise<DsContHandle> {
  return xs.tls(CONT_TARGET).lookup(poolUuid, handle);
}

type SettleWrites = (snapshot?: ContSnapshotTaken) => Promise<void>;

/**
 * Has a target say when its writes have settled: `settle` resolves when all modifications that have an epoch now are
 * durable or refused, and those that `snapshot` may contain are decided. Asked before a snapshot is recorded.
 */
export function dsContOnSnapshot(xs: TargetXstream, settle: SettleWrites): void {
  xs.tls(CONT_TARGET).onSnapshot(settle);
}

interface RewriteHooks {
  /** What was admitted until now may be refused from now on. */
  rewriteChanging(): void;
  /** The container has a rewrite, whose owner waits for this before it modifies anything. */
  frozen(container: Uuid): Promise<void>;
}

/** Has a target's object service take part in rollbacks and incremental restores. */
export function dsContOnRewrite(xs: TargetXstream, hooks: RewriteHooks): void {
  xs.tls(CONT_TARGET).onRewrite(hooks);
}

/** Has a target encode stripes of a pool before it aggregates there. */
export function dsContOnAggregation(xs: TargetXstream, make: (pool: Uuid) => StripeEncoding): void {
  xs.tls(CONT_TARGET).onAggregation(make);
}

/** For a writer that found a tier of this target full: true when space is about to be freed there. Expedites that. */
export function dsContReclaimFor(xs: TargetXstream, pool: Uuid, tier: VosTier): boolean {
  return xs.tls(CONT_TARGET).reclaimFor(pool, tier);
}

/** Gives a target's scrubber a further source for the bytes of corrupt values. */
export function dsContOnDamage(xs: TargetXstream, find: FindSoundBytes): void {
  xs.tls(SCRUB_HOOKS).findSoundBytes = find;
}

/** A read has met a checksum error in a dkey: has this target verify its values, and report and repair those that are corrupt. */
export function dsContSuspect(xs: TargetXstream, container: ContUuids, place: ScrubPlace): void {
  xs.tls(SCRUB_HOOKS).suspect?.(container, place);
}

/** Runs a hook in a target xstream whenever a container is opened there for its first handle. */
export function dsContOnOpen(xs: TargetXstream, hook: (pool: Uuid, container: Uuid) => void): void {
  xs.tls(CONT_TARGET).onOpen(hook);
}

/** Runs a hook in a target xstream in the turn in which the handles of a pool are dropped because its shard is being closed. */
export function dsContOnShardClose(xs: TargetXstream, hook: () => void): void {
  xs.tls(CONT_TARGET).onShardClose(hook);
}

/** Runs a hook in a target xstream when a container is being destroyed there, after its handles were dropped. */
export function dsContOnDestroy(xs: TargetXstream, hook: (container: Uuid) => void): void {
  xs.tls(CONT_TARGET).onDestroy(hook);
}

/**
 * Works with a container's shard on this target in nobody's name. It is not closed or destroyed meanwhile, so the work must end
 * soon. DER_NONEXIST when it is not, or no longer, here.
 */
export function dsContShard<T>(xs: TargetXstream, pool: Uuid, container: Uuid, work: (vos: VosContainer) => T | Promise<T>): Promise<T> {
  return xs.tls(CONT_TARGET).withShard(pool, container, work);
}

/**
 * Has nothing of a pool be aggregated on this target until what is returned allows it. Resolves when what was begun before has ended:
 * aggregation and modifications. Undefined when the pool is being closed here.
 */
export function dsContHoldStill(xs: TargetXstream, pool: Uuid): Promise<AggregationHold | undefined> {
  return xs.tls(CONT_TARGET).holdStill(pool);
}

/** No target aggregates epochs that are younger than this. */
export function dsContAggregationGap(xs: TargetXstream): Epoch {
  return xs.tls(CONT_TARGET).aggregationGap;
}

/** The epochs of a container's snapshots, ascending: asks the leader. DER_NONEXIST when it is gone, or going. */
export async function dsContSnapshots(xs: TargetXstream, pool: Uuid, container: Uuid): Promise<readonly Epoch[]> {
  return (await xs.onSystem<ContUuids, ContHistory>(ContTargetOp.HISTORY, { pool, container })).snapshots;
}

/** By which rules a container's objects are placed: asks the leader. DER_NONEXIST when it is gone, or going. */
export function dsContPlacement(xs: TargetXstream, pool: Uuid, container: Uuid): Promise<ContPlacement> {
  return xs.onSystem<ContUuids, ContPlacement>(ContTargetOp.PLACEMENT, { pool, container });
}

/** Asks the leader. DER_NONEXIST when the container is gone. */
export function dsContHealth(xs: TargetXstream, pool: Uuid, container: Uuid): Promise<ContHealth> {
  return xs.onSystem<ContUuids, ContHealth>(ContTargetOp.HEALTH, { pool, container });
}

/** Asks the leader. DER_NONEXIST when the container is gone. */
export async function dsContIsUnclean(xs: TargetXstream, pool: Uuid, container: Uuid): Promise<boolean> {
  const { isUnclean, healthyVersion } = await dsContHealth(xs, pool, container);
  // it has recovered only under a map that this target does not have yet
  return isUnclean || healthyVersion > dsPoolChildLookup(xs, pool).mapVersion;
}

/** Marks a container unclean because a rebuild cannot restore one of its objects. DER_NONEXIST when it is gone. */
export function dsContReportLoss(xs: TargetXstream, pool: Uuid, container: Uuid): Promise<void> {
  return xs.onSystem<ContUuids, void>(ContTargetOp.REPORT_LOSS, { pool, container });
}

export function startContTarget(xs: TargetXstream, options: ContModuleOptions): void {
  const departing = new Set<Uuid>();
  const aggregation = startAggregation(xs, options, departing);
  const target = new ContTarget(xs, { aggregation, departing });
  xs.provide(SCRUB_HOOKS, {});
  xs.provide(CONT_TARGET, target);
  xs.operation(ContTargetOp.GRANT, (grant: ContGrant) => target.grant(grant));
  xs.operation(ContTargetOp.REVOKE, (args: HandleUuids) => target.revoke(args));
  xs.operation(ContTargetOp.DESTROY, (args: ContUuids) => target.destroy(args));
  xs.operation(ContTargetOp.SNAPSHOT_TAKEN, (args: ContSnapshotTaken) => target.snapshotTaken(args));
  xs.operation(ContTargetOp.STATUS, (args: ContStatusChange) => target.statusChanged(args));
  xs.operation(ContTargetOp.REWRITE_CHANGING, (args: ContUuids) => target.rewriteChanging(args));
  xs.operation(ContTargetOp.QUIESCE, (args: ContUuids) => target.quiesce(args));
  xs.operation(ContTargetOp.DISCARD, (request: DiscardRequest) => target.undos.discard(request));
  xs.operation(ContTargetOp.USAGE, (request: UsageRequest) => target.quotas.report(request));
  xs.operation(ContTargetOp.SNAPSHOT_DELETED, ({ pool, container }: ContUuids) => aggregation.snapshotDeleted(pool, container));
  xs.tls(POOL_CHILDREN).onMapChange((pool) => target.mapChanged(pool));
  xs.tls(POOL_CHILDREN).onForgetOutcomes((pool, container, mapVersion) => target.mayBeUnclean(pool, container, mapVersion));
  xs.tls(POOL_CHILDREN).onStop((pool) => target.closePool(pool));
}
