import { ComponentStatus, ComponentType, MapOp, PoolMap, poolMapOfTree, poolMapUpdate, uuidGenerate, type DomainTree } from '@daos/common';
import { successionBegin, successionRevert } from '@daos/common/internal';
import type { ContainerState } from '@daos/pool/ds';

import { withoutRetired } from '../../src/ds/membership/retirement.js';
import { planSuccession, type SuccessionFacts, type SuccessionRequest } from '../../src/ds/membership/succession_plan.js';
import { FILLING, PLACED, WITHDRAWN } from './succession_samples.js';

const { EXCLUDE, FINISH_REBUILD, DRAIN, REINT } = MapOp;

/** Each of three hosts has one rank with one target. */
const WHOLE = poolMapOfTree(
  [0, 1, 2].map((id): DomainTree => ({
    type: ComponentType.NODE,
    id,
    targetCount: 0,
    children: [{ type: ComponentType.RANK, id, children: [], targetCount: 1 }],
  })),
  1,
  ComponentStatus.UPIN,
);

function after(map: PoolMap, rank: number, ...ops: MapOp[]): PoolMap {
  return ops.reduce(
    (one, op) =>
      poolMapUpdate(
        one,
        op,
        one.targetsOfRank(rank).map(({ id }) => id),
        { excludeRank: true },
      ).map,
    map,
  );
}

function plan(facts: Partial<SuccessionFacts>, request: Partial<SuccessionRequest> = {}): string {
  const found = planSuccession(
    {
      name: 'tank',
      map: WHOLE,
      serviceRanks: [0, 1, 2],
      deadRanks: [],
      containers: [],
      isAlive: () => true,
      returningRanks: [1],
      ...facts,
    },
    { ranks: [1], successor: 3, neighbors: [[]], force: false, ...request },
  );
  return `${found.state}${'detail' in found ? `: ${found.detail}` : 'rank' in found ? ` for ${found.rank}` : ''}`;
}

describe('the plan of a replacement', () => {
  const filling = successionBegin(WHOLE, 1, 3);
  const placed = after(filling, 3, FINISH_REBUILD);

  it('follows from the map alone', () => {
    expect([WHOLE, filling, placed, after(filling, 3, EXCLUDE)].map((map) => plan({ map }))).toEqual([
      'ready for 1',
      'filling',
      'placed',
      'ready for 1',
    ]);
    expect(plan({}, { ranks: [7] })).toBe('absent');
  });

  it('continues with a further successor, from whichever rank has the place', () => {
    const request = { ranks: [1, 3], successor: 4 };
    const maps = [WHOLE, after(filling, 3, EXCLUDE), after(placed, 3, EXCLUDE, FINISH_REBUILD)];
    expect(maps.map((map) => plan({ map }, request))).toEqual(['ready for 1', 'ready for 1', 'ready for 3']);
    expect(plan({ map: filling }, request)).toBe('waiting: rank 3 is still being added to the pool');
  });

  it('waits while data moves to or from the rank, or a dead rank is in service', () => {
    for (const map of [after(WHOLE, 1, DRAIN), after(WHOLE, 1, EXCLUDE, FINISH_REBUILD, REINT)])
      expect(plan({ map })).toMatch(/^waiting: data is being moved/);
    expect(plan({ deadRanks: [2] })).toMatch(/^waiting: rank 2 does not respond/);
  });

  it('refuses a successor on the host of another rank', () => {
    expect([plan({}, { neighbors: [[1]] }), plan({}, { neighbors: [[2]] })]).toEqual([
      'ready for 1',
      expect.stringMatching(/^refused.* with rank 2/),
    ]);
  });

  it('gives up only copies on an excluded rank only by force', () => {
    const state = { redundancyFactor: 0, redundancyLevel: ComponentType.RANK, tolerance: 0, healthyVersion: 1 };
    const containers: ContainerState[] = [{ uuid: uuidGenerate(), label: 'plain', ...state, unclean: 'recovering' }];
    const facts = { map: after(WHOLE, 1, EXCLUDE, FINISH_REBUILD), containers };
    expect(plan(facts)).toMatch(/^waiting: container plain .* reintegrated first/);
    expect(plan({ ...facts, returningRanks: [] })).toMatch(/^refused: container plain .*dmg pool reintegrate --ranks=1 tank/);
    expect(plan({ ...facts, isAlive: () => false })).toMatch(/^refused: container plain .*--force/);
    expect(plan(facts, { force: true })).toBe('ready for 1');
  });

  it('leaves neither the replaced rank nor a reverted successor in queries', () => {
    const counted = (ranks: number[]) => ({ ranks, disabledRanks: [], targets: { length: 3 } });
    expect(withoutRetired(successionRevert(filling), [])).toMatchObject(counted([0, 1, 2]));
    expect(withoutRetired(placed, [])).toMatchObject(counted([0, 3, 2]));
  });

  it('reads the maps that 0.8.0 has stored', () => {
    const frozen = (hex: string, version: number): PoolMap => PoolMap.decode(Buffer.from(hex, 'hex'), version);
    const [during, done] = [frozen(FILLING, 2), frozen(PLACED, 3)];
    expect([plan({ map: during }), plan({ map: done })]).toEqual(['filling', 'placed']);
    expect(frozen(WITHDRAWN, 9).novelty).toBe('hiddenRank');
    expect([during.components(), done.components()]).toEqual([filling.components(), placed.components()]);
  });
});
