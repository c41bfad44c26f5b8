import { isDaosError, retrying, type Uuid } from '@daos/common';
import { NotLeaderError, NotReplicaError, POOL_QUERY_BITS, describeError, isUnavailable } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { CheckFlag, CheckInconsistAction as Action, CheckInconsistClass as Class, CheckPoolStatus } from '@daos/proto/chk/chk';
import { CheckStartReq } from '@daos/proto/mgmt/check';
import { PoolExcludeReq, PoolQueryReq, PoolQueryResp, PoolReintReq } from '@daos/proto/mgmt/pool';
import { SystemStartReq, SystemStopReq } from '@daos/proto/mgmt/system';
import type { RankResult } from '@daos/proto/shared/ranks';

import type { ServerContext } from '../../context.js';
import type { UnaryHandler } from '../../grpc/chain.js';
import type { Handlers } from '../../grpc/control_port.js';
import { setCheckerEnabled, storedReports, storedRun } from '../../system/check_state.js';
import { RANK_NONE } from '../../system/member.js';
import type { PoolRecord } from '../../system/pool_record.js';
import type { SystemDb } from '../../system/system_db.js';
import type { Checker } from '../check/checker.js';
import { listPolicies } from '../check/policy.js';
import { SystemStorage } from '../check/storage.js';
import { startSystem, stopSystem } from '../system_control.js';
import { storeRecovery, storedRecovery, type RecoveryRecord, type RecoveryRun } from './record.js';

const PROBE_TIMEOUT_MS = 1_500;
/** A pool refuses requests while it elects a leader, and while it ends the previous change. */
const POOL_WAIT = { pauses: { nextMs: () => 250 }, timeoutMs: 120_000 };
/** The default repairs destroy no data. Stored policies could, or could wait for an administrator. */
const POLICIES = listPolicies({ [Class.CIC_POOL_LESS_SVC_WITHOUT_QUORUM]: Action.CIA_TRUST_PS }, []);
const REMEDY = 'fix the cause or stop that server, and run `dmg system recover` again';

export interface RecoveryTools {
  readonly context: ServerContext;
  readonly checker: Checker;
  /** The methods of the management service, which take the locks of pools. */
  readonly handlers: Handlers;
}

/**
 * Executes a plan on the leader. It is stored first, and marked as finished last.
 *
 * 1. The members get their present addresses. Absent ones are excluded from the system, and returning ones are cleared.
 * 2. The engines restart in check mode, in which the checker restores the pool services and retires obsolete replicas.
 * 3. The engines start to serve. The pools exclude the lost ranks, and reintegrate the returning ones.
 */
export async function runRecovery(
  tools: RecoveryTools,
  record: RecoveryRecord & { readonly run: RecoveryRun },
  addresses: ReadonlyMap<number, string>,
): Promise<void> {
  const { context } = tools;
  const { ms, log } = context;
  const { run } = record;
  const db = ms.requireLeader();
  const earlier = storedRecovery(db.state).run;
  await setStates(
    db,
    (earlier?.parked ?? []).filter((rank) => addresses.has(rank)),
    'Excluded',
    '',
  );
  await db.commit(() => storeRecovery(record));
  log.notice(`recovering the system: giving up ranks [${run.lost.join()}], readmitting ranks [${run.readmitted.join()}]`);
  for (const [rank, address] of addresses) await db.updateMember(rank, (member) => (member.address === address ? undefined : { address }));
  await setStates(db, run.lost, 'AdminExcluded', 'given up by dmg system recover, which readmits it when it returns');
  await setStates(db, run.parked, 'AdminExcluded', 'absent during dmg system recover');
  await setStates(db, run.readmitted, 'Excluded', '');
  ms.groupUpdater.request();

  const isKept = (pool: Uuid): boolean => db.state.poolByUuid(pool)?.state === 'Ready' && !record.lostPools.includes(pool);
  // The last to leave has the most recent data, and returns first.
  const returns = record.givenUp.toReversed().flatMap(({ uuid, pools }) => {
    const rank = db.state.memberByUuid(uuid)?.rank ?? RANK_NONE;
    return run.readmitted.includes(rank) ? pools.filter(isKept).map((pool) => ({ pool, rank })) : [];
  });
  if (run.checks) await check(tools, { pools: run.checks.filter(isKept), interrupted: (earlier?.restored ?? []).filter(isKept), returns });
  if (run.checks) await start(context, '');
  else if (run.readmitted.length > 0) await start(context, run.readmitted.join());
  await setStates(db, run.parked, 'Excluded', '');

  for (const { pool, rank } of run.exclusions.filter((one) => isKept(one.pool))) {
    await callPool(tools, 'poolExclude', PoolExcludeReq.fromPartial({ id: pool, rank, force: true }));
  }
  for (const { pool, rank } of returns) await callPool(tools, 'poolReintegrate', PoolReintReq.fromPartial({ id: pool, rank }));
  for (const { uuid: id } of db.state.pools.filter(({ uuid }) => isKept(uuid))) {
    await callPool(tools, 'poolQuery', PoolQueryReq.fromPartial({ id, queryMask: POOL_QUERY_BITS.disabled_engines }));
  }
  const givenUp = record.givenUp.filter(({ uuid }) => !run.readmitted.includes(db.state.memberByUuid(uuid)?.rank ?? RANK_NONE));
  await db.commit(() => storeRecovery({ givenUp, lostPools: record.lostPools }));
  log.notice('the system has recovered');
}

/** Whether the service of a pool replies at once, through an engine of this server. */
export async function isServing({ harness, config }: ServerContext, { uuid, replicas }: PoolRecord): Promise<boolean> {
  const engine = harness.instances.find(({ state, isCheckMode }) => state === 'Ready' && !isCheckMode)?.requireClient();
  const query = { sys: config.systemName, id: uuid, svcRanks: [...replicas], queryMask: POOL_QUERY_BITS.disabled_engines };
  const reply = engine?.call(MgmtMethod.POOL_QUERY, PoolQueryReq, query, PoolQueryResp, { timeoutMs: PROBE_TIMEOUT_MS });
  return (await reply?.catch(() => undefined)) !== undefined;
}

/** Excludes members, or with `Excluded`, clears their exclusion. */
async function setStates(db: SystemDb, ranks: readonly number[], state: 'AdminExcluded' | 'Excluded', info: string): Promise<void> {
  for (const rank of ranks) {
    await db.updateMember(rank, (member) => ((member.state === 'AdminExcluded') === (state === 'Excluded') ? { state, info } : undefined));
  }
}

interface CheckWork {
  readonly pools: readonly Uuid[];
  /** Pools whose service an earlier run may have restored in part. */
  readonly interrupted: readonly Uuid[];
  readonly returns: RecoveryRun['exclusions'];
}

/** Leaves all engines stopped. */
async function check({ context, checker }: RecoveryTools, { pools, interrupted, returns }: CheckWork): Promise<void> {
  const db = context.ms.requireLeader();
  // First, so that no engine joins in the other mode once it has been stopped.
  await db.commit(() => setCheckerEnabled(true));
  requireSuccess('stop', (await stopSystem(context, SystemStopReq.fromPartial({ force: true, ignoreAdminExcluded: true }))).results);
  if (pools.length > 0) {
    await start(context, '');
    await checker.start(
      CheckStartReq.fromPartial({ uuids: [...pools], flags: CheckFlag.CF_RESET | CheckFlag.CF_AUTO, policies: POLICIES }),
    );
    await checker.untilEnded();
    requireChecked(context.ms.requireLeader(), pools);
    const storage = new SystemStorage(db, context.harness);
    const votersOf = (pool: Uuid): number[] =>
      db.findPool(pool).replicas.filter((rank) => db.state.memberByRank(rank)?.state === 'CheckerStarted');
    // The checker sees a quorum as soon as a replica is the only one, even if the object IDs have not skipped ahead yet.
    for (const pool of interrupted)
      await storage.apply(pool, { op: 'editService', voters: votersOf(pool), edit: { skipsObjectIds: true } });
    // Otherwise the containers that lacked the data of these ranks would stay unclean.
    for (const { pool, rank } of returns) await storage.trustRank(pool, votersOf(pool), rank);
  }
  await checker.disable();
}

function requireChecked({ state }: SystemDb, pools: readonly Uuid[]): void {
  const failed = pools.find((pool) => storedRun(state)?.pools[pool]?.status !== CheckPoolStatus.CPS_CHECKED);
  if (failed === undefined) return;
  const why = storedReports(state).findLast(({ poolUuid }) => poolUuid === failed)?.msg ?? 'the check was stopped';
  const name = state.poolByUuid(failed)?.label ?? failed;
  throw new Error(`the service of pool ${name} was not restored: ${why}. See \`dmg check query\`; ${REMEDY}`);
}

async function start(context: ServerContext, ranks: string): Promise<void> {
  requireSuccess('start', (await startSystem(context, SystemStartReq.fromPartial({ ranks, ignoreAdminExcluded: true }))).results);
}

function requireSuccess(action: string, results: readonly RankResult[]): void {
  const failed = results.find(({ errored }) => errored);
  if (failed) throw new Error(`rank ${failed.rank} at ${failed.addr} did not ${action} (${failed.msg}): ${REMEDY}`);
}

/** The recovery goes on when its caller has left. */
async function callPool({ context, handlers }: RecoveryTools, method: string, request: { readonly id: string }): Promise<void> {
  const handler = handlers[method] as UnaryHandler<unknown, unknown>;
  const call = { path: method, peer: '', component: undefined, signal: new AbortController().signal, deadlineMs: Infinity };
  const isRedirect = (error: unknown): boolean => error instanceof NotLeaderError || error instanceof NotReplicaError;
  const mayPass = (error: unknown): boolean => context.ms.leads && !isRedirect(error) && !isDaosError(error, 'INVAL', 'NOSPACE');
  try {
    await retrying({ ...POOL_WAIT, mayPass }, () => handler({ ...request, sys: context.config.systemName }, call));
  } catch (error) {
    const name = context.ms.requireLeader().findPool(request.id).label || request.id;
    if (isRedirect(error) || isUnavailable(error)) throw error;
    // oxlint-disable-next-line preserve-caught-error -- only the root cause of an error reaches the caller
    throw new Error(
      `pool ${name} has not completed the recovery (${describeError(error)}): see \`dmg pool query ${name}\`, and run \`dmg system recover\` again`,
    );
  }
}
