import { existsSync, readFileSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { DeviceRole, SmdDb, deviceFolderRead, smdAssign, smdDevList } from '@daos/bio';
import { BlobStore, smdRecover } from '@daos/bio/internal';
import { DaosError, isDaosError, isUuid, type Uuid } from '@daos/common';

import type { DdbDevice } from './ddb_store.js';
import { checkFree } from './open_elsewhere.js';

/** Table of devices in an engine's storage folder. */
const SMD_FILE = 'smd.mdb';
const SHARD_RE = /^vos-(\d{1,9})$/;

/** Opens the table of devices in an engine's storage folder, or at a path of its own. DER_INVAL when there is none, DER_BUSY. */
export async function withDeviceTable<T>(dbPath: string, use: (db: SmdDb) => T): Promise<T> {
  const path = existsSync(join(dbPath, SMD_FILE)) ? join(dbPath, SMD_FILE) : dbPath;
  const found = statSync(path, { throwIfNoEntry: false });
  if (!found?.isFile() || found.size === 0) throw new DaosError('INVAL', `${dbPath} contains no device table (${SMD_FILE})`);
  await checkFree(dirname(path), path);
  return withDb(await SmdDb.open(path, { mustExist: true }), use);
}

/**
 * Makes the table of devices of an engine's storage folder anew, or adds what it lacks: devices say who they are (their folder is
 * named in the block-device configuration; without one they are in the storage folder), shards say which targets there are. The
 * result is what the table has then. DER_INVAL for a configuration or a folder that is none, DER_NONEXIST when there is no device, no
 * shard, or not the device that targets are bound to; DER_DF_INVAL for a table that is damaged: remove it first; DER_BUSY.
 */
export async function restoreDeviceTable(configPath: string, dbPath: string): Promise<DdbDevice[]> {
  if (!statSync(dbPath, { throwIfNoEntry: false })?.isDirectory()) throw new DaosError('INVAL', `directory ${dbPath} does not exist`);
  await checkFree(dbPath, dbPath);
  const targets = targetCountOf(dbPath);
  if (targets === 0) throw new DaosError('NONEXIST', `no pool has a shard in ${dbPath}: the engine creates the device table at startup`);
  const stores = await BlobStore.list(dbPath);
  const folders = existsSync(configPath) ? dataFoldersOf(configPath) : [dbPath];
  const devices = stores.length > 0 ? stores : (await Promise.all(folders.map(devicesIn))).flat();
  return withDb(await SmdDb.open(join(dbPath, SMD_FILE)), async (db) => {
    if (stores.length > 0 || folders.length > 1) await smdRecover(db, devices);
    smdAssign(db, { devices: devices.map(({ uuid }) => ({ uuid, roles: DeviceRole.DATA })), targets, sysTarget: false });
    return devicesOf(db);
  });
}

export function devicesOf(db: SmdDb): DdbDevice[] {
  return smdDevList(db).map(({ uuid, state, targets }) => ({ uuid, state, targets }));
}

async function withDb<T>(db: SmdDb, use: (db: SmdDb) => T | Promise<T>): Promise<T> {
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}

/** Targets of an engine are numbered from 0 on, and each has a shard of every pool. */
function targetCountOf(dbPath: string): number {
  let count = 0;
  for (const pool of readdirSync(dbPath).filter(isUuid)) {
    for (const name of readdirSync(join(dbPath, pool))) count = Math.max(count, 1 + Number(SHARD_RE.exec(name)?.[1] ?? -1));
  }
  return count;
}

/** Devices of an engine: the folder itself, and with many targets `device-1`, `device-2`, ... in it. */
async function devicesIn(folder: string): Promise<{ uuid: Uuid; directory: string }[]> {
  const uuids = [await deviceFolderRead(folder)];
  for (;;) {
    try {
      uuids.push(await deviceFolderRead(join(folder, `device-${uuids.length}`)));
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return uuids.map((uuid) => ({ uuid, directory: folder }));
      throw error;
    }
  }
}

/** The folders for data that the block-device configuration of an engine names. DER_INVAL. */
function dataFoldersOf(configPath: string): string[] {
  const refuse = (why: string): never => {
    throw new DaosError('INVAL', `${configPath} is not a valid block device configuration: ${why}`);
  };
  let file: unknown;
  try {
    file = JSON.parse(readFileSync(configPath, 'utf8'));
  } catch (error) {
    return refuse((error as Error).message);
  }
  const folders = filenamesIn(file);
  return folders.length > 0 ? folders : refuse('it specifies no directory (filename)');
}

/** Every `filename` anywhere in it. */
function filenamesIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) =>
    name === 'filename' && typeof inner === 'string' ? [inner] : filenamesIn(inner),
  );
}
