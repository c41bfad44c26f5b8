import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';

import type { Uuid } from '@daos/common';
import { errorMessage, getLogger, syncFolder } from '@daos/gurt';
import { vosPoolCreate } from '@daos/vos';
import { vosPoolExists, type ShardShape } from '@daos/vos/internal';

import type { PoolStorage, ShardPlace } from '../shard/storage.js';

const NAME = /^vos-(\d+)\.on-([\da-f-]{36})$/;
const log = getLogger('bio');

/**
 * An empty shard that is built for a target on the device that it is about to get, while the target's old shard stays untouched.
 * 1. `build` creates the index beside the old one, as `vos-N.on-DEVICE`. That name proves whose the files on the device are.
 * 2. SMD binds the target to the device. This commits all successors at once.
 * 3. `settle` puts a committed successor in the old shard's place, and deletes any other. It also runs after a crash.
 */
export class Successor {
  private readonly place: ShardPlace;
  private readonly dir: string;

  constructor(
    private readonly storage: PoolStorage,
    readonly pool: Uuid,
    private readonly target: number,
    private readonly device: Uuid,
  ) {
    this.place = storage.shard(pool, target, device);
    this.dir = `${this.place.dir}.on-${device}`;
  }

  async build(shape: ShardShape): Promise<void> {
    const { dataPath } = this.place;
    await createDurably(this.dir);
    if (dataPath !== undefined) await createDurably(dirname(dataPath));
    await vosPoolCreate({ ...shape, dir: this.dir, uuid: this.pool, ...(dataPath !== undefined && { dataPath }) });
    if (dataPath !== undefined) await syncFolder(dirname(dataPath));
  }

  async settle(): Promise<void> {
    const { devices } = this.storage;
    if (devices.deviceOf(this.target) === this.device && vosPoolExists(this.dir)) return this.install();
    if (!devices.find(this.device)) return;
    // a spare that fails must not stop the engine, or the replacement by another one
    await this.discard().catch((error: unknown) => log.warn(`cannot delete the unused shard ${this.dir}: ${errorMessage(error)}`));
  }

  private async install(): Promise<void> {
    await rm(this.place.dir, { recursive: true, force: true });
    await rename(this.dir, this.place.dir);
    await syncFolder(dirname(this.dir));
  }

  private async discard(): Promise<void> {
    const { dataPath } = this.place;
    if (dataPath !== undefined && existsSync(dirname(dataPath))) {
      const directory = dirname(dataPath);
      await rm(dataPath, { force: true });
      await syncFolder(directory);
      if ((await readdir(directory)).length === 0) await rmdir(directory);
      await syncFolder(dirname(directory));
    }
    await rm(this.dir, { recursive: true, force: true });
    await syncFolder(dirname(this.dir));
  }
}

/** Completes the device replacements that were committed, and removes what others have left. */
export async function settleSuccessors(storage: PoolStorage): Promise<void> {
  for (const pool of await storage.list()) {
    // a pool whose directory is unreadable fails to start by itself
    for (const name of await readdir(storage.dir(pool)).catch(() => [])) {
      const [, target, device] = NAME.exec(name) ?? [];
      if (device !== undefined) await new Successor(storage, pool, Number(target), device).settle();
    }
  }
}

async function createDurably(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  await syncFolder(dirname(directory));
}
