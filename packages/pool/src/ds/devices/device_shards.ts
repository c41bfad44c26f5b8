import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';

import { DaosError, type Uuid } from '@daos/common';
import { syncFolder } from '@daos/gurt';
import { vosPoolHasLostData, vosPoolReset } from '@daos/vos';

import { ChildOp, type ChildResumeArgs } from '../shard/child.js';
import type { PoolSystem } from '../system.js';

/** The pool shards of the targets that are, or are about to be, bound to one device. Runs in the system xstream. */
export class DeviceShards {
  constructor(
    private readonly system: PoolSystem,
    readonly targets: readonly number[],
    private readonly device: Uuid,
  ) {}

  /** The pools that have a shard whose data file is gone. A shard that cannot be examined does not count: it fails to open. */
  async lostPools(): Promise<Uuid[]> {
    const lost: Uuid[] = [];
    for (const pool of await this.system.storage.list()) {
      const found = this.targets.map((target) => {
        const { dir, dataPath } = this.system.storage.shard(pool, target, this.device);
        return vosPoolHasLostData(dir, dataPath).catch(() => false);
      });
      if ((await Promise.all(found)).includes(true)) lost.push(pool);
    }
    return lost;
  }

  /** Closes a pool's shards, and keeps them closed until `resume`. The pool's service replica is not affected. */
  async suspend(pool: Uuid): Promise<void> {
    await this.system.xs.onTargets<Uuid, void>(ChildOp.SUSPEND, pool, this.targets);
  }

  /** Replaces a pool's shards with empty ones, and leaves them suspended. Their targets must be excluded from the pool. */
  reset(pool: Uuid): Promise<void> {
    return this.whileOnEngine(pool, async () => {
      await this.suspend(pool);
      for (const target of this.targets) {
        const { dir, dataPath } = this.system.storage.shard(pool, target, this.device);
        if (dataPath !== undefined) await createDurably(dirname(dataPath));
        await vosPoolReset(dir, dataPath);
      }
    });
  }

  /** Opens a pool's shards on the device that the targets have now. */
  resume(pool: Uuid): Promise<void> {
    const { xs, storage } = this.system;
    const places = Array.from({ length: xs.engine.targetCount }, (_, target) => storage.shard(pool, target));
    return this.whileOnEngine(pool, async () => {
      await xs.onTargets<ChildResumeArgs, void>(ChildOp.RESUME, { pool, places }, this.targets);
    });
  }

  /** DER_INVAL for a pool that failed to start: it cannot take part in a replacement. */
  checkStarted(pool: Uuid): void {
    if (this.system.poolIds().includes(pool)) return;
    throw new DaosError('INVAL', `pool ${pool} failed to start on the faulty device: restart rank ${this.system.xs.engine.rank} first`);
  }

  /** Does nothing for a pool that has been destroyed, and keeps it from being destroyed meanwhile. */
  private whileOnEngine(pool: Uuid, work: () => Promise<void>): Promise<void> {
    return this.system.alone(pool, async () => {
      if (this.system.poolIds().includes(pool)) await work();
    });
  }
}

async function createDurably(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  await syncFolder(dirname(directory));
}
