import { uuidGenerate } from '@daos/common';

import { ShardLists, type ListedShard } from '../../src/ds/target/shard_lists.js';

const container = uuidGenerate();
const shardFor = (targetId: number, lo: number): ListedShard => ({
  container,
  unit: { oid: { hi: 0n, lo: BigInt(lo) }, shard: 0, layoutVersion: 1 },
  shard: 1,
  targetId,
  sources: [],
});
const names = (shards: readonly ListedShard[]): number[] => shards.map(({ unit }) => Number(unit.oid.lo));

describe('lists of shards that other targets have to fill', () => {
  it('tell again what was not acknowledged, and end only when all is told', async () => {
    const lists = new ShardLists(async () => undefined);
    for (const lo of [1, 2, 3]) await lists.add(shardFor(7, lo));
    expect(names(lists.next(7, 0).shards)).toEqual([1, 2, 3]);
    expect(names(lists.next(7, 0).shards)).toEqual([1, 2, 3]);
    expect(lists.next(7, 0).isEnd).toBe(false);
    await lists.add(shardFor(7, 4));
    expect(names(lists.next(7, 3).shards)).toEqual([4]);
    lists.end();
    expect(lists.next(7, 3)).toMatchObject({ isEnd: true });
    expect(lists.next(8, 0)).toEqual({ shards: [], isEnd: true });
  });

  it('are announced once each, before the scan continues', async () => {
    const events: string[] = [];
    const lists = new ShardLists(async (targetId) => {
      await new Promise((resolve) => setImmediate(resolve));
      events.push(`announced to ${targetId}`);
    });
    for (const [lo, targetId] of [7, 8, 7].entries()) {
      await lists.add(shardFor(targetId, lo));
      events.push(`added ${lo}`);
    }
    expect(events).toEqual(['announced to 7', 'added 0', 'announced to 8', 'added 1', 'added 2']);
  });

  it('hold up the scan until they are fetched', async () => {
    const lists = new ShardLists(async () => undefined);
    let added = 0;
    const scan = (async () => {
      for (; added < 10_000; added++) await lists.add(shardFor(7, added));
      lists.end();
    })();
    await new Promise((resolve) => setImmediate(resolve));
    expect(added).toBeLessThan(5000);
    const heard: number[] = [];
    for (let isEnd = false; !isEnd;) {
      const page = lists.next(7, heard.length);
      heard.push(...names(page.shards));
      isEnd = page.isEnd;
      await new Promise((resolve) => setImmediate(resolve));
    }
    await scan;
    expect(heard).toEqual(Array.from({ length: 10_000 }, (_, i) => i));
  });
});
