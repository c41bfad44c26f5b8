// Writes and reads more keys of each kind than 16 bits can count, and says which were not as they should be. A program of its own: under jest it would take seven times as long.
import { MIB, TestObject, TestPool, bytes } from '../fixture.js';

const KEYS = 66_000;
/** Requests under way at a time. */
const CROWD = 250;
const A = bytes('a');

async function forAll(action: (i: number) => Promise<void>): Promise<void> {
  for (let from = 0; from < KEYS; from += CROWD) await Promise.all(Array.from({ length: CROWD }, (_, i) => action(from + i)));
}

async function wrong(read: (i: number) => Promise<string>, expected: (i: number) => string): Promise<number[]> {
  const found: number[] = [];
  await forAll(async (i) => {
    if ((await read(i)) !== expected(i)) found.push(i);
  });
  return found;
}

/** Single values stay, and of arrays the newest is read. */
async function dkeys(object: TestObject): Promise<object> {
  const dkey = (i: number): Buffer => bytes(`dkey ${i}`);
  await forAll(async (i) => {
    await object.updateSingle(1n, dkey(i), A, `value ${i}`);
    await object.updateArray(1n, dkey(i), bytes('b'), 0, `old ${i}`);
  });
  await forAll((i) => object.updateArray(2n, dkey(i), bytes('b'), 0, 'new'));
  return {
    single: await wrong(
      (i) => object.fetchSingle(2n, dkey(i), A),
      (i) => `value ${i}`,
    ),
    array: await wrong(
      (i) => object.fetchArray(2n, dkey(i), bytes('b'), 0, 5),
      (i) => `new ${String(i)[0]}`,
    ),
  };
}

/** In one dkey, with names that only differ at the end. */
async function akeys(object: TestObject): Promise<object> {
  const akey = (i: number): Buffer => bytes(`a name that is longer than fifteen bytes and ends in ${i}`);
  await forAll((i) => object.updateSingle(1n, A, akey(i), `value ${i}`));
  return {
    single: await wrong(
      (i) => object.fetchSingle(1n, A, akey(i)),
      (i) => `value ${i}`,
    ),
  };
}

const test = await TestPool.create({ scmBytes: 1024 * MIB });
try {
  const container = await test.newContainer();
  console.log(
    JSON.stringify({ dkeys: await dkeys(new TestObject(container)), akeys: await akeys(new TestObject(await test.newContainer())) }),
  );
} finally {
  await test.destroy();
}
