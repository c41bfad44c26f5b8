import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';

import type { Epoch, Uuid } from '@daos/common';
import type { ModuleInstance, TargetXstream } from '@daos/engine';
import { PoolStorage, storedEpoch } from '@daos/pool/ds';
import { vosPoolCreate, vosPoolOpen, type VosPool } from '@daos/vos';

import type { ShardClue } from '../../check_rpc.js';
import { damageOf, retire } from './damage.js';

/** Operations that the system xstream runs on targets. */
export const ShardOp = { INSPECT: 'chk.inspect', DESTROY_CONTAINER: 'chk.destroyContainer', RESET: 'chk.reset' } as const;

/** An operation of the system xstream, which knows the devices. */
export const SHARD_PLACE = 'chk.place';

export interface ShardId {
  readonly pool: Uuid;
  readonly target: number;
}

export interface ShardContents {
  readonly clue: ShardClue;
  readonly containers: readonly Uuid[];
}

export interface ShardReset {
  readonly pool: Uuid;
  readonly scmBytes: number;
  readonly nvmeBytes: number;
}

/** Serves `ShardOp` on one target. A shard is open only during an operation. */
export function startShards(xs: TargetXstream): ModuleInstance {
  const shards = new CheckShards(new PoolStorage(xs.engine), xs);
  xs.operation(ShardOp.INSPECT, (pool: Uuid) => shards.inspect(pool));
  xs.operation(ShardOp.DESTROY_CONTAINER, ({ pool, container }: { pool: Uuid; container: Uuid }) =>
    shards.destroyContainer(pool, container),
  );
  xs.operation(ShardOp.RESET, (args: ShardReset) => shards.reset(args));
  return { storedEpoch: () => shards.storedEpoch() };
}

class CheckShards {
  constructor(
    private readonly storage: PoolStorage,
    private readonly xs: TargetXstream,
  ) {}

  async inspect(pool: Uuid): Promise<ShardContents> {
    if (!existsSync((await this.place(pool)).dir)) return { clue: {}, containers: [] };
    try {
      return await this.opened(pool, { readOnly: true }, (vos) => {
        const { scm, nvme } = vos.query();
        return { clue: { size: { scmBytes: scm.totalBytes, nvmeBytes: nvme.totalBytes } }, containers: vos.containerList() };
      });
    } catch (error) {
      return { clue: { damage: damageOf(error) }, containers: [] };
    }
  }

  async destroyContainer(pool: Uuid, container: Uuid): Promise<void> {
    const { containers } = await this.inspect(pool);
    if (containers.includes(container)) await this.opened(pool, { readOnly: false }, (vos) => vos.containerDestroy(container));
  }

  async reset({ pool, ...size }: ShardReset): Promise<void> {
    const place = await this.place(pool);
    const { dir, dataPath } = place;
    await retire(dataPath === undefined ? [dir] : [dir, dataPath]);
    if (dataPath !== undefined) await mkdir(dirname(dataPath), { recursive: true });
    await vosPoolCreate({ ...place, uuid: pool, ...size });
  }

  /** An engine that has lost its clock mark derives a new one from its shards, in check mode too. */
  async storedEpoch(): Promise<Epoch> {
    let highest = 0n;
    for (const pool of await this.storage.list()) {
      // A shard that cannot be opened is skipped, as in a normal start; the check reports it.
      const epoch = await this.opened(pool, { readOnly: true }, storedEpoch).catch(() => 0n);
      if (epoch > highest) highest = epoch;
    }
    return highest;
  }

  private async opened<T>(pool: Uuid, mode: { readOnly: boolean }, work: (vos: VosPool) => T | Promise<T>): Promise<T> {
    const vos = await vosPoolOpen({ ...(await this.place(pool)), uuid: pool, ...mode });
    try {
      return await work(vos);
    } finally {
      await vos.close();
    }
  }

  private async place(pool: Uuid): Promise<{ dir: string; dataPath?: string }> {
    const { dir, dataPath } = await this.xs.onSystem<ShardId, ReturnType<PoolStorage['shard']>>(SHARD_PLACE, {
      pool,
      target: this.xs.target,
    });
    return dataPath === undefined ? { dir } : { dir, dataPath };
  }
}
