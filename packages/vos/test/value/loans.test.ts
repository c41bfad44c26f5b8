import { BufferPool, type BufferLease } from '@daos/bio';

import type { VosLoan } from '../../src/index.js';
import { HASHED, TestObject, TestPool, bytes, single, unitOid } from '../fixture.js';

const POOLED_BYTES_MAX = 8 * 1024 * 1024;
const VALUE_BYTES = 256 * 1024;

let test: TestPool;
let object: TestObject;
beforeAll(async () => {
  test = await TestPool.create();
  object = new TestObject(await test.newContainer());
  for (const fill of [1, 2]) await object.updateSingle(1n, bytes('d'), bytes(`a${fill}`), Buffer.alloc(VALUE_BYTES, fill));
});
afterAll(() => test.destroy());

/** Whether the value is read as it was written. */
async function holds(fill: number, loans: VosLoan[]): Promise<boolean> {
  const request = { oid: unitOid(1), flavours: HASHED, epoch: 2n, flags: 0, dkey: bytes('d'), iods: [single(bytes(`a${fill}`), 0)], loans };
  const [found] = await object.container.fetch(request);
  return Buffer.alloc(VALUE_BYTES, fill).equals(found?.pieces[0]?.data ?? Buffer.alloc(0));
}

describe('a fetch of values in the data file', () => {
  it('reads into buffers on loan, which others get when they are given back', async () => {
    const pool = BufferPool.ofThread();
    const loans: VosLoan[] = [];
    expect(await holds(1, loans)).toBe(true);
    expect(loans).toHaveLength(1);
    for (const loan of loans.splice(0)) loan.release();
    const { made } = pool.statistics;
    for (const fill of [2, 1, 2]) {
      expect(await holds(fill, loans)).toBe(true);
      for (const loan of loans.splice(0)) loan.release();
    }
    expect(pool.statistics).toMatchObject({ made, lentBytes: 0 });
  });

  it('waits for nobody when all buffers are lent', async () => {
    const pool = BufferPool.ofThread();
    const taken: BufferLease[] = [];
    for (let lease = pool.tryTake(POOLED_BYTES_MAX); lease; lease = pool.tryTake(POOLED_BYTES_MAX)) taken.push(lease);
    const loans: VosLoan[] = [];
    try {
      expect(await holds(2, loans)).toBe(true);
      expect(loans).toHaveLength(0);
    } finally {
      for (const lease of taken) lease.release();
    }
  });
});
