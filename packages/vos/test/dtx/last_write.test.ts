import { EPOCH_MAX } from '@daos/common';

import { activeDecode } from '../../src/dtx/active_blob.js';
import { EMPTY } from '../../src/layout/bytes.js';
import { ObjectHead } from '../../src/layout/head.js';
import { HASHED, TestPool, bytes, unitOid } from '../fixture.js';
import { TxObject, begin, idOf } from './dtx_fixture.js';

let test: TestPool;

beforeAll(async () => {
  test = await TestPool.create();
});
afterAll(() => test.destroy());

it.each([
  { committed: [], crashes: false, last: 5n },
  { committed: [], crashes: true, last: 5n },
  { committed: [10n], crashes: false, last: 10n },
  { committed: [10n], crashes: true, last: 10n },
  { committed: [20n], crashes: true, last: 20n },
])('the last write of an object is $last once only $committed commit (after a crash: $crashes)', async ({ committed, crashes, last }) => {
  let container = await test.newContainer();
  const objects = [1, 2].map((n) => new TxObject(container, unitOid(n)));
  const lastWrites = () => objects.map(({ oid }) => container.queryKey({ oid, flavours: HASHED, epoch: EPOCH_MAX, flags: 0 }).maxWrite);
  const restart = async () => {
    await test.pool.flush();
    await test.crash();
    container = test.pool.containerOpen(container.uuid);
  };
  for (const object of objects) await object.put(5n, 'old');
  const handles = [20n, 10n].map((epoch) => begin(epoch, { modificationCount: 2 }));
  for (const handle of handles)
    for (const object of objects) await object.put(handle.epoch, 'new', handle, { d: bytes(`${handle.epoch}`) });
  if (crashes) await restart();
  expect(lastWrites()).toEqual([20n, 20n]);
  for (const handle of handles) {
    if (committed.some((epoch) => epoch === handle.epoch)) await container.dtxCommit([idOf(handle)]);
    else await container.dtxAbort(idOf(handle), handle.epoch);
  }
  expect(lastWrites()).toEqual([last, last]);
  await restart();
  expect(lastWrites()).toEqual([last, last]);
});

it('reads the rows of 0.7.0', () => {
  const head = Buffer.from(`000000000007 0000000000000014 00000000 ${'00'.repeat(24)} 0000000000000005`.replaceAll(' ', ''), 'hex');
  const decode = (row: Uint8Array) => ObjectHead.decode(0, EMPTY, 0, EMPTY, row, undefined as never);
  expect(decode(head)).toMatchObject({ maxWrite: 20n, maxCommitted: 5n });
  expect(decode(head.subarray(0, -8))).toMatchObject({ maxWrite: 20n, maxCommitted: 20n });
  const open = `14130a2b 01 00 ${'00'.repeat(66)} 00000002 ${'00'.repeat(20)} 00000001 00 0002 abcd ${'00'.repeat(10)}`;
  const { records, objects } = activeDecode(Buffer.from(open.replaceAll(' ', ''), 'hex'));
  expect([records, objects.map(({ indexKey }) => [...indexKey])]).toEqual([[], [[0xab, 0xcd]]]);
});
