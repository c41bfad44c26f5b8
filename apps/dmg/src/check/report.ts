import {
  CheckInconsistAction,
  CheckInconsistClass,
  CheckInstStatus,
  CheckPoolStatus,
  CheckResult,
  CheckScanPhase,
  type CheckReport,
} from '@daos/proto/chk/chk';
import type { CheckQueryPool, CheckQueryResp } from '@daos/proto/mgmt/check';
import { DER, DaosError } from '@daos/common';
import { formatDuration, formatTable, indentText } from '@daos/control';

import { shortName } from './names.js';

const PHASES: Partial<Record<CheckScanPhase, string>> = {
  [CheckScanPhase.CSP_PREPARE]: 'Preparing check engine',
  [CheckScanPhase.CSP_POOL_LIST]: 'Comparing pool list on MS and storage nodes',
  [CheckScanPhase.CSP_POOL_MBS]: 'Comparing pool membership on MS and storage nodes',
  [CheckScanPhase.CSP_POOL_CLEANUP]: 'Cleaning up pool entries',
  [CheckScanPhase.CSP_CONT_LIST]: 'Comparing container list on PS and storage nodes',
  [CheckScanPhase.CSP_CONT_CLEANUP]: 'Cleaning up container entries',
  [CheckScanPhase.CSP_DTX_RESYNC]: 'DTX resync and cleanup',
  [CheckScanPhase.CSP_OBJ_SCRUB]: 'Scrubbing objects',
  [CheckScanPhase.CSP_REBUILD]: 'Rebuilding objects',
  [CheckScanPhase.CSP_AGGREGATION]: 'EC and VOS aggregation',
  [CheckScanPhase.CSP_DONE]: 'Check completed',
};

/** Text of a query: how far the check is, pools that it leaves out (all of them with `verbose`), findings. */
export function queryText(found: CheckQueryResp, verbose: boolean): string {
  const { insStatus: status, insPhase: phase, reports } = found;
  const isUnderWay = status !== CheckInstStatus.CIS_INIT && status < CheckInstStatus.CIS_COMPLETED;
  const pools = poolsOf(found.pools);
  const phaseName = shortName(CheckScanPhase, phase);
  const lines = [
    'DAOS System Checker Info',
    `  Current status: ${shortName(CheckInstStatus, status)}${isUnderWay ? ` (started at: ${timeText(found.time?.startTime ?? 0n)})` : ''}`,
    `  Current phase: ${phaseName} (${PHASES[phase] ?? `Unknown (${phaseName})`})`,
    ...checkedLine(status, pools, reports),
    ...poolLines(pools, verbose),
    '',
  ];
  if (reports.length === 0) return `${lines.join('\n')}\nNo reports to display.\n`;
  return `${lines.join('\n')}\nInconsistency Reports:\n${verbose ? reports.map(reportText).join('') : reportTables(reports)}`;
}

interface CheckedPool {
  readonly pool: CheckQueryPool;
  readonly ranks: number;
}

/** Each rank tells of each pool; what the first one tells stands for all. */
function poolsOf(told: readonly CheckQueryPool[]): CheckedPool[] {
  const byUuid = new Map<string, CheckQueryPool[]>();
  for (const pool of told) byUuid.set(pool.uuid, [...(byUuid.get(pool.uuid) ?? []), pool]);
  return [...byUuid.values()]
    .flatMap((same) => same.slice(0, 1).map((pool) => ({ pool, ranks: new Set(same.map(({ targets }) => targets[0]?.rank)).size })))
    .sort((a, b) => (a.pool.uuid < b.pool.uuid ? -1 : 1));
}

function isUnchecked({ pool }: CheckedPool): boolean {
  return pool.status === CheckPoolStatus.CPS_UNCHECKED;
}

function checkedLine(status: CheckInstStatus, pools: readonly CheckedPool[], reports: readonly CheckReport[]): string[] {
  const removed = reports.filter(
    ({ action, class: kind }) =>
      action === CheckInconsistAction.CIA_DISCARD &&
      (kind === CheckInconsistClass.CIC_POOL_NONEXIST_ON_ENGINE || kind === CheckInconsistClass.CIC_POOL_NONEXIST_ON_MS),
  );
  const uuids = new Set([
    ...pools.filter((each) => !isUnchecked(each)).map(({ pool }) => pool.uuid),
    ...removed.map(({ poolUuid }) => poolUuid),
  ]);
  uuids.delete('');
  if (uuids.size === 0) return [];
  return [`  ${status === CheckInstStatus.CIS_COMPLETED ? 'Checked' : 'Checking'} ${uuids.size} pool${uuids.size === 1 ? '' : 's'}`];
}

function poolLines(pools: readonly CheckedPool[], verbose: boolean): string[] {
  const shown = verbose ? pools : pools.filter(isUnchecked);
  if (shown.length === 0) return [];
  return ['', verbose ? 'Per-Pool Checker Info:' : 'Unchecked Pools:', ...shown.map((pool) => `  ${poolText(pool)}`)];
}

function poolText({ pool: { uuid, status, phase, time }, ranks }: CheckedPool): string {
  const seconds = Number(time?.miscTime ?? 0n);
  const duration = `${status === CheckPoolStatus.CPS_CHECKING ? 'remaining' : 'elapsed'}: ${formatDuration(seconds * 1000)}`;
  const started = `, started: ${timeText(time?.startTime ?? 0n)}${seconds > 0 ? ` ${duration}` : ''}`;
  return `Pool ${uuid}: ${ranks} ranks, status: ${CheckPoolStatus[status]}, phase: ${CheckScanPhase[phase]}${started}`;
}

/** Seconds since 1970 as `2026-11-23T04:04:58.000+00:00`. */
export function timeText(seconds: bigint): string {
  return new Date(Number(seconds) * 1000).toISOString().replace('Z', '+00:00');
}

function isOpen({ action }: CheckReport): boolean {
  return action === CheckInconsistAction.CIA_INTERACT;
}

/** What can be done about a finding, in the order of the numbers that `check repair` takes. */
function choices(report: CheckReport): string[] {
  return report.actChoices.map((_, index) => {
    const [message = '', detail = ''] = [report.actMsgs[index], report.actDetails[index]];
    return `${index}: ${/\S\s+\S/.test(detail) ? detail : message}`;
  });
}

/** What was done about a finding. */
export function resolution({ action, actMsgs }: CheckReport): string {
  return shortName(CheckInconsistAction, action) + (actMsgs.length === 1 ? `: ${actMsgs[0]}` : '');
}

/** Empty when the action was applied. */
function outcome({ result }: CheckReport, dryRun: string): string {
  if (result === CheckResult.SUCCESS) return '';
  if (result === CheckResult.DRY_RUN) return ` (${dryRun})`;
  return result === -DER.INPROGRESS ? ' (in progress)' : ` (failed: DER_${DaosError.fromStatus(result).der})`;
}

function name(label: string, uuid: string, verbose: boolean): string {
  if (label === '') return uuid;
  return verbose ? `${label} (${uuid})` : label;
}

function reportTables(reports: readonly CheckReport[]): string {
  const open = reports.filter(isOpen);
  const resolved = reports.filter((report) => !isOpen(report));
  const done = (report: CheckReport): string[] => [resolution(report) + outcome(report, 'dry run')];
  return reportTable('Resolved', 'Resolution', resolved, done) + reportTable('Action Required', 'Repair Options', open, choices);
}

/** A finding with several texts takes as many rows. */
function reportTable(title: string, last: string, reports: readonly CheckReport[], textsOf: (report: CheckReport) => string[]): string {
  if (reports.length === 0) return '';
  const hasContainers = reports.some(({ contUuid }) => contUuid !== '');
  const rows = reports.flatMap((report) => {
    const [first = '', ...more] = textsOf(report);
    const head = {
      ID: `0x${report.seq.toString(16)}`,
      Class: shortName(CheckInconsistClass, report.class),
      Pool: name(report.poolLabel, report.poolUuid, false),
      Cont: name(report.contLabel, report.contUuid, false),
      [last]: first,
    };
    return [head, ...more.map((text) => ({ ID: '', Class: '', Pool: '', Cont: '', [last]: text }))];
  });
  return `- ${title}:\n${formatTable(['ID', 'Class', 'Pool', ...(hasContainers ? ['Cont'] : []), last], rows)}\n`;
}

function reportText(report: CheckReport): string {
  const lines = [
    `ID:         0x${report.seq.toString(16)}`,
    `Class:      ${shortName(CheckInconsistClass, report.class)}`,
    `Message:    ${report.msg}`,
    `Pool:       ${name(report.poolLabel, report.poolUuid, true)}`,
    ...(report.contUuid === '' ? [] : [`Container:  ${name(report.contLabel, report.contUuid, true)}`]),
    ...(isOpen(report)
      ? ['Potential resolution actions:', ...choices(report).map((choice) => `  ${choice}`)]
      : [`Resolution: ${resolution(report)}${outcome(report, 'dry run - not applied')}`]),
  ];
  return `${indentText(`${lines.join('\n')}\n`)}\n`;
}

/** JSON of a query, keys in DAOS's order. */
export function queryJson(found: CheckQueryResp): Record<string, unknown> {
  const pools = poolsOf(found.pools).map(({ pool, ranks }) => {
    const seconds = Number(pool.time?.miscTime ?? 0n);
    const isChecking = pool.status === CheckPoolStatus.CPS_CHECKING;
    return [
      pool.uuid,
      {
        uuid: pool.uuid,
        label: '',
        status: CheckPoolStatus[pool.status],
        phase: CheckScanPhase[pool.phase],
        rank_count: ranks,
        start_time: timeText(pool.time?.startTime ?? 0n),
        remaining: isChecking ? seconds : 0,
        elapsed: isChecking ? 0 : seconds,
      },
    ] as const;
  });
  return {
    start_time: timeText(found.time?.startTime ?? 0n),
    status: shortName(CheckInstStatus, found.insStatus),
    scan_phase: shortName(CheckScanPhase, found.insPhase),
    leader: found.leader,
    pools: Object.fromEntries(pools),
    reports: found.reports.length === 0 ? null : found.reports.map(reportJson),
  };
}

/** Fields with nothing in them are left out, but for the rank. */
function reportJson(report: CheckReport): Record<string, unknown> {
  const fields = Object.entries(report).map(
    ([key, value]) => [key.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), value] as const,
  );
  return Object.fromEntries(fields.filter(([key, value]) => key === 'rank' || !isNothing(value)));
}

function isNothing(value: unknown): boolean {
  return value === '' || value === 0 || value === 0n || (Array.isArray(value) && value.length === 0);
}
