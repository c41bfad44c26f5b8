import { ComponentStatus, DaosError, isDaosError, type Uuid } from '@daos/common';
import type { ShardShape } from '@daos/vos/internal';

import type { PoolSystem } from '../system.js';
import type { DataDevice } from './data_device.js';
import { DeviceShards } from './device_shards.js';
import { whyNeeded } from './needed_shards.js';
import { onlyCopyMarks } from './only_copy.js';
import { Successor, settleSuccessors } from './successors.js';

const { UPIN, DRAIN, DOWN } = ComponentStatus;

export interface DeviceReplacement {
  readonly oldDevice: Uuid;
  /** The same as `oldDevice` returns that device to service. */
  readonly newDevice: Uuid;
  /** Resolves when the targets are excluded from the pool. Their shards are then discarded. */
  readonly exclude: (pool: Uuid, targets: readonly number[]) => Promise<void>;
}

/** The targets that have a working device again, and the pools that they have shards of. */
export interface ReplacedTargets {
  readonly targets: readonly number[];
  readonly pools: readonly Uuid[];
}

/** The empty shards that one pool needs. */
interface Refill {
  readonly pool: Uuid;
  readonly targets: readonly number[];
  readonly shape: ShardShape;
}

/** One attempt to move the targets of a faulty device to a claimed one, which may be the same. See `dsDeviceReplace`. */
export class Replacement {
  private readonly shards: DeviceShards;
  private readonly isReturn: boolean;

  constructor(
    private readonly system: PoolSystem,
    private readonly order: DeviceReplacement,
    private readonly device: DataDevice,
  ) {
    this.shards = new DeviceShards(system, system.storage.devices.targetsOf(order.oldDevice), device.uuid);
    this.isReturn = order.oldDevice === device.uuid;
  }

  /** `commit` binds the targets to the device. Until then, the old shards are unchanged. */
  async run(commit: () => Promise<void>): Promise<ReplacedTargets> {
    const { system, shards } = this;
    const pools = await system.storage.list();
    if (this.isReturn) for (const pool of pools) await this.checkCurrent(pool);
    const refills = await this.plan(pools);
    await this.checkSpace(refills);
    for (const { pool, targets } of refills) {
      await this.order.exclude(pool, targets);
      if (!this.isReturn) await this.checkDispensable(pool, targets);
    }
    for (const { pool } of refills) await shards.suspend(pool);
    return system.withoutPoolChanges(async () => {
      if (String(await system.storage.list()) !== String(pools)) throw refusal('AGAIN', 'a pool was created or destroyed: try again');
      try {
        for (const { pool, targets, shape } of refills)
          for (const target of targets) await new Successor(system.storage, pool, target, this.device.uuid).build(shape);
        await commit();
      } finally {
        await settleSuccessors(system.storage);
      }
      return this.resume();
    });
  }

  private async checkCurrent(pool: Uuid): Promise<void> {
    await this.shards.suspend(pool);
    const fault = await this.shards.fault(pool);
    if (!fault) return;
    const { uuid, howToErase } = this.device;
    throw refusal(
      'DF_INVAL',
      `device ${uuid} cannot serve pool ${pool}: ${fault.detail}. Put back the disk with the current data. To use this one as a new ` +
        `device, ${howToErase}; data that has no copy on another device is then lost. If it is the only copy, see "ddb accept_stale_data"`,
    );
  }

  private async plan(pools: readonly Uuid[]): Promise<Refill[]> {
    const { system, shards } = this;
    const refills: Refill[] = [];
    for (const pool of pools) {
      const targets = await (this.isReturn ? shards.absentTargets(pool) : shards.lostTargets(pool));
      if (targets.length === 0) continue;
      if (!system.poolIds().includes(pool))
        throw refusal('INVAL', `pool ${pool} failed to start on the faulty device: restart rank ${system.xs.engine.rank} first`);
      refills.push({ pool, targets, shape: await shards.shape(pool) });
    }
    return refills;
  }

  private async checkSpace(refills: readonly Refill[]): Promise<void> {
    const { system, device } = this;
    // pools may have been destroyed while it was faulty
    await system.withoutPoolChanges(() => system.storage.cleanData([device.directory]));
    const neededBytes = refills.reduce((sum, { targets, shape }) => sum + targets.length * shape.nvmeBytes, 0);
    const { freeBytes } = await device.space();
    if (neededBytes <= freeBytes) return;
    throw refusal('NOSPACE', `the new shards need ${neededBytes} bytes of ${device.path}, ${freeBytes} are free: use a larger device`);
  }

  /** DER_RF if the old shards of excluded targets may hold the only copy of data that can still be saved. */
  private async checkDispensable(pool: Uuid, targets: readonly number[]): Promise<void> {
    const { system } = this;
    const { oldDevice } = this.order;
    const { rank } = system.xs.engine;
    const { map } = system.lookup(pool);
    const away = map?.targetsByStatus(UPIN | DRAIN).find((target) => target.rank !== rank && !system.isAlive(target.rank));
    if (away && targets.some((target) => map?.targetOf(rank, target)?.status === DOWN)) {
      const why = `pool ${pool} has not rebuilt the data of device ${oldDevice}, and rank ${away.rank} may hold its only other copy`;
      throw refusal('RF', `${why}: try again when that rank is back or excluded`);
    }
    const marks = onlyCopyMarks(system.storage, [pool], targets);
    if (marks.length > 0) {
      throw refusal(
        'RF',
        `device ${oldDevice} has the only copy of writes to pool ${pool} from the absence of another rank. To save them, pass its UUID as ` +
          `--new-uuid. To lose them, delete ${marks.map(({ path }) => path).join(' and ')} on rank ${rank}, and repeat this command`,
      );
    }
    if (!(await this.mayOldDeviceReturn(pool))) return;
    const need = await whyNeeded(system, pool, targets);
    if (need === undefined) return;
    throw refusal(
      'RF',
      `device ${oldDevice} is still readable, and ${need} in pool ${pool}. To save them, pass its UUID as --new-uuid, and ` +
        'run "dmg pool drain" for its targets. To lose them, remove the device and repeat this command',
    );
  }

  private async mayOldDeviceReturn(pool: Uuid): Promise<boolean> {
    const { system, shards, order } = this;
    const old = system.storage.devices.find(order.oldDevice);
    if (!old || !shards.hasAny(pool)) return false;
    await shards.suspend(pool);
    try {
      await old.claim();
      return (await new DeviceShards(system, shards.targets, old.uuid).fault(pool)) === undefined;
    } catch (error) {
      return isDaosError(error, 'BUSY');
    } finally {
      await old.release();
    }
  }

  private async resume(): Promise<ReplacedTargets> {
    const { system, shards } = this;
    const pools = system.poolIds();
    // a shard that cannot be opened does not keep the others closed
    const failed = (await Promise.allSettled(pools.map((pool) => shards.resume(pool)))).find((result) => result.status === 'rejected');
    if (!this.isReturn) await system.storage.devices.forget(this.order.oldDevice);
    if (failed) throw failed.reason;
    return { targets: shards.targets, pools };
  }
}

function refusal(der: DaosError['der'], why: string): DaosError {
  return new DaosError(der, `nothing was replaced: ${why}`);
}
