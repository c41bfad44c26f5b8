import { daosInit } from '@daos/client';
import { damageSubject, dfsNameDamage } from '@daos/dfs/internal';
import type { PoolScrubResp } from '@daos/proto/mgmt/pool';

import type { SystemFolder } from '../folder.js';

/** `status` does not wait longer for paths. */
const SEARCH_MS = 4000;
/** The console asks every few seconds. */
const NAMES_AGE_MS_MAX = 60_000;

/** An object that the pool has recorded. `subject` has its path or S3 key, if that was found in time. */
export interface DamagedItem {
  readonly pool: string;
  readonly container: string;
  readonly state: string;
  readonly subject: string;
}

/** By pool. */
const names = new Map<string, { readonly key: string; readonly atMs: number; readonly items: DamagedItem[] }>();

/** Looks for the paths as the user who runs this, for at most `searchMs`. */
export async function damagedItems(
  folder: SystemFolder,
  pool: string,
  { objects }: PoolScrubResp,
  searchMs = SEARCH_MS,
): Promise<DamagedItem[]> {
  const key = JSON.stringify([folder.dir, pool, objects]);
  if (objects.length === 0) return [];
  const named = names.get(pool);
  if (named?.key === key && performance.now() - named.atMs < NAMES_AGE_MS_MAX) return named.items;
  const items = await search(folder, pool, AbortSignal.timeout(searchMs)).catch(() =>
    objects.map(({ container, label, state, oid }) => ({ pool, container: label || container, state, subject: `object ${oid}` })),
  );
  names.set(pool, { key, atMs: performance.now(), items });
  return items;
}

export function damageText({ container, state, subject }: DamagedItem): string {
  return `${state}: ${subject} of container ${container}`;
}

async function search(folder: SystemFolder, label: string, signal: AbortSignal): Promise<DamagedItem[]> {
  await using daos = await daosInit({ agentDir: folder.runDir });
  const pool = await daos.poolConnect(label, { mode: 'ro', signal });
  const objects = await dfsNameDamage(pool, (await pool.damage({ signal })).objects, signal);
  return objects.map((object) => ({
    pool: label,
    container: object.label ?? object.container,
    state: object.state,
    subject: damageSubject(object),
  }));
}
