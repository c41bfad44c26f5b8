import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { LruArray } from '../../src/ts/lru_array.js';
import { NO_SLOT } from '../../src/ts/slot_list.js';
import { VOS_VARIABLES } from '../seed_variables.js';

const SEEDS = seedsOf('ts/lru_array', 1, VOS_VARIABLES);

describe('the LRU array', () => {
  it('gives out each slot once before it evicts the entry that was not used for longest', () => {
    const evicted: number[] = [];
    const array = new LruArray(4, (_slot, _hi, lo) => evicted.push(lo));
    const slots = [1, 2, 3, 4].map((key) => array.allocate(0, key));
    expect(new Set(slots).size).toBe(4);
    expect(array.find(0, 1)).toBe(slots[0]);
    array.allocate(0, 5);
    array.allocate(0, 6);
    expect(evicted).toEqual([2, 3]);
    expect(array.find(0, 1)).toBe(slots[0]);
    expect(array.find(0, 2)).toBe(NO_SLOT);
    expect(array.count).toBe(4);
  });

  it('leaves the order of use alone when it is only asked whether it holds an entry', () => {
    const array = new LruArray(2);
    const first = array.allocate(0, 1);
    array.allocate(0, 2);
    expect(array.holds(first, 0, 1)).toBe(true);
    array.allocate(0, 3);
    expect(array.holds(first, 0, 1)).toBe(false);
  });

  it('holds an entry only at its slot and under its whole key', () => {
    const array = new LruArray(8);
    const slot = array.allocate(0xffff_ffff, 7);
    expect(array.holds(slot, 0xffff_ffff, 7)).toBe(true);
    expect(array.holds(slot, 0xffff_fffe, 7)).toBe(false);
    expect(array.holds(slot, 0xffff_ffff, 8)).toBe(false);
    expect(array.holds(slot + 1, 0xffff_ffff, 7)).toBe(false);
    expect(array.holds(NO_SLOT, 0xffff_ffff, 7)).toBe(false);
    expect(array.holds(8, 0xffff_ffff, 7)).toBe(false);
  });

  it('uses an evicted slot for the next entry', () => {
    const array = new LruArray(8);
    const slots = [1, 2, 3].map((key) => array.allocate(0, key));
    expect(array.evict(0, 2)).toBe(true);
    expect(array.evict(0, 2)).toBe(false);
    expect(array.allocate(0, 9)).toBe(slots[1]);
  });

  it('lets an eviction callback look up other entries but not add one', () => {
    const seen: boolean[] = [];
    const slots: number[] = [];
    const array: LruArray = new LruArray(2, (slot, hi, lo) => {
      seen.push(array.holds(slot, hi, lo), array.find(0, 2) === slots[1]);
    });
    slots.push(array.allocate(0, 1), array.allocate(0, 2));
    array.allocate(0, 3);
    expect(seen).toEqual([false, true]);
    const adding: LruArray = new LruArray(1, () => adding.allocate(0, 9));
    adding.allocate(0, 1);
    expect(() => adding.allocate(0, 2)).toThrow('adds no entry');
  });

  it.each(SEEDS)('agrees with a list in any order of allocations, lookups and evictions: DAOS_SEED=%d', (seed) => {
    const random = seededRandom(seed);
    const capacity = 16;
    /** Key and slot, most recent first. */
    let model: { key: number; slot: number }[] = [];
    const evicted: number[] = [];
    const array = new LruArray(capacity, (_slot, _hi, lo) => evicted.push(lo));
    for (let key = 1; key <= 2_000; key++) {
      const some = model[random.below(model.length)];
      const what = random.below(10);
      if (some && what < 2) {
        expect(array.evict(0, some.key)).toBe(true);
        expect(evicted.pop()).toBe(some.key);
        model = model.filter((entry) => entry !== some);
      } else if (some && what < 6) {
        expect(array.find(0, some.key)).toBe(some.slot);
        model = [some, ...model.filter((entry) => entry !== some)];
      } else {
        const slot = array.allocate(0, key);
        const loser = model.length === capacity ? model.pop() : undefined;
        expect(evicted.pop()).toBe(loser?.key);
        if (loser) expect(array.find(0, loser.key)).toBe(NO_SLOT);
        expect(model.some((entry) => entry.slot === slot)).toBe(false);
        model.unshift({ key, slot });
      }
      expect(array.count).toBe(model.length);
    }
    for (const { key, slot } of model) expect(array.holds(slot, 0, key)).toBe(true);
  });
});
