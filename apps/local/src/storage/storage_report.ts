import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';

import { spaceOf } from '../disks/paths.js';
import { SILENT, roomProblem } from '../disks/probe.js';
import { PROBE_TIMEOUT_MS, diskReport, type DiskReport, type Running } from '../disks/report.js';
import type { SystemFolder } from '../folder.js';
import { readStoredServer, type StoredServer } from '../stored_config.js';

type DiskStatus = Omit<DiskReport['disks'][number], 'state'> & { readonly state: DiskReport['disks'][number]['state'] | 'full' };

export interface StorageReport extends Omit<DiskReport, 'disks'> {
  readonly disks: readonly DiskStatus[];
}

/** The disks of any system. One is `full` by the rule by which its server reports that. `running`: undefined if it is stopped or silent. */
export async function storageReport(folder: SystemFolder, running: Running | undefined, isStarted?: boolean): Promise<StorageReport> {
  const report = (await diskReport(folder.dir, running, isStarted)) ?? {
    disks: await fileSystemsOf(folder),
    failures_tolerated: 0,
    next: null,
  };
  return { ...report, disks: await Promise.all(report.disks.map(withRoomTested)) };
}

async function withRoomTested(disk: DiskStatus): Promise<DiskStatus> {
  const problem = ['ok', 'rebuilding', 'stopped'].includes(disk.state) ? await roomProblem(disk.path, PROBE_TIMEOUT_MS) : undefined;
  if (problem === undefined) return disk;
  return problem === SILENT ? { ...disk, state: 'failed', problem } : { ...disk, state: 'full' };
}

/** Of a system in one directory, whose parts can be mount points or links. Each file system is named by its topmost directory. */
async function fileSystemsOf(folder: SystemFolder): Promise<DiskStatus[]> {
  const engines = folder.readPlan().flatMap((_, server) => readStoredServer(folder.serverConfig(server)).engines);
  const deviceOf = async (path: string): Promise<number | undefined> => (await stat(path).catch(() => undefined))?.dev;
  const paths = new Map<number | string, string>();
  for (const [index, stored] of engines.entries()) {
    const engine = folder.engineStorage(index);
    for (const tier of ownTiers(stored).map((name) => join(engine, name))) {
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

/**
 * The tiers in an engine's own directory; the pool's health covers other data devices. The stored paths are compared with each other,
 * because the system's directory may have moved since they were written.
 */
function ownTiers({ storage: [{ scm_mount: metadata = '' }, { bdev_list: devices = [] }] }: StoredServer['engines'][number]): string[] {
  return devices.includes(join(dirname(metadata), 'data')) ? ['scm', 'data'] : ['scm'];
}
