import { existsSync } from 'node:fs';
import { mkdir, open, readFile, readdir, rename } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';

import { DaosError, isUuid, pause, type Uuid } from '@daos/common';
import { replaceFile, syncFolder } from '@daos/gurt';
import { fileTryLock, replaceReserved } from '@daos/native/internal';

import { ByteRanges, type ByteRange } from '../byte_ranges.js';
import { blobMapDecode, blobMapEncode, type BlobMap } from './blob_map.js';
import { extentBytes, locate } from './extents.js';
import { CLUSTER_BYTES, RawDevice, withDevice, type DeviceLabel } from './raw_device.js';
import { recordDecode, recordEncode } from './record.js';

const STORES = 'kdev';
const STATE_FILE = 'block_device';
const MAGIC = 'DAOSSTOR';
const LOCK_RETRY_MS = 2;

interface StoreState {
  /** Where the device was last seen. Its label is checked at every open. */
  readonly path: string;
  /** Never below the label's. */
  readonly generation: number;
}

export interface DeviceSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

/**
 * The blobs on one block device. They are listed in a directory of the metadata tier, `kdev/UUID`: each file in its subdirectories is the
 * `BlobMap` of one. Space is free when no map has it, so a blob is renamed and deleted like any data file, and no crash can leak space.
 *
 * An allocation raises the generation of the directory, then that of the label, and then writes the map. So a directory or a device that
 * has been restored without the other is refused, instead of showing one pool's data to another.
 */
export class BlobStore {
  private constructor(readonly directory: string) {}

  static of(storageDir: string, device: Uuid): BlobStore {
    return new BlobStore(join(storageDir, STORES, device));
  }

  static async list(storageDir: string): Promise<BlobStore[]> {
    const names = (await readdir(join(storageDir, STORES)).catch(ignoreMissing)) ?? [];
    return names.filter(isUuid).map((uuid) => BlobStore.of(storageDir, uuid));
  }

  /** Undefined for the path of an ordinary file. */
  static around(path: string): BlobStore | undefined {
    for (let directory = resolve(path, '..'); directory !== dirname(directory); directory = dirname(directory)) {
      const store = new BlobStore(directory);
      if (basename(dirname(directory)) === STORES && store.exists) return store;
    }
    return undefined;
  }

  get uuid(): Uuid {
    return basename(this.directory);
  }

  get exists(): boolean {
    return existsSync(this.statePath);
  }

  async create(path: string, generation: number): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
    await this.writeState({ path, generation });
    await syncFolder(dirname(this.directory));
    await syncFolder(dirname(dirname(this.directory)));
  }

  /** Records the device's current path. Throws as `openDevice`. */
  found(device: RawDevice): Promise<void> {
    return this.locked(async () => {
      const state = await this.readState();
      await this.labelOf(device, state);
      await this.writeState({ ...state, path: device.path });
    });
  }

  /** DER_ID_MISMATCH when another device has its path, DER_DF_INVAL when it is older than `generationMin` or newer than this directory. */
  openDevice(generationMin = 0): Promise<RawDevice> {
    return this.locked(async () => {
      const state = await this.readState();
      const device = await RawDevice.open(state.path);
      try {
        if ((await this.labelOf(device, state)).generation < generationMin) throw this.restoredAlone(device, 'older');
        return device;
      } catch (error) {
        await device.close();
        throw error;
      }
    });
  }

  /** Finds at least `bytes` free bytes, and durably stores the map that `mapWith` makes of them at `path`. DER_NOSPACE. */
  allocate(
    device: RawDevice,
    path: string,
    bytes: number,
    mapWith: (added: ByteRange[], generation: number) => Promise<BlobMap>,
  ): Promise<BlobMap> {
    return this.locked(async () => {
      const state = await this.readState();
      const label = await this.labelOf(device, state);
      const { maps, directories } = await this.scan();
      if (maps.some(({ generation }) => generation > label.generation)) throw this.restoredAlone(device, 'older');
      const free = freeRanges(device, maps);
      const wanted = Math.ceil(bytes / CLUSTER_BYTES) * CLUSTER_BYTES;
      if (extentBytes(free) < wanted) {
        throw new DaosError('NOSPACE', `${path} needs ${wanted} bytes of ${device.path}, ${extentBytes(free)} are free`);
      }
      // a deleted map must not return in a power loss when its space has been reused
      for (const directory of directories) await syncFolder(directory).catch(ignoreMissing);
      const generation = state.generation + 1;
      await this.writeState({ ...state, generation });
      await device.writeLabel({ ...label, generation });
      const map = await mapWith(locate(free, 0, wanted), generation);
      await this.writeMap(path, map);
      return map;
    });
  }

  /** Stores a map whose extents the blob at `path` already has. */
  rewrite(path: string, map: BlobMap): Promise<void> {
    return this.locked(() => this.writeMap(path, map));
  }

  space(path: string): Promise<DeviceSpace> {
    return withDevice(RawDevice.open(path), async (device) => ({
      totalBytes: extentBytes([device.space]),
      freeBytes: extentBytes(freeRanges(device, (await this.scan()).maps)),
    }));
  }

  private get statePath(): string {
    return join(this.directory, STATE_FILE);
  }

  private async readState(): Promise<StoreState> {
    return recordDecode(MAGIC, await readFile(this.statePath), this.statePath).fields as StoreState;
  }

  private writeState(state: StoreState): Promise<void> {
    return replaceReserved(this.statePath, recordEncode(MAGIC, state));
  }

  /** The draft is where `scan` does not look. */
  private async writeMap(path: string, map: BlobMap): Promise<void> {
    const draft = join(this.directory, 'draft');
    await replaceFile(draft, blobMapEncode(map));
    await rename(draft, path);
    await syncFolder(dirname(path));
  }

  private async labelOf(device: RawDevice, { generation }: StoreState): Promise<DeviceLabel> {
    const label = await device.readLabel();
    if (label?.uuid !== this.uuid) {
      throw new DaosError('ID_MISMATCH', `${device.path} is no longer device ${this.uuid}: start its engine, which finds it by its label`);
    }
    if (label.generation > generation) throw this.restoredAlone(device, 'newer');
    return label;
  }

  private restoredAlone({ path }: RawDevice, age: string): DaosError {
    return new DaosError('DF_INVAL', `${path} is ${age} than its blob maps in ${this.directory}: restore both tiers from the same backup`);
  }

  /** Maps are renamed and deleted without the lock, so this is repeated until the names hold still. */
  private async scan(): Promise<{ maps: BlobMap[]; directories: string[] }> {
    for (;;) {
      const { files, directories } = await listBelow(this.directory);
      const maps: BlobMap[] = [];
      for (const path of files) {
        const bytes = await readFile(path).catch(ignoreMissing);
        if (bytes) maps.push(blobMapDecode(bytes, path));
      }
      if (maps.length === files.length && (await listBelow(this.directory)).files.join() === files.join()) return { maps, directories };
    }
  }

  /** Against other threads and processes. */
  private async locked<T>(work: () => Promise<T>): Promise<T> {
    const lock = await open(this.directory, 'r');
    try {
      while (!fileTryLock(lock.fd)) await pause(LOCK_RETRY_MS);
      return await work();
    } finally {
      await lock.close();
    }
  }
}

function freeRanges({ space }: RawDevice, maps: readonly BlobMap[]): ByteRange[] {
  const free = new ByteRanges();
  free.add(space.start, space.end);
  for (const { start, end } of maps.flatMap(({ extents }) => extents)) free.remove(start, end);
  return free.list();
}

/** The files of all subdirectories, and all directories with `root` last. */
async function listBelow(root: string): Promise<{ files: string[]; directories: string[] }> {
  const [files, directories] = [[] as string[], [root]];
  for (const directory of directories) {
    for (const entry of (await readdir(directory, { withFileTypes: true }).catch(ignoreMissing)) ?? []) {
      if (entry.isDirectory()) directories.push(join(directory, entry.name));
      else if (entry.isFile() && directory !== root) files.push(join(directory, entry.name));
    }
  }
  return { files: files.sort(), directories: directories.reverse() };
}

function ignoreMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
  throw error;
}
