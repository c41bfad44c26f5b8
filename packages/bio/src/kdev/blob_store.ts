import { existsSync } from 'node:fs';
import { mkdir, open, readFile, readdir, rename } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';

import { DaosError, isDaosError, isNoRoom, isUuid, pause, type Uuid } from '@daos/common';
import { assert, getLogger, replaceFile, syncFolder } from '@daos/gurt';
import { fileTryLock, replaceReserved } from '@daos/native/internal';

import { ByteRanges, type ByteRange } from '../byte_ranges.js';
import { StaleDataError } from '../stale_data.js';
import { BlobCatalog, ignoreMissing, type CatalogEntry } from './blob_catalog.js';
import { blobMapDecode, blobMapEncode, blobMapRebuilt, unitCount, type BlobMap } from './blob_map.js';
import { checkHolds, labelRaised } from './device_age.js';
import { extentBytes, locate } from './extents.js';
import { CLUSTER_BYTES, RawDevice, withDevice, type DeviceLabel } from './raw_device.js';
import { recordDecode, recordEncode, unlessDamaged } from './record.js';

const STORES = 'kdev';
const STATE_FILE = 'block_device';
const MAGIC = 'DAOSSTOR';
const CATALOG_FILE = 'catalog';
const CATALOG_MAGIC = 'DAOSCTLG';
const LOCK_RETRY_MS = 2;
/** Twice the time after which a device that does not respond is faulty. */
const LOCK_WAIT_MS_MAX = 60_000;

interface StoreState {
  /** Where the device was last seen. Its label is checked at every open. */
  readonly path: string;
  /** Never below the label's. */
  readonly generation: number;
}

/** A second copy of all other files of the store. */
interface CatalogFile {
  readonly state: StoreState;
  readonly blobs: readonly CatalogEntry[];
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
    return existsSync(this.statePath) || existsSync(this.catalogPath);
  }

  async create(path: string, generation: number): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
    await this.save({ path, generation }, []);
    await syncFolder(dirname(this.directory));
    await syncFolder(dirname(dirname(this.directory)));
  }

  /** Records the device's current path, and renews the copies of its label and maps. No blob may be open. Throws as `openDevice`. */
  found(device: RawDevice): Promise<void> {
    return this.locked(async () => {
      const { state, catalog } = await this.load();
      await device.repairLabel(await this.labelOf(device, state));
      await catalog.refresh(() => true);
      await this.save({ ...state, path: device.path }, catalog.entries);
    });
  }

  /** DER_ID_MISMATCH when another device has its path, DER_DF_INVAL when it is newer than this directory. */
  openDevice(): Promise<RawDevice> {
    return this.locked(async () => {
      const { state } = await this.load();
      const device = await RawDevice.open(state.path);
      try {
        await this.labelOf(device, state);
        return device;
      } catch (error) {
        await device.close();
        throw error;
      }
    });
  }

  /** Reads the map of a closed blob, and repairs it. Throws as `openDevice`, and a `StaleDataError` if the blob is not to be had. */
  openMap(device: RawDevice, path: string): Promise<BlobMap> {
    return this.locked(async () => {
      const name = relative(this.directory, path);
      const intact = await readDurably(path);
      const { state, catalog } = await this.load();
      const label = await this.labelOf(device, state);
      if (!intact || !(await catalog.has(name)) || catalog.find(name)?.extents.length === 0) {
        await catalog.refresh((other) => other === name);
        await this.saveCatalog(state, catalog.entries);
      }
      const place = catalog.find(name);
      if (!place?.extents.length) throw new StaleDataError(`the blob map ${path} and its copy are damaged: its shard has to be rebuilt`);
      checkHolds(device, label, place, path);
      if (intact) return intact;
      const map = blobMapRebuilt(place);
      getLogger('bio').warn(`repairing the blob map ${path}`);
      // no unit of it is ever marked, so it also serves from memory
      await this.writeMap(path, map, state, catalog).catch(ignoreFull);
      return map;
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
      const { state, catalog } = await this.load();
      const label = await this.labelOf(device, state);
      const directories = await catalog.refresh();
      const free = freeRanges(device, catalog);
      const wanted = Math.ceil(bytes / CLUSTER_BYTES) * CLUSTER_BYTES;
      if (extentBytes(free) < wanted) {
        throw new DaosError('NOSPACE', `${path} needs ${wanted} bytes of ${device.path}, ${extentBytes(free)} are free`);
      }
      // a deleted map must not return in a power loss when its space has been reused
      for (const directory of directories) await syncFolder(directory).catch(ignoreMissing);
      const generation = state.generation + 1;
      await this.save({ ...state, generation }, catalog.entries);
      await device.writeLabel(labelRaised(label, generation, catalog.entries));
      const added = locate(free, 0, wanted);
      assertUnused(added, device, catalog);
      const map = await mapWith(added, generation);
      assert(map.generation === generation, 'a map has the generation of its last allocation');
      await this.writeMap(path, map, { ...state, generation }, catalog);
      return map;
    });
  }

  /** Stores a map whose extents the blob at `path` already has. */
  rewrite(path: string, map: BlobMap): Promise<void> {
    return this.locked(async () => {
      const { state, catalog } = await this.load();
      await this.writeMap(path, map, state, catalog);
    });
  }

  space(path: string): Promise<DeviceSpace> {
    return withDevice(RawDevice.open(path), async (device) => {
      const { catalog } = await this.load();
      await catalog.refresh();
      return { totalBytes: extentBytes([device.space]), freeBytes: extentBytes(freeRanges(device, catalog)) };
    });
  }

  private get statePath(): string {
    return join(this.directory, STATE_FILE);
  }

  private get catalogPath(): string {
    return join(this.directory, CATALOG_FILE);
  }

  private async load(): Promise<{ state: StoreState; catalog: BlobCatalog }> {
    const copy = await readRecord<CatalogFile>(CATALOG_MAGIC, this.catalogPath).catch(ignoreDamage);
    const state = await readRecord<StoreState>(MAGIC, this.statePath).catch((error: unknown) => {
      if (!copy) throw error;
      ignoreDamage(error);
      return copy.state;
    });
    const { generation } = state;
    return { state, catalog: new BlobCatalog(this.directory, copy?.blobs ?? [], generation, copy?.state.generation === generation) };
  }

  private async save(state: StoreState, blobs: readonly CatalogEntry[]): Promise<void> {
    await replaceReserved(this.statePath, recordEncode(MAGIC, state));
    await this.saveCatalog(state, blobs);
  }

  /** An outdated catalog is recognized, so a full disk need not keep a blob from opening. */
  private async saveCatalog(state: StoreState, blobs: readonly CatalogEntry[]): Promise<void> {
    await replaceReserved(this.catalogPath, recordEncode(CATALOG_MAGIC, { state, blobs } satisfies CatalogFile)).catch(ignoreFull);
  }

  /** The draft is where the catalog does not look. */
  private async writeMap(path: string, map: BlobMap, state: StoreState, catalog: BlobCatalog): Promise<void> {
    assert(map.units.length === unitCount(map.extents), 'a map has a state for each unit');
    const draft = join(this.directory, 'draft');
    await replaceFile(draft, blobMapEncode(map));
    await rename(draft, path);
    await syncFolder(dirname(path));
    await catalog.set(relative(this.directory, path), map);
    await this.saveCatalog(state, catalog.entries);
  }

  private async labelOf(device: RawDevice, { generation }: StoreState): Promise<DeviceLabel> {
    const label = await device.readLabel();
    if (label?.uuid !== this.uuid) {
      throw new DaosError('ID_MISMATCH', `${device.path} is no longer device ${this.uuid}: start its engine, which finds it by its label`);
    }
    if (label.generation <= generation) return label;
    throw new DaosError(
      'DF_INVAL',
      `${device.path} is newer than its blob maps in ${this.directory}: restore both tiers from the same backup`,
    );
  }

  /** Against other threads and processes. DER_TIMEDOUT. */
  private async locked<T>(work: () => Promise<T>): Promise<T> {
    const deadline = performance.now() + LOCK_WAIT_MS_MAX;
    const lock = await open(this.directory, 'r');
    try {
      while (!fileTryLock(lock.fd)) {
        if (performance.now() >= deadline) {
          const why = 'check that its device responds, and that no other program, such as ddb, is stopped';
          throw new DaosError('TIMEDOUT', `${this.directory} has been locked for ${LOCK_WAIT_MS_MAX / 1000} s: ${why}`);
        }
        await pause(LOCK_RETRY_MS);
      }
      return await work();
    } finally {
      await lock.close();
    }
  }
}

function freeRanges({ space }: RawDevice, { entries, unknown: [unknown] }: BlobCatalog): ByteRange[] {
  if (unknown !== undefined) {
    throw new DaosError(
      'DF_INVAL',
      `the blob map ${unknown} and its copy are damaged: copy its pool's data if that has no redundancy, and restart the engine, which gives up the shard`,
    );
  }
  const free = new ByteRanges();
  free.add(space.start, space.end);
  for (const { start, end } of entries.flatMap(({ extents }) => extents)) free.remove(start, end);
  return free.list();
}

function assertUnused(added: readonly ByteRange[], { space }: RawDevice, { entries }: BlobCatalog): void {
  const used = entries.flatMap(({ extents }) => extents);
  for (const { start, end } of added) {
    assert(space.start <= start && end <= space.end, 'a blob lies between the labels and the end of its device');
    assert(
      used.every((other) => Math.min(end, other.end) <= Math.max(start, other.start)),
      'no space is given to two blobs',
    );
  }
}

async function readRecord<T>(magic: string, path: string): Promise<T> {
  return recordDecode(magic, await readFile(path), path).fields as T;
}

/**
 * Undefined when it is damaged. A killed process may have left a change in the page cache. If a power loss reverted it, a unit with data
 * would count as unused.
 */
async function readDurably(path: string): Promise<BlobMap | undefined> {
  const file = await open(path, 'r');
  try {
    await Promise.all([file.datasync(), syncFolder(dirname(path))]);
    const bytes = await file.readFile().catch(ignoreDamage);
    return bytes && unlessDamaged(() => blobMapDecode(bytes, path));
  } finally {
    await file.close();
  }
}

function ignoreDamage(error: unknown): undefined {
  const isUnreadable = (error as NodeJS.ErrnoException).code === 'EIO';
  return isUnreadable || isDaosError(error, 'DF_INVAL', 'DF_INCOMPT') ? undefined : ignoreMissing(error);
}

function ignoreFull(error: unknown): void {
  if (!isNoRoom(error)) throw error;
}
