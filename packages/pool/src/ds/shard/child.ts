import type { BioDevice } from '@daos/bio';
import { DaosError, type Epoch, type Uuid, type PoolMap } from '@daos/common';
import { tlsKey, TlsTag, type TargetXstream, type XstreamScheduler } from '@daos/engine';
import { TargetTimestamps, vosPoolCreate, type DataOpener, type VosPool, type VosPoolCreateParams, type VosPoolInfo } from '@daos/vos';

import { CORRUPT_INDEX, type TargetReport } from '../faults/target_report.js';
import type { LeaseState } from '../lease/target_lease.js';
import type { ShardPlace } from './storage.js';
import { storedEpoch } from './stored_epoch.js';
import type { PoolTargetProps } from './target_props.js';
import { TargetShard, runAll, type DsPoolChild, type ShardHost, type ShardRewrite } from './target_shard.js';

export { clientTiers, type DsPoolChild } from './target_shard.js';

/** Names of operations that the system xstream runs on targets. */
export const ChildOp = {
  CREATE: 'pool.shardCreate',
  GROW: 'pool.shardGrow',
  START: 'pool.childStart',
  POSTPONE: 'pool.childPostpone',
  STOP: 'pool.childStop',
  SUSPEND: 'pool.childSuspend',
  DETACH: 'pool.childDetach',
  RESUME: 'pool.childResume',
  QUERY: 'pool.childQuery',
  MAP_VERSION: 'pool.childMapVersion',
  PROPS: 'pool.childProps',
  LEASE: 'pool.childLease',
  REPORT: 'pool.childReport',
} as const;

export interface ShardCreateArgs {
  readonly pool: Uuid;
  /** One per target. */
  readonly places: readonly ShardPlace[];
  readonly scmBytes: number;
  readonly nvmeBytes: number;
}

export type ShardGrowArgs = Omit<ShardCreateArgs, 'places'>;

export interface ChildStartArgs extends MapVersionArgs {
  readonly places: readonly ShardPlace[];
}

export type ChildResumeArgs = Omit<ChildStartArgs, 'mapVersion'>;

export interface ChildDetachArgs {
  readonly pool: Uuid;
  /** Of the shard. Undefined closes a detached index. */
  readonly dir: string | undefined;
}

export interface MapVersionArgs {
  readonly pool: Uuid;
  readonly mapVersion: number;
  readonly novelty?: PoolMap['novelty'];
}

export interface LeaseArgs {
  readonly pool: Uuid;
  readonly state: LeaseState;
}

export interface PropsArgs {
  readonly pool: Uuid;
  readonly props: PoolTargetProps;
}

/** The pools of one target xstream. */
export class PoolChildren {
  /** The pools whose shard does not recover from I/O errors. */
  readonly failing = new Set<Uuid>();
  /** The pools whose corrupt index is being restored, or its shard excluded and refilled, with the number of those repairs. */
  readonly repairing = new Map<Uuid, number>();
  private readonly shards = new Map<Uuid, TargetShard>();
  private readonly postponed = new Set<Uuid>();
  private readonly mapHooks: ((pool: Uuid) => void)[] = [];
  private readonly reportHooks: ((pool: Uuid) => TargetReport)[] = [];
  private readonly host: ShardHost;

  constructor(
    private readonly target: number,
    /** The engine's clock. */
    hlc: ShardHost['hlc'],
    sched: XstreamScheduler,
    openData: DataOpener | undefined,
  ) {
    const hooks = { start: [], stop: [], corrupt: [], failed: [], keepsOutcomes: [] };
    this.host = { target, hlc, sched, openData, hooks, timestamps: new TargetTimestamps(hlc.get()), device: undefined };
  }

  /** DER_NONEXIST when the pool is not on this target; see `TargetShard.child`. */
  lookup(pool: Uuid): DsPoolChild {
    return this.shard(pool).child();
  }

  has(pool: Uuid): boolean {
    return this.shards.has(pool);
  }

  /** Whether the index of the pool's shard is known to be corrupt. DER_NONEXIST. */
  isCorrupt(pool: Uuid): boolean {
    return this.shard(pool).isCorrupt;
  }

  /** The newest that the pool's shard knows, also while it is closed. DER_NONEXIST. */
  mapVersion(pool: Uuid): number {
    return this.shard(pool).mapVersion;
  }

  /** Resolves when the rewrites of the pool's shard that were requested so far have ended. */
  async settled(pool: Uuid): Promise<void> {
    await this.shards.get(pool)?.settled();
  }

  /** Runs when the index of a shard is found to be corrupt, and not again until a `rewrite` has succeeded. */
  onCorrupt(hook: (pool: Uuid, damage: DaosError) => void): void {
    this.host.hooks.corrupt.push(hook);
  }

  /** Runs when an I/O error stops the modifications of a shard. */
  onFailed(hook: (pool: Uuid, error: DaosError) => void): void {
    this.host.hooks.failed.push(hook);
  }

  /** See `TargetShard.reopen`. DER_NONEXIST. */
  async reopen(pool: Uuid): Promise<void> {
    await this.shard(pool).reopen();
  }

  /** Runs when a pool's shard is open: what goes on in the background begins. */
  onStart(hook: (child: DsPoolChild) => void): void {
    this.host.hooks.start.push(hook);
  }

  /** Runs before a pool's shard is closed: what was opened in it must be closed first. `isFirst`: before the hooks of earlier modules. */
  onStop(hook: (pool: Uuid) => void | Promise<void>, isFirst = false): void {
    if (isFirst) this.host.hooks.stop.unshift(hook);
    else this.host.hooks.stop.push(hook);
  }

  /** Runs when this target knows a newer map of a pool; the system xstream has it already. */
  onMapChange(hook: (pool: Uuid) => void): void {
    this.mapHooks.push(hook);
  }

  /** Runs once a second for each pool. Each field of the report comes from one hook. */
  onReport(hook: (pool: Uuid) => TargetReport): void {
    this.reportHooks.push(hook);
  }

  /** While a hook returns true, the outcomes of a container's transactions are kept however old they are. */
  onForgetOutcomes(keeps: (pool: Uuid, container: Uuid, mapVersion: number) => boolean): void {
    this.host.hooks.keepsOutcomes.push(keeps);
  }

  report(pool: Uuid): TargetReport {
    // what a detached index has decided is still open in the original, so it must not advance the horizon
    if (this.isDetached(pool)) return {};
    const own = this.ownTrouble(pool);
    // the hooks need an open shard
    if (own && !this.shard(pool).isOpen) return own;
    return Object.assign({}, ...this.reportHooks.map((hook) => hook(pool)), own) as TargetReport;
  }

  private ownTrouble(pool: Uuid): TargetReport | undefined {
    if (this.failing.has(pool)) return { isFailing: true, writeError: 'NVME_IO' };
    return this.shards.get(pool)?.isCorrupt && !this.repairing.has(pool) ? { writeError: CORRUPT_INDEX } : undefined;
  }

  setLease({ pool, state }: LeaseArgs): void {
    this.shards.get(pool)?.lease.update(state);
  }

  async create({ pool, places, scmBytes, nvmeBytes }: ShardCreateArgs): Promise<void> {
    const { dir, dataPath } = this.place(places);
    const params: VosPoolCreateParams = {
      dir,
      uuid: pool,
      scmBytes,
      nvmeBytes,
      ...(dataPath === undefined ? {} : { dataPath }),
    };
    await vosPoolCreate(params);
  }

  async start({ places, ...known }: ChildStartArgs): Promise<void> {
    const { pool } = known;
    const isKnown = this.shards.has(pool);
    const shard = this.add(pool);
    this.setMapVersion(known);
    if (isKnown) return;
    try {
      await shard.start(this.place(places));
    } catch (error) {
      this.shards.delete(pool);
      throw error;
    }
  }

  /** The pool will be started later. Until then requests get DER_UNREACH, since DER_NONEXIST would say that its data is gone. */
  postpone(pool: Uuid): void {
    this.postponed.add(pool);
  }

  /** Ends what goes on in a pool's shard and closes it, whatever fails of that; throws the first error then. */
  async stop(pool: Uuid): Promise<void> {
    this.postponed.delete(pool);
    const shard = this.shards.get(pool);
    await shard?.stop().finally(() => {
      if (this.shards.get(pool) === shard) this.shards.delete(pool);
    });
  }

  /** Closes a pool's shard, or keeps `start` from opening it, until `resume`. */
  suspend(pool: Uuid): Promise<void> {
    return this.add(pool).suspend();
  }

  /** See `TargetShard.detach`. DER_NONEXIST. */
  async detach({ pool, dir }: ChildDetachArgs): Promise<void> {
    const shard = this.shard(pool);
    if (dir !== undefined) await shard.detach(dir);
    else if (shard.isDetached) await shard.suspend();
  }

  isDetached(pool: Uuid): boolean {
    return this.shards.get(pool)?.isDetached === true;
  }

  get hasFaultyDevice(): boolean {
    return this.host.device?.state === 'FAULTY';
  }

  /** Opens a pool's shard again, on the current device. It stays suspended if that fails. */
  async resume({ pool, places }: ChildResumeArgs): Promise<void> {
    await this.suspend(pool);
    this.failing.delete(pool);
    await this.shard(pool).start(this.place(places));
  }

  /** See `TargetShard.rewrite`. DER_NONEXIST. */
  async rewrite<T>(pool: Uuid, work: ShardRewrite<T>): Promise<T> {
    return this.shard(pool).rewrite(work);
  }

  /** Stops every pool, whatever fails of that; throws the first error then. */
  async stopAll(): Promise<void> {
    await runAll([...this.shards.keys()].map((pool) => () => this.stop(pool)));
  }

  /** Highest epoch in what the pools of this target store. */
  async storedEpoch(): Promise<Epoch> {
    let highest = 0n;
    for (const shard of [...this.shards.values()]) {
      // a corrupt shard is read again after its repair, or else left out
      const epoch = (await shard.inspect(storedEpoch)) ?? (await shard.inspect(storedEpoch)) ?? 0n;
      if (epoch > highest) highest = epoch;
    }
    return highest;
  }

  /** See `TargetShard.inspect`. DER_NONEXIST. */
  async inspect<T>(pool: Uuid, read: (vos: VosPool) => Promise<T>): Promise<T | undefined> {
    return this.shard(pool).inspect(read);
  }

  query(pool: Uuid): VosPoolInfo {
    return this.shard(pool).query();
  }

  setMapVersion({ pool, mapVersion, novelty }: MapVersionArgs): void {
    const shard = this.shards.get(pool);
    if (!shard || mapVersion <= shard.mapVersion) return;
    shard.novelty = novelty;
    shard.setMapVersion(mapVersion);
    if (shard.isOpen) for (const hook of this.mapHooks) hook(pool);
  }

  /** The leader's properties; a pool that is not here is passed over. */
  setProps({ pool, props }: PropsArgs): void {
    this.shards.get(pool)?.setProps(props);
  }

  /** The device that this target's data files lie on: shards that are opened from now on count their errors there. */
  useDevice(device: BioDevice): void {
    this.host.device = device;
  }

  private shard(pool: Uuid): TargetShard {
    const shard = this.shards.get(pool);
    if (shard) return shard;
    if (this.postponed.has(pool)) throw new DaosError('UNREACH', `pool ${pool} has not started on this target, because of I/O errors`);
    throw new DaosError('NONEXIST', `pool ${pool} is not on this target`);
  }

  private add(pool: Uuid): TargetShard {
    const shard = this.shards.get(pool) ?? new TargetShard(pool, this.host);
    this.shards.set(pool, shard);
    return shard;
  }

  private place(places: readonly ShardPlace[]): ShardPlace {
    const place = places[this.target];
    if (!place) throw new DaosError('INVAL', `no storage location for the shard of target ${this.target}`);
    return place;
  }
}

export const POOL_CHILDREN = tlsKey<PoolChildren>('pool.children', TlsTag.TGT);

/** The shard of a pool in this target xstream. DER_NONEXIST when the pool is not here. */
export function dsPoolChildLookup(xs: TargetXstream, pool: Uuid): DsPoolChild {
  return xs.tls(POOL_CHILDREN).lookup(pool);
}

/** DER_NVME_IO for a detached index. A change to it does not reach the original, which serves again if the device returns. */
export function checkAttached({ isDetached }: Pick<DsPoolChild, 'isDetached'>, target: number): void {
  if (isDetached) throw new DaosError('NVME_IO', `the device of target ${target} is faulty`);
}

export function startChildren(xs: TargetXstream, openData?: DataOpener): PoolChildren {
  const children = new PoolChildren(xs.target, xs.hlc, xs.sched, openData);
  xs.provide(POOL_CHILDREN, children);
  xs.operation(ChildOp.CREATE, (args: ShardCreateArgs) => children.create(args));
  xs.operation(ChildOp.GROW, (args: ShardGrowArgs) => children.lookup(args.pool).vos.grow(args));
  xs.operation(ChildOp.START, (args: ChildStartArgs) => children.start(args));
  xs.operation(ChildOp.POSTPONE, (pool: Uuid) => children.postpone(pool));
  xs.operation(ChildOp.STOP, (pool: Uuid) => children.stop(pool));
  xs.operation(ChildOp.SUSPEND, (pool: Uuid) => children.suspend(pool));
  xs.operation(ChildOp.DETACH, (args: ChildDetachArgs) => children.detach(args));
  xs.operation(ChildOp.RESUME, (args: ChildResumeArgs) => children.resume(args));
  xs.operation(ChildOp.QUERY, (pool: Uuid) => children.query(pool));
  xs.operation(ChildOp.MAP_VERSION, (args: MapVersionArgs) => children.setMapVersion(args));
  xs.operation(ChildOp.PROPS, (args: PropsArgs) => children.setProps(args));
  xs.operation(ChildOp.LEASE, (args: LeaseArgs) => children.setLease(args));
  xs.operation(ChildOp.REPORT, (pool: Uuid) => children.report(pool));
  return children;
}
