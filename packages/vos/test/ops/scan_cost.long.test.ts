import { Cond, QueryFlag } from '@daos/common';

import { KeyOrder } from '../../src/umem/key_order.js';
import { UNORDERED_MAX } from '../../src/umem/overlay.js';
import { CHECKPOINT_POLICY } from '../../src/umem/checkpoint/checkpoint_policy.js';
import { HASHED, NEWEST, TestObject, TestPool, UINT64, bytes, number64, unitOid } from '../fixture.js';

const UPDATES = 4000;
const { fileUpTo } = KeyOrder.prototype;
/** Rows that were put in order. */
let ordered = 0;
let test: TestPool;
let object: TestObject;
let numbers: TestObject;

beforeAll(async () => {
  KeyOrder.prototype.fileUpTo = function (end): void {
    ordered += end - this.count;
    fileUpTo.call(this, end);
  };
  test = await TestPool.create();
  // all that is modified stays above the index
  test.pool.setCheckpointPolicy({ ...CHECKPOINT_POLICY, mode: 'disabled' });
  const container = await test.newContainer();
  object = new TestObject(container);
  numbers = new TestObject(container, unitOid(2), UINT64);
  for (let i = 0; i < 20; i++) await object.updateArray(BigInt(i + 1), bytes('arrays'), bytes('a'), i * 3, 'abcd');
});

afterAll(async () => {
  KeyOrder.prototype.fileUpTo = fileUpTo;
  await test.destroy();
});

const OPERATIONS: readonly [string, () => unknown][] = [
  ['an update of an array', () => object.updateArray(50n, bytes('arrays'), bytes('a'), 7, 'new')],
  ['a fetch of an array at an older epoch', () => object.fetchArray(9n, bytes('arrays'), bytes('a'), 0, 60)],
  ['a conditional punch', () => object.punch(60n, bytes('d1'), [bytes('a')], Cond.PUNCH)],
  ['a conditional update', () => object.updateSingle(60n, bytes('d2'), bytes('a'), 'v', Cond.AKEY_UPDATE)],
  [
    'a query of the last key',
    () => numbers.container.queryKey({ oid: numbers.oid, flavours: UINT64, epoch: 60n, flags: QueryFlag.MAX | QueryFlag.DKEY }),
  ],
  ['a listing', () => object.container.listDkeys({ oid: object.oid, flavours: HASHED, epr: NEWEST, limit: 100 })],
];

describe(`after ${UPDATES} updates that are not in the index yet`, () => {
  it.each(OPERATIONS)('%s has few rows to put in order', async (_, run) => {
    const writes = Array.from({ length: UPDATES / 2 }, (_value, i) => [
      object.updateSingle(40n, bytes(`d${i}`), bytes('a'), 'v'),
      numbers.updateSingle(40n, number64((i * 7919) % UPDATES), number64(i), 'v'),
    ]);
    await Promise.all(writes.flat());
    ordered = 0;
    await run();
    expect(ordered).toBeLessThanOrEqual(2 * UNORDERED_MAX);
  });
});
