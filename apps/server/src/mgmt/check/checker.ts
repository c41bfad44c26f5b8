import { DaosError, isUuid, uuidGenerate, type Uuid } from '@daos/common';
import { NotLeaderError, PoolNotFoundError, RankSet, type MemberState } from '@daos/control';
import { CheckFlag, CheckInconsistAction, CheckInstStatus, CheckPoolStatus, CheckScanPhase, type CheckReport } from '@daos/proto/chk/chk';
import {
  CheckQueryResp,
  type CheckActReq,
  type CheckGetPolicyReq,
  type CheckGetPolicyResp,
  type CheckQueryReq,
  type CheckSetPolicyReq,
  type CheckStartReq,
  type CheckStopReq,
} from '@daos/proto/mgmt/check';
import { SystemStartReq, SystemStopReq } from '@daos/proto/mgmt/system';
import type { RankResult } from '@daos/proto/shared/ranks';

import type { ServerContext } from '../../context.js';
import { faultCheckRunning, faultCheckerMemberStates, faultCheckerNotEnabled, faultCheckerRanks } from '../../faults.js';
import {
  isCheckerEnabled,
  setCheckerEnabled,
  storePolicies,
  storeRun,
  storedPolicies,
  storedReports,
  storedRun,
  type PoolProgress,
  type RunRecord,
} from '../../system/check_state.js';
import { RANK_NONE } from '../../system/member.js';
import type { SystemDb } from '../../system/system_db.js';
import { startSystem, stopSystem } from '../system_control.js';
import { effectiveFlags, listPolicies, withPolicies } from './policy.js';
import { currentReports, queryRun } from './query.js';
import { CheckRun } from './run.js';
import { SystemStorage, type CheckedStorage } from './storage.js';

const STARTED: PoolProgress = { status: CheckPoolStatus.CPS_CHECKING, phase: CheckScanPhase.CSP_PREPARE, ranks: [] };

/**
 * The commands of `dmg check`, on the leader of the management service.
 *
 * 1. `enable` starts the stopped engines in check mode, in which they serve no pools.
 * 2. `start` begins a `CheckRun`; `query`, `repair` and `stop` observe and steer it.
 * 3. `disable` stops the engines; the administrator then starts the system.
 */
export class Checker {
  private last: CheckRun | undefined;

  constructor(private readonly context: ServerContext) {}

  async enable(): Promise<void> {
    const db = this.context.ms.requireLeader();
    if (isCheckerEnabled(db.state)) throw new DaosError('ALREADY', 'the system checker is already enabled');
    // An excluded rank keeps that state when it is stopped.
    requireStates(db, 'Stopped', ['Excluded', 'Errored']);
    await db.commit(() => setCheckerEnabled(true));
    const { results } = await startSystem(this.context, SystemStartReq.fromPartial({})).catch((error: unknown) => {
      // The leadership can move to the host whose engine starts first. A retry there would fail with DER_ALREADY.
      if (error instanceof NotLeaderError) return { results: [] };
      throw error;
    });
    throwFailures('start', results, 'the checker is enabled: start those ranks with `dmg system start`, or `dmg system exclude` them');
  }

  async disable(): Promise<void> {
    const db = this.context.ms.requireLeader();
    if (!isCheckerEnabled(db.state)) throw new DaosError('ALREADY', 'the system checker is not enabled');
    this.last?.stop();
    await this.last?.ended;
    // Stopping the engines can move the leadership, and the client then retries: the checker must still be enabled.
    const { results } = db.state.members.length > 0 ? await stopSystem(this.context, SystemStopReq.fromPartial({})) : { results: [] };
    await db.commit(() => setCheckerEnabled(false));
    throwFailures('stop', results, 'the checker is disabled: stop those ranks with `dmg system stop --force`');
  }

  async start(request: CheckStartReq): Promise<void> {
    const { harness, log, ms } = this.context;
    const named = poolIds(ms.requireLeader(), request.uuids);
    const db = this.requireEnabled();
    requireStates(db, 'CheckerStarted');
    if (db.state.members.length === 0)
      throw new DaosError('NONEXIST', 'no rank has joined yet; wait until `dmg system query` lists them all');
    if (request.ranks.length > 0) throw new DaosError('INVAL', 'a check always covers all ranks; use `dmg system exclude` to omit one');
    if (this.active) throw faultCheckRunning();
    this.last?.stop();
    await this.last?.ended;
    const previous = storedRun(db.state);
    const flags = effectiveFlags(request.flags, previous?.flags ?? 0);
    const policies = withPolicies(storedPolicies(db.state), request.policies);
    const storage = new SystemStorage(db, harness);
    const done = named.length === 0 ? alreadyChecked(previous, flags) : {};
    const pools = (await selectPools(db, storage, named, flags)).filter((pool) => !(pool in done));
    const record: RunRecord = {
      id: uuidGenerate(),
      status: CheckInstStatus.CIS_RUNNING,
      flags,
      policies,
      startMs: Date.now(),
      pools: { ...done, ...Object.fromEntries(pools.map((pool) => [pool, STARTED])) },
    };
    const isResumed = named.length === 0 && isResumable(previous, flags);
    const isReplaced = ({ poolUuid, action }: CheckReport): boolean =>
      isResumed ? action === CheckInconsistAction.CIA_INTERACT : named.length === 0 || pools.includes(poolUuid);
    await db.commit((state) => storeRun(record, storedReports(state).filter(isReplaced)));
    this.last = new CheckRun({ db, storage, log }, record);
  }

  /** Resolves when the check that this server has started last has ended. */
  async untilEnded(): Promise<void> {
    await this.last?.ended;
  }

  /** Stopping the whole check waits for the repairs that are in progress. */
  async stop({ uuids }: CheckStopReq): Promise<void> {
    const named = poolIds(this.context.ms.requireLeader(), uuids);
    this.requireEnabled();
    if (named.length > 0) return this.active?.stop(named);
    this.last?.stop();
    await this.last?.ended;
  }

  /** Reports stay available, by a shallow query, after the checker is disabled. */
  query({ uuids, shallow, seqs }: CheckQueryReq): CheckQueryResp {
    const db = this.context.ms.requireLeader();
    const named = poolIds(db, uuids);
    if (seqs.length > 0) return CheckQueryResp.fromPartial({ reports: seqs.map((seq) => this.report(db, seq)), leader: RANK_NONE });
    const response = queryRun((shallow ? db : this.requireEnabled()).state, this.active, named);
    const leader = this.context.harness.instances.find(({ state, isCheckMode }) => state === 'Ready' && isCheckMode)?.rank ?? RANK_NONE;
    return { ...response, leader, pools: shallow ? [] : response.pools };
  }

  /** The policies also apply to the running check, including its findings that wait for a choice. */
  async setPolicy({ policies, flags }: CheckSetPolicyReq): Promise<void> {
    const db = this.requireEnabled();
    if (policies.length === 0) throw new DaosError('INVAL', 'no policies specified');
    if (flags !== 0) throw new DaosError('INVAL', 'checker flags can be given only to `dmg check start`');
    await db.commit((state) => storePolicies(withPolicies(storedPolicies(state), policies)));
    await db.commit((state) => {
      const run = storedRun(state);
      return run && this.active && storeRun({ ...run, policies: withPolicies(run.policies, policies) });
    });
    this.active?.applyPolicies();
  }

  getPolicy({ classes, lastUsed }: CheckGetPolicyReq): CheckGetPolicyResp {
    const { state } = this.requireEnabled();
    const run = storedRun(state);
    if (lastUsed && !run) throw new Error('no check has been started since the checker was enabled');
    return { status: 0, flags: run?.flags ?? 0, policies: listPolicies(lastUsed && run ? run.policies : storedPolicies(state), classes) };
  }

  repair({ seq, act }: CheckActReq): void {
    this.report(this.requireEnabled(), seq);
    if (!this.active?.answer(seq, act)) throw new DaosError('INVAL', `finding 0x${seq.toString(16)} is not waiting for a choice`);
  }

  private get active(): CheckRun | undefined {
    return this.last?.isActive ? this.last : undefined;
  }

  private report(db: SystemDb, seq: bigint): CheckReport {
    const report = currentReports(db.state, this.active).find((stored) => stored.seq === seq);
    if (!report) throw new Error(`finding 0x${seq.toString(16)} not found`);
    return report;
  }

  private requireEnabled(): SystemDb {
    const db = this.context.ms.requireLeader();
    if (!isCheckerEnabled(db.state)) throw faultCheckerNotEnabled();
    return db;
  }
}

/** A UUID need not be in the system database: it can name an orphan. */
function poolIds(db: SystemDb, ids: readonly string[]): Uuid[] {
  return [...new Set(ids.map((id) => (isUuid(id) ? id.toLowerCase() : db.findPool(id).uuid)))];
}

/** Pools that are being created or destroyed are left to the management service, which removes them. */
async function selectPools(db: SystemDb, storage: CheckedStorage, named: readonly Uuid[], flags: number): Promise<Uuid[]> {
  const orphans = (await storage.listPools()).filter((uuid) => !db.state.poolByUuid(uuid));
  if (named.length === 0) return [...db.state.pools.filter(({ state }) => state === 'Ready').map(({ uuid }) => uuid), ...orphans];
  for (const uuid of named) {
    const state = orphans.includes(uuid) ? 'Ready' : db.state.poolByUuid(uuid)?.state;
    if (state === undefined) throw new PoolNotFoundError({ uuid });
    if (state !== 'Ready') throw new DaosError('INVAL', `pool ${uuid} is ${state}, and will be removed when the system starts`);
  }
  return [...new Set([...named, ...(flags & CheckFlag.CF_ORPHAN_POOL ? orphans : [])])];
}

/** A check continues one that did not complete, unless either is a dry run. */
function isResumable(previous: RunRecord | undefined, flags: number): previous is RunRecord {
  if (!previous || previous.status === CheckInstStatus.CIS_COMPLETED) return false;
  return (flags & CheckFlag.CF_RESET) === 0 && ((flags | previous.flags) & CheckFlag.CF_DRYRUN) === 0;
}

function alreadyChecked(previous: RunRecord | undefined, flags: number): RunRecord['pools'] {
  if (!isResumable(previous, flags)) return {};
  return Object.fromEntries(Object.entries(previous.pools).filter(([, { status }]) => status === CheckPoolStatus.CPS_CHECKED));
}

function requireStates({ state }: SystemDb, expected: MemberState, tolerated: readonly MemberState[] = []): void {
  const others = state.members.filter((member) => !['AdminExcluded', expected, ...tolerated].includes(member.state));
  if (others.length > 0)
    throw faultCheckerMemberStates(`AdminExcluded|${expected}`, new RankSet(others.map(({ rank }) => rank)).toString());
}

function throwFailures(action: string, results: readonly RankResult[], resolution: string): void {
  const failed = results.filter(({ errored }) => errored).map(({ rank, msg }) => `rank ${rank}: ${msg}`);
  if (failed.length > 0) throw faultCheckerRanks(action, failed, resolution);
}
