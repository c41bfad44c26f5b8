import { ComponentStatus, MapOp, PoolProp, TierSplit, type PoolMap } from '@daos/common';
import { PoolQueryBit, type RankTargets } from '@daos/pool/rpc';
import { rdbStringKey } from '@daos/rdb';

import { encodeU32 } from '../../src/ds/service/codec.js';
import { PATH_ROOT, PoolKey } from '../../src/ds/service/layout.js';
import { poolChangeTargets, poolExtend } from '../../src/ds/membership/map_change.js';
import { planRebuild } from '../../src/ds/membership/rebuild_policy.js';
import { systemSelfHealParse } from '../../src/ds/membership/system_policy.js';
import { poolGetProps } from '../../src/ds/ops/props.js';
import { poolQuery, poolQueryTargets } from '../../src/ds/ops/query.js';
import { poolUpgrade } from '../../src/ds/level/upgrade.js';
import { ServiceFixture } from '../service_fixture.js';

const { NEW, UP, UPIN, DOWN, DOWNOUT, DRAIN } = ComponentStatus;
/** Four nodes with one rank each, as the control plane sends them. */
const FOUR_NODES = [0, 2, 1, 4, 1, 10, 1, 1, 11, 1, 1, 12, 1, 1, 13, 1, 0, 1, 2, 3];

function statesOf(map: PoolMap, rank: number): number[] {
  return map.targets.filter((target) => target.rank === rank).map(({ status }) => status);
}

describe('members of a pool', () => {
  let fixture: ServiceFixture;

  beforeEach(() => {
    fixture = new ServiceFixture();
  });
  afterEach(() => fixture.remove());

  const fourNodes = (changes = {}) => fixture.create({ ranks: [0, 1, 2, 3], faultDomains: FOUR_NODES, ...changes });
  const change = (op: MapOp, targets: RankTargets[], options = {}, id = fixture.op()) =>
    poolChangeTargets(fixture.service, id, { op, targets, source: 'admin', ...options });

  it('excludes the targets of a rank: each takes a version, the last names the rebuild', async () => {
    await fourNodes();
    expect(await change(MapOp.EXCLUDE, [{ rank: 3 }])).toEqual({ mapVersion: 3, rebuildVersion: 3 });
    expect(statesOf(fixture.service.map, 3)).toEqual([DOWN, DOWN]);
    await fixture.restart();
    expect(fixture.service.map.version).toBe(3);
    expect(statesOf(fixture.service.map, 3)).toEqual([DOWN, DOWN]);
  });

  it('shows excluded targets in queries, and what an extension adds', async () => {
    await fixture.create();
    await change(MapOp.EXCLUDE, [{ rank: 1, targets: [0] }]);
    expect(await poolQuery(fixture.service, PoolQueryBit.ALL)).toMatchObject({
      targetCount: 4,
      disabledTargetCount: 1,
      enabledRanks: [0],
      disabledRanks: [1],
    });
    expect((await poolQueryTargets(fixture.service, 1, [])).map(({ state }) => state)).toEqual(['down', 'up_in']);
    await poolExtend(fixture.service, fixture.op(), { ranks: [5], targetsPerRank: 2, faultDomains: [] });
    expect(await poolQuery(fixture.service, PoolQueryBit.ALL)).toMatchObject({ targetCount: 6, nodeCount: 3 });
  });

  it('changes nothing where the targets are in that state already', async () => {
    await fourNodes();
    await change(MapOp.EXCLUDE, [{ rank: 3, targets: [1] }]);
    expect(await change(MapOp.EXCLUDE, [{ rank: 3, targets: [1] }])).toEqual({ mapVersion: 2, rebuildVersion: 0 });
  });

  it('refuses no targets with DER_INVAL and unknown ones with DER_NONEXIST, whatever else is named', async () => {
    await fourNodes();
    await expect(change(MapOp.EXCLUDE, [])).rejects.toMatchObject({ der: 'INVAL' });
    await expect(change(MapOp.DRAIN, [{ rank: 1 }, { rank: 9 }])).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(change(MapOp.DRAIN, [{ rank: 1, targets: [2] }])).rejects.toMatchObject({ der: 'NONEXIST' });
    expect(fixture.service.mapVersion).toBe(1);
  });

  it('keeps targets for the data, also by force: the last ones are neither excluded nor drained (DER_INVAL)', async () => {
    await fourNodes();
    const all = [0, 1, 2, 3].map((rank) => ({ rank }));
    await expect(change(MapOp.EXCLUDE, all, { force: true })).rejects.toMatchObject({ der: 'INVAL' });
    await expect(change(MapOp.DRAIN, all)).rejects.toMatchObject({ der: 'INVAL' });
    await change(MapOp.DRAIN, all.slice(1));
    await expect(change(MapOp.EXCLUDE, [{ rank: 0 }], { force: true })).rejects.toMatchObject({ der: 'INVAL' });
    expect(fixture.service.mapVersion).toBe(7);
  });

  it('passes over unknown ranks when failures were detected; ranks go down with their targets', async () => {
    await fourNodes();
    await change(MapOp.EXCLUDE, [{ rank: 9 }, { rank: 2 }], { source: 'detection' });
    expect(fixture.service.map.rankDomain(2)?.status).toBe(DOWN);
    expect(fixture.service.map.version).toBe(4);
  });

  it('refuses the exclusion of more nodes than the redundancy allows with DER_RF, unless forced', async () => {
    await fourNodes();
    await change(MapOp.EXCLUDE, [{ rank: 1 }, { rank: 2 }]);
    await expect(change(MapOp.EXCLUDE, [{ rank: 3 }])).rejects.toMatchObject({ der: 'RF' });
    expect(statesOf(fixture.service.map, 3)).toEqual([UPIN, UPIN]);
    await change(MapOp.EXCLUDE, [{ rank: 3 }], { force: true });
    expect(statesOf(fixture.service.map, 3)).toEqual([DOWN, DOWN]);
  });

  it('does not take the only service replica out of the pool (DER_INVAL)', async () => {
    await fourNodes();
    await expect(change(MapOp.EXCLUDE, [{ rank: 0 }], { source: 'detection' })).rejects.toMatchObject({ der: 'INVAL' });
    expect(fixture.service.mapVersion).toBe(1);
  });

  it('drains, and takes back what was excluded; a draining target is BUSY', async () => {
    await fourNodes();
    await change(MapOp.DRAIN, [{ rank: 1, targets: [0] }]);
    expect(statesOf(fixture.service.map, 1)).toEqual([DRAIN, UPIN]);
    await expect(change(MapOp.REINT, [{ rank: 1 }])).rejects.toMatchObject({ der: 'BUSY' });
    await change(MapOp.EXCLUDE_OUT, [{ rank: 1, targets: [0] }]);
    expect(statesOf(fixture.service.map, 1)).toEqual([DOWNOUT, UPIN]);
    await change(MapOp.REINT, [{ rank: 1 }]);
    expect(statesOf(fixture.service.map, 1)).toEqual([UP, UPIN]);
    await change(MapOp.ADD_IN, [{ rank: 1 }]);
    expect(statesOf(fixture.service.map, 1)).toEqual([UPIN, UPIN]);
  });

  const noDataSync = { number: PoolProp.REINT_MODE, value: 1n };

  it('rebuilds no excluded target, but compares one that returns (reintegration:no_data_sync)', async () => {
    await fourNodes({ props: [noDataSync] });
    expect(await change(MapOp.EXCLUDE, [{ rank: 1 }])).toMatchObject({ rebuildVersion: 0 });
    expect(statesOf(fixture.service.map, 1)).toEqual([DOWN, DOWN]);
    expect((await change(MapOp.REINT, [{ rank: 1 }])).rebuildVersion).toBeGreaterThan(0);
    expect(statesOf(fixture.service.map, 1)).toEqual([UP, UP]);
  });

  it('excludes what is being drained or filled as if that had not begun', async () => {
    await fourNodes();
    await change(MapOp.DRAIN, [{ rank: 1 }]);
    await change(MapOp.EXCLUDE, [{ rank: 1 }], { source: 'detection' });
    expect(statesOf(fixture.service.map, 1)).toEqual([DOWN, DOWN]);
    await change(MapOp.EXCLUDE_OUT, [{ rank: 1 }]);
    await change(MapOp.REINT, [{ rank: 1 }]);
    await change(MapOp.EXCLUDE, [{ rank: 1 }]);
    expect(statesOf(fixture.service.map, 1)).toEqual([DOWNOUT, DOWNOUT]);
  });

  it('extends by ranks, which start to be filled; all of them being members is DER_ALREADY', async () => {
    await fixture.create();
    const extension = { ranks: [5, 6], targetsPerRank: 2, faultDomains: [] };
    await poolExtend(fixture.service, fixture.op(), extension);
    const { map } = fixture.service;
    expect(map.ranks()).toEqual([0, 1, 5, 6]);
    expect(statesOf(map, 6)).toEqual([UP, UP]);
    expect(map.targets.some(({ status }) => status === NEW)).toBe(false);
    await expect(poolExtend(fixture.service, fixture.op(), extension)).rejects.toMatchObject({ der: 'ALREADY' });
  });

  it('answers a resend of a change with the first outcome, after a change of leader too', async () => {
    await fourNodes();
    const id = fixture.op();
    const first = await change(MapOp.EXCLUDE, [{ rank: 3 }], {}, id);
    await change(MapOp.REINT, [{ rank: 3 }]);
    await fixture.restart();
    expect(await change(MapOp.EXCLUDE, [{ rank: 3 }], {}, id)).toEqual(first);
    expect(statesOf(fixture.service.map, 3)).toEqual([UP, UP]);
  });

  it('upgrades the layout before this one, closes its handles, and refuses older ones with DER_NOTSUPPORTED', async () => {
    await fixture.create();
    const { service } = fixture;
    const setVersion = (version: number) =>
      service.change(async (tx) => {
        tx.update(PATH_ROOT, PoolKey.GLOBAL_VERSION, encodeU32(version));
        if (tx.lookup(PATH_ROOT, PoolKey.SRV_HANDLE)) tx.delete(PATH_ROOT, PoolKey.SRV_HANDLE);
      });
    await setVersion(2);
    await expect(poolUpgrade(service, fixture.op())).rejects.toMatchObject({ der: 'NOTSUPPORTED' });
    await setVersion(3);
    await poolUpgrade(service, fixture.op());
    await poolUpgrade(service, fixture.op());
    const props = await poolGetProps(service, [PoolProp.GLOBAL_VERSION, PoolProp.UPGRADE_STATUS]);
    expect(props.map(({ value }) => value)).toEqual([4n, 2n]);
    expect(await service.read((tx) => tx.lookup(PATH_ROOT, PoolKey.SRV_HANDLE))).toHaveLength(16);
  });

  it('lets an upgrade share the tiers of a pool that has no tier_split yet, and of no other', async () => {
    await fixture.create();
    const { service } = fixture;
    const upgraded = async () => {
      await poolUpgrade(service, fixture.op());
      return (await poolGetProps(service, [PoolProp.TIER_SPLIT]))[0]?.value;
    };
    expect(await upgraded()).toBe(TierSplit.fixed);
    await service.change(async (tx) => tx.delete(PATH_ROOT, rdbStringKey('tier_split')));
    expect(await upgraded()).toBe(TierSplit.shared);
  });
});

describe('movement of data after a change', () => {
  const rules = { selfHeal: 3, systemRebuilds: true, isDisabled: false };

  it('follows an automatic exclusion only when system and pool let it', () => {
    const plan = (changes: Partial<typeof rules>) => planRebuild(MapOp.EXCLUDE, 7, 'detection', { ...rules, ...changes });
    expect(plan({})).toEqual({ version: 7, delayMs: 5000 });
    expect(plan({ systemRebuilds: false })).toBeUndefined();
    expect(plan({ selfHeal: 1 })).toBeUndefined();
    expect(plan({ selfHeal: 5 })).toEqual({ version: 7, delayMs: undefined });
    expect(plan({ isDisabled: true })).toBeUndefined();
  });

  it('always follows what the administrator changes; delay_rebuild holds back exclusions only', () => {
    expect(planRebuild(MapOp.DRAIN, 7, 'admin', { ...rules, selfHeal: 0, systemRebuilds: false })).toEqual({ version: 7, delayMs: 5000 });
    expect(planRebuild(MapOp.EXCLUDE, 7, 'admin', { ...rules, selfHeal: 4 })).toEqual({ version: 7, delayMs: undefined });
    expect(planRebuild(MapOp.REINT, 7, 'admin', { ...rules, selfHeal: 4 })).toEqual({ version: 7, delayMs: 5000 });
    expect(planRebuild(MapOp.EXTEND, 7, 'admin', rules)).toEqual({ version: 7, delayMs: 2000 });
  });

  it('reads the policy of the system', () => {
    expect(systemSelfHealParse('exclude;pool_exclude')).toEqual({ excludes: true, rebuilds: false });
    expect(systemSelfHealParse('none')).toEqual({ excludes: false, rebuilds: false });
    expect(() => systemSelfHealParse('all')).toThrow(expect.objectContaining({ der: 'INVAL' }));
  });
});
