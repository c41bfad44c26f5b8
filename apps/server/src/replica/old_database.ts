import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { DaosError } from '@daos/common';
import { open, type RootDatabase } from 'lmdb';

import { SystemState, type SystemChange, type SystemSnapshot } from '../system/system_state.js';

const FILE_NAME = 'daos_system.db';
const MAGIC = 'DAOS system database';
const FORMAT_KEY = 'format';
const VERSION = 1;
/** Left in the file when its content lives on elsewhere: a server of the old kind refuses it. */
const VERSION_MOVED = 2;
const MAP_BYTES_MAX = 1024 ** 3;

/**
 * The system database of a server that had no replicas: a snapshot and the changes after it. Returns the state, or undefined
 * when there is none or it was taken over before. DER_DF_INCOMPT for what is neither.
 */
export async function readOldDatabase(folder: string): Promise<SystemSnapshot | undefined> {
  return withOldDatabase(folder, (db) => {
    const format = db.get(FORMAT_KEY) as { magic?: unknown; version?: unknown } | undefined;
    if (format === undefined || (format.magic === MAGIC && format.version === VERSION_MOVED)) return undefined;
    if (format.magic !== MAGIC || format.version !== VERSION) {
      throw new DaosError('DF_INCOMPT', `system database in ${folder} has format ${JSON.stringify(format)}`);
    }
    const stored = db.get('snapshot') as { index: number; state: SystemSnapshot } | undefined;
    const state = stored ? SystemState.restore(stored.state) : new SystemState();
    let index = stored?.index ?? 0;
    for (const { key, value } of db.getRange({ start: ['log', index + 1], end: ['log', Number.MAX_SAFE_INTEGER] })) {
      index++;
      if ((key as [string, number])[1] !== index) throw new DaosError('DF_INVAL', `system database is missing entry ${index}`);
      state.apply((value as { change: SystemChange }).change);
    }
    return state.snapshot();
  });
}

/** What `readOldDatabase` gave is safe elsewhere. */
export async function retireOldDatabase(folder: string): Promise<void> {
  await withOldDatabase(folder, (db) => db.put(FORMAT_KEY, { magic: MAGIC, version: VERSION_MOVED }));
}

async function withOldDatabase<T>(folder: string, use: (db: RootDatabase) => T | Promise<T>): Promise<T | undefined> {
  const path = join(folder, FILE_NAME);
  if (!existsSync(path)) return undefined;
  const db = open({ path, noSubdir: true, encoding: 'json', overlappingSync: false, mapSize: MAP_BYTES_MAX });
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}
