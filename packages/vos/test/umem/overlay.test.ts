import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { IndexKey } from '../../src/layout/index_key.js';
import { mergeEntries } from '../../src/umem/merge.js';
import { NONE, Overlay, UNORDERED_MAX } from '../../src/umem/overlay.js';

function key(text: string): IndexKey {
  return new IndexKey().assign(Buffer.from(text));
}

describe('the overlay', () => {
  it('takes memory in proportion to the size of a value that grows with each put', () => {
    const overlay = new Overlay();
    const value = Buffer.alloc(32_000, 'v');
    for (let length = 16; length <= value.length; length += 16) overlay.put(key('hot'), value, 0, length);
    expect(value.equals(overlay.valueOf(overlay.find(key('hot'))) ?? Buffer.alloc(0))).toBe(true);
    expect(overlay['arena']['chunks'].reduce((sum, { length }) => sum + length, 0)).toBeLessThan(20 * value.length);
  });

  it.each(seedsOf('umem/overlay', 1))('answers as a sorted map does, for any order of puts, removals and scans: DAOS_SEED=%d', (seed) => {
    const random = seededRandom(seed);
    const overlay = new Overlay();
    const model = new Map<string, string | undefined>();
    const name = (): string => Buffer.from(Array.from({ length: 1 + random.below(3) }, () => 97 + random.below(8))).toString();
    for (let i = 0; i < 20_000; i++) {
      const text = name();
      const value = random.below(4) === 0 ? undefined : `${i}`;
      overlay.put(key(text), value === undefined ? undefined : Buffer.from(value));
      model.set(text, value);
      if (i % 97 > 0) continue;
      const [from, to] = [name(), name()].sort() as [string, string];
      const reverse = random.below(2) === 0;
      const want = [...model].filter(([k]) => k >= from && k < to).sort(([a], [b]) => (a < b ? -1 : 1));
      if (reverse) want.reverse();
      const got = [...overlay.range(key(from), key(to), reverse)].map((e) => [
        Buffer.from(e.key).toString(),
        e.value && Buffer.from(e.value).toString(),
      ]);
      expect(got).toEqual(want.map(([k, v]) => [k, v]));
      expect(overlay.isEmptyBetween(key(from), key(to))).toBe(want.length === 0);
      const last = overlay.findLast(key(from), key(to));
      expect(last && Buffer.from(last.key).toString()).toBe(want.at(reverse ? 0 : -1)?.[0]);
    }
    expect(overlay.count).toBe(model.size);
    for (const [text, value] of model) {
      const found = overlay.valueOf(overlay.find(key(text)));
      expect(found && Buffer.from(found).toString()).toBe(value);
    }
    expect(overlay.find(key('zzzz'))).toBe(NONE);
  });

  it('compares few keys for a scan, however much was put since the last one', () => {
    const random = seededRandom(4);
    let compared = 0;
    const overlay = new Overlay();
    const arena = overlay['arena'];
    const countBelow = arena.countBelow.bind(arena);
    arena.countBelow = (sorted, ...rest) => {
      const counted = new Proxy(sorted, {
        get(entries, name) {
          if (name !== 'length') compared++;
          return Reflect.get(entries, name) as unknown;
        },
      });
      return countBelow(counted, ...rest);
    };
    const names = new Set<string>();
    for (let count = 10; count <= 10_000; count *= 10) {
      while (names.size < count) {
        const text = random.bytes(1 + random.below(20)).toString('hex');
        names.add(text);
        overlay.put(key(text), Buffer.from(text));
      }
      compared = 0;
      expect(overlay.isEmptyBetween(key('00'), key('ff'))).toBe(false);
      expect(compared).toBeGreaterThan(0);
      expect(compared).toBeLessThan((UNORDERED_MAX + 2) * Math.log2(4 * count));
    }
    const got = [...overlay.range(key(''), key('z'), false)].map(({ value }) => String(value && Buffer.from(value)));
    expect(got).toEqual([...names].sort());
  });

  it('hides what lies below it in a merge', () => {
    const entry = (text: string, value?: string) => ({
      key: Buffer.from(text),
      value: value === undefined ? undefined : Buffer.from(value),
    });
    const above = [entry('b', 'new'), entry('c'), entry('e', 'only here')];
    const below = [entry('a', 'old'), entry('b', 'old'), entry('c', 'old'), entry('d', 'old')];
    const texts = (entries: Iterable<{ key: Uint8Array; value: Uint8Array }>): string[] =>
      [...entries].map((e) => `${String(e.key)}=${String(e.value)}`);
    expect(texts(mergeEntries([above, below], false, Infinity))).toEqual(['a=old', 'b=new', 'd=old', 'e=only here']);
    expect(texts(mergeEntries([above.toReversed(), below.toReversed()], true, 2))).toEqual(['e=only here', 'd=old']);
  });
});
