import { CHECKPOINT_POLICY } from '../../src/umem/checkpoint/checkpoint_policy.js';
import { HASHED, MIB, TestObject, TestPool, bytes, unitOid } from '../fixture.js';
import { overlaySteps } from '../umem/overlay_steps.js';

let unwatch: () => void;
let test: TestPool;

beforeEach(async () => {
  unwatch = overlaySteps.watch();
  test = await TestPool.create({ scmBytes: 256 * MIB });
  // what is removed stays in the overlay
  test.pool.setCheckpointPolicy({ ...CHECKPOINT_POLICY, mode: 'disabled' });
});

afterEach(async () => {
  unwatch();
  await test.destroy();
});

/** Steps of the collector for a container with so many dkeys. */
async function stepsToDestroy(dkeys: number): Promise<number> {
  const container = await test.newContainer();
  const object = new TestObject(container);
  const writes: Promise<void>[] = [];
  for (let d = 0; d < dkeys; d++) writes.push(object.updateSingle(1n, bytes(`d${d}`), bytes('a'), 'value'));
  await Promise.all(writes);
  container.close();
  test.pool.gcReset();
  overlaySteps.count = 0;
  await test.pool.containerDestroy(container.uuid);
  await test.pool.settled();
  expect(test.pool.gcStatistics()).toEqual({ conts: 1, objs: 1, dkeys, akeys: dkeys, singvs: dkeys, recxs: 0 });
  return overlaySteps.count;
}

/** Steps for an akey with so many values, of which each is two rows or one. */
async function stepsToDelete(kind: 'single' | 'array', values: number): Promise<number> {
  const container = await test.newContainer();
  const object = new TestObject(container);
  const writes: Promise<void>[] = [];
  for (let i = 0; i < values; i++) {
    const epoch = BigInt(i + 1);
    writes.push(
      kind === 'single'
        ? object.updateSingle(epoch, bytes('d'), bytes('a'), 'v')
        : object.updateArray(epoch, bytes('d'), bytes('a'), 7, 'xy'),
    );
  }
  await Promise.all(writes);
  test.pool.gcReset();
  overlaySteps.count = 0;
  await container.keyDelete({ oid: object.oid, flavours: HASHED, dkey: bytes('d'), akey: bytes('a') });
  await test.pool.settled();
  const { singvs, recxs } = test.pool.gcStatistics();
  expect(singvs + recxs).toBe(values);
  container.close();
  return overlaySteps.count;
}

describe('garbage collection without checkpoints steps over each row a few times, however many there are', () => {
  it('in a container with many keys', async () => {
    expect(await stepsToDestroy(500)).toBeLessThan(500 * 8);
    expect(await stepsToDestroy(5000)).toBeLessThan(5000 * 8);
  });

  it.each(['single', 'array'] as const)('in an akey with many versions: %s', async (kind) => {
    expect(await stepsToDelete(kind, 500)).toBeLessThan(500 * 8);
    expect(await stepsToDelete(kind, 5000)).toBeLessThan(5000 * 8);
  });

  it('when each object is deleted after the last one is gone, in the reverse order of their making', async () => {
    const OBJECTS = 400;
    const container = await test.newContainer();
    await Promise.all(
      Array.from({ length: OBJECTS }, (_, o) => new TestObject(container, unitOid(o)).updateSingle(1n, bytes('d'), bytes('a'), 'v')),
    );
    overlaySteps.count = 0;
    for (let o = OBJECTS - 1; o >= 0; o--) {
      await container.objectDelete(unitOid(o));
      await test.pool.settled();
    }
    expect(test.pool.gcStatistics()).toMatchObject({ objs: OBJECTS, dkeys: OBJECTS, akeys: OBJECTS, singvs: OBJECTS });
    expect(overlaySteps.count).toBeLessThan(OBJECTS * 16);
    container.close();
  });
});
