import { statSync } from 'node:fs';

import type { BioDevice } from '@daos/bio';
import { BlobStore, StaleDataError } from '@daos/bio/internal';
import { DaosError, hlcToUnixNs, isDaosError, type Epoch, type Hlc, type Uuid, type PoolMap } from '@daos/common';
import { capacityBytes } from '@daos/common/internal';
import { ReqType, type SchedTierSpace, type XstreamScheduler } from '@daos/engine';
import { getLogger } from '@daos/gurt';
import {
  vosPoolDistrust,
  vosPoolFinishReplace,
  vosPoolOpen,
  type DataOpener,
  type TargetTimestamps,
  type UmemEvent,
  type VosPool,
  type VosPoolInfo,
} from '@daos/vos';
import { vosDetachedRemove, vosIndexDetach } from '@daos/vos/internal';

import { TargetLease } from '../lease/target_lease.js';
import { logMetrics, logWriteMetrics } from '../service/log_metrics.js';
import { closePoolMetrics, openPoolMetrics } from './pool_metrics.js';
import { gcMetrics, ShardMetrics } from './shard_metrics.js';
import type { ShardPlace } from './storage.js';
import { poolTargetProps, type PoolTargetProps } from './target_props.js';

/** Enough for the changes during one modification's attempts. */
const MAP_CHANGES_MAX = 32;
const log = getLogger('pool');

/** A pool's shard on this target. */
export interface DsPoolChild {
  readonly uuid: Uuid;
  readonly vos: VosPool;
  /** Before this, the target may have had other files for the pool. */
  readonly openedAt: Epoch;
  /** Version of the pool map that this target knows; 0 before it got one. */
  readonly mapVersion: number;
  /** In that map, a rank is being replaced. */
  readonly novelty?: PoolMap['novelty'];
  /** A version that it already knew at a moment; 0 if it has no record of that time. */
  mapVersionAt?(epoch: Epoch): number;
  /** Never cached by callers: they may change at any time. Defaults until the leader has sent them. */
  readonly props: PoolTargetProps;
  readonly lease: TargetLease;
  /** Under the shard's data file. */
  readonly device: BioDevice | undefined;
  /** See `TargetShard.detach`. */
  readonly isDetached?: boolean;
}

/** What the shards of one target share. */
export interface ShardHost {
  readonly target: number;
  readonly hlc: Pick<Hlc, 'get' | 'nowWallMs'>;
  readonly sched: XstreamScheduler;
  readonly openData: DataOpener | undefined;
  readonly timestamps: TargetTimestamps;
  /** Undefined until the engine has told which it is. */
  device: BioDevice | undefined;
  readonly hooks: {
    readonly start: ((child: DsPoolChild) => void)[];
    readonly stop: ((pool: Uuid) => void | Promise<void>)[];
    readonly corrupt: ((pool: Uuid, damage: DaosError) => void)[];
    readonly failed: ((pool: Uuid, error: DaosError) => void)[];
    readonly keepsOutcomes: ((pool: Uuid, container: Uuid, mapVersion: number) => boolean)[];
  };
}

/** Changes the files of a closed shard. */
export type ShardRewrite<T> = (place: ShardPlace, signal: AbortSignal) => Promise<T>;

interface OpenShard {
  readonly child: DsPoolChild;
  readonly metrics: ShardMetrics;
}

/** A pool's shard on one target, open or closed. Its state changes happen one after the other. */
export class TargetShard {
  mapVersion = 0;
  novelty: PoolMap['novelty'];
  props = poolTargetProps([]);
  readonly lease: TargetLease;
  /** Undefined before the start and while the shard is suspended. */
  private place: ShardPlace | undefined;
  private open: OpenShard | undefined;
  /** Why it is closed. Undefined while it is being opened, closed or rewritten. */
  private refusal: DaosError | undefined;
  /** What `query` reports during a rewrite. */
  private lastInfo: VosPoolInfo | undefined;
  private readonly mapChanges: { readonly since: Epoch; readonly version: number }[] = [];
  private isDamaged = false;
  /** An I/O error has stopped its modifications, and it has not been opened since. */
  private hasFailed = false;
  /** The directory of the shard whose detached index is open. */
  private detachedFrom: string | undefined;
  /** Never rejects. */
  private busy: Promise<unknown> = Promise.resolve();
  private readonly stopping = new AbortController();

  constructor(
    private readonly pool: Uuid,
    private readonly host: ShardHost,
  ) {
    this.lease = new TargetLease(pool);
  }

  get isOpen(): boolean {
    return this.open !== undefined;
  }

  get isCorrupt(): boolean {
    return this.isDamaged;
  }

  /** DER_AGAIN while it is being opened, closed or rewritten, DER_NVME_IO while it is suspended or cannot be opened. */
  child(): DsPoolChild {
    if (this.open) return this.open.child;
    throw this.refusal ?? new DaosError('AGAIN', `${this.name} is being opened, closed, repaired or upgraded`);
  }

  query(): VosPoolInfo {
    return !this.open && this.lastInfo ? this.lastInfo : this.child().vos.query();
  }

  setMapVersion(version: number): void {
    this.mapVersion = version;
    if (this.mapChanges.push({ since: this.host.hlc.get(), version }) > MAP_CHANGES_MAX) this.mapChanges.shift();
  }

  mapVersionAt(epoch: Epoch): number {
    return this.mapChanges.findLast(({ since }) => since < epoch)?.version ?? 0;
  }

  setProps(props: PoolTargetProps): void {
    this.props = props;
    if (this.open && this.place) this.applyProps(this.open.child.vos, this.place);
  }

  /** Opens it. One that is too corrupt for that counts as started, so that it can be repaired and the rest of the pool works. */
  start(place: ShardPlace): Promise<void> {
    return this.inTurn(async () => {
      this.place = place;
      await vosDetachedRemove(place.dir);
      await this.activate(place);
    });
  }

  /** Closes it until the next `start`, because its device is faulty. */
  suspend(): Promise<void> {
    return this.inTurn(() => this.withdraw());
  }

  /**
   * Opens a copy of its index without the faulty device, until the next `suspend`. That serves no client. It decides the shard's open
   * transactions, and tells returning targets what they have missed. Throws as `vosIndexDetach`.
   */
  detach(dir: string): Promise<void> {
    return this.inTurn(async () => {
      if (this.host.device?.state !== 'FAULTY' || this.stopping.signal.aborted || (this.open?.child.isDetached && !this.hasFailed)) return;
      await this.withdraw();
      const copy = await vosIndexDetach(dir, this.stopping.signal);
      this.detachedFrom = dir;
      this.lease.fault = this.refusal;
      await this.activate({ dir: copy, dataPath: undefined });
    });
  }

  get isDetached(): boolean {
    return this.detachedFrom !== undefined;
  }

  /** Cancels a rewrite, and closes it for good. */
  stop(): Promise<void> {
    this.stopping.abort();
    return this.inTurn(async () => {
      try {
        await this.deactivate();
      } finally {
        this.refusal = new DaosError('NONEXIST', `pool ${this.pool} is not on this target`);
      }
    });
  }

  /** Closes it, has its files changed, and opens it again whatever the outcome. Throws what `work` throws. */
  rewrite<T>(work: ShardRewrite<T>): Promise<T> {
    const { signal } = this.stopping;
    return this.inTurn(async () => {
      const { place } = this;
      if (signal.aborted || !place) throw new DaosError('CANCELED', `${this.name} is stopping or suspended`);
      this.lastInfo = this.open?.child.vos.query() ?? this.lastInfo;
      try {
        await this.deactivate();
        const result = await work(place, signal);
        this.isDamaged = false;
        return result;
      } finally {
        if (!this.stopping.signal.aborted) await this.activate(place);
      }
    });
  }

  /**
   * After an I/O error: closes it, and recovers it from what its disks hold. Throws while that fails. A shard on a faulty device stays as
   * it is: it serves what its index holds until the device is replaced.
   */
  reopen(): Promise<void> {
    return this.inTurn(async () => {
      const { place } = this;
      const isFaulty = this.host.device?.state === 'FAULTY';
      if (!this.hasFailed || !place || this.stopping.signal.aborted || this.isDamaged || (isFaulty && this.open)) return;
      await this.deactivate().catch((error: unknown) => log.warn(`${this.name} was not closed cleanly: ${String(error)}`));
      await this.activate(place);
    });
  }

  /** Reads it while nothing closes it. Undefined when it is closed, or the read meets a corrupt record. */
  inspect<T>(read: (vos: VosPool) => Promise<T>): Promise<T | undefined> {
    return this.inTurn(async () => {
      try {
        return this.open && (await read(this.open.child.vos));
      } catch (error) {
        if (!isDaosError(error, 'CSUM')) throw error;
        return undefined;
      }
    });
  }

  async settled(): Promise<void> {
    await this.busy;
  }

  private get name(): string {
    return `the shard of pool ${this.pool} on target ${this.host.target}`;
  }

  private inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.busy.then(work);
    this.busy = done.catch(() => undefined);
    return done;
  }

  private async withdraw(): Promise<void> {
    const { detachedFrom } = this;
    // a faulty device fails the last flush; the log has what was acknowledged
    await this.deactivate().catch((error: unknown) => log.warn(`pool ${this.pool} was not closed cleanly: ${String(error)}`));
    this.refusal = new DaosError(
      'NVME_IO',
      `the device of target ${this.host.target} is faulty: replace it with "dmg storage replace nvme"`,
    );
    this.place = this.lastInfo = this.detachedFrom = this.lease.fault = undefined;
    this.isDamaged = this.hasFailed = false;
    if (detachedFrom !== undefined) await vosDetachedRemove(detachedFrom);
  }

  private async activate(place: ShardPlace): Promise<void> {
    const { pool, host } = this;
    let vos: VosPool;
    try {
      await vosPoolFinishReplace(place);
      if (this.hasFailed) await vosPoolDistrust(place.dir, place.dataPath);
      vos = await this.openFiles(place);
    } catch (error) {
      if (isDaosError(error, 'NVME_IO') && !this.hasFailed) {
        // LMDB reports some corrupt pages so
        this.hasFailed = true;
        return this.activate(place);
      }
      this.refusal = new DaosError('NVME_IO', `${this.name} cannot be opened: ${String(error)}`);
      if (error instanceof StaleDataError && host.device) return host.device.declareFaulty(error.detail);
      if (!isDaosError(error, 'CSUM')) throw error;
      this.corrupted(error);
      return;
    }
    this.hasFailed = false;
    this.applyProps(vos, place);
    const child = childOf(this, { uuid: pool, vos, device: host.device, openedAt: host.hlc.get() });
    this.open = { child, metrics: new ShardMetrics(pool, host.target, vos) };
    for (const hook of host.hooks.start) hook(child);
  }

  private applyProps(vos: VosPool, place: ShardPlace): void {
    const { checkpoint, rebuildReservePercent, dataThresholdBytes, sharesTiers } = this.props;
    vos.setCheckpointPolicy(checkpoint);
    vos.ctl({ op: 'setSpaceRebuild', percent: rebuildReservePercent });
    vos.ctl({ op: 'setDataThreshold', bytes: dataThresholdBytes });
    if (sharesTiers === undefined) return;
    const share = async (): Promise<void> => vos.shareTiers(sharesTiers && vos.query().nvme.totalBytes > 0 && isOneFileSystem(place));
    share().catch((error: unknown) => log.warn(`${this.name} cannot store the property tier_split: ${String(error)}`));
  }

  /** Ends what goes on in it and closes it, whatever fails of that; throws the first error then. */
  private async deactivate(): Promise<void> {
    const { pool, host, open } = this;
    // new requests must not open containers behind the hooks that close them
    this.open = this.refusal = undefined;
    if (!open) return;
    const close = async (): Promise<void> => {
      host.sched.removePool(pool);
      open.metrics.stop();
      closePoolMetrics(pool);
      await open.child.vos.close();
    };
    await runAll([...host.hooks.stop.map((hook) => () => hook(pool)), close]);
  }

  private onEvent(event: UmemEvent): void {
    if (event.type === 'corrupt') this.corrupted(event.error);
    // Corruption fails the index too, and has its own event. Reopening does not make room.
    if (event.type !== 'failed' || isDaosError(event.error.cause, 'CSUM') || event.error.der === 'NOSPACE') return;
    this.hasFailed = true;
    for (const hook of this.host.hooks.failed) hook(this.pool, event.error);
  }

  private corrupted(damage: DaosError): void {
    if (this.isDamaged) return;
    this.isDamaged = true;
    this.host.device?.mediaError('checksum', `index of pool ${this.pool}`);
    for (const hook of this.host.hooks.corrupt) hook(this.pool, damage);
  }

  /** Opens a shard whose requests and garbage collection take their turns. */
  private async openFiles({ dir, dataPath }: ShardPlace): Promise<VosPool> {
    const { pool } = this;
    const { target, hlc, sched, timestamps, device, openData, hooks } = this.host;
    let opened: VosPool | undefined;
    sched.addPool(pool, () => (opened ? clientTiers(opened.query()) : []));
    openPoolMetrics(pool);
    try {
      const count = logMetrics(pool, target);
      opened = await vosPoolOpen({
        dir,
        uuid: pool,
        now: () => hlc.get(),
        nowSeconds: () => Math.floor(hlc.nowWallMs() / 1000),
        dtxHorizonSeconds: (container) =>
          hooks.keepsOutcomes.some((keeps) => keeps(pool, container, this.mapVersion))
            ? 0
            : Number(hlcToUnixNs(this.lease.horizon) / 1_000_000_000n),
        timestamps,
        checkpoint: this.props.checkpoint,
        onEvent: (event) => {
          count(event);
          this.onEvent(event);
        },
        onLogWrite: logWriteMetrics(pool, target),
        gcTurns: () => sched.request({ type: ReqType.GC, pool }),
        onGcSlice: gcMetrics(pool, target),
        ...(device && { device }),
        ...(openData && { openData }),
        ...(dataPath === undefined ? {} : { dataPath }),
      });
      return opened;
    } catch (error) {
      sched.removePool(pool);
      closePoolMetrics(pool);
      throw error;
    }
  }
}

function childOf(shard: TargetShard, parts: Pick<DsPoolChild, 'uuid' | 'vos' | 'device' | 'openedAt'>): DsPoolChild {
  return {
    ...parts,
    lease: shard.lease,
    isDetached: shard.isDetached,
    mapVersionAt: (epoch) => shard.mapVersionAt(epoch),
    get mapVersion() {
      return shard.mapVersion;
    },
    get novelty() {
      return shard.novelty;
    },
    get props() {
      return shard.props;
    },
  };
}

function isOneFileSystem({ dir, dataPath }: ShardPlace): boolean {
  return dataPath === undefined || (statSync(dir).dev === statSync(dataPath).dev && !BlobStore.around(dataPath));
}

/** The tiers of a shard as clients can fill them. */
export function clientTiers({ scm, nvme, sharedRoom }: VosPoolInfo): readonly SchedTierSpace[] {
  if (!sharedRoom) return [scm, nvme];
  // The index is full only when the data file is, so the two count as one.
  return [{ totalBytes: Math.max(1, capacityBytes(scm) + capacityBytes(nvme)), freeBytes: sharedRoom.nvme, systemBytes: 0 }];
}

/** Runs one step after the other to the last, whatever fails, and throws the first error; others are logged. */
export async function runAll(steps: readonly (() => void | Promise<void>)[]): Promise<void> {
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
