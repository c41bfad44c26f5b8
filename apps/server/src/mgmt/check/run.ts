import { DER, DaosError, isDaosError, type Uuid } from '@daos/common';
import type { ControlLog } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import {
  CheckFlag,
  CheckInconsistAction as Action,
  CheckInconsistClass,
  CheckInstStatus,
  CheckPoolStatus as Status,
  CheckReport,
  CheckResult,
  CheckScanPhase,
} from '@daos/proto/chk/chk';

import { Deferred } from '../../harness/deferred.js';
import { abortable } from '../../harness/wait.js';
import { storeReport, storeRun, storedRun, type PoolProgress, type RunRecord } from '../../system/check_state.js';
import type { SystemDb } from '../../system/system_db.js';
import type { SystemChange, SystemState } from '../../system/system_state.js';
import { detect } from './detect.js';
import { serviceView, type PoolEvidence } from './evidence.js';
import { IGNORE, findingKey, type Choice, type Finding } from './finding.js';
import { actionName, choose, className } from './policy.js';
import type { CheckedStorage } from './storage.js';

/** Every report is an entry of the system database. */
const FINDINGS_PER_POOL_MAX = 1000;

/** A finding that waits for the administrator. */
interface Question {
  readonly finding: Finding;
  readonly answer: Deferred<Choice>;
}

export interface CheckRunOptions {
  readonly db: SystemDb;
  readonly storage: CheckedStorage;
  readonly log: Pick<ControlLog, 'notice' | 'error'>;
}

/**
 * One check, on the leader of the management service. Its pools proceed concurrently, each in a loop:
 *
 * 1. Inspect the pool, and take the first finding that has not been handled.
 * 2. Choose a repair by the policy, or wait for the administrator's choice.
 * 3. Commit the report, so that no repair goes unrecorded and a deposed leader starts none.
 * 4. Apply the repair, inspect again to verify it, and commit the result.
 */
export class CheckRun {
  /** Resolves when every pool has ended; never rejects. */
  readonly ended: Promise<void>;
  private readonly stops = new Map<Uuid, AbortController>();
  private readonly questions = new Map<bigint, Question>();
  /** Reports that wait for a choice or whose repair is running. */
  private readonly open = new Set<bigint>();
  private lastSeq: bigint;
  private isFailedOut = false;
  private isOver = false;

  /** `record` is the stored run. Its pools that are `CPS_CHECKING` are checked. */
  constructor(
    private readonly options: CheckRunOptions,
    private readonly record: RunRecord,
  ) {
    // The database version grows with every report, so a sequence number is never reused.
    this.lastSeq = BigInt(options.db.version);
    const pools = Object.keys(record.pools).filter((pool) => record.pools[pool]?.status === Status.CPS_CHECKING);
    this.ended = this.run(pools);
  }

  /** False once it has ended, or another leader has started a check. */
  get isActive(): boolean {
    return !this.isOver && storedRun(this.options.db.state)?.id === this.record.id;
  }

  isOpen(seq: bigint): boolean {
    return this.open.has(seq);
  }

  /** Stops the pools, or all, after their current repair. */
  stop(pools: readonly Uuid[] = [...this.stops.keys()]): void {
    for (const pool of pools) this.stops.get(pool)?.abort();
  }

  /** Gives the administrator's choice; false when the finding does not wait for one. DER_INVAL when it does not offer the action. */
  answer(seq: bigint, action: Action): boolean {
    const question = this.questions.get(seq);
    if (!question) return false;
    const choice = question.finding.choices.find((offered) => offered.action === action);
    if (!choice) throw new DaosError('INVAL', `finding 0x${seq.toString(16)} does not offer action ${actionName(action)}`);
    this.questions.delete(seq);
    question.answer.resolve(choice);
    return true;
  }

  /** Resolves the waiting findings that the stored policies now decide. */
  applyPolicies(): void {
    for (const [seq, { finding }] of this.questions) {
      const choice = this.byPolicy(finding);
      if (choice) this.answer(seq, choice.action);
    }
  }

  private async run(pools: readonly Uuid[]): Promise<void> {
    const results = await Promise.allSettled(pools.map((pool) => this.runPool(pool)));
    try {
      const statuses = results.map((result) => (result.status === 'fulfilled' ? result.value : Status.CPS_FAILED));
      const isStopped = statuses.includes(Status.CPS_STOPPED) && [...this.stops.values()].some(({ signal }) => signal.aborted);
      const unlessFailed = isStopped ? CheckInstStatus.CIS_STOPPED : CheckInstStatus.CIS_COMPLETED;
      const status = statuses.includes(Status.CPS_FAILED) ? CheckInstStatus.CIS_FAILED : unlessFailed;
      await this.commit((run) => storeRun({ ...run, status, endMs: Date.now() }));
    } catch (error) {
      this.options.log.error(`the check was interrupted: ${errorMessage(error)}`);
    }
    this.isOver = true;
  }

  private async runPool(pool: Uuid): Promise<Status> {
    const stop = new AbortController();
    this.stops.set(pool, stop);
    let status: Status;
    try {
      status = await this.checkPool(pool, stop.signal);
    } catch (error) {
      if (stop.signal.aborted) status = this.isFailedOut ? Status.CPS_IMPLICATED : Status.CPS_STOPPED;
      else status = await this.reportFailure(pool, error);
    }
    if (status === Status.CPS_FAILED && this.has(CheckFlag.CF_FAILOUT)) {
      this.isFailedOut = true;
      this.stop();
    }
    await this.progress(pool, { status, endMs: Date.now(), ...(status === Status.CPS_CHECKED && { phase: CheckScanPhase.CSP_DONE }) });
    return status;
  }

  private async checkPool(pool: Uuid, signal: AbortSignal): Promise<Status> {
    const handled = new Set<string>();
    let evidence = await this.options.storage.inspect(pool);
    await this.progress(pool, { phase: CheckScanPhase.CSP_POOL_LIST, ranks: [...evidence.clues.keys()] });
    let hasFailed = false;
    for (;;) {
      signal.throwIfAborted();
      const finding = detect(evidence).find((found) => !handled.has(findingKey(found)));
      if (!finding) return hasFailed ? Status.CPS_FAILED : Status.CPS_CHECKED;
      if (handled.size === FINDINGS_PER_POOL_MAX) {
        throw new DaosError('OVERFLOW', `more than ${FINDINGS_PER_POOL_MAX} findings; repair these, then check again`);
      }
      handled.add(findingKey(finding));
      const outcome = await this.resolve(evidence, finding, signal);
      if (outcome.hasFailed && (finding.isBlocking || this.has(CheckFlag.CF_FAILOUT))) return Status.CPS_FAILED;
      if (outcome.isIgnored && finding.isBlocking) return Status.CPS_STOPPED;
      hasFailed ||= outcome.hasFailed;
      evidence = outcome.evidence ?? (await this.options.storage.inspect(pool));
    }
  }

  /** `evidence` in the result is the pool's state afterwards; it is unknown after a failed repair. */
  private async resolve(
    evidence: PoolEvidence,
    finding: Finding,
    signal: AbortSignal,
  ): Promise<{ evidence?: PoolEvidence; isIgnored?: boolean; hasFailed: boolean }> {
    const report = this.newReport(evidence, finding);
    this.open.add(report.seq);
    try {
      await this.progress(evidence.uuid, { phase: finding.phase });
      const choice = this.byPolicy(finding) ?? (await this.ask(report, finding, signal));
      const chosen = { ...report, action: choice.action, actMsgs: [choice.text] };
      const isDryRun = this.has(CheckFlag.CF_DRYRUN);
      if (isDryRun || choice === IGNORE) {
        await this.conclude({ ...chosen, result: isDryRun ? CheckResult.DRY_RUN : CheckResult.SUCCESS });
        return { evidence, isIgnored: choice === IGNORE, hasFailed: false };
      }
      await this.commit(() => storeReport({ ...chosen, result: -DER.INPROGRESS }));
      try {
        const after = await this.repair(evidence.uuid, finding, choice);
        await this.conclude(chosen);
        return { evidence: after, hasFailed: false };
      } catch (error) {
        await this.conclude({
          ...chosen,
          result: statusOf(error),
          msg: `${report.msg}. The repair failed: ${errorMessage(error)}`,
        });
        return { hasFailed: true };
      }
    } finally {
      this.open.delete(report.seq);
    }
  }

  private async repair(pool: Uuid, finding: Finding, { steps }: Choice): Promise<PoolEvidence> {
    const { storage } = this.options;
    for (const step of steps) await storage.apply(pool, step);
    const after = await storage.inspect(pool);
    if (detect(after).some((found) => findingKey(found) === findingKey(finding))) throw new DaosError('IO', 'the inconsistency remains');
    return after;
  }

  private async ask(report: CheckReport, finding: Finding, signal: AbortSignal): Promise<Choice> {
    const { choices } = finding;
    const answer = new Deferred<Choice>();
    this.questions.set(report.seq, { finding, answer });
    try {
      const offered = { actChoices: choices.map(({ action }) => action), actMsgs: choices.map(({ text }) => text) };
      await this.commit(() => storeReport({ ...report, action: Action.CIA_INTERACT, ...offered, actDetails: offered.actMsgs }));
      await this.progress(report.poolUuid, { status: Status.CPS_PENDING });
      const choice = await abortable(answer.promise, signal);
      await this.progress(report.poolUuid, { status: Status.CPS_CHECKING });
      return choice;
    } finally {
      this.questions.delete(report.seq);
    }
  }

  /** A report of class UNKNOWN shows in `dmg check query` why a pool could not be checked. */
  private async reportFailure(pool: Uuid, error: unknown): Promise<Status> {
    const msg = `The pool cannot be checked: ${errorMessage(error)}`;
    await this.conclude({
      ...this.emptyReport(pool, this.options.db.state.poolByUuid(pool)?.label),
      class: CheckInconsistClass.CIC_UNKNOWN,
      action: Action.CIA_IGNORE,
      result: statusOf(error),
      msg,
      actMsgs: [msg],
    });
    return Status.CPS_FAILED;
  }

  private newReport(evidence: PoolEvidence, { class: kind, rank = 0, container, message }: Finding): CheckReport {
    const report = this.emptyReport(evidence.uuid, evidence.record?.label ?? serviceView(evidence)?.metadata.label);
    return { ...report, class: kind, rank, contUuid: container?.uuid ?? '', contLabel: container?.label ?? '', msg: message };
  }

  private emptyReport(poolUuid: Uuid, poolLabel = ''): CheckReport {
    return CheckReport.fromPartial({ seq: ++this.lastSeq, poolUuid, poolLabel, timestamp: new Date().toISOString() });
  }

  private async conclude(report: CheckReport): Promise<void> {
    const { poolUuid, class: kind, msg, action, result } = report;
    const dryRun = result === CheckResult.DRY_RUN ? ' (dry run)' : '';
    this.options.log.notice(`checker: pool ${poolUuid}: ${className(kind)}, ${actionName(action)}${dryRun}: ${msg}`);
    await this.commit(() => storeReport(report));
  }

  private progress(pool: Uuid, fields: Partial<PoolProgress>): Promise<void> {
    return this.commit((run) => {
      const before = run.pools[pool];
      return before && storeRun({ ...run, pools: { ...run.pools, [pool]: { ...before, ...fields } } });
    });
  }

  private commit(decide: (run: RunRecord) => SystemChange | undefined): Promise<void> {
    return this.options.db.commit((state) => decide(this.stored(state)));
  }

  private stored(state: SystemState): RunRecord {
    const run = storedRun(state);
    if (run?.id !== this.record.id) throw new DaosError('CANCELED', 'another check has been started');
    return run;
  }

  private byPolicy(finding: Finding): Choice | undefined {
    return choose(finding, this.stored(this.options.db.state).policies, this.record.flags);
  }

  private has(flag: CheckFlag): boolean {
    return (this.record.flags & flag) !== 0;
  }
}

function statusOf(error: unknown): number {
  return isDaosError(error) ? error.status : -DER.MISC;
}
