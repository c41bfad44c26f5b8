import { QueryFlag } from '@daos/common';

import { PASSED_MIN, PASSED_PER_WRITE } from '../../src/aggregate/history_cost.js';
import type { VosContainer } from '../../src/index.js';
import { TestPool, bytes, single, unitOid } from '../fixture.js';

const KEYS = 500;
const AT = { oid: unitOid(1), flavours: { dkey: 'uint64', akey: 'hashed' }, flags: 0 } as const;
const keyOf = (number: number) => new Uint8Array(BigUint64Array.of(BigInt(number)).buffer);

describe('history slows a container', () => {
  let test: TestPool;
  let container: VosContainer;
  let epoch: bigint;
  beforeEach(async () => {
    test = await TestPool.create();
    container = await test.newContainer();
    epoch = 0n;
  });
  afterEach(() => test.destroy());

  const isSlowed = () => test.pool.containersChanged().some((change) => change.isSlowed);
  const make = (key: number) =>
    container.update({ ...AT, dkey: keyOf(key), epoch: ++epoch, iods: [single(bytes('a'), 1)], values: [bytes('x')] });
  const punch = (key: number) => container.punch({ ...AT, dkey: keyOf(key), epoch: ++epoch });
  const forKeys = (count: number, change: (key: number) => unknown) => Promise.all(Array.from({ length: count }, (_, key) => change(key)));
  const looks = {
    listings: () => container.listDkeys({ ...AT, epr: { lo: 0n, hi: epoch }, limit: KEYS + 1 }),
    queries: () => container.queryKey({ ...AT, epoch, flags: QueryFlag.DKEY | QueryFlag.MAX, mayFindNothing: true }),
  };
  /** Each punched key has two entries. */
  const LOOKS = Math.ceil((PASSED_MIN + PASSED_PER_WRITE * 2 * KEYS) / (2 * KEYS));

  it.each(['listings', 'queries'] as const)('when %s have passed over punched keys often enough, until it is aggregated', async (kind) => {
    await forKeys(KEYS, make);
    await forKeys(KEYS, punch);
    await forKeys(LOOKS - 2, looks[kind]);
    expect(isSlowed()).toBe(false);
    await forKeys(4, looks[kind]);
    expect(isSlowed()).toBe(true);
    await container.aggregate({ lo: 0n, hi: epoch });
    await make(0);
    expect(isSlowed()).toBe(false);
  });

  it('when one key is made and punched again and again', async () => {
    await forKeys(KEYS, () => Promise.all([make(0), punch(0)]));
    expect(isSlowed()).toBe(true);
  });

  it('not when keys that exist are overwritten and listed, however often', async () => {
    for (let round = 0; round < 3; round++) await forKeys(KEYS, make);
    await forKeys(4 * LOOKS, looks.listings);
    expect(isSlowed()).toBe(false);
  });
});
