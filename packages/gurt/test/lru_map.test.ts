import { LruMap, seededRandom } from '../src/index.js';
import { seedsOf } from '../src/testing/index.js';

it.each(seedsOf('lru_map', 2))('an LRU map agrees with a list in the order of use (seed %d)', (seed) => {
  const random = seededRandom(seed);
  for (const limit of [1, 2, 5]) {
    const [evicted, expected]: [number[], number[]] = [[], []];
    const map = new LruMap<number, undefined>(limit, (key) => evicted.push(key));
    let order: number[] = [];
    for (let step = 0; step < 300; step++) {
      const [key, action] = [random.below(8), random.below(10)];
      const moved = [...order.filter((other) => other !== key), key];
      if (action < 6) {
        map.set(key, undefined);
        expected.push(...moved.slice(0, -limit));
        order = moved.slice(-limit);
      } else if (action < 9) {
        map.get(key);
        if (order.includes(key)) order = moved;
      } else {
        for (const other of map.keys()) if (other <= key) map.delete(other);
        order = order.filter((other) => other > key);
      }
      expect([[...map.keys()], map.size, evicted.splice(0)]).toEqual([order, order.length, expected.splice(0)]);
    }
  }
});
