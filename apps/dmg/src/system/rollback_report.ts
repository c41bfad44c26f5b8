// The text and JSON output of `dmg system accept-rollback`.
import { formatTable, indentText, type PoolInfo } from '@daos/control';
import type { DatabaseRollbackResp, PoolRollbackResp } from '@daos/proto/mgmt/rollback';

const COMMAND = 'dmg system accept-rollback';
const REDUNDANCY_FACTOR_MAX = 4;

export interface PoolOutcome {
  readonly uuid: string;
  readonly name: string;
  /** Before the acceptance. */
  found?: PoolRollbackResp;
  /** After it. */
  health?: PoolInfo['health'];
  error?: string;
}

export interface Outcome {
  readonly isDryRun: boolean;
  /** Before the acceptance. */
  readonly database: DatabaseRollbackResp;
  /** Absent if pools were not examined. */
  readonly pools?: readonly PoolOutcome[];
}

interface Image {
  readonly state: string;
  readonly imageTimeMs: number;
}

const timeOf = (ms: number): string | null => (ms > 0 ? new Date(ms).toISOString() : null);
const stateText = (state: string): string => (state === 'rolledBack' ? 'rolled back' : state);
const stateJson = (state: string): string => stateText(state).replace(' ', '_');
const imageCells = ({ state, imageTimeMs }: Image) => ({ State: stateText(state), 'Last State': timeOf(imageTimeMs) ?? 'unknown' });
const imageJson = ({ state, imageTimeMs }: Image) => ({ state: stateJson(state), image_time: timeOf(imageTimeMs) });
const linesText = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');

export function databaseText({ replicas, keptAddress }: DatabaseRollbackResp): string {
  const rows = replicas.map((replica) => ({ Replica: replica.address, ...imageCells(replica) }));
  const table = formatTable(['Replica', 'State', 'Last State'], rows);
  return `System database: rolled back\n${indentText(`${table}Kept: the copy on ${keptAddress}\n`)}`;
}

export function poolText(name: string, found: PoolRollbackResp): string {
  const rows = found.ranks.map((one) => ({ Rank: String(one.rank), ...imageCells(one) }));
  const notes = [
    `Kept: the pool service of rank ${found.serviceRank}, and the newest member of each redundancy group`,
    ...risksOf(found).map(
      (time, factor) =>
        `May become unhealthy: containers with rd_fac ${factor}${time ? ` modified or open for writing after ${time}` : ''}`,
    ),
    ...(found.problem === '' ? [] : [`Problem: ${found.problem}`]),
  ];
  return `Pool ${name}: ${stateText(found.state)}\n${indentText(formatTable(['Rank', 'State', 'Last State'], rows) + linesText(notes))}`;
}

/** By `rd_fac`, the time from which more ranks lack changes than it tolerates; null: any time. Larger fault domains tolerate more. */
function risksOf({ state, ranks }: PoolRollbackResp): (string | null)[] {
  if (state === 'current') return [];
  const times = ranks.filter((rank) => rank.state !== 'current').map(({ imageTimeMs }) => imageTimeMs);
  times.sort((a, b) => a - b);
  return times.slice(0, REDUNDANCY_FACTOR_MAX + 1).map(timeOf);
}

export function summaryText({ isDryRun, database, pools }: Outcome): string {
  const isRolledBack = database.state !== 'current' || pools?.some(({ found }) => found && found.state !== 'current');
  const isComplete = pools?.every(({ error }) => error === undefined);
  const diverged = (pools ?? []).flatMap(divergedLines);
  const lines = [...diverged];
  if (!isRolledBack && !pools) lines.push('The system database is not rolled back');
  if (!isRolledBack && isComplete && diverged.length === 0) lines.push('Nothing is rolled back');
  if (isRolledBack && isDryRun) {
    if (!pools) lines.push(`Pools can be examined once the system database is accepted: ${COMMAND} --database-only`);
    return linesText([...lines, `Nothing was changed. To accept all rollbacks, which evicts the clients of these pools: ${COMMAND}`]);
  }
  if (isRolledBack && !pools) lines.push(`Next command: ${COMMAND} --dry-run`);
  const unhealthy = (pools ?? []).flatMap(unhealthyLines);
  if (unhealthy.length > 0) lines.push(...unhealthy, ...NEXT_STEPS);
  else if (isRolledBack && isComplete) lines.push('All containers are healthy');
  return linesText(lines);
}

const NEXT_STEPS = [
  'Their snapshots from before the oldest image are intact, unless ranks have left or joined since.',
  'Restore each from a backup, or keep what it has, without the writes that the images lack:',
  '  daos container set-prop POOL CONTAINER status:healthy',
  '  daos container check POOL CONTAINER',
  '  daos filesystem check POOL CONTAINER    # POSIX containers',
];

function divergedLines({ name, found }: PoolOutcome): string[] {
  const ranks = found?.ranks.filter(({ state }) => state === 'diverged').map(({ rank }) => rank) ?? [];
  if (ranks.length === 0) return [];
  return [
    `Pool ${name} has continued from older images without rank ${ranks.join()}, and lacks the newer writes there.`,
    '  To return to them: restore all servers from their images again, and start the newest first',
    `  To discard them: dmg pool reintegrate --ranks=${ranks.join()} ${name}`,
  ];
}

function unhealthyLines(pool: PoolOutcome): string[] {
  const { names, isTruncated } = unhealthyOf(pool);
  return names.length > 0
    ? [`Unhealthy containers of pool ${pool.name}: ${names.join(', ')}${isTruncated ? ', and possibly more' : ''}`]
    : [];
}

/** The health report has a limited number of containers, the unavailable ones first. */
function unhealthyOf({ health }: PoolOutcome): { names: string[]; isTruncated: boolean } {
  const names = health?.containers.filter(({ failures }) => failures < 0).map(({ name }) => name) ?? [];
  return { names, isTruncated: names.length === health?.containers.length && names.length < health.containerCount };
}

export function outcomeJson({ isDryRun, database, pools }: Outcome): unknown {
  return {
    dry_run: isDryRun,
    database: {
      state: stateJson(database.state),
      replicas: database.replicas.map((replica) => ({ address: replica.address, ...imageJson(replica) })),
      kept_address: database.keptAddress || null,
    },
    pools: pools?.map(poolJson) ?? null,
  };
}

function poolJson(pool: PoolOutcome): unknown {
  const { uuid, name, found, health, error } = pool;
  const { names, isTruncated } = unhealthyOf(pool);
  return {
    uuid,
    label: name,
    state: found ? stateJson(found.state) : null,
    ranks: found?.ranks.map((one) => ({ rank: one.rank, ...imageJson(one) })) ?? [],
    service_rank: found?.serviceRank ?? null,
    at_risk: found ? risksOf(found).map((time, factor) => ({ rd_fac: factor, modified_after: time })) : [],
    unhealthy_containers: health ? names : null,
    unhealthy_containers_truncated: isTruncated,
    error: error ?? null,
  };
}
