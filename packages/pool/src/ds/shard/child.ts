import type { BioDevice } from '@daos/bio';
import { DaosError, type Epoch, type Hlc, type Uuid } from '@daos/common';
import { ReqType, tlsKey, TlsTag, type SchedTierSpace, type TargetXstream, type XstreamScheduler } from '@daos/engine';
import { assert, getLogger } from '@daos/gurt';
import {
  TargetTimestamps,
  vosPoolCreate,
  vosPoolOpen,
  type DataOpener,
  type VosPool,
  type VosPoolCreateParams,
  type VosPoolInfo,
} from '@daos/vos';

import { logMetrics, logWriteMetrics } from '../service/log_metrics.js';
import { closePoolMetrics, openPoolMetrics } from './pool_metrics.js';
import { gcMetrics, ShardMetrics } from './shard_metrics.js';
import type { ShardPlace } from './storage.js';
import { storedEpoch } from './stored_epoch.js';
import { poolTargetProps, type PoolTargetProps } from './target_props.js';

const log = getLogger('pool');

/** A pool's shard on this target. */
export interface DsPoolChild {
  readonly uuid: Uuid;
  readonly vos: VosPool;
  /** Version of the pool map that this target knows; 0 before it got one. */
  readonly mapVersion: number;
  /** Read anew at each decision: they may change at any time. Defaults until the leader was asked. */
  readonly props: PoolTargetProps;
  /** Under the shard's data file. */
  readonly device: BioDevice | undefined;
}

/** Names of operations that the system xstream runs on targets. */
export const ChildOp = {
  CREATE: 'pool.shardCreate',
  START: 'pool.childStart',
  STOP: 'pool.childStop',
  SUSPEND: 'pool.childSuspend',
  RESUME: 'pool.childResume',
  QUERY: 'pool.childQuery',
  MAP_VERSION: 'pool.childMapVersion',
  PROPS: 'pool.childProps',
} as const;

export interface ShardCreateArgs {
  readonly pool: Uuid;
  /** One per target. */
  readonly places: readonly ShardPlace[];
  readonly scmBytes: number;
  readonly nvmeBytes: number;
}

export interface ChildStartArgs {
  readonly pool: Uuid;
  readonly places: readonly ShardPlace[];
  readonly mapVersion: number;
}

export type ChildResumeArgs = Omit<ChildStartArgs, 'mapVersion'>;

export interface MapVersionArgs {
  readonly pool: Uuid;
  readonly mapVersion: number;
}

export interface PropsArgs {
  readonly pool: Uuid;
  readonly props: PoolTargetProps;
}

interface MutableChild extends DsPoolChild {
  readonly metrics: ShardMetrics;
  mapVersion: number;
  props: PoolTargetProps;
}

/** What a target knows of a pool apart from its shard. */
type ChildState = Pick<MutableChild, 'mapVersion' | 'props'>;

/** The pools of one target xstream. */
export class PoolChildren {
  private readonly children = new Map<Uuid, MutableChild>();
  /** Pools whose shard is closed until the target's device is replaced. */
  private readonly suspended = new Map<Uuid, ChildState>();
  private readonly startHooks: ((child: DsPoolChild) => void)[] = [];
  private readonly stopHooks: ((pool: Uuid) => void | Promise<void>)[] = [];
  private readonly mapHooks: ((pool: Uuid) => void)[] = [];
  private readonly timestamps: TargetTimestamps;
  /** Undefined until the engine has told which it is. */
  private device: BioDevice | undefined;

  constructor(
    private readonly target: number,
    /** The engine's clock. */
    private readonly hlc: Pick<Hlc, 'get' | 'nowWallMs'>,
    private readonly sched: XstreamScheduler,
    private readonly openData: DataOpener | undefined,
  ) {
    this.timestamps = new TargetTimestamps(hlc.get());
  }

  /** DER_NONEXIST when the pool is not on this target, DER_NVME_IO while it is suspended. */
  lookup(pool: Uuid): DsPoolChild {
    const child = this.children.get(pool);
    if (child) return child;
    if (!this.suspended.has(pool)) throw new DaosError('NONEXIST', `pool ${pool} is not on this target`);
    throw new DaosError('NVME_IO', `the device of target ${this.target} is faulty: replace it with "dmg storage replace nvme"`);
  }

  /** Runs when a pool's shard is open: what goes on in the background begins. */
  onStart(hook: (child: DsPoolChild) => void): void {
    this.startHooks.push(hook);
  }

  /** Runs before a pool's shard is closed: what was opened in it must be closed first. `isFirst`: before the hooks of earlier modules. */
  onStop(hook: (pool: Uuid) => void | Promise<void>, isFirst = false): void {
    if (isFirst) this.stopHooks.unshift(hook);
    else this.stopHooks.push(hook);
  }

  /** Runs when this target knows a newer map of a pool; the system xstream has it already. */
  onMapChange(hook: (pool: Uuid) => void): void {
    this.mapHooks.push(hook);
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

  async start({ pool, places, mapVersion }: ChildStartArgs): Promise<void> {
    if (this.children.has(pool)) return;
    if (this.suspended.has(pool)) this.setMapVersion({ pool, mapVersion });
    else await this.activate(pool, this.place(places), { mapVersion, props: poolTargetProps([]) });
  }

  /** Ends what goes on in a pool's shard and closes it, whatever fails of that; throws the first error then. */
  async stop(pool: Uuid): Promise<void> {
    this.suspended.delete(pool);
    await this.deactivate(pool);
  }

  /** Closes a pool's shard, or keeps `start` from opening it, until `resume`. */
  async suspend(pool: Uuid): Promise<void> {
    if (this.suspended.has(pool)) return;
    const { mapVersion, props } = this.children.get(pool) ?? { mapVersion: 0, props: poolTargetProps([]) };
    this.suspended.set(pool, { mapVersion, props });
    // a faulty device fails the last flush; the log has what was acknowledged
    await this.deactivate(pool).catch((error: unknown) => log.warn(`pool ${pool} was not closed cleanly: ${String(error)}`));
  }

  /** Opens a pool's shard again, on the current device. It stays suspended if that fails. */
  async resume({ pool, places }: ChildResumeArgs): Promise<void> {
    await this.suspend(pool);
    const state = this.suspended.get(pool);
    assert(state !== undefined, 'a pool is not stopped while it is resumed');
    await this.activate(pool, this.place(places), state);
    this.suspended.delete(pool);
    this.setProps({ pool, props: state.props });
  }

  /** Stops every pool, whatever fails of that; throws the first error then. */
  async stopAll(): Promise<void> {
    await runAll([...this.children.keys()].map((pool) => () => this.stop(pool)));
  }

  /** Highest epoch in what the pools of this target store. */
  async storedEpoch(): Promise<Epoch> {
    let highest = 0n;
    for (const { vos } of this.children.values()) {
      const epoch = await storedEpoch(vos);
      if (epoch > highest) highest = epoch;
    }
    return highest;
  }

  query(pool: Uuid): VosPoolInfo {
    return this.lookup(pool).vos.query();
  }

  setMapVersion({ pool, mapVersion }: MapVersionArgs): void {
    const state = this.suspended.get(pool);
    if (state) state.mapVersion = Math.max(state.mapVersion, mapVersion);
    const child = this.children.get(pool);
    if (!child || mapVersion <= child.mapVersion) return;
    child.mapVersion = mapVersion;
    for (const hook of this.mapHooks) hook(pool);
  }

  /** The leader's properties; a pool that is not here is passed over. */
  setProps({ pool, props }: PropsArgs): void {
    const state = this.suspended.get(pool);
    if (state) state.props = props;
    const child = this.children.get(pool);
    if (!child) return;
    child.vos.setCheckpointPolicy(props.checkpoint);
    child.vos.ctl({ op: 'setSpaceRebuild', percent: props.rebuildReservePercent });
    child.vos.ctl({ op: 'setDataThreshold', bytes: props.dataThresholdBytes });
    child.props = props;
  }

  /** The device that this target's data files lie on: shards that are opened from now on count their errors there. */
  useDevice(device: BioDevice): void {
    this.device = device;
  }

  /** `state` may change while the shard is being opened. */
  private async activate(pool: Uuid, place: ShardPlace, state: Readonly<ChildState>): Promise<void> {
    const vos = await this.open(pool, place, state.props);
    const metrics = new ShardMetrics(pool, this.target, vos);
    const child: MutableChild = { uuid: pool, vos, ...state, device: this.device, metrics };
    this.children.set(pool, child);
    for (const hook of this.startHooks) hook(child);
  }

  private async deactivate(pool: Uuid): Promise<void> {
    const child = this.children.get(pool);
    if (!child) return;
    const steps = this.stopHooks.map((hook) => () => hook(pool));
    await runAll([...steps, () => this.close(child)]);
  }

  private async close({ uuid, vos, metrics }: MutableChild): Promise<void> {
    this.children.delete(uuid);
    this.sched.removePool(uuid);
    metrics.stop();
    closePoolMetrics(uuid);
    await vos.close();
  }

  /** Opens a shard whose requests and garbage collection take their turns. */
  private async open(pool: Uuid, { dir, dataPath }: ShardPlace, { checkpoint }: PoolTargetProps): Promise<VosPool> {
    const { sched } = this;
    let opened: VosPool | undefined;
    sched.addPool(pool, () => (opened ? clientTiers(opened.query()) : []));
    openPoolMetrics(pool);
    try {
      opened = await vosPoolOpen({
        dir,
        uuid: pool,
        now: () => this.hlc.get(),
        nowSeconds: () => Math.floor(this.hlc.nowWallMs() / 1000),
        timestamps: this.timestamps,
        checkpoint,
        onEvent: logMetrics(pool, this.target),
        onLogWrite: logWriteMetrics(pool, this.target),
        gcTurns: () => sched.request({ type: ReqType.GC, pool }),
        onGcSlice: gcMetrics(pool, this.target),
        ...(this.device && { device: this.device }),
        ...(this.openData && { openData: this.openData }),
        ...(dataPath === undefined ? {} : { dataPath }),
      });
      return opened;
    } catch (error) {
      sched.removePool(pool);
      closePoolMetrics(pool);
      throw error;
    }
  }

  private place(places: readonly ShardPlace[]): ShardPlace {
    const place = places[this.target];
    if (!place) throw new DaosError('INVAL', `no storage location for the shard of target ${this.target}`);
    return place;
  }
}

/** The tiers of a shard as clients can fill them: without the rebuild reserve. */
export function clientTiers({ scm, nvme }: VosPoolInfo): readonly SchedTierSpace[] {
  return [scm, nvme].map(({ totalBytes, freeBytes, systemBytes, rebuildBytes }) => ({
    totalBytes: totalBytes - rebuildBytes,
    freeBytes: Math.max(0, freeBytes - rebuildBytes),
    systemBytes,
  }));
}

export const POOL_CHILDREN = tlsKey<PoolChildren>('pool.children', TlsTag.TGT);

/** The shard of a pool in this target xstream. DER_NONEXIST when the pool is not here. */
export function dsPoolChildLookup(xs: TargetXstream, pool: Uuid): DsPoolChild {
  return xs.tls(POOL_CHILDREN).lookup(pool);
}

export function startChildren(xs: TargetXstream, openData?: DataOpener): PoolChildren {
  const children = new PoolChildren(xs.target, xs.hlc, xs.sched, openData);
  xs.provide(POOL_CHILDREN, children);
  xs.operation(ChildOp.CREATE, (args: ShardCreateArgs) => children.create(args));
  xs.operation(ChildOp.START, (args: ChildStartArgs) => children.start(args));
  xs.operation(ChildOp.STOP, (pool: Uuid) => children.stop(pool));
  xs.operation(ChildOp.SUSPEND, (pool: Uuid) => children.suspend(pool));
  xs.operation(ChildOp.RESUME, (args: ChildResumeArgs) => children.resume(args));
  xs.operation(ChildOp.QUERY, (pool: Uuid) => children.query(pool));
  xs.operation(ChildOp.MAP_VERSION, (args: MapVersionArgs) => children.setMapVersion(args));
  xs.operation(ChildOp.PROPS, (args: PropsArgs) => children.setProps(args));
  return children;
}

/** Runs one step after the other to the last, whatever fails, and throws the first error; others are logged. */
async function runAll(steps: readonly (() => void | Promise<void>)[]): Promise<void> {
  const errors: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      errors.push(error);
    }
  }
  for (const error of errors.slice(1)) log.error(`a pool was not stopped cleanly: ${String(error)}`);
  if (errors.length > 0) throw errors[0];
}
