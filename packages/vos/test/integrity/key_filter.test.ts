import { IndexKey } from '../../src/layout/index_key.js';
import { KeyFilter, KeyHash } from '../../src/umem/integrity/key_filter.js';

const [key, hash] = [new IndexKey(), new KeyHash()];
const hashOf = (n: number): KeyHash => hash.of(1, key.space(1).u32(0).u32(n).bytes, key.length);

function filled(keys: number, bytesMax: number): KeyFilter {
  const filter = new KeyFilter(0, bytesMax);
  for (let n = 0; n < keys; n++) filter.add(hashOf(n));
  return filter;
}

function countFound(filter: KeyFilter, first: number, count: number): number {
  let found = 0;
  for (let n = first; n < first + count; n++) if (filter.mayContain(hashOf(n))) found++;
  return found;
}

describe('the key filter', () => {
  it.each([3000, 30_000])('knows all of %d keys as it grows, and less than 1% of others', (keys) => {
    const filter = filled(keys, 2 ** 30);
    expect(countFound(filter, 0, keys)).toBe(keys);
    expect(countFound(filter, keys, 10_000)).toBeLessThan(100);
  });

  it('has two bytes for each key of a large index, and doubles when it is full', () => {
    const filter = new KeyFilter(3e7, 2 ** 30);
    const { bytes } = filter;
    expect(bytes).toBeGreaterThanOrEqual(6e7);
    filter.count = bytes / 2 - 1;
    filter.add(hashOf(0));
    expect(filter.bytes).toBe(2 * bytes);
  });

  it('stops growing at its limit, and still knows all keys', () => {
    const filter = filled(20_000, 16_384);
    expect([filter.bytes, countFound(filter, 0, 20_000)]).toEqual([16_384, 20_000]);
  });
});
