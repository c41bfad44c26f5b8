import { readdir } from 'node:fs/promises';
import { basename } from 'node:path';

import { isUuid } from './uuid.js';

export const ENGINE_TARGETS_MAX = 128;

/** Shards, their data files, and the pool service's files. */
const POOL_ENTRY = /^(vos-\d|rdb-pool|pool_map)/;

/** Whether an entry in the directory of a tier is a pool's. A UUID as its name is no proof: other programs use those too. */
export async function isPoolDirectory(path: string): Promise<boolean> {
  if (!isUuid(basename(path))) return false;
  const names = await readdir(path).catch(() => undefined);
  return names !== undefined && (names.length === 0 || names.some((name) => POOL_ENTRY.test(name)));
}
