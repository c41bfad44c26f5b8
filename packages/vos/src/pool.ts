import { DaosError, isDaosError, type Epoch, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import type { Vea } from '@daos/vea';

import { ChangeLog } from './changes/change_log.js';
import { ContainerHandle } from './container.js';
import { ContainerChanges, type VosContainerChange } from './container_changes.js';
import { OpenContainer } from './open_container.js';
import type { AggregateStatistics, DtxStatistics, GcStatistics } from './contract/statistics.js';
import { dtxStatisticsOf } from './dtx/dtx_statistics.js';
import type { Garbage } from './garbage.js';
import { ContainerRows } from './layout/container_rows.js';
import { VosFlag } from './ops/flags.js';
import { storeClose, type Store } from './store.js';
import { VosPoolFlag } from './shard/pool_flags.js';
import { grownCapacity, overdrawnCapacity, type ShardCapacity } from './shard/sizes.js';
import { LayoutVersion, type Superblock } from './shard/superblock.js';
import type { VosTier } from './tier.js';
import type { VosContainer, VosPool, VosPoolCreateParams, VosPoolCtl, VosPoolInfo } from './types.js';
import type { CheckpointPolicy } from './umem/checkpoint/checkpoint_policy.js';
import { Usage, type VosUsage } from './usage/usage.js';

/** What of a shard is outside of its index. */
export interface ShardFiles {
  superblock(): Superblock;
  upgrade(version: number): Promise<void>;
  grow(next: (present: ShardCapacity) => ShardCapacity): Promise<void>;
  setCompat(compat: bigint): Promise<void>;
  setFlag(flag: number, isSet: boolean): Promise<void>;
  readonly freeSpace: Vea | undefined;
  /** The shard is closed. */
  closed(): Promise<void>;
}

/** An open shard of a pool. */
export class PoolHandle implements VosPool {
  /** Containers with open handles. */
  private readonly containers = new Map<Uuid, OpenContainer>();
  private readonly changes = new ContainerChanges();
  /** Has every container, open or not. The scheduler polls `query`, which therefore counts these and never reads the index. */
  private readonly usages = new Map<Uuid, Usage>();
  private readonly rows: ContainerRows;
  private isClosed = false;

  constructor(
    readonly store: Store,
    private readonly garbage: Garbage,
    readonly uuid: Uuid,
    private readonly files: ShardFiles,
    isReadOnly = false,
  ) {
    this.rows = new ContainerRows(store.umem);
    // after the heads, which wrote theirs before
    store.umem.onBatchEnd(() => {
      for (const container of this.containers.values()) container.writeBack();
    });
    const lastWrite = store.now();
    for (const of of this.rows.list()) {
      const row = this.rows.get(of);
      this.changes.put({ uuid: of, hae: row?.hae ?? 0n, lastWrite });
      if (!row) continue;
      const usage = this.usageOf(row.no).load();
      usage.reclaimable.unknownUntil(lastWrite);
      usage.reclaimable.hasDeferred = new ChangeLog(store, row.no).hasDeferred;
      this.usages.set(of, usage);
    }
    if (!isReadOnly) garbage.start();
  }

  async containerCreate(uuid: Uuid): Promise<void> {
    this.checkOpen();
    if (this.rows.get(uuid)) throw new DaosError('EXIST', `container ${uuid} already exists`);
    // a full pool must still admit rebuilds, and handles that delete
    this.store.space.checkUpdate(64, 0, VosFlag.REBUILD);
    const no = this.store.heads.takeNo();
    new ChangeLog(this.store, no).markComplete();
    this.rows.put(uuid, { no, hae: 0n, objectCount: 0, globalStable: 0n, dtxNewestForgotten: 0n });
    this.usages.set(uuid.toLowerCase(), this.usageOf(no).create());
    await this.store.umem.durable();
  }

  containerOpen(uuid: Uuid): VosContainer {
    this.checkOpen();
    const known = uuid.toLowerCase();
    let container = this.containers.get(known);
    if (!container) {
      const row = this.rows.get(uuid);
      if (!row) throw new DaosError('NONEXIST', `container ${uuid} is not in pool ${this.uuid}`);
      const usage = this.usages.get(known) ?? this.usageOf(row.no).load();
      container = new OpenContainer(this.store, known, this.rows, row, this.garbage, usage, this.changes.take(known));
      this.containers.set(known, container);
    }
    const state = container;
    state.openCount++;
    const closed = (): void => {
      state.openCount--;
      if (state.openCount > 0) return;
      this.containers.delete(known);
      this.changes.put({ uuid: known, hae: state.hae, lastWrite: state.lastWrite });
      this.writeLast(state);
    };
    return new ContainerHandle(state, closed, () => this.files.superblock().formatVersion);
  }

  /** DER_NONEXIST, DER_BUSY while handles of it are open. */
  async containerDestroy(uuid: Uuid): Promise<void> {
    this.checkOpen();
    const row = this.rows.get(uuid);
    if (!row) throw new DaosError('NONEXIST', `container ${uuid} is not in pool ${this.uuid}`);
    if (this.containers.has(uuid.toLowerCase())) throw new DaosError('BUSY', `container ${uuid} is open`);
    this.store.space.checkPunch(64);
    this.store.heads.writeBack();
    this.rows.remove(uuid);
    this.changes.forget(uuid.toLowerCase());
    this.usages.delete(uuid.toLowerCase());
    this.garbage.condemn(row.no);
    await this.store.umem.durable();
    this.garbage.start();
  }

  containerList(): Uuid[] {
    this.checkOpen();
    return this.rows.list();
  }

  containersChanged(): VosContainerChange[] {
    this.checkOpen();
    const open = [...this.containers.values()].filter(({ lastWrite, hae }) => lastWrite > hae);
    return [...this.changes.list(), ...open.map(({ changed }) => changed)];
  }

  containersToBackfill(): Uuid[] {
    this.checkOpen();
    const { store, rows } = this;
    if (!store.hasChangeLog) return [];
    return rows.list().filter((uuid) => {
      const row = rows.get(uuid);
      return row && !new ChangeLog(store, row.no).isComplete;
    });
  }

  containersToCompact(): Uuid[] {
    return [...this.usages].filter(([, { reclaimable }]) => reclaimable.hasDeferred).map(([uuid]) => uuid);
  }

  supersededEpoch(container: Uuid, tier: VosTier): Epoch {
    const usage = this.usages.get(container.toLowerCase());
    const epochs = this.tiersThatRelieve(tier).map((of) => usage?.reclaimable.epochOf(of) ?? 0n);
    return epochs.reduce((a, b) => (a > b ? a : b));
  }

  containerUsage(container: Uuid): VosUsage | undefined {
    return this.usages.get(container.toLowerCase());
  }

  hastenRelease(tier: VosTier): boolean {
    this.checkOpen();
    return this.garbage.hasten() || this.tiersThatRelieve(tier).some((of) => this.store.space.hastenRelease(of));
  }

  setCheckpointPolicy(policy: CheckpointPolicy): void {
    this.checkOpen();
    this.store.umem.setCheckpointPolicy(policy);
  }

  query(): VosPoolInfo {
    const { space } = this.store;
    const { layoutVersion, formatVersion, compat, incompat } = this.files.superblock();
    const { freeSpace } = this.files;
    return {
      uuid: this.uuid,
      ...space.tiers,
      ...(space.isShared && { sharedRoom: space.sharedRoom }),
      isDiskFull: this.store.umem.shortage !== undefined,
      vea: freeSpace && { attributes: freeSpace.attributes, statistics: freeSpace.statistics() },
      containerCount: this.usages.size,
      layoutVersion,
      formatVersion,
      compat,
      incompat,
    };
  }

  async upgrade(version: number): Promise<void> {
    this.checkOpen();
    await this.files.upgrade(version);
  }

  async grow({ scmBytes, nvmeBytes }: Pick<VosPoolCreateParams, 'scmBytes' | 'nvmeBytes'>): Promise<void> {
    this.checkOpen();
    await this.files.grow((present) => grownCapacity(present, { scm: scmBytes, nvme: nvmeBytes }));
  }

  async overdraw(full: VosTier): Promise<boolean> {
    this.checkOpen();
    // An overdraft is limited by the size of its tier, which says nothing about an index that borrows.
    const tier = this.store.space.isShared ? 'nvme' : full;
    const overdraft = (): number => this.files.superblock().overdraft?.[tier] ?? 0;
    const before = overdraft();
    // concurrent callers share one step
    await this.files.grow((present) => (overdraft() > before ? present : overdrawnCapacity(present, tier)));
    return overdraft() > before;
  }

  ctl(setting: VosPoolCtl): void {
    this.checkOpen();
    const { space, data } = this.store;
    switch (setting.op) {
      case 'setDataThreshold': {
        const { bytes } = setting;
        if (!Number.isInteger(bytes) || bytes < 0) {
          throw new DaosError('INVAL', `invalid data threshold of ${bytes} bytes: must be a non-negative integer`);
        }
        return data.setThreshold(bytes === 0 ? Infinity : bytes);
      }
      case 'setSpaceRebuild':
        return space.setRebuildPercent(setting.percent);
      case 'setSpaceSystem':
        return space.setSystemExtra(setting.scmBytes, setting.nvmeBytes);
    }
  }

  async shareTiers(isShared: boolean): Promise<void> {
    this.checkOpen();
    const { space } = this.store;
    space.setShared(isShared);
    await this.files.setFlag(VosPoolFlag.SHARED_TIERS, space.isShared);
  }

  async setCompat(compat: bigint): Promise<void> {
    this.checkOpen();
    await this.files.setCompat(compat);
  }

  /** @internal Undefined: the shard has no data file. */
  get freeSpace(): Vea | undefined {
    this.checkOpen();
    return this.files.freeSpace;
  }

  /**
   * Another handle of the same shard, which is closed on its own: it sees all of this one, but its end. `onClose` is
   * called when it ends.
   */
  share(onClose: () => Promise<void>): PoolHandle {
    const handle = Object.create(this) as PoolHandle;
    handle.isClosed = false;
    handle.close = async () => {
      if (handle.isClosed) return;
      handle.isClosed = true;
      await onClose();
    };
    return handle;
  }

  flush(): Promise<void> {
    return this.store.umem.durable();
  }

  aggregateStatistics(): AggregateStatistics {
    return this.store.aggregated;
  }

  dtxStatistics(): DtxStatistics {
    return dtxStatisticsOf([...this.containers.values()].map(({ dtx }) => dtx));
  }

  objectCacheHits(): number {
    return this.store.heads.objectHits;
  }

  gcStatistics(): GcStatistics {
    return this.garbage.statistics;
  }

  gcReset(): void {
    this.garbage.reset();
  }

  /**
   * Resolves when the space of what was deleted is free again, and no other work goes on in the
   * background.
   */
  async settled(): Promise<void> {
    await this.garbage.idle();
    await this.store.umem.settled();
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    try {
      await Promise.all([...this.containers.values()].map((container) => container.stop()));
      await this.garbage.stop();
    } finally {
      await storeClose(this.store).finally(() => this.files.closed());
    }
  }

  private usageOf(containerNo: number): Usage {
    return new Usage(this.store.umem, containerNo, this.files.superblock().layoutVersion >= LayoutVersion.CHANGE_LOG);
  }

  /** Where freed space helps an update that has found `tier` full. */
  private tiersThatRelieve(tier: VosTier): VosTier[] {
    return tier === 'scm' && this.store.space.isShared ? ['scm', 'nvme'] : [tier];
  }

  /** What waits for the batch's end is written now: nobody asks the container then. */
  private writeLast(container: OpenContainer): void {
    try {
      container.writeBack();
    } catch (error) {
      if (!isDaosError(error)) throw error;
      // an index that has failed: it has told those who wait, and there is nothing that a close could do about it
      getLogger('vos').warn(`container ${container.uuid} was closed without persisting its latest state: ${error.message}`);
    }
  }

  private checkOpen(): void {
    if (this.isClosed) throw new DaosError('NO_HDL', `pool ${this.uuid} is closed`);
  }
}
