import { ControlClient, loadControlConfig, poolQuery, type PoolInfo } from '@daos/control';
import { errorMessage } from '@daos/gurt';

import { PROBE_TIMEOUT_MS } from '../clients/probes.js';
import type { SystemFolder } from '../folder.js';
import { POOL_LABEL } from './defaults.js';
import { storageReport, type StorageReport } from './storage_report.js';

export type PoolStatus =
  | { readonly total_bytes: number; readonly free_bytes: number; readonly unavailable_containers?: readonly string[] }
  | { readonly error: string };

/** The pool and the disks, as `status` shows them. After `connect`, there are none. */
export interface StorageStatus extends Partial<StorageReport> {
  readonly pool?: PoolStatus | undefined;
  readonly problems: NonNullable<PoolInfo['health']>['problems'];
}

export async function storageStatus(folder: SystemFolder, isRunning: boolean): Promise<StorageStatus> {
  if (!folder.exists) return { problems: [] };
  const queried = isRunning ? await queryPool(folder) : undefined;
  const info = typeof queried === 'string' ? undefined : queried;
  const pool = typeof queried === 'string' ? { error: queried } : info && poolStatus(info);
  return { pool, problems: info?.health?.problems ?? [], ...(await storageReport(folder, info)) };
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
