import { isDaosError, lmdbError } from '@daos/common';
import { GrowthReserve } from '@daos/native';

import { CheckedStore } from './integrity/checked_store.js';
import { LastingStore } from './lasting_store.js';
import { LeveledStore } from './levels/leveled_store.js';
import { openLmdb, type LmdbStore } from './lmdb_store.js';
import { BUFFERED_LOG_FILES, NODE_LOG_FILES, type LogFile, type LogFiles } from './log/log_files.js';
import { positionReplace } from './log/log_position.js';
import { checkLog, checkRecovery, recover, type Recovered } from './log/recovery.js';
import { Wal } from './log/wal.js';
import { Compactor } from './space/compactor.js';
import { Room, type RoomReserve } from './space/room.js';
import { UMEM_TUNING, type UmemOptions } from './umem_options.js';

/** Behind the end of the index: for a checkpoint of what frees space, when the disk is full. That copies no more pages than the index has. */
const RESERVE_BYTES_MIN = 1024 * 1024;
const RESERVE_BYTES_MAX = 4 * 1024 * 1024;
const RESERVE_SHARE = 8;

export interface LmdbUmemPaths {
  readonly index: string;
  readonly logs: readonly [string, string];
}

/** The open files of an index, after recovery. */
export interface UmemFiles extends Recovered {
  readonly store: LmdbStore;
  /** The layer of `store` that verifies checksums, if its rows have them. */
  readonly checked: CheckedStore | undefined;
  readonly wals: readonly [Wal, Wal];
  readonly room: Room;
  /** Undefined for an index that is not a plain LMDB file. */
  readonly compactor: Compactor | undefined;
}

export async function umemFilesCreate(paths: LmdbUmemPaths, usableBytes: number, options: UmemOptions): Promise<void> {
  const { store } = storeOf(paths.index, usableBytes, options);
  try {
    for (const path of paths.logs) await Wal.create(logFilesOf(options), path);
    store.transactionSync(() => positionReplace(store, { generation: 1, sequence: 1 }));
  } catch (error) {
    throw umemError(error, paths.index);
  } finally {
    await store.close();
  }
}

/** Opens the files, replays the log and hands them to `adopt`. They are closed again if any of that fails. */
export async function umemFilesOpen<T>(
  paths: LmdbUmemPaths,
  usableBytes: number,
  options: UmemOptions,
  adopt: (files: UmemFiles) => T,
): Promise<T> {
  const { logBytesMax = UMEM_TUNING.logBytesMax, levelRowsMin = UMEM_TUNING.levelRowsMin } = options;
  const { store: flat, unchecked } = storeOf(paths.index, usableBytes, options);
  const opened: LogFile[] = [];
  const openLog = async (path: string): Promise<LogFile> => {
    const file = await logFilesOf(options).open(path);
    opened.push(file);
    return file;
  };
  try {
    const files = [await openLog(paths.logs[0]), await openLog(paths.logs[1])] as const;
    const checked = flat instanceof CheckedStore ? flat : undefined;
    const store = checked && options.hasLevels ? new LeveledStore(checked, levelRowsMin) : flat;
    // opening a log truncates it to its limit
    const mayDefer = options.defersReplay === true && Math.max(await files[0].size(), await files[1].size()) <= logBytesMax;
    const recovered = await recover(store, files, options.dataFile, (error) => {
      const failure = umemError(error, paths.index);
      return mayDefer && isDaosError(failure, 'NOSPACE') ? failure : undefined;
    });
    const room = new Room(paths.index, reserveOf(paths.index, usableBytes, options));
    const wals = [await Wal.open(files[0], logBytesMax, room), await Wal.open(files[1], logBytesMax, room)] as const;
    const compactor =
      unchecked instanceof LastingStore ? new Compactor(paths.index, usableBytes, unchecked, room, options.compaction) : undefined;
    return adopt({ ...recovered, store, checked, wals, room, compactor });
  } catch (error) {
    const failure = umemError(error, paths.index);
    for (const file of opened) await file.close();
    await flat.close();
    throw failure;
  }
}

/** Throws what recovery would throw about `options.dataFile`. */
export function umemFilesCheckData(paths: LmdbUmemPaths, usableBytes: number, options: UmemOptions): Promise<void> {
  return inspect(paths, usableBytes, options, (store, logs) => checkRecovery(store, logs, options.dataFile));
}

/** See `checkLog`. */
export function umemFilesCheckLog(paths: LmdbUmemPaths, usableBytes: number, options: UmemOptions): Promise<void> {
  return inspect(paths, usableBytes, options, checkLog);
}

async function inspect(paths: LmdbUmemPaths, usableBytes: number, options: UmemOptions, check: typeof checkLog): Promise<void> {
  const { store } = storeOf(paths.index, usableBytes, options);
  const logs: LogFile[] = [];
  try {
    for (const path of paths.logs) logs.push(await logFilesOf(options).open(path));
    await check(store, logs as [LogFile, LogFile]);
  } catch (error) {
    throw umemError(error, paths.index);
  } finally {
    for (const log of logs) await log.close();
    await store.close();
  }
}

function logFilesOf({ logFiles, durability }: UmemOptions): LogFiles {
  return logFiles ?? (durability === 'none' ? BUFFERED_LOG_FILES : NODE_LOG_FILES);
}

function storeOf(
  path: string,
  usableBytes: number,
  { openStore = openLmdb, hasChecksums = false }: UmemOptions,
): { store: LmdbStore; unchecked: LmdbStore } {
  const unchecked = openStore(path, usableBytes);
  return { store: hasChecksums ? new CheckedStore(unchecked, path) : unchecked, unchecked };
}

/** None for an index that lives for moments only, or in memory: such a one says how it is opened. */
function reserveOf(path: string, usableBytes: number, { reserve, openStore }: UmemOptions): RoomReserve | undefined {
  if (reserve || openStore) return reserve;
  return new GrowthReserve(path, Math.ceil(Math.min(RESERVE_BYTES_MAX, usableBytes / RESERVE_SHARE)), RESERVE_BYTES_MIN);
}

/** What LMDB throws has a number, or none at all: other errors stay as they are. */
function umemError(error: unknown, path: string): unknown {
  return typeof (error as { readonly code?: unknown }).code === 'number' ? lmdbError(error, `the index ${path}`, path) : error;
}
