import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { DaosError } from '@daos/common';

import type { EngineStorage } from '../harness/storage.js';
import { readSuperblock } from '../harness/superblock.js';

/** Where a host has the system database: in the metadata tier of the first engine. Throws if that tier is not in its place. */
export async function findDbDirectory(first: EngineStorage, others: readonly EngineStorage[]): Promise<string> {
  await first.mountMetadata();
  if (first.lacksVolume) {
    const remedy = 'check the configuration; if the storage is new, start daos_server and run "dmg storage format" first';
    throw new DaosError('NONEXIST', `nothing is mounted at ${first.mount}, which holds the system database: ${remedy}`);
  }
  const directory = dbDirectoryOf(first);
  const hasJoined = (): boolean => first.formatNeed() === 'none' && readSuperblock(first.mount).validrank;
  if (first.metadataDevice === undefined || existsSync(directory) || !hasJoined()) return directory;
  // the kernel's names of devices can change at a reboot
  await Promise.allSettled(others.map((storage) => storage.mountMetadata()));
  const holder = others.find((storage) => existsSync(dbDirectoryOf(storage)));
  if (!holder) return directory;
  const place = holder.metadataDevice ?? holder.mount;
  const remedy = 'stop daos_server, unmount both, and exchange them in the configuration; names in /dev/disk do not change';
  throw new DaosError('INVAL', `the system database is on ${place}, but engine 0 has ${first.metadataDevice}: ${remedy}`);
}

function dbDirectoryOf({ mount }: EngineStorage): string {
  return join(mount, 'control_raft');
}
