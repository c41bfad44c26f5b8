import { poolMapBuild, poolMapExclude, type PoolMap } from '@daos/common';
import type { StoredPool } from '@daos/mgmt/rpc';
import { RaftHello, type RaftCopy } from '@daos/proto/raft/transport';

import { planDatabase } from '../../src/mgmt/recover/database_plan.js';
import { planRecovery } from '../../src/mgmt/recover/plan.js';
import { storeRecovery, storedRecovery, type RecoveryRecord } from '../../src/mgmt/recover/record.js';
import type { Survivor } from '../../src/mgmt/recover/survivors.js';
import type { Member } from '../../src/system/member.js';
import type { PoolRecord } from '../../src/system/pool_record.js';
import { SystemOp, SystemState } from '../../src/system/system_state.js';
import { makeMember, makePool } from './records.js';

const RANKS = [0, 1, 2];
const MAP = poolMapBuild({ ranks: RANKS, targetsPerRank: 1 });
const MEMBERS = RANKS.map((rank) => makeMember(rank));
const TANK: PoolRecord = { ...makePool('tank'), state: 'Ready', ranks: RANKS, replicas: RANKS };
const RANK_LEVEL = 1;
const uuidOf = (rank: number): string => MEMBERS[rank]!.uuid;
const GIVEN_UP: RecoveryRecord = { givenUp: [{ uuid: uuidOf(0), incarnation: '5', pools: [TANK.uuid] }], lostPools: [] };

function system({
  record,
  members = {},
  pool,
}: { record?: RecoveryRecord; members?: Record<number, Partial<Member>>; pool?: Partial<PoolRecord> } = {}): SystemState {
  const state = new SystemState();
  for (const member of MEMBERS) state.apply({ op: SystemOp.ADD_MEMBER, member: { ...member, ...members[member.rank] } });
  state.apply({ op: SystemOp.ADD_POOL, pool: { ...TANK, ...pool } });
  if (record) state.apply(storeRecovery(record));
  return state;
}

function stored(redundancyFactor: number, poolMap: PoolMap = MAP, replicas = RANKS): StoredPool {
  const map = { version: poolMap.version, bytes: poolMap.encode() };
  const members = replicas.map((rank) => ({ rank, generation: 1 }));
  return {
    known: { map, term: 2 },
    replica: { generation: 1, term: 2, lastTerm: 2, lastIndex: 9, members, metadata: { map, containers: [], labels: [], destroyed: [] } },
    redundancy: [
      { uuid: TANK.uuid, label: 'home', redundancyFactor, tolerance: redundancyFactor, redundancyLevel: RANK_LEVEL, healthyVersion: 1 },
    ],
  };
}

function survivor(rank: number, pool?: StoredPool, copy: Partial<RaftCopy> = {}): Survivor {
  const address = `h:${rank}`;
  const hello = RaftHello.fromPartial({
    address,
    replica: `r${rank}`,
    database: 'db',
    copy: { state: 'current', voters: ['r0', 'r1', 'r2'], ...copy },
  });
  const engines = [{ uuid: uuidOf(rank), rank, pools: new Map(pool ? [[TANK.uuid, pool]] : []) }];
  return { address, uptimeMs: 9_000, hello, system: system(), damage: '', engines };
}

function plan(survivors: Survivor[], state = system(), hasQuorum = survivors.length > 1) {
  return planRecovery({ survivors, database: { system: state, hasQuorum }, servingPools: [] });
}

describe('the database of a recovery', () => {
  it('has a quorum with a majority of the voters of the most recent copy', () => {
    expect(planDatabase([survivor(0), survivor(1)])).toMatchObject({ hasQuorum: true });
    const moved = survivor(1, undefined, { lastIndex: 7n, voters: ['r1', 'r3', 'r4'] });
    expect(planDatabase([survivor(0), moved])).toMatchObject({ hasQuorum: false, address: 'h:1' });
  });

  it('does not count a copy that is unreadable or has gone back in time', () => {
    const damaged = { ...survivor(0), damage: 'bad page' };
    expect(planDatabase([damaged, survivor(1)])).toMatchObject({ hasQuorum: false, address: 'h:1' });
    expect(planDatabase([damaged])).toEqual({ obstacle: expect.stringContaining('no surviving server has a readable copy') });
    const restored = survivor(0, undefined, { state: 'rolledBack' });
    expect(planDatabase([restored, survivor(1)])).toEqual({
      obstacle: expect.stringContaining('stop the outdated h:0'),
      outdated: ['h:0'],
    });
    const all = [restored, survivor(1), survivor(2, undefined, { state: 'rolledBack' })];
    expect(planDatabase(all)).toEqual({ obstacle: expect.stringContaining('accept-rollback') });
  });
});

describe('the plan of a recovery', () => {
  it('gives up no rank while there is a quorum', () => {
    expect(plan([survivor(1, stored(1)), survivor(2, stored(1))])).toMatchObject({
      report: { hasQuorum: true, lostRanks: [], losses: [] },
      record: undefined,
    });
  });

  it('needs force only for data with redundancy', () => {
    expect(plan([survivor(2, stored(2))]).report).toMatchObject({ hasQuorum: false, lostRanks: [0, 1], losses: [], needsForce: false });
    expect(plan([survivor(2, stored(0))]).report).toMatchObject({
      losses: [expect.stringContaining('without redundancy')],
      needsForce: false,
    });
    expect(plan([survivor(2, stored(1))]).report).toMatchObject({
      losses: [expect.stringMatching(/tank.*home.*rank 0,1$/)],
      needsForce: true,
    });
  });

  it('needs force also if an administrator has excluded the ranks that have the data', () => {
    const excluded = { state: 'AdminExcluded' } as const;
    const state = system({ members: { 0: excluded, 1: excluded } });
    for (const ranks of [[2], RANKS]) {
      const survivors = ranks.map((rank) => survivor(rank, stored(1)));
      expect(plan(survivors, state).report).toMatchObject({ losses: [expect.stringMatching(/tank.*home.*rank 0,1$/)], needsForce: true });
    }
  });

  it('says what a corrupt replica costs, whether it is used or not', () => {
    const intact = stored(1);
    const corrupt = { ...intact, replica: { ...intact.replica!, lastIndex: 99 }, replicaDamage: 'wrong checksum' };
    const text = (...survivors: Survivor[]) => JSON.stringify(plan(survivors));
    expect(text(survivor(0, corrupt), survivor(1, intact))).toMatch(/may lose the latest changes .* no intact replica/);
    expect(text(survivor(0, corrupt), survivor(1, intact), survivor(2, intact))).not.toMatch(/ lose|none is intact/);
    expect(text(survivor(0, corrupt))).toMatch(/is damaged: wrong checksum; none is intact, so check/);
  });

  it('repeats an interrupted run without force, even if the services have a quorum by now', () => {
    const { record } = plan([survivor(2, stored(1))]);
    const again = plan([survivor(2, stored(1, MAP, [2]))], system({ record: record! }), true);
    expect(again).toMatchObject({ report: { hasQuorum: false, lostRanks: [0, 1], needsForce: false }, record });
  });

  it('refuses a survivor that the pool has excluded', () => {
    const excluded = stored(1, poolMapExclude(MAP, [MAP.targetsOfRank(2)[0]!.id]).map);
    expect(plan([survivor(2, excluded)])).toMatchObject({
      report: { obstacle: expect.stringContaining('rank 2 was excluded') },
      record: undefined,
    });
  });

  it('keeps a pool that no survivor has, and does not ask for its loss again', () => {
    const pool = { ranks: [0], replicas: [0] };
    const { report, record } = plan([survivor(1), survivor(2)], system({ pool }));
    expect(report).toMatchObject({ needsForce: true, obstacle: '', losses: [expect.stringContaining('lost entirely')] });
    const after = system({ pool, record: { ...record!, run: undefined }, members: { 0: { state: 'AdminExcluded' } } });
    expect(plan([survivor(1), survivor(2)], after)).toMatchObject({ report: { hasQuorum: true }, record: undefined });
    const back = plan([survivor(0, stored(0, poolMapBuild({ ranks: [0], targetsPerRank: 1 }), [0])), survivor(1)], after);
    expect(back.record).toMatchObject({ lostPools: [], run: { readmitted: [0], checks: [TANK.uuid], parked: [2] } });
  });

  it('needs force again to readmit a rank with which it has given up data with redundancy', () => {
    const { givenUp } = plan([survivor(2, stored(1))]).record!;
    const excluded = { state: 'AdminExcluded' } as const;
    const state = system({ record: { givenUp, lostPools: [] }, members: { 0: excluded, 1: excluded } });
    const { report } = plan(
      RANKS.map((rank) => survivor(rank, stored(1, MAP, [2]))),
      state,
    );
    expect(report).toMatchObject({
      hasQuorum: true,
      needsForce: true,
      endangeredRanks: [0, 1],
      losses: [expect.stringContaining('deletes')],
    });
  });

  it('readmits a rank that it has given up, but not one that an administrator has excluded since', () => {
    const all = RANKS.map((rank) => survivor(rank, stored(1)));
    const state = (incarnation: string) => system({ record: GIVEN_UP, members: { 0: { state: 'AdminExcluded', incarnation } } });
    expect(plan(all, state('5'))).toMatchObject({
      report: { hasQuorum: true, returningRanks: [0] },
      record: { run: { checks: [TANK.uuid] } },
    });
    expect(plan(all, state('6'))).toMatchObject({ report: { returningRanks: [] }, record: undefined });
  });
});

describe('the record of a recovery', () => {
  // Frozen: later releases must read it.
  const SAMPLE =
    '{"version":1,"givenUp":[{"uuid":"e","incarnation":"5","pools":["p"]}],"lostPools":["q"],' +
    '"run":{"lost":[0],"parked":[1],"readmitted":[2],"checks":["p"],"restored":["p"],"exclusions":[{"pool":"p","rank":0}]}}';

  it('has the format of 0.8.0', () => {
    const record: RecoveryRecord = {
      givenUp: [{ uuid: 'e', incarnation: '5', pools: ['p'] }],
      lostPools: ['q'],
      run: { lost: [0], parked: [1], readmitted: [2], checks: ['p'], restored: ['p'], exclusions: [{ pool: 'p', rank: 0 }] },
    };
    const state = new SystemState();
    state.apply({ op: SystemOp.UPDATE_ATTRIBUTES, attributes: { 'mgmt.recovery': SAMPLE } });
    expect(storedRecovery(state)).toEqual(record);
    expect(storeRecovery(record)).toEqual({ op: SystemOp.UPDATE_ATTRIBUTES, attributes: { 'mgmt.recovery': SAMPLE } });
  });
});
