import { stat } from 'node:fs/promises';
import { join } from 'node:path';

import { lackOfRoom } from '@daos/common/internal';
import type { PoolInfo } from '@daos/control';

import { spaceOf } from '../disks/paths.js';
import { diskReport, type DiskReport } from '../disks/report.js';
import type { SystemFolder } from '../folder.js';
import { readStoredServer } from '../stored_config.js';

type DiskStatus = Omit<DiskReport['disks'][number], 'state'> & { readonly state: DiskReport['disks'][number]['state'] | 'full' };

export interface StorageReport extends Omit<DiskReport, 'disks'> {
  readonly disks: readonly DiskStatus[];
}

/** The disks of any system. One is `full` by the rule by which its server reports that. `pool`: undefined if it is stopped or silent. */
export async function storageReport(folder: SystemFolder, pool: PoolInfo | undefined): Promise<StorageReport> {
  const report = (await diskReport(folder, pool)) ?? { disks: await fileSystemsOf(folder), failures_tolerated: 0, next: null };
  const judge = async (disk: DiskStatus): Promise<DiskStatus> =>
    ['ok', 'rebuilding', 'stopped'].includes(disk.state) && (await lackOfRoom(disk.path)) !== undefined ? { ...disk, state: 'full' } : disk;
  return { ...report, disks: await Promise.all(report.disks.map(judge)) };
}

/** Of a system in one directory, whose parts can be mount points or links. Each file system is named by its topmost directory. */
async function fileSystemsOf(folder: SystemFolder): Promise<DiskStatus[]> {
  const engines = folder.readPlan().flatMap((server) => server.engines);
  const deviceOf = async (path: string): Promise<number | undefined> => (await stat(path).catch(() => undefined))?.dev;
  // The pool's health covers the devices of a `dataTier` option.
  const { bdev_list: listed = [] } = readStoredServer(folder.serverConfig(0)).engines[0].storage[1];
  const tiers = listed.every((path) => path.endsWith('/engine0/data')) ? ['scm', 'data'] : ['scm'];
  const paths = new Map<number | string, string>();
  for (const engine of engines.map((_, index) => folder.engineStorage(index))) {
    for (const tier of tiers.map((name) => join(engine, name))) {
      const candidates = [join(folder.dir, 'storage'), engine, tier];
      const devices = await Promise.all(candidates.map(deviceOf));
      const path = candidates[devices.indexOf(devices.at(-1))] ?? tier;
      const key = devices.at(-1) ?? path;
      if (!paths.has(key)) paths.set(key, path);
    }
  }
  return [...paths.values()].map((path) => {
    const { freeBytes = null, totalBytes = null } = spaceOf(path) ?? {};
    return { path, state: freeBytes === null ? 'missing' : 'ok', free_bytes: freeBytes, total_bytes: totalBytes };
  });
}
