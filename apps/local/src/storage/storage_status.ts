import { ControlClient, loadControlConfig, poolQuery, scrubLine, type PoolInfo } from '@daos/control';
import { errorMessage } from '@daos/gurt';

import { PROBE_TIMEOUT_MS } from '../clients/probes.js';
import type { SystemFolder } from '../folder.js';
import { damageText, damagedItems, queryScrubs, type DamagedItem } from './damage.js';
import { POOL_LABEL } from './defaults.js';
import { storageReport, type StorageReport } from './storage_report.js';

/** `daos container list-damage` shows all. */
const DAMAGE_SHOWN_MAX = 20;

export type PoolStatus =
  | { readonly total_bytes: number; readonly free_bytes: number; readonly unavailable_containers?: readonly string[] }
  | { readonly error: string };

/** The pool and the disks, as `status` shows them. After `connect`, there are none. */
export interface StorageStatus extends Partial<StorageReport> {
  readonly pool?: PoolStatus | undefined;
  readonly problems: NonNullable<PoolInfo['health']>['problems'];
  readonly damage?: readonly DamagedItem[];
  /** Some data has no intact copy. */
  readonly has_lost_data?: boolean;
  /** The running scrub. */
  readonly scrub?: string;
}

export async function storageStatus(folder: SystemFolder, isRunning: boolean): Promise<StorageStatus> {
  if (!folder.exists) return { problems: [] };
  const queried = isRunning ? await queryPool(folder) : undefined;
  const info = typeof queried === 'string' ? undefined : queried;
  const pool = typeof queried === 'string' ? { error: queried } : info && poolStatus(info);
  const scrubs = info && (await queryScrubs(folder));
  const scrub = scrubs?.get(POOL_LABEL);
  const damage = (await Promise.all([...(scrubs ?? [])].map(([label, status]) => damagedItems(folder, label, status)))).flat();
  const isLost =
    [...(scrubs?.values() ?? [])].some(({ objects, omittedState }) => objects[0]?.state === 'lost' || omittedState === 'lost') ||
    // in case that query has failed
    info?.health?.problems.some(({ command }) => command.startsWith('daos container list-damage '));
  const named = damage
    .slice(0, DAMAGE_SHOWN_MAX)
    .map((item) => ({ text: damageText(item), command: `daos container list-damage ${item.pool} ${item.container}` }));
  return {
    ...{ pool, problems: [...(info?.health?.problems ?? []), ...named] },
    ...(damage.length > 0 && { damage }),
    ...(isLost && { has_lost_data: true }),
    ...(scrub?.run?.state === 'running' && { scrub: scrubLine(scrub.run) }),
    ...(await storageReport(folder, info, scrub?.devices)),
  };
}

/** Or why that has failed. */
export async function queryPool(folder: SystemFolder, timeoutMs: number = PROBE_TIMEOUT_MS): Promise<PoolInfo | string> {
  try {
    using client = new ControlClient(await loadControlConfig(folder.controlConfig));
    const parts = ['space', 'rebuild', 'disabled_engines', 'dead_engines'] as const;
    return await poolQuery(client, POOL_LABEL, parts, { timeoutMs, health: true });
  } catch (error) {
    return errorMessage(error);
  }
}

function poolStatus({ tiers, health }: PoolInfo): PoolStatus {
  const data = tiers?.at(-1);
  if (!data) return { error: 'it reports no space' };
  const space = { total_bytes: Number(data.totalBytes), free_bytes: Number(data.freeBytes) };
  const unavailable = (health?.containers ?? []).filter(({ failures }) => failures < 0).map(({ name }) => name);
  return unavailable.length > 0 ? { ...space, unavailable_containers: unavailable } : space;
}
