import { DER, type Uuid } from '@daos/common';
import {
  CheckInconsistAction as Action,
  CheckInstStatus,
  CheckPoolStatus as Status,
  CheckResult,
  CheckScanPhase,
  type CheckReport,
} from '@daos/proto/chk/chk';
import { CheckQueryPool, CheckQueryResp, type CheckQueryInconsist, type CheckQueryTime } from '@daos/proto/mgmt/check';

import { storedReports, storedRun, type PoolProgress, type RunRecord } from '../../system/check_state.js';
import type { SystemState } from '../../system/system_state.js';
import type { CheckRun } from './run.js';

const UNCHECKED: PoolProgress = { status: Status.CPS_UNCHECKED, phase: CheckScanPhase.CSP_PREPARE, ranks: [] };

/** The stored reports. Those that a check left open when it was stopped or interrupted are stale, or canceled. */
export function currentReports(state: SystemState, active: CheckRun | undefined): CheckReport[] {
  return storedReports(state).map((report) => {
    if (active?.isOpen(report.seq)) return report;
    if (report.action === Action.CIA_INTERACT) return { ...report, action: Action.CIA_STALE, actChoices: [], actDetails: [], actMsgs: [] };
    return report.result === -DER.INPROGRESS ? { ...report, result: -DER.CANCELED } : report;
  });
}

/** The progress and reports of the pools, or of all. A run whose leader has gone is paused. */
export function queryRun(state: SystemState, active: CheckRun | undefined, selected: readonly Uuid[]): CheckQueryResp {
  const run = storedRun(state);
  const reports = currentReports(state, active).filter(({ poolUuid }) => selected.length === 0 || selected.includes(poolUuid));
  const all = new Set([...state.pools.map(({ uuid }) => uuid), ...Object.keys(run?.pools ?? {})]);
  const isPaused = run?.status === CheckInstStatus.CIS_RUNNING && !active;
  const pools = (selected.length > 0 ? selected : [...all]).flatMap((uuid) => {
    const { status, phase, ranks, endMs } = run?.pools[uuid] ?? UNCHECKED;
    const isUnderWay = status === Status.CPS_CHECKING || status === Status.CPS_PENDING;
    const pool = {
      uuid,
      status: isPaused && isUnderWay ? Status.CPS_PAUSED : status,
      phase,
      inconsistency: count(reports.filter(({ poolUuid }) => poolUuid === uuid)),
      time: run?.pools[uuid] && timeOf(run.startMs, endMs),
    };
    // DAOS sends one entry for each rank that stores the pool.
    const targets = ranks.length > 0 ? ranks.map((rank) => [{ rank }]) : [[]];
    return targets.map((ofRank) => CheckQueryPool.fromPartial({ ...pool, targets: ofRank }));
  });
  return CheckQueryResp.fromPartial({
    insStatus: isPaused ? CheckInstStatus.CIS_PAUSED : (run?.status ?? CheckInstStatus.CIS_INIT),
    insPhase: run ? phaseOf(run) : CheckScanPhase.CSP_PREPARE,
    inconsistency: count(reports),
    time: run && timeOf(run.startMs, run.endMs),
    pools,
    reports,
  });
}

function phaseOf({ status, pools }: RunRecord): CheckScanPhase {
  if (status === CheckInstStatus.CIS_COMPLETED) return CheckScanPhase.CSP_DONE;
  return Math.min(CheckScanPhase.CSP_DONE, ...Object.values(pools).map(({ phase }) => phase));
}

function timeOf(startMs: number, endMs = startMs): CheckQueryTime {
  const seconds = (ms: number): bigint => BigInt(Math.max(0, Math.floor(ms / 1000)));
  return { startTime: seconds(startMs), miscTime: seconds(endMs - startMs) };
}

function count(reports: readonly CheckReport[]): CheckQueryInconsist {
  const unanswered = [Action.CIA_INTERACT, Action.CIA_STALE];
  const done = reports.filter(({ result, action }) => result === CheckResult.SUCCESS && !unanswered.includes(action));
  const ignored = done.filter(({ action }) => action === Action.CIA_IGNORE).length;
  const failed = reports.filter(({ result }) => result < 0 && result !== -DER.INPROGRESS).length;
  return { total: reports.length, repaired: done.length - ignored, ignored, failed };
}
