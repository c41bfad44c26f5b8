import { constants } from 'node:fs';
import { copyFile, mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';

import { DaosError, PoolMap, diskError, isNoRoom, lmdbDistrustPages, type Uuid } from '@daos/common';
import { contRedundancy } from '@daos/container/ds';
import { PoolDirectories } from '@daos/pool/internal';
import { RdbReplica } from '@daos/rdb';

import type { PoolClue, StoredPool } from '../../check_rpc.js';
import { damageOf } from './damage.js';
import { inspectReplica } from './replicas.js';

const COPY_TRIES_MAX = 3;

type StoredReplica = Omit<StoredPool, 'known' | 'mapDamage'>;

/**
 * Reads a pool of a rank from outside its engine, which may be running, and changes nothing. The replica is read from a copy of its files,
 * during which they did not change: that is the state after a crash. DER_AGAIN while they keep changing.
 */
export async function readStoredPool(storageDir: string, rank: number, pool: Uuid): Promise<StoredPool> {
  const directories = new PoolDirectories(storageDir);
  // The map first: one that is newer than the replica means that the replica lacks committed changes.
  const map = await inspectMap(directories, pool);
  for (let tries = 0; tries < COPY_TRIES_MAX; tries++) {
    const found = await readCopy(directories.rdbPath(pool), pool, rank);
    if (found) return { ...map, ...found };
  }
  throw new DaosError('AGAIN', `the service replica of pool ${pool} on rank ${rank} is being written`);
}

/** Undefined if the files have changed meanwhile. */
async function readCopy(path: string, uuid: Uuid, rank: number): Promise<StoredReplica | undefined> {
  const { names, stamp } = await filesOf(path);
  const scratch = await mkdtemp(join(tmpdir(), 'daos-replica-'));
  try {
    const damage = await copyFiles(names, dirname(path), scratch);
    if ((await filesOf(path)).stamp !== stamp) return undefined;
    if (damage !== undefined) return { replicaDamage: damage, redundancy: [] };
    // A corrupt page would end this process.
    lmdbDistrustPages();
    const file = { path: join(scratch, basename(path)), uuid };
    const { replica, replicaDamage } = await inspectReplica(file, rank);
    const found = {
      ...(replica && { replica }),
      ...(replicaDamage && { replicaDamage: replicaDamage.replaceAll(scratch, dirname(path)) }),
    };
    if (!replica?.metadata) return { ...found, redundancy: [] };
    const { containers, map } = replica.metadata;
    const decoded = PoolMap.decode(map.bytes, map.version);
    const redundancy = await RdbReplica.readLocal(file, (state) =>
      containers.map((container) => ({ ...container, ...contRedundancy(state, decoded, container.uuid) })),
    );
    return { ...found, redundancy };
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

interface ReplicaFiles {
  readonly names: readonly string[];
  /** Differs after any write. */
  readonly stamp: string;
}

async function filesOf(path: string): Promise<ReplicaFiles> {
  const directory = dirname(path);
  const names = (await readdir(directory)).filter((name) => name.startsWith(basename(path)) && !name.endsWith('-lock')).sort();
  const stats = await Promise.all(names.map((name) => stat(join(directory, name), { bigint: true }).catch(() => undefined)));
  return { names, stamp: names.map((name, i) => `${name} ${stats[i]?.ino} ${stats[i]?.size} ${stats[i]?.mtimeNs}`).join() };
}

/** Returns why the originals cannot be read, if so. */
async function copyFiles(names: readonly string[], from: string, to: string): Promise<string | undefined> {
  try {
    for (const name of names) await copyFile(join(from, name), join(to, name), constants.COPYFILE_FICLONE);
    return undefined;
  } catch (error) {
    if (isNoRoom(error)) throw diskError(error, `the copy of a service replica in ${to}`);
    return damageOf(error);
  }
}

/** The last map that the rank has received. */
export async function inspectMap(storage: PoolDirectories, pool: Uuid): Promise<Pick<PoolClue, 'known' | 'mapDamage'>> {
  try {
    const record = await storage.readMap(pool);
    if (!record) return {};
    const { version } = PoolMap.decode(record.map, record.mapVersion);
    return { known: { map: { version, bytes: record.map }, term: record.term } };
  } catch (error) {
    return { mapDamage: damageOf(error) };
  }
}
