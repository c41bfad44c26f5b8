import { Reclaimable } from '../src/usage/reclaimable.js';
import { MIB, TestObject, TestPool, array, bytes } from './fixture.js';

describe('the estimate of superseded space', () => {
  let test: TestPool;
  let object: TestObject;
  const [d, a] = [bytes('d'), bytes('a')];

  beforeEach(async () => {
    test = await TestPool.create();
    object = new TestObject(await test.newContainer());
  });
  afterEach(() => test.destroy());

  const epochs = () => (['scm', 'nvme'] as const).map((tier) => test.pool.supersededEpoch(object.container.uuid, tier));
  const extent = (epoch: bigint, idx: number) => object.update(epoch, d, [array(a, 1, [idx, MIB])], [Buffer.alloc(MIB)]);

  it('ignores new keys, appends, a few small overwrites and punches of missing keys', async () => {
    for (let i = 0; i < 3; i++) await extent(BigInt(1 + i), i * MIB);
    for (let epoch = 4n; epoch < 20n; epoch++) await object.updateSingle(epoch, d, bytes('mtime'), 'now');
    await object.punch(20n, bytes('missing'));
    await object.punchArray(21n, d, a, 3 * MIB, MIB);
    expect(epochs()).toEqual([0n, 0n]);
  });

  it('follows overwrites in their tier, and punches in both', async () => {
    await extent(1n, 0);
    await extent(2n, MIB / 2);
    expect(epochs()).toEqual([0n, 2n]);
    for (const epoch of [3n, 4n]) await object.updateSingle(epoch, d, bytes('large'), Buffer.alloc(MIB));
    expect(epochs()).toEqual([0n, 4n]);
    await object.punchArray(5n, d, a, 0, MIB);
    expect(epochs()).toEqual([5n, 5n]);
    await object.punch(6n, d);
    expect(epochs()).toEqual([6n, 6n]);
  });

  it('ignores writes into the gaps of a sparse array', async () => {
    for (const [i, at] of [0, 4, 2].entries()) await extent(BigInt(1 + i), at * MIB);
    expect(epochs()).toEqual([0n, 0n]);
  });

  it('counts the copies of partial writes beside parity, which encoding replaces', async () => {
    await object.update(1n, d, [array(a, 1, [1n << 63n, MIB])], [Buffer.alloc(MIB)]);
    await extent(2n, 0);
    expect(epochs()).toEqual([0n, 2n]);
  });

  it('tells old from recent space after any number of overwrites', () => {
    const reclaimable = new Reclaimable();
    for (let epoch = 1n; epoch <= 100_000n; epoch++) reclaimable.overwritten(epoch, MIB, 'nvme');
    expect(reclaimable.bytesAbove(20_000n) / (80_000 * MIB)).toBeCloseTo(1, 1);
    reclaimable.aggregated(50_000n);
    expect(reclaimable.bytesAbove(0n) / (50_000 * MIB)).toBeCloseTo(1, 1);
    reclaimable.aggregated(100_000n);
    expect(reclaimable.bytesAbove(0n)).toBe(0);
  });

  it('adds small overwrites up', async () => {
    await Promise.all(Array.from({ length: 1000 }, (_, i) => object.updateSingle(BigInt(1 + i), d, a, 'x'.repeat(100))));
    expect(epochs().map((epoch) => epoch > 0n)).toEqual([true, false]);
  });

  it('assumes superseded data from before a restart', async () => {
    test.now = 9n;
    await test.reopen();
    expect(epochs()).toEqual([9n, 9n]);
  });
});
