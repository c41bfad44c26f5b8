import { isDaosError } from '@daos/common';

import { VosIterAction, VosIterType, vosIterate, type VosContainer } from '../../src/index.js';
import { ContainerHandle } from '../../src/container.js';
import { HASHED, MIB, NEWEST, TestObject, TestPool, array, bytes, unitOid } from '../fixture.js';

const KIB = 1024;
const D = bytes('d');
const A = bytes('a');
/** Records that are written at a time. */
const BATCH = 64;
/** Of what an array had room for at first, as much has to fit in again. */
const AGAIN_PERCENT_MIN = 90;

let test: TestPool;
let container: VosContainer;
let object: TestObject;

beforeEach(async () => {
  test = await TestPool.create({ scmBytes: 8 * MIB, nvmeBytes: 64 * MIB });
  container = await test.newContainer();
  object = new TestObject(container);
});
afterEach(() => test.destroy());

/** Appends records, each an extent of its own, until one is refused for lack of space; the number of those written. */
async function fill(recordSize: number, from: number): Promise<number> {
  const value = Buffer.alloc(recordSize, 'x');
  for (let written = 0; ;) {
    const epochs = Array.from({ length: recordSize < MIB ? BATCH : 1 }, (_, i) => from + written + i + 1);
    const writes = await Promise.allSettled(epochs.map((n) => object.update(BigInt(n), D, [array(A, recordSize, [n, 1])], [value])));
    written += writes.filter(({ status }) => status === 'fulfilled').length;
    const refused = writes.filter((write) => write.status === 'rejected');
    for (const { reason } of refused) if (!isDaosError(reason, 'NOSPACE')) throw reason;
    if (refused.length > 0) return written;
  }
}

/** Deletes records one by one, from the first on. */
async function remove(count: number): Promise<void> {
  let left = count;
  const where = { container, oid: unitOid(1), flavours: HASHED, epr: NEWEST, dkey: D, akey: A };
  await vosIterate(
    where,
    VosIterType.RECX,
    false,
    {},
    {
      pre: (_entry, stand) => {
        if (left-- === 0) return VosIterAction.EXIT;
        stand.delete();
        return VosIterAction.DELETE;
      },
    },
  );
  await spaceIsBack();
}

/** Waits until garbage is collected, and until blocks that were given back may be written again. */
async function spaceIsBack(): Promise<void> {
  await test.pool.settled();
  if (!(container instanceof ContainerHandle)) throw new Error('a container of this store');
  await container.open().store.umem.sealed();
}

function usedFileBytes(): number {
  const { totalBytes, freeBytes } = test.pool.query().nvme;
  return totalBytes - freeBytes;
}

describe.each([
  ['1 KiB', KIB],
  ['64 KiB', 64 * KIB],
  ['1 MiB', MIB],
  ['8 MiB', 8 * MIB],
  ['nearly half of the data file', 28 * MIB],
])('an array of records of %s', (_, recordSize) => {
  // small ones stay in the index, also when it runs short
  beforeEach(() => test.pool.ctl({ op: 'setDataThreshold', bytes: recordSize < 4 * KIB ? 0 : 4 * KIB }));

  it('takes them until there is no space, has it back when they are deleted, and takes as many again', async () => {
    const first = await fill(recordSize, 0);
    expect(first).toBeGreaterThan(0);
    const used = usedFileBytes();
    expect(used).toBe(recordSize < 4 * KIB ? 0 : first * recordSize);
    await remove(first - 1);
    expect(usedFileBytes()).toBe(used / first);
    const other = object.update(BigInt(first + 9), D, [array(A, recordSize + 1, [0, 1])], [Buffer.alloc(recordSize + 1)]);
    await expect(other).rejects.toMatchObject({ der: 'INVAL', message: expect.stringContaining(String(recordSize)) as string });
    const again = await fill(recordSize, 2 * first);
    expect(again).toBeGreaterThanOrEqual(Math.floor(((first - 1) * AGAIN_PERCENT_MIN) / 100));
    expect(usedFileBytes()).toBe(recordSize < 4 * KIB ? 0 : (again + 1) * recordSize);
  });

  it('is drained when its object is deleted, down to the last byte of the data file', async () => {
    const count = await fill(recordSize, 0);
    await container.objectDelete(unitOid(1));
    await spaceIsBack();
    expect(usedFileBytes()).toBe(0);
    expect(test.pool.gcStatistics()).toMatchObject({ objs: 1, dkeys: 1, akeys: 1, recxs: count });
    const again = await fill(recordSize, 0);
    expect(again).toBeGreaterThanOrEqual(Math.floor((count * AGAIN_PERCENT_MIN) / 100));
  });
});

describe('an array whose records were all deleted', () => {
  it('takes records of another size', async () => {
    for (const size of [1, 100, 5000]) {
      await object.update(BigInt(size), D, [array(A, size, [7, 1])], [Buffer.alloc(size, 'y')]);
      await expect(object.update(BigInt(size), D, [array(A, size + 1, [8, 1])], [Buffer.alloc(size + 1)])).rejects.toMatchObject({
        der: 'INVAL',
      });
      await remove(1);
    }
  });
});
