import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { CheckedStore } from '../../src/umem/integrity/checked_store.js';
import { LevelPlan, type LevelMerge } from '../../src/umem/levels/level_plan.js';
import { LEVELS_MAX, LevelSizes } from '../../src/umem/levels/level_sizes.js';
import { LeveledStore } from '../../src/umem/levels/leveled_store.js';
import { UMEM_TUNING } from '../../src/umem/umem_options.js';
import { MemoryStore } from './memory_store.js';

const { checkpointEntries, levelRowsMin } = UMEM_TUNING;

/** A step of a merge, in counts. All sources advance to a common key, so with random keys each loses the same share. Returns the rows moved. */
function advance(sizes: LevelSizes, { sources, destination }: LevelMerge, rowsMax: number): number {
  const total = sources.reduce((sum, source) => sum + sizes.rowsOf(source), 0);
  const moved = Math.min(total, rowsMax);
  if (moved === 0) return 0;
  for (const source of sources) sizes.add(source, -sizes.rowsOf(source) * (moved / total));
  sizes.add(destination, moved);
  return moved;
}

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
      const moved = advance(sizes, merge, 2 * checkpointEntries);
      moves += moved;
      if (moved < 2 * checkpointEntries) plan.finish(merge);
    }
    levels.push(plan.levels.length);
  }
  return {
    movesPerKey: moves / keys,
    levelsMean: levels.reduce((sum, count) => sum + count) / levels.length,
    levelsMax: Math.max(...levels),
  };
}

it('the model of a merge moves the rows that the store moves, from each source', async () => {
  const store = new LeveledStore(new CheckedStore(new MemoryStore(), 'memory'), 256);
  const plan = store['plan'];
  for (let n = 0; plan.merges.length === 0;) {
    await store.batch(() => {
      for (const end = n + 128; n < end; n++) {
        store.put(
          new IndexKey()
            .space(Space.DKEY)
            .u48(1)
            .u32(Math.imul(n, 0x9e37_79b1) >>> 0),
          Uint8Array.of(0),
        );
        store.put(new IndexKey().space(Space.AKEY).u32(n), Uint8Array.of(0));
      }
    });
    await store.merge(0, 8);
  }
  const [merge] = plan.merges as [LevelMerge];
  expect(merge.sources.length).toBeGreaterThan(1);
  const model = store['sizes'].withDepth(LEVELS_MAX);
  while (advance(model, merge, 300) === 300) {
    await store.merge(300, 8);
    // the store overshoots by up to a slice in each step
    for (const source of merge.sources) expect(Math.abs(store['sizes'].rowsOf(source) - model.rowsOf(source))).toBeLessThan(16);
    expect(plan.merges).toContain(merge);
  }
  await store.merge(300, 8);
  expect(plan.merges).not.toContain(merge);
});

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
