import { createHash } from 'node:crypto';

import { ReqType, XstreamScheduler } from '@daos/engine';

import { BusyShard, KIB, MIB } from './busy_shard.js';

describe('a large extent', () => {
  let shard: BusyShard;

  beforeEach(async () => {
    const sched = new XstreamScheduler({ target: -1 });
    shard = await new BusyShard(() => ({ reclaim: () => 'time', turns: sched.request({ type: ReqType.ANONYM }) })).create();
    await shard.write(0, 0, MIB);
  });
  afterEach(() => shard.destroy());

  const overwrite = (count: number, bytes: number, stride: number, chunk = 0): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, (_, i) => shard.write(chunk, (i + 1) * stride, bytes)));

  async function digest(): Promise<string> {
    const hash = createHash('sha1');
    for (const epoch of [...shard.snapshots, shard.now()]) {
      for (const chunk of [0, 1]) for (const piece of await shard.read(chunk, epoch)) hash.update(piece);
    }
    return hash.digest('hex');
  }

  async function aggregate(afterMs = 60_000): Promise<void> {
    const before = await digest();
    shard.nowMs += afterMs;
    await shard.aggregator.round();
    expect(await digest()).toBe(before);
  }

  it('is rewritten only once an eighth of it is covered', async () => {
    await overwrite(31, 4 * KIB, 16 * KIB);
    await aggregate();
    expect(shard.rewrittenBytes).toBe(0);
    await shard.write(0, 0, 4 * KIB);
    await aggregate();
    expect([shard.rewrittenBytes, shard.container.usage.retainedBytes]).toEqual([MIB, 0]);
  });

  it('is rewritten once tiny overwrites have fragmented it', async () => {
    await overwrite(64, 1, KIB);
    await aggregate();
    expect((await shard.read(0)).length).toBe(1);
  });

  it('is not rewritten for appends, which are merged with each other', async () => {
    for (let i = 0; i < 16; i++) await shard.write(0, MIB + i * 4 * KIB, 4 * KIB);
    await aggregate();
    expect([shard.rewrittenBytes, shard.vos.containersToCompact()]).toEqual([64 * KIB, []]);
  });

  it('is judged as a whole when it spans several merge windows', async () => {
    await shard.write(1, 0, 6 * MIB);
    await overwrite(150, 4 * KIB, 8 * KIB, 1);
    await aggregate();
    expect(shard.rewrittenBytes).toBe(0);
    await shard.write(1, 5 * MIB, 256 * KIB);
    await aggregate();
    expect(shard.container.usage.retainedBytes).toBeLessThan(4 * KIB);
  });

  it.each(['a full tier', 'total_quota'])('returns its covered space to a writer at %s, after a snapshot and a restart', async (limit) => {
    await overwrite(3, 4 * KIB, 16 * KIB);
    shard.snapshots.push(shard.now());
    await shard.write(1, 0, MIB);
    await overwrite(3, 4 * KIB, 16 * KIB, 1);
    await aggregate();
    await shard.restart();
    await aggregate();
    expect(shard.container.usage.retainedBytes).toBeGreaterThan(24 * KIB);
    await shard.vos.settled();
    expect(limit === 'total_quota' ? shard.aggregator.reclaimOf(shard.uuid) : shard.aggregator.reclaimFor('nvme')).toBe(true);
    await aggregate(0);
    expect([shard.container.usage.retainedBytes, shard.aggregator.reclaimOf(shard.uuid)]).toEqual([0, false]);
  });

  it.each([
    ['chunk', 0],
    ['file', undefined],
  ])('leaves nothing behind when its %s is deleted', async (_, chunk) => {
    await overwrite(3, 4 * KIB, 16 * KIB);
    await aggregate();
    expect(shard.vos.containersToCompact()).toEqual([shard.uuid]);
    await shard.punch(chunk);
    await aggregate();
    expect(shard.vos.containersToCompact()).toEqual([]);
  });
});
