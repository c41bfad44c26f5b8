import { realpath, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { shellWord } from '@daos/gurt/internal';

import { hasDisks } from '../disks/record.js';
import type { SystemFolder } from '../folder.js';

const STAT_TIMEOUT_MS = 5000;

/** Owning its files entitles an account to a system. Without this check, a start with `sudo` would take it from its owner. */
export async function checkOwnership(folder: SystemFolder, givenDisks: readonly string[] = []): Promise<void> {
  await checkOwner(folder.dir, folder.serverConfig(0));
  // `chown -R` follows no link to the storage.
  const engines = folder.readPlan().flatMap((server) => server.engines);
  const stored =
    givenDisks.length > 0 ? givenDisks.map((disk) => join(disk, 'engine')) : engines.map((_, engine) => folder.engineStorage(engine));
  const isOnDisks = givenDisks.length > 0 || hasDisks(folder.dir);
  await Promise.all(stored.map((dir) => (isOnDisks ? checkOwner(dirname(dir), dir) : checkOwner(dir, join(dir, 'scm', 'superblock')))));
}

/** A disk that is missing, fails or hangs is reported by those who need it. */
async function checkOwner(dir: string, file: string): Promise<void> {
  const found = await Promise.race([stat(file).catch(() => undefined), setTimeout(STAT_TIMEOUT_MS, undefined, { ref: false })]);
  if (!found || found.uid === process.geteuid?.()) return;
  const handOver = `chown -R ${process.geteuid?.()}:${process.getegid?.()} ${shellWord(await realpath(dir))}`;
  throw new Error(
    `the system in ${dir} belongs to the user with ID ${found.uid}: start it as that user, or hand it over with: ${handOver}`,
  );
}
