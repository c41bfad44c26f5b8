import type { Uuid } from '@daos/common';
import { NotLeaderError, Sentinel } from '@daos/control';
import { pollUntil } from '@daos/gurt';
import { SystemRecoverResp, type SystemRecoverReq } from '@daos/proto/mgmt/recover';

import type { ServerContext } from '../../context.js';
import { planDatabase, type KeptCopy } from './database_plan.js';
import { databaseProblems, planRecovery, presenceOf, type RecoveryPlan } from './plan.js';
import { isServing, runRecovery, type RecoveryTools } from './run.js';
import { notYet } from './survey.js';
import { findSurvivors, readPools, type Survivor } from './survivors.js';

/** Servers that are started together listen within this time of each other. */
const START_MS = 5_000;
const ELECTION_WAIT = { everyMs: 50, timeoutMs: 15_000 };

/**
 * `dmg system recover`. Every request decides anew from what the survivors hold, so a repetition completes an interrupted one.
 *
 * 1. Any server surveys all others, and redirects the caller to the leader, or else to the server with the most recent database.
 * 2. That one plans. A dry run and a refusal end here, and have changed nothing.
 * 3. Without a quorum, it makes its copy of the database the only voter.
 * 4. As the leader, it stores the plan and executes it (`runRecovery`). If the leadership moves, the caller is redirected.
 */
export async function recoverSystem(tools: RecoveryTools, { dryRun, force }: SystemRecoverReq): Promise<SystemRecoverResp> {
  const { context } = tools;
  const { ms } = context;
  const survivors = await findSurvivors(context);
  const database = planDatabase(survivors);
  if ('obstacle' in database) {
    requireSystem(survivors);
    requireStarted(survivors);
    const outdated = survivors.filter(({ address }) => database.outdated?.includes(address));
    const report = SystemRecoverResp.fromPartial({
      outdatedRanks: outdated.flatMap(({ engines }) => engines.map(({ rank }) => rank)),
      obstacle: database.obstacle,
      problems: databaseProblems(survivors),
      isDatabaseStalled: true,
    });
    if (!dryRun) refuse(report, force);
    return report;
  }
  const hasLeader = database.hasQuorum && database.hello.isLeader;
  if (database.address !== ms.ownAddress && (hasLeader || !dryRun)) throw new NotLeaderError(database.address, ms.replicas);
  const plan = await decide(context, survivors, database);
  const { report, record } = plan;
  if (report.lostRanks.length > 0 || report.obstacle !== '') requireStarted(survivors);
  if (dryRun) return report;
  refuse(report, force);
  if (!record) return report;
  if (database.hasQuorum) ms.requireLeader();
  else await continueFrom(context, database, survivors);
  await runRecovery(tools, record, plan.addresses);
  return report;
}

/** Reads the storage of a pool only if its service does not reply, or the system has to be recovered. */
async function decide(context: ServerContext, found: readonly Survivor[], database: KeptCopy): Promise<RecoveryPlan> {
  const pools = database.system.pools.filter(({ state }) => state === 'Ready');
  const present = presenceOf(found, database.system.members);
  // A leader goes on replying for some seconds after the loss of its quorum.
  const likely = pools.filter(
    ({ replicas }) => database.hasQuorum && 2 * replicas.filter((rank) => present.has(rank)).length > replicas.length,
  );
  const replies = await Promise.all(likely.map((pool) => isServing(context, pool)));
  const serving = likely.filter((_, index) => replies[index]).map(({ uuid }) => uuid);
  const planWith = async (servingPools: readonly Uuid[]): Promise<RecoveryPlan> => {
    const unknown = pools.map(({ uuid }) => uuid).filter((uuid) => !servingPools.includes(uuid));
    return planRecovery({ survivors: unknown.length > 0 ? await readPools(context, found, unknown) : found, database, servingPools });
  };
  const plan = await planWith(serving);
  // The second reading also corrects one that an election has overtaken.
  return plan.report.hasQuorum ? plan : planWith([]);
}

function requireSystem(survivors: readonly Survivor[]): void {
  if (survivors.some(({ engines }) => engines.length > 0)) return;
  throw survivors.some(({ hello }) => hello?.replica) ? notYet('no rank has joined yet') : new Error(Sentinel.UNINITIALIZED);
}

function requireStarted(survivors: readonly Survivor[]): void {
  if (survivors.every(({ uptimeMs }) => uptimeMs < START_MS)) throw notYet('other servers may still be starting');
}

function refuse({ obstacle, needsForce, losses }: SystemRecoverResp, force: boolean): void {
  if (obstacle !== '') throw new Error(`nothing was changed: ${obstacle}`);
  if (!needsForce || force) return;
  throw new Error(`nothing was changed: ${losses.join('; ')}. Start the missing servers, or accept the loss with --force`);
}

async function continueFrom({ ms }: ServerContext, { hello }: KeptCopy, survivors: readonly Survivor[]): Promise<void> {
  const others = survivors.flatMap((survivor) => (survivor.hello?.database === hello.database ? survivor.hello : []));
  await ms.host?.recover(hello, others);
  await pollUntil(async () => ms.leads, ELECTION_WAIT);
}
