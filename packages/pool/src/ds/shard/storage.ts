import { existsSync } from 'node:fs';
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';

import type { DeviceSpace } from '@daos/bio/internal';
import { messageCodec, f, type MessageOf } from '@daos/cart';
import { DaosError, diskError, isPoolDirectory, isUuid, type Uuid } from '@daos/common';
import type { EngineInfo } from '@daos/engine';
import { fileSystemSpace, syncFolder } from '@daos/gurt';
import { replaceReserved, reserveReplacement } from '@daos/native/internal';

import { DataDevices } from '../devices/data_devices.js';

/** Pools that are being made; a leftover is of a creation cut short. */
const NEWBORNS = 'NEWBORNS';
/** Prefix of pools that are being removed. A directory for them would need a block, which a full disk does not have. */
const ZOMBIES = 'ZOMBIES';

/** Where one target's shard lives. */
export interface ShardPlace {
  readonly dir: string;
  readonly dataPath: string | undefined;
}

/** The targets that have a data file of a pool. */
export interface PoolOnDevices {
  readonly pool: Uuid;
  readonly targets: readonly number[];
}

/** What a rank keeps of its pool's map, so that it can serve and find the leader after a restart. */
const mapFileFields = {
  magic: f.str,
  layoutVersion: f.u32,
  mapVersion: f.u32,
  map: f.bytes,
  term: f.int,
  leaderRank: f.u32,
  svcRanks: f.array(f.u32),
};
const mapFileCodec = messageCodec(mapFileFields);
const MAP_FILE_MAGIC = 'DAOSMAP';
const MAP_FILE_VERSION = 1;

export type PoolMapRecord = Omit<MessageOf<typeof mapFileFields>, 'magic' | 'layoutVersion'>;

/** The pools in an engine's metadata directory, which can be read without the engine. */
export class PoolDirectories {
  constructor(private readonly storageDir: string) {}

  dir(pool: Uuid): string {
    return join(this.storageDir, pool);
  }

  rdbPath(pool: Uuid): string {
    return join(this.dir(pool), 'rdb-pool');
  }

  exists(pool: Uuid): boolean {
    return existsSync(this.dir(pool));
  }

  /** Pools on this engine. */
  async list(): Promise<Uuid[]> {
    const names = await readdir(this.storageDir).catch(emptyIfMissing);
    return names.filter(isUuid);
  }

  /** Undefined when the rank has not got the map yet. DER_DF_INCOMPT for an unknown layout. */
  async readMap(pool: Uuid): Promise<PoolMapRecord | undefined> {
    const path = this.mapPath(pool);
    if (!existsSync(path)) return undefined;
    // the map must not revert in a power loss after it was served
    await syncFolder(this.dir(pool));
    const file = await open(path, 'r');
    try {
      const { magic, layoutVersion, ...record } = mapFileCodec.decode(await file.readFile());
      if (magic !== MAP_FILE_MAGIC || layoutVersion !== MAP_FILE_VERSION) {
        throw new DaosError('DF_INCOMPT', `${path} has layout ${magic} ${layoutVersion}; this release supports ${MAP_FILE_VERSION}`);
      }
      return record;
    } finally {
      await file.close();
    }
  }

  protected mapPath(pool: Uuid): string {
    return join(this.dir(pool), 'pool_map');
  }
}

/** Folders of pools on this engine. */
export class PoolStorage extends PoolDirectories {
  readonly devices: DataDevices;

  constructor(private readonly engine: EngineInfo) {
    super(engine.storageDir);
    this.devices = new DataDevices(engine);
  }

  get targets(): number[] {
    return Array.from({ length: this.engine.targetCount }, (_, target) => target);
  }

  /** The targets that are not withdrawn. */
  get workingTargets(): number[] {
    return this.targets.filter((target) => !this.devices.isWithdrawn(target));
  }

  /** `device`: another one than the target is bound to. */
  shard(pool: Uuid, target: number, device?: Uuid): ShardPlace {
    return { dir: join(this.dir(pool), `vos-${target}`), dataPath: this.dataPath(pool, target, device) };
  }

  newbornShard(pool: Uuid, target: number): ShardPlace {
    return { dir: join(this.newborn(pool), `vos-${target}`), dataPath: this.dataPath(pool, target) };
  }

  async listData(): Promise<PoolOnDevices[]> {
    return (await this.list())
      .map((pool) => ({ pool, targets: this.targets.filter((target) => existsSync(this.dataPath(pool, target) ?? '')) }))
      .filter(({ targets }) => targets.length > 0);
  }

  /** Removes what creations and destructions cut short have left. */
  async clean(): Promise<void> {
    // a killed process may have renamed a pool in or out without syncing: a power loss must not undo what is acted on now
    await syncFolder(this.engine.storageDir).catch(emptyIfMissing);
    for (const name of await readdir(this.engine.storageDir).catch(emptyIfMissing)) {
      if (name === NEWBORNS || name.split('.')[0] === ZOMBIES)
        await rm(join(this.engine.storageDir, name), { recursive: true, force: true });
    }
    await this.cleanData();
  }

  /** Removes the data files of pools that are gone. */
  async cleanData(directories = this.dataDirectories()): Promise<void> {
    for (const directory of directories) {
      for (const name of await readdir(directory).catch(emptyIfMissing)) {
        const path = join(directory, name);
        if (!this.exists(name) && (await isPoolDirectory(path))) await rm(path, { recursive: true, force: true });
      }
    }
  }

  /** Makes empty folders in which the shards are built. DER_NOSPACE when a tier has less free space than they will take. */
  async begin(pool: Uuid, scmBytes: number, nvmeBytes: number): Promise<void> {
    await this.abandon(pool);
    await mkdir(this.newborn(pool), { recursive: true });
    const { devices } = this;
    const { storageDir, dataDir, dataTier, targetCount } = this.engine;
    if (nvmeBytes > 0 || !devices.isFixed) devices.checkWorking(this.workingTargets.length > 0 ? this.workingTargets : this.targets);
    checkFree(storageDir, await fileSystemSpace(storageDir), scmBytes + ((dataDir ?? dataTier) ? 0 : nvmeBytes), pool);
    for (const directory of this.dataDirectories()) {
      await mkdir(join(directory, pool), { recursive: true });
    }
    for (const device of devices.inUse.filter(({ uuid }) => !devices.isFaulty(uuid))) {
      const share = devices.isFixed ? 1 : devices.targetsOf(device.uuid).length / targetCount;
      checkFree(device.path, await device.space(), Math.floor(nvmeBytes * share), pool);
    }
  }

  /** Makes a built pool appear: from here on it survives a restart. */
  async publish(pool: Uuid): Promise<void> {
    await Promise.all(this.dataDirectories().flatMap((directory) => [syncFolder(join(directory, pool)), syncFolder(directory)]));
    await rename(this.newborn(pool), this.dir(pool));
    await syncFolder(this.engine.storageDir);
  }

  /** Removes a pool that was not published. */
  async abandon(pool: Uuid): Promise<void> {
    await rm(this.newborn(pool), { recursive: true, force: true });
    if (!this.exists(pool)) await this.removeData(pool);
  }

  /** Makes a pool disappear, then frees its space. */
  async remove(pool: Uuid): Promise<void> {
    const zombie = join(this.engine.storageDir, `${ZOMBIES}.${pool}.${Date.now()}`);
    await rename(this.dir(pool), zombie).catch(emptyIfMissing);
    await syncFolder(this.engine.storageDir);
    await rm(zombie, { recursive: true, force: true });
    await this.removeData(pool);
  }

  /** Sets blocks aside for the next map: a rank has no lease on a map that it has not stored, so a full disk must not prevent that. */
  async reserveMap(pool: Uuid): Promise<void> {
    await reserveReplacement(this.mapPath(pool));
  }

  async writeMap(pool: Uuid, record: PoolMapRecord): Promise<void> {
    await replaceReserved(
      this.mapPath(pool),
      mapFileCodec.encode({ magic: MAP_FILE_MAGIC, layoutVersion: MAP_FILE_VERSION, ...record }),
    ).catch((error: unknown) => {
      throw diskError(error, `cannot store the map of pool ${pool}`);
    });
  }

  private newborn(pool: Uuid): string {
    return join(this.engine.storageDir, NEWBORNS, pool);
  }

  private dataPath(pool: Uuid, target: number, device = this.devices.deviceOf(target)): string | undefined {
    const directory = this.devices.directoryOf(device);
    return directory === undefined ? undefined : join(directory, pool, `vos-${target}.data`);
  }

  /** Without those of withdrawn targets, whose disks must not fail or block the others. */
  private dataDirectories(): string[] {
    const { devices } = this;
    return [...new Set(this.workingTargets.flatMap((target) => devices.directoryOf(devices.deviceOf(target)) ?? []))];
  }

  private async removeData(pool: Uuid): Promise<void> {
    for (const directory of this.dataDirectories()) await rm(join(directory, pool), { recursive: true, force: true });
  }
}

function checkFree(dir: string, { freeBytes }: DeviceSpace, neededBytes: number, pool: Uuid): void {
  if (neededBytes > freeBytes) {
    throw new DaosError('NOSPACE', `pool ${pool} needs ${neededBytes} bytes in ${dir}, ${freeBytes} are free`);
  }
}

function emptyIfMissing(error: unknown): string[] {
  if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
  throw error;
}
