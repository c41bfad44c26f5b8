import { LevelPlan } from '../../src/umem/levels/level_plan.js';
import { LEVELS_MAX, LevelSizes } from '../../src/umem/levels/level_sizes.js';
import { UMEM_TUNING } from '../../src/umem/umem_options.js';

const { checkpointEntries, levelRowsMin } = UMEM_TUNING;

/** Follows the plan with counts alone, through full checkpoints of one dkey and one akey per key. */
function grow(keys: number) {
  const sizes = new LevelSizes().withDepth(LEVELS_MAX);
  const plan = new LevelPlan(new LevelSizes(), levelRowsMin);
  const levels: number[] = [];
  let moves = 0;
  for (let rows = checkpointEntries; rows <= 2 * keys; rows += checkpointEntries) {
    sizes.add(plan.entry, checkpointEntries / 2);
    plan.enter(plan.nextEntry(sizes, rows), sizes, rows);
    const busy = plan.merges.flatMap(({ sources, destination }) => [...sources, destination]);
    expect(new Set([...busy, plan.entry]).size).toBe(busy.length + 1);
    for (const merge of plan.merges) {
      let left = 2 * checkpointEntries;
      for (const source of merge.sources) {
        const moved = Math.min(left, sizes.rowsOf(source));
        sizes.add(source, -moved);
        sizes.add(merge.destination, moved);
        [left, moves] = [left - moved, moves + moved];
      }
      if (left > 0) plan.finish(merge);
    }
    levels.push(plan.levels.length);
  }
  return {
    movesPerKey: moves / keys,
    levelsMean: levels.reduce((sum, count) => sum + count) / levels.length,
    levelsMax: Math.max(...levels),
  };
}

it.each([
  [1e6, 1],
  [1e7, 2],
  [1e8, 2.5],
  [1e9, 3],
])('an index of %d keys has moved a dkey fewer than %d times on average, and keeps few levels', (keys, movesMax) => {
  const { movesPerKey, levelsMean, levelsMax } = grow(keys);
  expect(movesPerKey).toBeLessThan(movesMax);
  expect(levelsMean).toBeLessThan(7);
  expect(levelsMax).toBeLessThan(LEVELS_MAX);
});
