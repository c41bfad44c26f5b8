import { EPOCH_MAX, QueryFlag, isDaosError } from '@daos/common';

import type { EcStripe, VosContainer } from '../../src/index.js';
import { TestObject, TestPool, UINT64, number64, unitOid } from '../fixture.js';

const { MAX, MIN, DKEY, RECX } = QueryFlag;
const PARITY = 1n << 63n;
const CELL = 2;
const STRIPE = 8;
const STRIPES_PER_DKEY = 4;
const DKEY_RECORDS = STRIPE * STRIPES_PER_DKEY;
const SHAPE: EcStripe = { cellSize: BigInt(CELL), stripeSize: BigInt(STRIPE) };
const AKEY = number64(0);

/** An erasure-coded array as a shard of parity has it. Places are counted in records of the array, or in its stripes. */
class ParityShard {
  private epoch = 0n;
  private readonly object: TestObject;

  constructor(
    private readonly container: VosContainer,
    no: number,
  ) {
    this.object = new TestObject(container, unitOid(no), UINT64);
  }

  async writeParity(stripe: number, count = 1): Promise<void> {
    for (let n = stripe; n < stripe + count; n++) {
      await this.object.updateArray(++this.epoch, dkeyOf(n * STRIPE), AKEY, cellOf(n), 'pp');
    }
  }

  async punchParity(stripe: number): Promise<void> {
    await this.object.punchArray(++this.epoch, dkeyOf(stripe * STRIPE), AKEY, cellOf(stripe), CELL);
  }

  async writeData(at: number, count: number): Promise<void> {
    await this.object.updateArray(++this.epoch, dkeyOf(at), AKEY, at % DKEY_RECORDS, 'd'.repeat(count));
  }

  async punchData(at: number, count: number): Promise<void> {
    await this.object.punchArray(++this.epoch, dkeyOf(at), AKEY, at % DKEY_RECORDS, count);
  }

  async punchStripes(stripe: number, count: number): Promise<void> {
    for (let n = stripe; n < stripe + count; n++) await this.punchData(n * STRIPE, STRIPE);
  }

  /** Records up to the last one; undefined: there is none. */
  size(epoch = EPOCH_MAX): number | undefined {
    const found = this.query(MAX, epoch);
    return found && found.at + found.count;
  }

  first(): number | undefined {
    return this.query(MIN, EPOCH_MAX)?.at;
  }

  private query(end: number, epoch: bigint): { at: number; count: number } | undefined {
    const { oid } = this.object;
    try {
      const request = { oid, flavours: UINT64, epoch, flags: end | DKEY | RECX, akey: AKEY, stripe: SHAPE };
      const { dkey, recx } = this.container.queryKey(request);
      if (!dkey || !recx) throw new Error('both were asked for');
      return { at: Number(Buffer.from(dkey).readBigUInt64LE()) * DKEY_RECORDS + Number(recx.idx), count: Number(recx.nr) };
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return undefined;
      throw error;
    }
  }
}

function dkeyOf(at: number): Buffer {
  return number64(Math.floor(at / DKEY_RECORDS));
}

function cellOf(stripe: number): bigint {
  return PARITY + BigInt((stripe % STRIPES_PER_DKEY) * CELL);
}

let test: TestPool;
let container: VosContainer;
let objects = 0;
let array: ParityShard;

beforeAll(async () => {
  test = await TestPool.create();
  container = await test.newContainer();
});
beforeEach(() => {
  array = new ParityShard(container, ++objects);
});
afterAll(() => test.destroy());

describe('the size of an erasure-coded array', () => {
  it('is none with a hole alone, in data or in parity', async () => {
    await array.punchData(5, 3);
    expect(array.size()).toBeUndefined();
    await array.punchParity(0);
    expect(array.size()).toBeUndefined();
    expect(array.first()).toBeUndefined();
  });

  it.each([0, 3, 4, 30])('ends with the stripe of its last parity: stripe %i', async (stripe) => {
    const end = (stripe + 1) * STRIPE;
    await array.writeParity(stripe);
    expect(array.size()).toBe(end);
    expect(array.first()).toBe(stripe * STRIPE);
    await array.punchData(end - 1, 1);
    expect(array.size()).toBe(end - 1);
    await array.writeData(end, 3);
    expect(array.size()).toBe(end + 3);
    await array.writeParity(stripe + 1);
    expect(array.size()).toBe(end + STRIPE);
    await array.punchStripes(stripe, 2);
    expect(array.size()).toBeUndefined();
  });

  it('is that of the region before when a whole stripe and what follows it are punched', async () => {
    await array.writeParity(2);
    await array.writeData(9 * STRIPE, 5);
    await array.writeParity(50, 2);
    expect(array.size()).toBe(52 * STRIPE);
    await array.punchStripes(50, 2);
    expect(array.size()).toBe(9 * STRIPE + 5);
    await array.punchStripes(9, 1);
    expect(array.size()).toBe(3 * STRIPE);
    expect(array.first()).toBe(2 * STRIPE);
  });

  it('counts parity that is newer than a hole, not parity that is older', async () => {
    await array.punchStripes(99, 1);
    await array.writeParity(98);
    expect(array.size()).toBe(99 * STRIPE);
    await array.writeParity(99);
    expect(array.size()).toBe(100 * STRIPE);
    await array.writeParity(200, 3);
    expect(array.size()).toBe(203 * STRIPE);
    await array.punchStripes(201, 2);
    expect(array.size()).toBe(201 * STRIPE);
  });

  it('is without the data of a stripe that was punched as parity later', async () => {
    await array.writeData(3, 2);
    await array.writeData(STRIPE + 1, 4);
    await array.punchParity(1);
    expect(array.size()).toBe(5);
    await array.writeData(STRIPE + 2, 1);
    expect(array.size()).toBe(STRIPE + 3);
  });

  it('keeps parity below a punch that reaches beyond all data', async () => {
    await array.writeParity(0, 2);
    await array.writeData(3 * STRIPE, 1);
    const object = new TestObject(container, unitOid(objects), UINT64);
    await object.punchArray(100n, dkeyOf(0), AKEY, 2 * STRIPE, PARITY - 2n * BigInt(STRIPE));
    expect(array.size()).toBe(2 * STRIPE);
  });

  it('begins where the first of data and parity begins', async () => {
    await array.writeParity(1, 2);
    await array.writeData(5, 2);
    expect(array.first()).toBe(5);
    await array.punchData(0, STRIPE + 3);
    expect(array.first()).toBe(STRIPE + 3);
  });

  it('is what a model has for any program, at any epoch', async () => {
    for (let seed = 1; seed <= 12; seed++) await expectModel(new ParityShard(container, ++objects), seed);
  });
});

/** Runs a program from a seed on one dkey, and compares the ends after each step and, at last, at each epoch. */
async function expectModel(shard: ParityShard, seed: number): Promise<void> {
  const STEPS = 40;
  let state = seed;
  const below = (n: number): number => (state = (state * 48_271) % 0x7fff_ffff) % n;
  const isThere = new Array<boolean>(DKEY_RECORDS).fill(false);
  const sizes: (number | undefined)[] = [];
  for (let step = 0; step < STEPS; step++) {
    const kind = below(4);
    const stripe = below(STRIPES_PER_DKEY);
    const at = below(DKEY_RECORDS - 1);
    const count = 1 + below(Math.min(12, DKEY_RECORDS - at));
    if (kind === 0) await shard.writeParity(stripe);
    else if (kind === 1) await shard.punchParity(stripe);
    else if (kind === 2) await shard.writeData(at, count);
    else await shard.punchData(at, count);
    const [from, length] = kind < 2 ? [stripe * STRIPE, STRIPE] : [at, count];
    isThere.fill(kind % 2 === 0, from, from + length);
    const end = isThere.lastIndexOf(true);
    sizes.push(end < 0 ? undefined : end + 1);
    expect({ seed, step, size: shard.size(), first: shard.first() ?? -1 }).toEqual({
      seed,
      step,
      size: sizes[step],
      first: isThere.indexOf(true),
    });
  }
  expect(sizes.map((_, step) => shard.size(BigInt(step + 1)))).toEqual(sizes);
}

describe('a query with stripes', () => {
  const invalid = expect.objectContaining({ der: 'INVAL' });
  const ask = (flags: number, stripe: EcStripe): unknown =>
    container.queryKey({ oid: unitOid(1), flavours: UINT64, epoch: EPOCH_MAX, flags, dkey: number64(0), akey: AKEY, stripe });

  it.each([
    ['no cell', { cellSize: 0n, stripeSize: 8n }],
    ['no stripe', { cellSize: 2n, stripeSize: 0n }],
    ['a cell that is negative', { cellSize: -2n, stripeSize: 8n }],
    ['stripes that end within a cell', { cellSize: 3n, stripeSize: 8n }],
  ])('refuses %s', (_, stripe) => {
    expect(() => ask(MAX | RECX, stripe)).toThrow(invalid);
  });

  it('refuses stripes when no extent is asked for', () => {
    expect(() => ask(MAX | QueryFlag.AKEY, SHAPE)).toThrow(invalid);
  });
});
