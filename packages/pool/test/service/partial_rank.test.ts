import { ComponentStatus, MapOp, poolMapBuild, poolMapExclude, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';

import type { PoolService, PoolSystem } from '../../src/ds/index.js';
import { upgradeShards } from '../../src/ds/level/shard_upgrade.js';
import { planExtension, planTargetsChange } from '../../src/ds/membership/map_plan.js';
import { prepareReturning } from '../../src/ds/membership/returning.js';

const { NEW, UP, UPIN, DOWN, DRAIN } = ComponentStatus;
const WHOLE = poolMapBuild({ ranks: [0, 1], targetsPerRank: 2 });
const RULES = { failedNodesMax: 2 };
const EXTENSION = { ranks: [2], targetsPerRank: 2, faultDomains: [] };

/** Reintegrates rank 1 while target 1 of some rank has a faulty device. */
async function reintegrate(faultyRank: number, isRolledBack: boolean) {
  const calls: unknown[] = [];
  const watch = {
    faultyDevices: async () => [{ rank: faultyRank, uuid: uuidGenerate(), targets: [1], reason: '' }],
    probe: async () => ({ isVerified: true, isRolledBack }),
    discarded: async (rank: number) => calls.push(`rank ${rank} is current`),
  };
  const service = {
    map: poolMapExclude(WHOLE, [2, 3]).map,
    host: { isMember: () => true },
    read: async () => ({ mode: 0n, isAutomatic: true, absences: [] }),
    duties: { sendMap: async () => undefined, failures: { watch } },
    targetsReturning: async () => undefined,
    rebuild: { status: {}, discard: async (...args: unknown[]) => calls.push(...args) },
  } as unknown as PoolService;
  await prepareReturning(service, { op: MapOp.REINT, targets: [{ rank: 1 }], source: 'admin' });
  return calls;
}

describe('a rank with a faulty device', () => {
  const statuses = (map: PoolMap) => [map.rankDomain(2), ...map.targetsOfRank(2)].map((component) => component?.status);

  it('is upgraded', async () => {
    const asked: number[] = [];
    const system = { caller: { call: async ({ rank }: { rank: number }) => asked.push(rank) } };
    await upgradeShards(system as unknown as PoolSystem, { map: poolMapExclude(WHOLE, [2]).map } as PoolService);
    expect(asked).toEqual([0, 1]);
  });

  it('returns from an older image with its other target', async () => {
    expect(await reintegrate(1, true)).toEqual([[{ rank: 1, targets: [0] }], { keepsReplicas: false }, 'rank 1 is current']);
  });

  it('keeps other ranks from being emptied while the pool needs the device', async () => {
    expect(await reintegrate(0, false)).toEqual([[{ rank: 1, targets: [0, 1] }], { keepsReplicas: true }]);
    await expect(reintegrate(0, true)).rejects.toMatchObject({ der: 'RF' });
  });

  it.each([
    ['before', () => planExtension(WHOLE, EXTENSION, RULES, ({ index }) => index === 1).map],
    ['during', () => poolMapExclude(planExtension(WHOLE, EXTENSION, RULES).map, [4]).map],
  ])('joins a pool without the target that has failed %s the extension', (_, extend) => {
    const { map } = poolMapUpdate(extend(), MapOp.FINISH_REBUILD, [5]);
    const after = (op: MapOp) => statuses(planTargetsChange(map, { op, targets: [{ rank: 2 }], source: 'detection' }, RULES).map);
    expect(statuses(map)).toEqual([UPIN, NEW, UPIN]);
    expect(after(MapOp.REINT)).toEqual([UPIN, UP, UPIN]);
    expect(after(MapOp.DRAIN)).toEqual([UPIN, NEW, DRAIN]);
    expect(after(MapOp.EXCLUDE)).toEqual([DOWN, NEW, DOWN]);
  });
});
