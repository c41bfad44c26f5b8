import { existsSync } from 'node:fs';
import { mkdir, rm, stat, unlink } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

import { BioFile, type BioDevice } from '@daos/bio';
import { StaleDataError } from '@daos/bio/internal';
import { DaosError, isUuid, type Epoch, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { VEA_BLOCKS_MIN, VEA_BLOCK_BYTES, Vea } from '@daos/vea';

import { newAggregateCounts } from '../aggregate/statistics.js';
import { Garbage, type GcSlice, type GcTurns } from '../garbage.js';
import { Heads, type HeadSlots } from '../layout/heads.js';
import { KeyPeek } from '../layout/key_peek.js';
import { SEGMENT_ENTRIES } from '../layout/log_segments.js';
import { PoolHandle, type ShardFiles } from '../pool.js';
import { PERSISTENT_FLAGS, VosPoolFlag } from './pool_flags.js';
import { folderOnDisk, type ShardFolder } from './shard_folder.js';
import { lockShard } from './shard_lock.js';
import { ShardSuperblock } from './shard_superblock.js';
import { SCM_BYTES_MAX } from './sizes.js';
import { IndexSpace, type IndexSpaceOptions } from '../space.js';
import { storeClose, type Store } from '../store.js';
import {
  DF_VERSION,
  LAYOUT_VERSION,
  LayoutVersion,
  checkFormatVersion,
  superblockDataPath,
  superblockWrite,
  syncPath,
  type Superblock,
} from './superblock.js';
import { TargetTimestamps } from '../ts/pool_timestamps.js';
import type { VosPoolCreateParams } from '../types.js';
import { openLmdb } from '../umem/lmdb_store.js';
import { LmdbUmem } from '../umem/lmdb_umem.js';
import { UNSYNCED_LOG_FILES } from '../umem/log/log_files.js';
import type { LogWriteListener, UmemListener } from '../umem/umem_event.js';
import type { CheckpointPolicy } from '../umem/checkpoint/checkpoint_policy.js';
import type { UmemOptions } from '../umem/umem_options.js';
import { upgradeToLayout2, type UpgradeListener } from './upgrade.js';
import { DataGeneration } from '../value/data_generation.js';
import { DataStore } from '../value/data_store.js';
import { Extents } from '../value/extents.js';
import { SingleValues } from '../value/single_values.js';
import { IndexVeaStore } from '../value/vea_rows.js';

/** Without a limit, values of mixed sizes strand up to 2 GiB of a data file in chunks that are nearly empty. */
const IDLE_UNITS_SHARE = 0.02;

/** How a shard is made that counts from its superblock on, which is written last: all of it is flushed once, before that. */
const UNSYNCED: UmemOptions = {
  durability: 'none',
  hasChecksums: true,
  logFiles: UNSYNCED_LOG_FILES,
  openStore: (path, usableBytes) => openLmdb(path, usableBytes, { isUnsynced: true }),
};
/** Smallest index that is worth having. */
const SCM_BYTES_MIN = 1024 * 1024;

export interface VosPoolOpenParams {
  readonly dir: string;
  readonly uuid: Uuid;
  /** Where the data file is now, when it was moved. */
  readonly dataPath?: string;
  /** The server's clock: fences off transactions of earlier runs. Default: none, as for offline tools. */
  readonly now?: () => Epoch;
  /** Timestamp cache of the target, shared by its pools. Default: one of the pool's own. */
  readonly timestamps?: TargetTimestamps;
  readonly nowSeconds?: () => number;
  /** See `Store`. Default: no outcome is needed. */
  readonly dtxHorizonSeconds?: (container: Uuid) => number;
  /** `none`: the last moments may be lost when the operating system crashes. Default: `full`. */
  readonly durability?: 'full' | 'none';
  /** When the index is brought up to the log. */
  readonly checkpoint?: CheckpointPolicy;
  readonly onEvent?: UmemListener;
  /** Told of each record of the log, when it is written. */
  readonly onLogWrite?: LogWriteListener;
  /** `VosPoolFlag` bits. */
  readonly flags?: number;
  /** Nothing is changed: no upgrade of the layout, no removal of what was destroyed. */
  readonly readOnly?: boolean;
  /** Opens a data file that is older than the index, and unless `readOnly` declares it current. Newer values then have wrong content. */
  readonly acceptsStaleData?: boolean;
  /** Where the data file lies: counts its errors. While it does not serve, what needs the file is DER_NVME_IO. */
  readonly device?: BioDevice;
  /** Opens the data file. Tests put in one that fails. Default: `BioFile.open`. */
  readonly openData?: DataOpener;
  /** Gives garbage collection its turns beside other work. Default: as fast as it can, between turns of the event loop. */
  readonly gcTurns?: () => GcTurns;
  /** Told of each slice of garbage collection, when it is over. */
  readonly onGcSlice?: (slice: GcSlice) => void;
}

export type DataOpener = (path: string, device: BioDevice | undefined) => Promise<BioFile>;

/** Layers below a shard that tests put faults into. */
export interface PoolOpenOptions extends UmemOptions {
  /** Opens the data file, before the one of the parameters. */
  readonly openData?: DataOpener;
  readonly folder?: ShardFolder;
  /** Places of the caches of heads; fewer make a shard that lives for moments only cheaper. */
  readonly headSlots?: HeadSlots;
  /** Entries in a segment of an incarnation log. */
  readonly segmentEntries?: number;
}

export interface ShardPaths {
  readonly superblock: string;
  /** Names the process that has the shard open. */
  readonly owner: string;
  readonly index: string;
  readonly lock: string;
  readonly logs: readonly [string, string];
  readonly data: string;
}

export function pathsOf(dir: string, dataPath: string | undefined): ShardPaths {
  return {
    superblock: join(dir, 'superblock'),
    owner: join(dir, 'owner'),
    index: join(dir, 'index.mdb'),
    lock: join(dir, 'index.mdb-lock'),
    logs: [join(dir, 'log.0'), join(dir, 'log.1')],
    data: dataPath ?? join(dir, 'data'),
  };
}

/**
 * Makes a pool's shard; it is durable when the promise resolves. DER_EXIST when the folder holds one,
 * DER_INVAL for impossible sizes. What an interrupted creation left is replaced.
 */
export async function vosPoolCreate(params: VosPoolCreateParams): Promise<void> {
  const { dir, uuid, scmBytes, nvmeBytes, dataPath, version = DF_VERSION.CURRENT, flags = 0 } = params;
  checkSizes(params);
  checkFormatVersion(version);
  const paths = pathsOf(dir, dataPath);
  await mkdir(dir, { recursive: true });
  if (existsSync(paths.superblock)) throw new DaosError('EXIST', `${dir} already contains a pool shard`);
  await removeFiles(paths);
  try {
    const dataBlocks = Math.floor(nvmeBytes / VEA_BLOCK_BYTES);
    if (dataBlocks > 0) {
      const file = await BioFile.create(paths.data, dataBlocks * VEA_BLOCK_BYTES);
      await file.close();
    }
    await LmdbUmem.create(paths, scmBytes, UNSYNCED);
    if (dataBlocks > 0) await formatFreeSpace(paths, scmBytes, dataBlocks, version);
    await Promise.all([paths.index, ...paths.logs, dirname(resolve(dir)), dir].map(syncPath));
    const versions = { layoutVersion: LAYOUT_VERSION, formatVersion: version, flags: flags & PERSISTENT_FLAGS, compat: 0n, incompat: 0n };
    await superblockWrite(paths.superblock, { ...versions, uuid, scmBytes, nvmeBytes, dataPath: dataPath ? resolve(dataPath) : '' });
  } catch (error) {
    await removeFiles(paths).catch(() => undefined);
    throw error;
  }
}

/**
 * Opens the files of a shard that nobody in this thread has open. DER_NONEXIST, DER_ID_MISMATCH, DER_DF_INCOMPT (unknown
 * version; nothing is changed), DER_DF_INVAL (damaged), DER_CSUM (see `vosPoolRepair`), DER_NOSPACE, DER_BUSY
 * when another process has it open. One of version 1 of the layout is brought to version 2 first. `closed` is called when it is
 * closed.
 */
export async function poolOpenFiles(
  params: VosPoolOpenParams,
  closed: () => Promise<void> = () => Promise.resolve(),
  tuning?: PoolOpenOptions,
  onUpgrade?: UpgradeListener,
): Promise<PoolHandle> {
  const { dir, uuid, readOnly = false } = params;
  const folder = tuning?.folder ?? folderOnDisk(dir, pathsOf(dir, undefined));
  const superblock = await ShardSuperblock.read(folder, dir, uuid, readOnly);
  const found = superblock.current;
  const unlock = await folder.lock();
  let opened: OpenedStore | undefined;
  try {
    opened = await openStore(pathsOf(dir, params.dataPath ?? (found.dataPath || undefined)), found, params, tuning);
    const { store, vea } = opened;
    if (found.layoutVersion < LayoutVersion.LIVE_ROWS && !readOnly) {
      await upgradeToLayout2(store, vea, onUpgrade);
      await superblock.layoutUpgraded();
    }
    if (!readOnly) await store.data.growAllocator(found.nvmeBytes);
    const files: ShardFiles = {
      superblock: () => superblock.current,
      freeSpace: vea,
      upgrade: (version) => superblock.upgrade(version, store, vea),
      grow: (next) => superblock.grow(next, store),
      setCompat: (compat) => superblock.setCompat(compat),
      setFlag: (flag, isSet) => superblock.setFlag(flag, isSet),
      closed: async () => {
        await superblock.settled();
        await unlock().finally(closed);
      },
    };
    return new PoolHandle(store, new Garbage(store, { turns: params.gcTurns, onSlice: params.onGcSlice }), found.uuid, files, readOnly);
  } catch (error) {
    if (opened) await closeAfter(error, storeClose(opened.store));
    await closeAfter(error, unlock());
    throw error;
  }
}

/** Removes a shard that nobody has open, and its data file. A missing one is fine. DER_BUSY. */
export async function poolRemoveFiles(dir: string): Promise<void> {
  if (!existsSync(dir)) return;
  const { superblock: path, owner } = pathsOf(dir, undefined);
  const unlock = await lockShard(dir, owner);
  try {
    // also what cannot be opened any more can be removed
    const dataPath = await superblockDataPath(path);
    await rm(path, { force: true });
    await removeFiles(pathsOf(dir, dataPath));
    await rm(dir, { recursive: true, force: true });
  } catch (error) {
    await closeAfter(error, unlock());
    throw error;
  }
  await unlock();
}

/** True when a folder holds files of a shard, whole or damaged. */
export function vosHoldsShard(dir: string): boolean {
  const { superblock, index, logs } = pathsOf(dir, undefined);
  return [superblock, index, ...logs].some((path) => existsSync(path));
}

/** Removes the data file alone. */
export async function poolRemoveData(dir: string): Promise<void> {
  const { data } = pathsOf(dir, await superblockDataPath(pathsOf(dir, undefined).superblock));
  const found = await stat(data).catch(() => undefined);
  if (found?.isFile()) await unlink(data);
}

interface OpenedStore {
  readonly store: Store;
  readonly vea: Vea | undefined;
}

async function openStore(
  paths: ShardPaths,
  superblock: Superblock,
  params: VosPoolOpenParams,
  options: PoolOpenOptions = {},
): Promise<OpenedStore> {
  const { scmBytes, nvmeBytes } = superblock;
  const { device } = params;
  const { openData = params.openData ?? openDataFile, headSlots, segmentEntries = SEGMENT_ENTRIES, ...umemTuning } = options;
  const file = nvmeBytes >= VEA_BLOCK_BYTES ? await openData(paths.data, device) : undefined;
  let umem: LmdbUmem | undefined;
  try {
    if (params.acceptsStaleData && !params.readOnly) await file?.grow(nvmeBytes);
    if (file) checkDataCapacity(file, paths.data, nvmeBytes);
    const generation = file && new DataGeneration(file, paths.data, params.acceptsStaleData ?? false);
    const hasChecksums = superblock.layoutVersion >= LayoutVersion.CHECKSUMS;
    const hasLevels = superblock.layoutVersion >= LayoutVersion.DKEY_LEVELS;
    // the oldest layouts are upgraded when they are opened, which needs space anyway
    const defersReplay = hasChecksums;
    umem = await LmdbUmem.open(paths, scmBytes, {
      ...umemOptions(params),
      hasChecksums,
      hasLevels,
      defersReplay,
      dataFile: generation,
      ...umemTuning,
    });
    const vea = file && loadAllocator(umem, file, nvmeBytes);
    const heads = new Heads(umem, superblock.layoutVersion >= LayoutVersion.LOG_SEGMENTS ? segmentEntries : Infinity, headSlots);
    const store = storeOf(umem, heads, new DataStore(umem, file, vea, device, generation), superblock, params);
    if (!params.readOnly) generation?.start(umem, store.data.usedBytes > 0);
    return { store, vea };
  } catch (error) {
    await umem?.close();
    await file?.close();
    throw error;
  }
}

/** A data file grows before its shard does, so a smaller one is from before a resize. */
export function checkDataCapacity({ capacityBytes }: BioFile, path: string, nvmeBytes: number): void {
  if (capacityBytes + VEA_BLOCK_BYTES > nvmeBytes) return;
  throw new StaleDataError(`${path} has ${capacityBytes} of its shard's ${nvmeBytes} bytes: put back the current disk`);
}

/** After a crash during growth, the allocator has fewer blocks than the superblock and the data file. */
function loadAllocator(umem: LmdbUmem, file: BioFile, nvmeBytes: number): Vea {
  const rows = new IndexVeaStore(umem);
  const blocks = Math.floor(nvmeBytes / VEA_BLOCK_BYTES);
  const stored = rows.loadDescriptor()?.totalBlocks ?? blocks;
  const isGrowing = stored < blocks && file.capacityBytes >= blocks * VEA_BLOCK_BYTES;
  return new Vea(rows, isGrowing ? stored : blocks, { reusesFirst: true, idleUnitsShare: IDLE_UNITS_SHARE });
}

function openDataFile(path: string, device: BioDevice | undefined): Promise<BioFile> {
  return BioFile.open(path, { device });
}

function storeOf(umem: LmdbUmem, heads: Heads, data: DataStore, superblock: Superblock, params: VosPoolOpenParams): Store {
  const { scmBytes } = superblock;
  const now = params.now ?? ((): Epoch => 0n);
  const timestamps = params.timestamps ?? new TargetTimestamps(now());
  const space = new IndexSpace(umem, data, scmBytes, spaceOptions(superblock, params));
  space.resize(superblock);
  space.setShared((superblock.flags & VosPoolFlag.SHARED_TIERS) !== 0);
  return {
    umem,
    heads,
    peek: new KeyPeek(umem),
    data,
    singles: new SingleValues(umem, data),
    extents: new Extents(umem, data),
    space,
    now,
    dtxHorizonSeconds: params.dtxHorizonSeconds ?? (() => Infinity),
    nowSeconds: params.nowSeconds ?? (() => Math.floor(Date.now() / 1000)),
    timestamps: timestamps.forPool(),
    hasChangeLog: superblock.layoutVersion >= LayoutVersion.CHANGE_LOG,
    aggregated: newAggregateCounts(),
  };
}

function spaceOptions({ flags }: Superblock, { readOnly = false }: VosPoolOpenParams): IndexSpaceOptions {
  return { isReadOnly: readOnly, isSmall: (flags & VosPoolFlag.SMALL) !== 0 };
}

function umemOptions({ durability, checkpoint, onEvent, onLogWrite }: VosPoolOpenParams): UmemOptions {
  return {
    ...(durability && { durability }),
    ...(checkpoint && { checkpoint }),
    ...(onEvent && { onEvent }),
    ...(onLogWrite && { onLogWrite }),
  };
}

async function formatFreeSpace(paths: ShardPaths, scmBytes: number, blocks: number, version: number): Promise<void> {
  const umem = await LmdbUmem.open(paths, scmBytes, UNSYNCED);
  try {
    // one block more: the head of the device, which is none of the file's
    const capacityBytes = (blocks + 1) * VEA_BLOCK_BYTES;
    Vea.format(new IndexVeaStore(umem), { capacityBytes, bitmaps: version >= DF_VERSION.V2_6 });
    await umem.durable();
  } finally {
    await umem.close();
  }
}

function checkSizes({ uuid, scmBytes, nvmeBytes }: VosPoolCreateParams): void {
  if (!isUuid(uuid)) throw new DaosError('INVAL', `"${uuid}" is not a UUID`);
  if (!Number.isSafeInteger(scmBytes) || scmBytes < SCM_BYTES_MIN || scmBytes > SCM_BYTES_MAX) {
    throw new DaosError('INVAL', `invalid index size of ${scmBytes} bytes: must be at least ${SCM_BYTES_MIN}`);
  }
  if (!Number.isSafeInteger(nvmeBytes) || nvmeBytes < 0 || (nvmeBytes > 0 && nvmeBytes < VEA_BLOCKS_MIN * VEA_BLOCK_BYTES)) {
    throw new DaosError('INVAL', `invalid data file size of ${nvmeBytes} bytes: must be 0 or at least ${VEA_BLOCKS_MIN * VEA_BLOCK_BYTES}`);
  }
}

/** Removes what belongs to a shard. Block devices stay. */
async function removeFiles(paths: ShardPaths): Promise<void> {
  for (const path of [paths.index, paths.lock, paths.owner, ...paths.logs]) await rm(path, { force: true });
  const data = await stat(paths.data).catch(() => undefined);
  if (data?.isFile()) await unlink(paths.data);
}

/** Waits for an end that a failure has brought on: it is the failure that counts, not what comes of it. */
async function closeAfter(failure: unknown, closing: Promise<void>): Promise<void> {
  try {
    await closing;
  } catch (error) {
    getLogger('vos').warn(`closing after "${String(failure)}": ${String(error)}`);
  }
}
