import { uuidGenerate } from '@daos/common';

import { CommittedRows } from '../../src/dtx/committed_rows.js';
import { TestUmem } from '../umem/umem_fixture.js';

const COUNT = 300;
const IN_MEMORY_MAX = 20;

it('keeps outcomes behind the horizon however old they are, with bounded memory, and forgets them when it has passed', async () => {
  const test = await TestUmem.create({});
  const uuid = uuidGenerate();
  const state = { now: 1000, horizon: 0 };
  const host = { nowSeconds: () => state.now, horizonSeconds: () => state.horizon, forgot: () => undefined, inMemoryMax: IN_MEMORY_MAX };
  const commit = (rows: CommittedRows, from: number): void => {
    for (let i = from; i < from + COUNT; i++, state.now += 60) {
      rows.add({ uuid, hlc: BigInt(2 * i) }, BigInt(i));
      rows.writeBack();
    }
  };
  const known = (rows: CommittedRows): number =>
    Array.from({ length: COUNT }, (_, i) => i + 1).filter((i) => rows.epochOf({ uuid, hlc: BigInt(2 * i) }) === BigInt(i)).length;
  try {
    const first = new CommittedRows(test.umem, 1, host);
    commit(first, 1);
    const reopened = new CommittedRows(test.umem, 1, host);
    while (!reopened.index());
    for (const rows of [first, reopened]) {
      expect(known(rows)).toBe(COUNT);
      expect(rows.has({ uuid, hlc: 3n })).toBe(false);
      expect(rows.count).toBeLessThanOrEqual(IN_MEMORY_MAX + 1);
    }
    state.horizon = Infinity;
    commit(reopened, COUNT + 1);
    expect(known(reopened)).toBe(0);
  } finally {
    await test.destroy();
  }
});
