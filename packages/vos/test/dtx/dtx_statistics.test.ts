import type { DtxId } from '../../src/index.js';
import { TestPool } from '../fixture.js';
import { TxObject, begin, idOf } from './dtx_fixture.js';

let test: TestPool;
beforeAll(async () => {
  test = await TestPool.create();
});
afterAll(() => test.destroy());

it('counts the transactions of all open containers by their state', async () => {
  expect(test.pool.dtxStatistics()).toEqual({ active: 0, committable: 0, committed: 0, oldestHlc: undefined });
  const [one, other] = [new TxObject(await test.newContainer()), new TxObject(await test.newContainer())];
  const handles = [begin(10n), begin(11n), begin(12n)];
  for (const [i, handle] of handles.entries()) await (i === 1 ? other : one).put(handle.epoch, 'value', handle);
  const [first, second] = handles.map(idOf) as [DtxId, DtxId];
  await one.container.dtxCommit([first]);
  other.container.dtxMarkCommittable(second);
  expect(test.pool.dtxStatistics()).toEqual({ active: 2, committable: 1, committed: 1, oldestHlc: second.hlc });
});
