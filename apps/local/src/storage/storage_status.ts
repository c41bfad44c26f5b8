import { ControlClient, loadControlConfig, scrubLine, type PoolInfo } from '@daos/control';

import { PROBE_TIMEOUT_MS } from '../clients/probes.js';
import { readRecord } from '../disks/record.js';
import { inDiskTerms } from '../disks/wording.js';
import type { SystemFolder } from '../folder.js';
import { damageText, damagedItems, type DamagedItem } from './damage.js';
import { POOL_LABEL } from './defaults.js';
import { queryPools, type PoolReport } from './pools.js';
import { storageReport, type StorageReport } from './storage_report.js';

/** About servers and ranks that are down, which the lines of the disks say better. */
const CLUSTER_COMMAND_RE = /^(systemctl |dmg system start |dmg storage query list-devices )/;
/** `daos container list-damage` shows all. */
const DAMAGE_SHOWN_MAX = 20;

type Problem = NonNullable<PoolInfo['health']>['problems'][number];

export type PoolStatus =
  | { readonly total_bytes: number; readonly free_bytes: number; readonly unavailable_containers?: readonly string[] }
  | { readonly error: string };

/** The pool and the disks, as `status` shows them. After `connect`, there are none. */
export interface StorageStatus extends Partial<Omit<StorageReport, 'notes'>> {
  readonly pool?: PoolStatus | undefined;
  /** Those that the user has created, by name. */
  readonly other_pools?: Readonly<Record<string, PoolStatus>>;
  readonly problems: readonly Problem[];
  readonly damage?: readonly DamagedItem[];
  /** Some data has no intact copy. */
  readonly has_lost_data?: boolean;
  /** The running scrub. */
  readonly scrub?: string;
}

export async function storageStatus(
  folder: SystemFolder,
  isRunning: boolean,
  isStarted = isRunning,
  timeoutMs: number = PROBE_TIMEOUT_MS,
): Promise<StorageStatus> {
  if (!folder.exists) return { problems: [] };
  using client = isRunning ? new ControlClient(await loadControlConfig(folder.controlConfig)) : undefined;
  const pools = client ? await queryPools(client, timeoutMs) : [];
  const [first, ...others] = pools;
  const [{ notes = [], ...report }, damage] = await Promise.all([
    storageReport(folder, client && first?.info && { client, pools }, isStarted),
    Promise.all(pools.map(async ({ name, scrub }) => (scrub ? damagedItems(folder, name, scrub) : []))).then((all) => all.flat()),
  ]);
  const record = readRecord(folder.dir);
  const isExplained = ({ command }: Problem): boolean =>
    record !== undefined && CLUSTER_COMMAND_RE.test(command) && report.disks.some(({ state }) => state !== 'ok');
  const ofPools = pools.flatMap(problemsOf).filter((problem) => !isExplained(problem));
  const named = damage
    .slice(0, DAMAGE_SHOWN_MAX)
    .map((item) => ({ text: damageText(item), command: `daos container list-damage ${item.pool} ${item.container}` }));
  const scrubs = pools.flatMap(({ name, scrub }) => (scrub?.run?.state === 'running' ? within(name, scrubLine(scrub.run)) : []));
  return {
    pool: first && statusOf(first),
    ...(others.length > 0 && { other_pools: Object.fromEntries(others.map((other) => [other.name, statusOf(other)])) }),
    problems: [
      ...notes.map((text) => ({ text, command: '' })),
      ...ofPools.map(({ text, command }) => ({ text: record ? inDiskTerms(text, record) : text, command })),
      ...named,
    ],
    ...(damage.length > 0 && { damage }),
    ...(pools.some(hasLostData) && { has_lost_data: true }),
    ...(scrubs.length > 0 && { scrub: scrubs.join('; ') }),
    ...report,
  };
}

function problemsOf({ name, info }: PoolReport): Problem[] {
  return (info?.health?.problems ?? []).map(({ text, command }) => ({ text: within(name, text), command }));
}

function within(pool: string, text: string): string {
  return pool === POOL_LABEL ? text : text.replace(/^(warning: )?/, (kind) => `${kind}pool ${pool}: `);
}

/** Health says so too, in case the query of the scrub has failed. */
function hasLostData({ info, scrub }: PoolReport): boolean {
  const isNamed = info?.health?.problems.some(({ command }) => command.startsWith('daos container list-damage ')) === true;
  return isNamed || scrub?.objects[0]?.state === 'lost' || scrub?.omittedState === 'lost';
}

function statusOf(report: PoolReport): PoolStatus {
  return report.info ? poolStatus(report.info) : { error: report.error };
}

function poolStatus({ tiers, health }: PoolInfo): PoolStatus {
  const data = tiers?.at(-1);
  if (!data) return { error: 'it reports no space' };
  const space = { total_bytes: Number(data.totalBytes), free_bytes: Number(data.freeBytes) };
  const unavailable = (health?.containers ?? []).filter(({ failures }) => failures < 0).map(({ name }) => name);
  return unavailable.length > 0 ? { ...space, unavailable_containers: unavailable } : space;
}
