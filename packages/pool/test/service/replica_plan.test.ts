import { ComponentStatus, MapOp, poolMapBuild, poolMapUpdate, type PoolMap } from '@daos/common';

import { planReplicas, replicaCountOf, type ReplicaState } from '../../src/ds/replicas/replica_plan.js';

/** Ranks on nodes: `[[0, 1], [2]]` are three ranks on two nodes. */
function mapOf(nodes: readonly (readonly number[])[]): PoolMap {
  const tuples = nodes.flatMap((ranks, i) => [1, 10 + i, ranks.length]);
  return poolMapBuild({
    ranks: nodes.flat(),
    targetsPerRank: 1,
    faultDomains: [0, 2, 1, nodes.length, ...tuples, ...nodes.flat()],
  });
}

function plan(map: PoolMap, replicas: readonly number[], changes: Partial<ReplicaState> = {}, dead: readonly number[] = []) {
  const state = { map, replicas, self: replicas[0], count: 3, seed: 0, isAlive: (rank: number) => !dead.includes(rank) };
  return planReplicas({ ...state, ...changes });
}

function excluded(map: PoolMap, rank: number): PoolMap {
  const targets = map.targets.filter((target) => target.rank === rank).map(({ id }) => id);
  return poolMapUpdate(map, MapOp.EXCLUDE, targets, { excludeRank: true }).map;
}

describe('replicas of a pool service', () => {
  const single = mapOf([[0], [1], [2], [3], [4]]);

  it('are twice the redundancy factor and one', () => {
    expect([0, 1, 2, 4].map(replicaCountOf)).toEqual([1, 3, 5, 9]);
    expect(plan(single, [], { count: 5 }).add).toEqual([0, 1, 2, 3, 4]);
  });

  it('are an odd number where ranks are few', () => {
    expect(plan(mapOf([[0], [1]]), [], { count: 5 }).add).toHaveLength(1);
    expect(plan(mapOf([[0], [1], [2], [3]]), [], { count: 5 }).add).toHaveLength(3);
  });

  it('are on both ranks of a mirror', () => {
    expect(plan(mapOf([[0], [1]]), [0], { mirrors: true }).add).toEqual([1]);
    expect(plan(mapOf([[0], [1], [2], [3]]), [], { count: 5, mirrors: true }).add).toHaveLength(3);
  });

  it('stand on different nodes as long as there are some', () => {
    const map = mapOf([[0, 1, 2], [3, 4, 5], [6]]);
    for (let seed = 0; seed < 7; seed++) {
      const { add } = plan(map, [], { seed });
      const nodes = add.map(
        (rank) => map.domains.find(({ type, position }) => type === 2 && map.rankDomain(rank)?.parent === position)?.id,
      );
      expect(new Set(nodes).size).toBe(3);
    }
  });

  it('move from a crowded node to another one, but not the leader', () => {
    const map = mapOf([[0, 1, 2], [3]]);
    expect(plan(map, [0, 1, 2])).toEqual({ add: [3], remove: [1] });
    expect(plan(map, [0, 1, 3])).toEqual({ add: [], remove: [] });
  });

  it('are replaced when their rank is dead and another one is there; else they stay', () => {
    expect(plan(single, [0, 1, 2], {}, [2])).toEqual({ add: [3], remove: [2] });
    expect(plan(mapOf([[0], [1], [2]]), [0, 1, 2], {}, [2])).toEqual({ add: [], remove: [] });
  });

  it('leave with a rank that leaves the pool', () => {
    const map = excluded(single, 2);
    expect(map.rankDomain(2)?.status).toBe(ComponentStatus.DOWN);
    expect(plan(map, [0, 1, 2])).toEqual({ add: [3], remove: [2] });
    expect(plan(excluded(mapOf([[0], [1], [2]]), 2), [0, 1, 2])).toEqual({ add: [], remove: [2] });
  });

  it('become fewer when the redundancy factor does, and the leader stays', () => {
    expect(plan(single, [0, 1, 2], { count: 1, self: 1 })).toEqual({ add: [], remove: [0, 2] });
  });
});
