import { IntChains, IntMap, intKeyOf, seededRandom } from '../src/index.js';
import { forSeeds, seedsOf } from '../src/testing/index.js';

interface Thing {
  readonly name: number;
  next: Thing | undefined;
}

const names = (things: Iterable<Thing>): number[] => [...things].map(({ name }) => name).sort((a, b) => a - b);

describe('a map from integers', () => {
  it('holds what a Map holds, while it grows and shrinks', () =>
    forSeeds(seedsOf('int_map', 10), (seed) => {
      const random = seededRandom(seed);
      const keys = Array.from({ length: 5 + random.below(400) }, (_, i) => (i % 2 === 0 ? i : random.below(2 ** 32)));
      const map = new IntMap<Thing>();
      const model = new Map<number, Thing>();
      for (let name = 0; name < 6000; name++) {
        const key = keys[random.below(keys.length)] as number;
        const isFilling = name % 3000 < 1000;
        if (random.below(50) < (isFilling ? 40 : 1)) {
          const thing = { name, next: undefined };
          map.set(key, thing);
          model.set(key, thing);
        } else {
          map.delete(key);
          model.delete(key);
        }
        if (name % 100 !== 0) continue;
        expect([map.size, names(map.values())]).toEqual([model.size, names(model.values())]);
        expect(keys.filter((one) => map.get(one) !== model.get(one))).toEqual([]);
      }
    }));

  it('chains values of one key, and takes out any of them', () => {
    const chains = new IntChains<Thing>();
    const [a, b, c, d] = [0, 1, 2, 3].map((name): Thing => ({ name, next: undefined })) as [Thing, Thing, Thing, Thing];
    for (const thing of [a, b, c]) chains.add(7, thing);
    chains.add(8, d);
    expect([chains.remove(7, b), chains.remove(7, b), chains.remove(7, d), chains.remove(9, a)]).toEqual([true, false, false, false]);
    expect([chains.first(7), c.next, names(chains.values())]).toEqual([c, a, [0, 2, 3]]);
    expect([chains.remove(7, c), chains.remove(7, a), chains.remove(8, d), chains.isEmpty]).toEqual([true, true, true, true]);
  });

  it('has keys that tell clock values apart, whichever of their halves differs', () => {
    const start = 0x29e9fc3e6b1c0000n;
    for (const step of [1n, 1n << 18n, 1n << 32n]) {
      expect(new Set(Array.from({ length: 1000 }, (_, i) => intKeyOf(start + BigInt(i) * step))).size).toBe(1000);
    }
  });
});
