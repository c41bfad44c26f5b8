import { ComponentType, ObjectType, objectClassByName, objectIdEncode, poolMapBuild, type PoolTarget } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { itLong, seedsOf } from '@daos/gurt/testing';
import { poolPlacement } from '@daos/placement';

import { FailureHistory } from '../../src/ds/target/failure_history.js';
import { readableGroup } from '../../src/ds/target/placement_plan.js';
import { StrandedShards } from '../../src/ds/target/stranded.js';
import { after, back, drain, extend, fail, finish, historyOf, recordOf, type Step } from './map_steps.js';

const RULES = { faultLevel: ComponentType.RANK };
const BUILT = poolMapBuild({ ranks: [0, 1, 2, 3], targetsPerRank: 2 });
/** The second target of rank 1. */
const OWN = 3;
const UNITS = Array.from({ length: 60 }, (_, i) => {
  const groups = [1, 2, 8][i % 3] as number;
  const oid = objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, objectClassByName('S1')?.redundancy ?? 0, groups);
  return Array.from({ length: groups }, (_, shard) => ({ oid, shard, layoutVersion: 2 }));
}).flat();

/** For a target that has every shard: the moves that it announces at its return, and those that its data needs. */
function moves(before: Step[], absence: Step[], history = historyOf(BUILT, [...before, ...absence, back(1)])) {
  const served = after(BUILT, before);
  const map = after(served, [...absence, back(1)]);
  const [first, last] = [poolPlacement(served), poolPlacement(finish(map))];
  const stranded = new StrandedShards(poolPlacement(map), map.targetById(OWN) as PoolTarget, history);
  const needed = UNITS.flatMap((unit, i) => {
    const [from, to] = [first, last].map((placement) => readableGroup(placement, unit, RULES)[0]?.targetId);
    return from === OWN && to !== OWN ? `${i} to ${to}` : [];
  });
  return {
    needed,
    announced: UNITS.flatMap((unit, i) => stranded.of(unit, RULES, BUILT.version).map(({ targetId }) => `${i} to ${targetId}`)),
  };
}

describe('a returning target', () => {
  it.each<[string, Step[], Step[]]>([
    ['during its absence', [], [fail(1), finish, extend, finish]],
    ['that its failure has interrupted', [extend], [fail(1), finish]],
    ['that ends with its return', [], [fail(1), extend]],
  ])('hands over exactly what has moved in an extension %s', (_, before, absence) => {
    const { needed, announced } = moves(before, absence);
    expect(needed.length).toBeGreaterThan(0);
    expect(announced).toEqual(needed);
  });

  it.each<[string, Step[], Step[]]>([
    ['an extension', [extend, finish], [fail(1), finish]],
    ['an extension, with the new rank', [extend, finish], [fail(4), fail(1), fail(2), finish, back(4), finish, back(2)]],
    ['a reintegration', [fail(2), finish, back(2), finish], [fail(1)]],
  ])('hands over no outdated shard if it has failed right after %s', (_, before, absence) => {
    expect(moves(before, absence).announced).toEqual([]);
  });

  itLong('hands over all that it has served, whatever has happened to the pool, also if its failure was not recorded', () => {
    for (const seed of seedsOf('target/stranded', 200)) {
      const random = seededRandom(seed);
      const steps = () =>
        Array.from({ length: random.below(7) }, () => {
          const rank = 2 + random.below(3);
          return [finish, finish, finish, extend, fail(rank), fail(rank, false), drain(rank), back(rank), back(rank)][
            random.below(9)
          ] as Step;
        });
      const [before, absence] = [steps(), [fail(1, seed % 2 === 0), ...steps()]];
      const { needed, announced } = moves(before, absence);
      expect({ seed, announced }).toEqual({ seed, announced: needed });
      expect({ seed, gap: recordOf(BUILT, [...before, ...absence]).gap }).toEqual({ seed, gap: 0 });
      const guessed = moves(before, absence, new FailureHistory()).announced;
      expect({ seed, lost: needed.filter((move) => !guessed.includes(move)) }).toEqual({ seed, lost: [] });
    }
  });
});
