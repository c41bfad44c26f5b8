import { seededRandom } from '@daos/gurt';
import { itLong } from '@daos/gurt/testing';

import { VosFlag, type VosContainer } from '../../src/index.js';
import { MIB, NEWEST, TestObject, TestPool, array, bytes, unitOid } from '../fixture.js';

const AKEY = bytes('a');
const SIZES = { scmBytes: 2 * MIB, nvmeBytes: 8 * MIB };

let test: TestPool;
let container: VosContainer;

beforeEach(async () => {
  test = await TestPool.create(SIZES);
  container = await test.newContainer();
});
afterEach(() => test.destroy());

const usedOf = (tier: 'scm' | 'nvme') => test.pool.query()[tier].totalBytes - test.pool.query()[tier].freeBytes;

/** Stores one value per object until the shard refuses. */
async function fill(valueBytes: number, first = 1): Promise<{ count: number; refusal: string }> {
  for (let count = 0; ; count += 16) {
    const put = (i: number) =>
      new TestObject(container, unitOid(first + count + i)).updateSingle(1n, AKEY, AKEY, Buffer.alloc(valueBytes, 'v'));
    const results = await Promise.allSettled(Array.from({ length: 16 }, (_, i) => put(i)));
    const refused = results.findIndex(({ status }) => status === 'rejected');
    if (refused >= 0) return { count: count + refused, refusal: String((results[refused] as PromiseRejectedResult).reason) };
  }
}

describe('with tier_split:shared', () => {
  itLong('small values fill the whole shard, which reports its size unchanged, also after a restart', async () => {
    await test.pool.shareTiers(true);
    await test.reopen();
    container = test.pool.containerOpen(container.uuid);
    const { refusal } = await fill(1000);
    expect(refusal).toMatch(/DER_NOSPACE.*metadata tier \(SCM\) is full.*dmg pool resize/);
    const { scm, nvme, sharedRoom } = test.pool.query();
    expect(scm.totalBytes + nvme.totalBytes).toBe(10 * MIB);
    expect([usedOf('scm') > 9 * MIB, usedOf('nvme'), sharedRoom!.nvme < MIB / 8]).toEqual([true, 0, true]);
    await expect(new TestObject(container).updateSingle(2n, AKEY, AKEY, Buffer.alloc(MIB))).rejects.toMatchObject({ der: 'NOSPACE' });

    await test.pool.shareTiers(false);
    await new TestObject(container).punch(3n);
    container.close();
    await test.pool.containerDestroy(container.uuid);
    await test.pool.settled();
    await test.reopen();
    expect(test.pool.query()).toMatchObject({ scm: { totalBytes: SIZES.scmBytes }, nvme: { totalBytes: SIZES.nvmeBytes } });
  });

  itLong('a rebuild overdraws a full index by more than its own size, and deleting stays possible', async () => {
    await test.pool.shareTiers(true);
    await fill(1000);
    while (await test.pool.overdraw('scm'));
    const object = new TestObject(container, unitOid(1_000_000));
    for (let i = 0; i < 1000; i++) await object.updateSingle(1n, bytes(`${i}`), AKEY, Buffer.alloc(3500), VosFlag.REBUILD);
    expect(usedOf('scm')).toBeGreaterThanOrEqual(10 * MIB);
    await new TestObject(container).punch(3n);
  });
});

describe('with a fixed split', () => {
  it('small values go to the data file when the index runs short, unless data_thresh forbids that', async () => {
    test.pool.ctl({ op: 'setDataThreshold', bytes: 0 });
    const { count } = await fill(3000);
    expect(usedOf('nvme')).toBe(0);
    await test.destroy();
    test = await TestPool.create(SIZES);
    container = await test.newContainer();
    const spilled = await fill(3000);
    expect(spilled.count).toBeGreaterThan(1.5 * count);
    expect(await new TestObject(container, unitOid(spilled.count)).fetchSingle(2n, AKEY, AKEY)).toBe('v'.repeat(3000));
  });
});

it('a value is split over fragmented free space, and gives all of it back', async () => {
  const { count } = await fill(300 * 1024);
  for (let i = 1; i <= count; i += 2) await container.discard(NEWEST, unitOid(i));
  await test.pool.settled();
  await test.reopen();
  container = test.pool.containerOpen(container.uuid);
  const before = usedOf('nvme');
  const value = seededRandom(1)
    .bytes(MIB + 5)
    .map((byte) => 48 + (byte % 64));
  const object = new TestObject(container, unitOid(1000));
  await object.updateSingle(2n, AKEY, AKEY, value);
  await object.update(2n, AKEY, [array(bytes('b'), 1, [0, value.length])], [value]);
  await test.crash();
  object.container = container = test.pool.containerOpen(container.uuid);
  const text = Buffer.from(value).toString();
  expect((await object.fetchSingle(3n, AKEY, AKEY)) === text).toBe(true);
  expect((await object.fetchArray(3n, AKEY, bytes('b'), 100_000, 800_000)) === text.slice(100_000, 900_000)).toBe(true);
  await container.discard(NEWEST, object.oid);
  await test.pool.settled();
  await test.reopen();
  expect(usedOf('nvme')).toBe(before);
});
