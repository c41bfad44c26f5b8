// What a recovery does with the surviving servers. No I/O and no clock.
import type { Uuid } from '@daos/common';
import { SystemRecoverResp, type SystemRecoverResp_Problem } from '@daos/proto/mgmt/recover';

import type { Member } from '../../system/member.js';
import type { PoolRecord } from '../../system/pool_record.js';
import type { KeptCopy } from './database_plan.js';
import { poolOutlook, ranksText, type PoolOutlook } from './pool_outlook.js';
import { givenUpEntry, storedRecovery, type GivenUp, type RecoveryRecord, type RecoveryRun } from './record.js';
import type { SurvivingEngine, Survivor } from './survivors.js';

export interface RecoveryFacts {
  readonly survivors: readonly Survivor[];
  readonly database: Pick<KeptCopy, 'system' | 'hasQuorum'>;
  /** Pools whose service has just replied. The survivors have reported the contents of all others. */
  readonly servingPools: readonly Uuid[];
}

export interface RecoveryPlan {
  readonly report: SystemRecoverResp;
  /** To be stored before anything else is done; undefined if there is nothing to do, or an obstacle. */
  readonly record: (RecoveryRecord & { readonly run: RecoveryRun }) | undefined;
  /** The present control address of each surviving rank. */
  readonly addresses: ReadonlyMap<number, string>;
}

type Presence = ReadonlyMap<number, SurvivingEngine & { readonly address: string }>;
type JudgedPool = PoolOutlook & { readonly record: PoolRecord };

const NO_RUN: RecoveryRun = { lost: [], parked: [], readmitted: [], restored: [], exclusions: [] };
const SERVING: PoolOutlook = { hasQuorum: true, deadRanks: [], losses: [], exceedsRedundancy: false, problems: [] };

/** The surviving engines of the members, by rank. */
export function presenceOf(survivors: readonly Survivor[], members: readonly Member[]): Presence {
  const engines = new Map(survivors.flatMap(({ address, engines: own }) => own.map((engine) => [engine.uuid, { ...engine, address }])));
  return new Map(
    members.flatMap(({ rank, uuid }) => {
      const engine = engines.get(uuid);
      return engine ? [[rank, engine] as const] : [];
    }),
  );
}

/** The unreadable copies of the system database. */
export function databaseProblems(survivors: readonly Survivor[]): SystemRecoverResp_Problem[] {
  return survivors.flatMap(({ address, damage, engines: [first] }) =>
    damage !== '' && first ? { rank: first.rank, address, text: `its copy of the system database is unreadable: ${damage}` } : [],
  );
}

/**
 * Absent ranks are given up only if a service lacks its quorum. Ranks that an earlier recovery gave up are readmitted as soon as they are
 * present. What was accepted by an earlier run needs no force again.
 */
export function planRecovery(facts: RecoveryFacts): RecoveryPlan {
  const { system, hasQuorum: hasDatabase } = facts.database;
  const before = storedRecovery(system);
  const present = presenceOf(facts.survivors, system.members);
  const isExcluded = (rank: number): boolean => (system.memberByRank(rank)?.state ?? 'AdminExcluded') === 'AdminExcluded';
  const here = system.members.filter(({ rank }) => present.has(rank));
  const working = ranksOf(here.filter(({ state, rank }) => state !== 'AdminExcluded' || before.run?.parked.includes(rank)));
  const offered = ranksOf(here.filter((member) => givenUpEntry(before, member)));

  const current = judgePools(facts, present, working);
  const stalled = current.filter(({ hasQuorum, record }) => !hasQuorum && !before.lostPools.includes(record.uuid));
  const lacksQuorum = !hasDatabase || stalled.length > 0;
  const outlooks = offered.length > 0 ? judgePools(facts, present, union(working, offered)) : current;
  // A pool that was lost comes back only as a whole: restoring it now would fence the ranks that may follow.
  const staysLost = ({ record, exceedsRedundancy, deadRanks }: JudgedPool): boolean =>
    before.lostPools.includes(record.uuid) && (exceedsRedundancy || (!lacksQuorum && deadRanks.some((rank) => !isExcluded(rank))));
  const lostPools = outlooks.filter((pool) => pool.whyLost !== undefined || staysLost(pool));
  const pools = outlooks.filter((pool) => !lostPools.includes(pool));
  const newlyLost = lostPools.filter(({ record }) => !before.lostPools.includes(record.uuid));
  const returning = offered.filter((rank) => !lostPools.some((pool) => fences(pool, present.get(rank))));

  const absent = ranksOf(
    system.members.filter(({ rank }) => !present.has(rank) && (!isExcluded(rank) || before.run?.parked.includes(rank))),
  );
  const givesUp = lacksQuorum ? absent.filter((rank) => !before.run?.lost.includes(rank)) : [];
  const repaired = pools.filter(({ record }) => lacksQuorum || before.lostPools.includes(record.uuid));
  const left = here.flatMap((member) => (returning.includes(member.rank) ? (givenUpEntry(before, member)?.pools ?? []) : []));
  const admitting = pools.filter((pool) => left.includes(pool.record.uuid) || returning.some((rank) => fences(pool, present.get(rank))));
  const run = planRun(before.run ?? NO_RUN, { present, absent, givesUp, returning, repaired, admitting, lacksQuorum });
  const isDue = lacksQuorum || before.run !== undefined || returning.length > 0 || repaired.length > 0;
  const obstacle = lacksQuorum ? obstacleOf(pools, newlyLost, union(working, returning), ranksOf(here)) : '';
  const poolProblems = outlooks.flatMap(({ problems }) =>
    problems.map((one) => ({ ...one, address: present.get(one.rank)?.address ?? '' })),
  );
  const isAccepted = (pool: Uuid, rank: number): boolean =>
    before.run?.exclusions.some((one) => one.pool === pool && one.rank === rank) === true;
  // The pools also exclude ranks that an administrator has excluded from the system, which are not in `givesUp`.
  const losesData = repaired.some(
    ({ record, exceedsRedundancy, deadRanks }) => exceedsRedundancy && deadRanks.some((rank) => !isAccepted(record.uuid, rank)),
  );
  const isEndangered = (member: Member): boolean =>
    givenUpEntry(before, member)?.hasLostData === true && !before.run?.readmitted.includes(member.rank);
  const endangered = ranksOf(here.filter((member) => returning.includes(member.rank) && isEndangered(member)));
  const report = SystemRecoverResp.fromPartial({
    endangeredRanks: [...endangered, ...(losesData ? givesUp : [])],
    hasQuorum: !lacksQuorum && before.run === undefined,
    isDatabaseStalled: !hasDatabase || before.run !== undefined,
    stalledPools: stalled.map(({ record }) => record.label || record.uuid),
    presentRanks: ranksOf(here),
    lostPools: system.pools.flatMap(({ uuid, label }) => (before.lostPools.includes(uuid) ? label || uuid : [])),
    lostRanks: [...run.lost],
    returningRanks: returning,
    problems: [...databaseProblems(facts.survivors), ...poolProblems],
    losses: [
      ...(lacksQuorum ? [...[...newlyLost, ...pools].flatMap(({ losses }) => losses), ...unlistedPools(facts, present)] : []),
      ...(endangered.length > 0
        ? [`readmitting ${ranksText(endangered)} deletes the replicas of the objects that were given up with it`]
        : []),
    ],
    needsForce: endangered.length > 0 || (lacksQuorum && (newlyLost.length > 0 || losesData)),
    obstacle,
  });
  const record = { givenUp: givenUpAfter(before, system.members, run, losesData ? givesUp : []), lostPools: uuidsOf(lostPools), run };
  const addresses = new Map([...present].map(([rank, { address }]) => [rank, address]));
  return { report, record: isDue && obstacle === '' ? record : undefined, addresses };
}

function judgePools({ database, servingPools }: RecoveryFacts, present: Presence, ranks: readonly number[]): JudgedPool[] {
  return database.system.pools
    .filter(({ state }) => state === 'Ready')
    .map((record) => {
      if (servingPools.includes(record.uuid)) return { ...SERVING, record };
      const stored = new Map(
        [...present].flatMap(([rank, { pools }]) => {
          const contents = pools.get(record.uuid);
          return contents ? [[rank, contents] as const] : [];
        }),
      );
      const fencedRanks = ranks.filter((rank) => fences({ record }, present.get(rank)));
      return { ...poolOutlook({ record, ranks, fencedRanks, stored }), record };
    });
}

interface Decisions {
  readonly present: Presence;
  /** Members that are not present, and that neither an administrator nor a recovery has excluded for good. */
  readonly absent: readonly number[];
  readonly givesUp: readonly number[];
  readonly returning: readonly number[];
  /** Pools that continue without their dead ranks. */
  readonly repaired: readonly JudgedPool[];
  /** Pools that have fenced or excluded a returning rank. */
  readonly admitting: readonly JudgedPool[];
  readonly lacksQuorum: boolean;
}

/** Adds to what an interrupted run had left to do. */
function planRun(earlier: RecoveryRun, { present, absent, givesUp, returning, repaired, admitting, lacksQuorum }: Decisions): RecoveryRun {
  const checks = union(earlier.checks ?? [], uuidsOf([...repaired, ...admitting]));
  // Running engines would ignore the group maps of a database that has lost its last changes.
  const restarts = lacksQuorum || earlier.checks !== undefined || checks.length > 0;
  // A rank that is gone again before its readmission is complete stays given up.
  const gone = earlier.readmitted.filter((rank) => !present.has(rank));
  const lost = union(earlier.lost, [...givesUp, ...gone]).filter((rank) => !present.has(rank));
  const added = repaired.flatMap(({ record, deadRanks }) => deadRanks.map((rank) => ({ pool: record.uuid, rank })));
  const kept = earlier.exclusions.filter(
    ({ pool, rank }) => !present.has(rank) && !added.some((one) => one.pool === pool && one.rank === rank),
  );
  return {
    lost: lost.sort((a, b) => a - b),
    parked: restarts ? absent.filter((rank) => !lost.includes(rank)) : [],
    readmitted: returning,
    checks: restarts ? checks : undefined,
    restored: union(earlier.restored, uuidsOf(repaired.filter(({ hasQuorum }) => !hasQuorum))),
    exclusions: [...kept, ...added],
  };
}

/** In the order in which they were given up. */
function givenUpAfter(
  before: RecoveryRecord,
  members: readonly Member[],
  { lost, exclusions }: RecoveryRun,
  withData: readonly number[],
): GivenUp[] {
  const age = ({ uuid }: Member): number => before.givenUp.toReversed().findIndex((entry) => entry.uuid === uuid);
  return members
    .toSorted((a, b) => age(b) - age(a))
    .flatMap((member) => {
      const { rank, uuid, incarnation } = member;
      const entry = givenUpEntry(before, member);
      if (!entry && !lost.includes(rank)) return [];
      const pools = exclusions.filter((exclusion) => exclusion.rank === rank).map(({ pool }) => pool);
      const hasLostData = entry?.hasLostData ?? withData.includes(rank);
      return { uuid, incarnation, pools: union(entry?.pools ?? [], pools), ...(hasLostData && { hasLostData }) };
    });
}

/** Resuming would give up the ranks that have the data for some that cannot serve any of it. */
function obstacleOf(
  pools: readonly JudgedPool[],
  lost: readonly JudgedPool[],
  usable: readonly number[],
  present: readonly number[],
): string {
  const remedy = 'start the servers of the other ranks';
  if (usable.length === 0)
    return `${present.length > 0 ? `an administrator has excluded ${ranksText(present)}` : 'no rank survives'}: ${remedy}`;
  const pool = lost.find(({ record }) => record.ranks.some((rank) => usable.includes(rank)));
  if (pools.length > 0 || !pool) return '';
  return `pool ${pool.record.label || pool.record.uuid} cannot be resumed, because ${pool.whyLost}: ${remedy}`;
}

/** The surviving copy of the database may lack the creation of a pool. */
function unlistedPools({ database }: RecoveryFacts, present: Presence): string[] {
  const stored = new Set([...present.values()].flatMap(({ pools }) => [...pools.keys()]));
  const unlisted = database.hasQuorum ? [] : [...stored].filter((uuid) => !database.system.poolByUuid(uuid));
  return unlisted.map((uuid) => `pool ${uuid} is not in the surviving copy of the system database; \`dmg check\` can add it afterwards`);
}

function fences({ record }: Pick<JudgedPool, 'record'>, engine: SurvivingEngine | undefined): boolean {
  return record.fencedEngines?.includes(engine?.uuid ?? '') ?? false;
}

function ranksOf(members: readonly Member[]): number[] {
  return members.map(({ rank }) => rank);
}

function uuidsOf(pools: readonly JudgedPool[]): Uuid[] {
  return pools.map(({ record }) => record.uuid);
}

function union<T>(a: readonly T[], b: readonly T[]): T[] {
  return [...new Set([...a, ...b])];
}
