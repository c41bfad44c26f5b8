import { DkeyHead } from '../../src/layout/head.js';
import { KeyCache } from '../../src/layout/key_cache.js';

const headOf = (no: number) => new DkeyHead(1, Buffer.from(`${no}`), no * 8, new Uint8Array(0), no);

it('a stream of new keys evicts each once, and displaces none that was found again, is from the index, or awaits a commit', () => {
  const evicted: number[] = [];
  const cache = new KeyCache<DkeyHead>(10, ({ no }) => evicted.push(no));
  const find = ({ key, hash }: DkeyHead) => cache.find(1, key, hash);
  const [reused, loaded, forgotten] = [headOf(1), headOf(2), headOf(3)];
  const undecided = headOf(0);
  undecided.log.write({ epoch: 1n, minor: 1, isPunch: false, owner: 7 });
  cache.addNew(undecided);
  cache.addNew(reused);
  cache.add(loaded);
  cache.addNew(forgotten);
  expect([find(reused), find(forgotten)]).toEqual([reused, forgotten]);
  cache.forget(forgotten);
  const stream = Array.from({ length: 5000 }, (_, i) => headOf(4 + i));
  for (const head of stream) cache.addNew(head);
  expect([find(reused), find(loaded), find(forgotten), reused.isCached]).toEqual([reused, loaded, undefined, true]);
  expect(find(undecided)).toBe(undecided);
  expect(evicted).toEqual(stream.slice(0, -32).map(({ no }) => no));
  expect(stream.filter(({ isCached }) => isCached)).toEqual(stream.slice(-32));
});
