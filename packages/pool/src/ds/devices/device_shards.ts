import { StaleDataError } from '@daos/bio/internal';
import { DaosError, isDaosError, type Uuid } from '@daos/common';
import { errorMessage, getLogger } from '@daos/gurt';
import { vosPoolFinishReplace, vosPoolHasLostData } from '@daos/vos';
import { vosPoolDataFault, vosPoolExists, vosPoolShape, type ShardShape } from '@daos/vos/internal';

import { ChildOp, type ChildResumeArgs, type ShardGrowArgs } from '../shard/child.js';
import type { ShardPlace } from '../shard/storage.js';
import type { PoolSystem } from '../system.js';

const log = getLogger('bio');

/** The pool shards of the targets that are, or are about to be, bound to one device. Runs in the system xstream. */
export class DeviceShards {
  constructor(
    private readonly system: PoolSystem,
    readonly targets: readonly number[],
    private readonly device: Uuid,
  ) {}

  /** Why the device cannot serve one of a pool's closed shards, if so. It is not written to. */
  async fault(pool: Uuid): Promise<DaosError | undefined> {
    for (const target of this.targets) {
      const fault = await vosPoolDataFault(this.place(pool, target));
      if (fault) return fault;
    }
    return undefined;
  }

  hasAny(pool: Uuid): boolean {
    return this.targets.some((target) => vosPoolExists(this.place(pool, target).dir));
  }

  /** The targets without a shard of the pool, which was created while their device was faulty. */
  async absentTargets(pool: Uuid): Promise<number[]> {
    for (const target of this.targets) await vosPoolFinishReplace(this.place(pool, target));
    return this.targets.filter((target) => !vosPoolExists(this.place(pool, target).dir));
  }

  /** The targets that cannot take their shard of the pool to this device: all, unless the pool has no data files. */
  async lostTargets(pool: Uuid): Promise<number[]> {
    const lost: number[] = [];
    for (const target of this.targets) {
      const { dir, dataPath } = this.place(pool, target);
      if ((await vosPoolShape(dir)) === undefined || (await vosPoolHasLostData(dir, dataPath))) lost.push(target);
    }
    return lost;
  }

  /** That of the pool's largest shard on this engine: the others have missed a resize. DER_DF_INVAL if none is left. */
  async shape(pool: Uuid): Promise<ShardShape> {
    const { storage } = this.system;
    const shapes = await Promise.all(storage.targets.map((target) => vosPoolShape(this.place(pool, target).dir)));
    const [largest] = shapes.filter((shape) => shape !== undefined).sort((a, b) => b.nvmeBytes - a.nvmeBytes || b.scmBytes - a.scmBytes);
    if (!largest) throw new DaosError('DF_INVAL', `no shard in ${storage.dir(pool)} has a valid superblock: run "dmg check start"`);
    return largest;
  }

  /** Closes a pool's shards, and keeps them closed until `resume`. The pool's service replica is not affected. */
  async suspend(pool: Uuid): Promise<void> {
    await this.system.xs.onTargets<Uuid, void>(ChildOp.SUSPEND, pool, this.targets);
  }

  /** Opens a pool's shards on the device that the targets have now, and grows them to the size of the others. */
  async resume(pool: Uuid): Promise<void> {
    const { xs, storage } = this.system;
    const places = storage.targets.map((target) => storage.shard(pool, target));
    await xs.onTargets<ChildResumeArgs, void>(ChildOp.RESUME, { pool, places }, this.targets);
    const { scmBytes, nvmeBytes } = await this.shape(pool);
    // they may hold the only copy of data, so they serve even if they cannot grow
    await xs.onTargets<ShardGrowArgs, void>(ChildOp.GROW, { pool, scmBytes, nvmeBytes }, this.targets).catch((error: unknown) => {
      log.error(`pool ${pool}: cannot grow the shards on device ${this.device}, repeat "dmg pool resize": ${errorMessage(error)}`);
    });
  }

  private place(pool: Uuid, target: number): ShardPlace {
    return this.system.storage.shard(pool, target, this.device);
  }
}

/** Whether a fault means that the device lacks data, which no retry changes. */
export function isDataMissing(fault: DaosError): boolean {
  return fault instanceof StaleDataError || isDaosError(fault, 'NONEXIST');
}
