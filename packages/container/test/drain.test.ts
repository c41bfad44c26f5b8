import { ComponentType, IodType, MapOp, objectClassByName, objectIdEncode, poolMapBuild, poolMapUpdate, type PoolMap } from '@daos/common';
import { ReqType, XstreamScheduler } from '@daos/engine';

import { shrinkages, unmetDemand } from '../src/ds/drain/plan.js';
import { shardClasses } from '../src/ds/drain/stored_classes.js';
import { BusyShard } from './busy_shard.js';

const { RANK, NODE } = ComponentType;
const idOf = (name: string): number => objectClassByName(name)?.id ?? 0;

describe('a drain in a pool of two hosts with two ranks of two targets each', () => {
  const whole = poolMapBuild({ ranks: [0, 1, 2, 3], targetsPerRank: 2, faultDomains: [0, 2, 1, 2, 1, 10, 2, 1, 11, 2, 0, 1, 2, 3] });
  const after = (map: PoolMap, op: MapOp, ...ids: number[]): PoolMap => poolMapUpdate(map, op, ids).map;
  const left = (map: PoolMap, ids: number[], silentRanks: number[] = []) =>
    Object.fromEntries(shrinkages({ map, leaving: new Set(ids), silentRanks }).map(({ level, after: count }) => [level, count]));

  it('costs a fault domain only when it takes its last target', () => {
    expect([left(whole, [0]), left(whole, [0, 1]), left(whole, [0, 1, 2, 3])]).toEqual([{}, { [RANK]: 3 }, { [RANK]: 2, [NODE]: 1 }]);
  });

  it('does not count on targets that are being drained, are excluded or do not respond, but on those being filled', () => {
    const [draining, down] = [after(whole, MapOp.DRAIN, 2, 3), after(whole, MapOp.EXCLUDE, 2, 3)];
    for (const found of [left(draining, [0, 1]), left(down, [0, 1]), left(whole, [0, 1], [1])]) {
      expect(found).toEqual({ [RANK]: 2, [NODE]: 1 });
    }
    expect(left(after(down, MapOp.REINT, 2, 3), [0, 1])).toEqual({ [RANK]: 3 });
  });

  it('is checked also if the drained rank does not respond', () => {
    expect(left(whole, [0, 1], [0])).toEqual({ [RANK]: 3 });
  });
});

it.each([
  [0, ['S1', 'SX'], 1, undefined],
  [1, ['RP_2GX'], 2, undefined],
  [2, [], 2, 'rd_fac:2'],
  [1, ['RP_2G1', 'EC_2P1G1'], 2, 'object class EC_2P1G1'],
  [0, ['RP_3G1', 'EC_4P2G1'], 2, 'object class EC_4P2G1'],
  [0, ['RP_XSF'], 7, 'object class RP_XSF'],
])('with rd_fac:%d, classes %j and %d remaining domains, the unmet demand is %s', (factor, names, after, subject) => {
  expect(unmetDemand(factor, names.map(idOf), { level: RANK, before: after + 1, after })?.subject).toBe(subject);
});

it('finds all classes of a shard, and reads one object of each type and class', async () => {
  const turns = new XstreamScheduler({ target: -1 }).request({ type: ReqType.ANONYM });
  const shard = await new BusyShard(() => ({ turns, reclaim: () => 'disabled' })).create();
  try {
    const classIds = ['S1', 'RP_2G1', 'RP_2G2', 'EC_2P1G1'].map(idOf);
    const iods = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] }];
    const write = {
      flavours: { dkey: 'hashed', akey: 'hashed' },
      flags: 0,
      dkey: Buffer.from('d'),
      iods,
      values: [Buffer.alloc(1)],
    } as const;
    for (const [type, id] of classIds.flatMap((id) => [0, 10].map((type) => [type, id] as const))) {
      for (const user of [0n, 1n, 2n ** 32n - 1n]) {
        const oid = objectIdEncode({ hi: user, lo: user }, type, id >>> 24, id & 0xffff);
        await shard.container.update({ ...write, oid: { oid, shard: 0, layoutVersion: 1 }, epoch: shard.now() });
      }
    }
    expect(shardClasses(shard.container)).toEqual([...classIds, ...classIds]);
  } finally {
    await shard.destroy();
  }
});
