import {
  RankSet,
  isPoolHealthy,
  isUninitialized,
  joinedRankProblems,
  leaderQuery,
  memberStateByName,
  poolList,
  poolName,
  poolQuery,
  silentPoolProblem,
  systemQuery,
  type ControlClient,
  type PoolInfo,
  type PoolQueryPart,
} from '@daos/control';
import type { SystemMember } from '@daos/proto/mgmt/system';

import { errorText } from './error_text.js';
import type { HealthReport, PoolDetails, PoolReport, PoolStatus, Problem, RankReport, Tolerance } from './reports.js';

const SYSTEM_TIMEOUT_MS = 3_000;
/** The server waits 1 s for a silent engine, and the pool service another 3 s. */
const POOL_TIMEOUT_MS = 6_000;
/** Without `space`, which waits for every target. */
const PARTS: readonly PoolQueryPart[] = ['rebuild', 'enabled_engines', 'disabled_engines'];
const WORST_FIRST: readonly PoolStatus[] = ['unavailable', 'unresponsive', 'rebuilding', 'degraded', 'healthy'];

interface CheckedPool {
  readonly report: PoolReport;
  readonly problems: readonly Problem[];
}

/** Combines `dmg system query` with the health that `dmg pool query` shows of each pool. The pool services assess that health. */
export async function queryHealth(client: ControlClient, signal: AbortSignal): Promise<HealthReport> {
  const system = client.config.name;
  const options = { signal, timeoutMs: SYSTEM_TIMEOUT_MS };
  try {
    const [{ members }, downReplicas, pools] = await Promise.all([
      systemQuery(client, { failOnUnavailable: true }, options),
      leaderQuery(client, options).then(({ downReplicas }) => downReplicas),
      poolList(client, { noQuery: true }, options).then(({ pools }) => checkPools(client, pools, signal)),
    ]);
    return { system, ...combine(members, downReplicas, pools) };
  } catch (error) {
    const problem = isUninitialized(error)
      ? {
          text: 'the servers wait for their storage to be formatted; if they have run before, mount their disks instead',
          command: 'dmg storage format',
        }
      : { text: `the management service does not respond: ${errorText(error)}`, command: 'systemctl status daos_server' };
    return { system, status: 'unreachable', problems: [problem], tolerance: {}, ranks: [], pools: [] };
  }
}

function checkPools(client: ControlClient, listed: readonly PoolInfo[], signal: AbortSignal): Promise<CheckedPool[]> {
  const inService = listed.filter(({ state }) => state !== 'Creating' && state !== 'Destroying');
  return Promise.all(inService.map((pool) => checkPool(client, pool, signal)));
}

async function checkPool(client: ControlClient, listed: PoolInfo, signal: AbortSignal): Promise<CheckedPool> {
  const identity = { uuid: listed.uuid, name: poolName(listed) };
  try {
    const info = await poolQuery(client, listed.uuid, PARTS, { health: true, signal, timeoutMs: POOL_TIMEOUT_MS });
    const { health } = info;
    const tolerance = {
      data: health?.containers[0]?.failures,
      poolService: health?.serviceFailures,
      managementService: health?.managementFailures,
    };
    const report = { ...identity, status: statusOf(info, tolerance), tolerance, details: detailsOf(info) };
    return { report, problems: health?.problems ?? [] };
  } catch (error) {
    return {
      report: { ...identity, status: 'unresponsive', tolerance: {} },
      problems: [silentPoolProblem(errorText(error))],
    };
  }
}

function statusOf(info: PoolInfo, { data = 0, poolService = 0 }: Tolerance): PoolStatus {
  if (data < 0 || poolService < 0) return 'unavailable';
  if (info.rebuild?.derivedState === 'busy' && !isRebuildStalled(info)) return 'rebuilding';
  return isPoolHealthy(info) ? 'healthy' : 'degraded';
}

function isRebuildStalled({ health }: Pick<PoolInfo, 'health'>): boolean {
  return health?.problems.some(({ text }) => text.startsWith('the rebuild has made no progress')) === true;
}

function detailsOf({ totalTargets, disabledTargets, serviceLeader, serviceRanks, rebuild, health, ...info }: PoolInfo): PoolDetails {
  return {
    totalTargets,
    disabledTargets,
    ranks: [...new RankSet([...(info.enabledRanks ?? []), ...(info.disabledRanks ?? [])])],
    serviceLeader,
    serviceRanks,
    rebuild: rebuild && {
      state: rebuild.derivedState,
      objects: Number(rebuild.objects),
      totalObjects: Number(rebuild.totalObjects ?? 0),
      bytes: Number(rebuild.bytes ?? 0),
      seconds: rebuild.seconds ?? 0,
      failure: rebuild.failure,
      isStalled: isRebuildStalled({ health }),
    },
    containerCount: health?.containerCount ?? 0,
    containers: health?.containers ?? [],
  };
}

function combine(members: readonly SystemMember[], downReplicas: readonly string[], checked: CheckedPool[]): Omit<HealthReport, 'system'> {
  const severity = ({ report }: CheckedPool): number => WORST_FIRST.indexOf(report.status);
  const pools = checked.toSorted((a, b) => severity(a) - severity(b) || a.report.name.localeCompare(b.report.name));
  const responding = pools.filter(({ report }) => report.status !== 'unresponsive');
  const silent = new RankSet(pools.flatMap(ranksToStart));
  const ranks = members.map((member) => rankOf(member, silent)).sort((a, b) => a.rank - b.rank);
  const least = (subject: keyof Tolerance): number | undefined => {
    const known = pools.flatMap(({ report }) => report.tolerance[subject] ?? []);
    // A pool that does not respond may tolerate less than the others.
    const isComplete = subject === 'managementService' || responding.length === pools.length;
    return isComplete && known.length > 0 ? Math.min(...known) : undefined;
  };
  const tolerance = { data: least('data'), poolService: least('poolService'), managementService: least('managementService') };
  // A pool that responds has the most specific advice. One that does not respond waits for its ranks.
  const ofPools = poolProblems(responding);
  const problems = [
    ...ofPools,
    ...(tolerance.managementService === undefined ? downReplicas.map(replicaProblem) : []),
    ...rankProblems(ranks.filter(({ rank }) => !silent.has(rank))).filter(({ text }) => !ofPools.some((known) => known.text === text)),
    ...poolProblems(pools.filter(({ report }) => report.status === 'unresponsive')),
  ];
  const worst = pools[0]?.report.status ?? 'healthy';
  const status = worst === 'healthy' && problems.length > 0 ? 'degraded' : worst;
  return { status, problems, tolerance, ranks, pools: pools.map(({ report }) => report) };
}

function rankOf({ rank, faultDomain, addr, state, info }: SystemMember, silent: RankSet): RankReport {
  const name = memberStateByName(state) ?? 'Unknown';
  return { rank, faultDomain, address: addr, state: name === 'Joined' && silent.has(rank) ? 'Unresponsive' : name, reason: info };
}

/** The pool service probes its ranks, and so knows of a silent one long before the system. It names them only in its advice. */
function ranksToStart({ problems }: CheckedPool): number[] {
  return problems.flatMap(({ command = '' }) => [...RankSet.parse(/^dmg system start --ranks=([\d,]+)$/.exec(command)?.[1] ?? '')]);
}

/** What several pools report in the same words, such as a lost replica of the management service, is listed once. */
function poolProblems(pools: readonly CheckedPool[]): Problem[] {
  const distinct = new Map<string, Problem>();
  for (const { report, problems } of pools) {
    for (const { text, command } of problems) {
      const key = `${text}\n${command}`;
      const others = distinct.get(key)?.pool;
      distinct.set(key, { text, command, pool: others === undefined ? report.name : `${others}, ${report.name}` });
    }
  }
  return [...distinct.values()];
}

function replicaProblem(address: string): Problem {
  return { text: `the management service replica at ${address} does not respond`, command: 'systemctl start daos_server' };
}

/** A rank that an administrator has excluded is no problem. A joined one has a reason only when its disk is full or failing. */
function rankProblems(ranks: readonly RankReport[]): Problem[] {
  const down = new RankSet(ranks.filter(({ state }) => state !== 'Joined' && state !== 'AdminExcluded').map(({ rank }) => rank));
  const text = `rank ${down} is not in service; if it is lost for good: dmg system exclude --ranks=${down}`;
  return [
    ...(down.size > 0 ? [{ text, command: `dmg system start --ranks=${down}` }] : []),
    ...ranks.flatMap(({ rank, state, reason }) => (state === 'Joined' ? joinedRankProblems(rank, reason) : [])),
  ];
}
