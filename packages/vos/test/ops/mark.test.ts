import { EPOCH_MAX, isDaosError } from '@daos/common';

import { VosFlag, VosIterFlag, VosIterType, VosIterator, vosIterate, type VosContainer, type VosIterEntry } from '../../src/index.js';
import { HASHED, MIB, NEWEST, TestObject, TestPool, array, bytes, single, unitOid } from '../fixture.js';

const D = bytes('d');
const A = bytes('a');
const LOST = { der: 'DATA_LOSS' };

let test: TestPool;
let container: VosContainer;
let object: TestObject;

beforeEach(async () => {
  test = await TestPool.create({ scmBytes: 16 * MIB, nvmeBytes: 0 });
  container = await test.newContainer();
  object = new TestObject(container);
  for (const d of ['d', 'e']) for (const a of ['a', 'b']) await object.updateSingle(1n, bytes(d), bytes(a), 'x');
});
afterEach(() => test.destroy());

function mark(
  dkey?: Uint8Array,
  akeys?: Uint8Array[],
  oid = unitOid(1),
  flavours: typeof HASHED & { isFlat?: boolean } = HASHED,
): Promise<void> {
  return container.markCorruption({ oid, flavours, epoch: 5n, ...(dkey ? { dkey } : {}), ...(akeys ? { akeys } : {}) });
}

async function expectLost(where: TestObject, dkey: Uint8Array, akey: Uint8Array): Promise<void> {
  const { oid, flavours } = where;
  await expect(where.fetchSingle(9n, dkey, akey)).rejects.toMatchObject(LOST);
  await expect(where.updateSingle(9n, dkey, akey, 'y')).rejects.toMatchObject(LOST);
  await expect(where.punch(9n, dkey, [akey])).rejects.toMatchObject(LOST);
  const request = { oid, flavours, epoch: 9n, flags: VosFlag.FETCH_CHECK_EXISTENCE, dkey, iods: [single(akey, 0)] };
  expect(() => container.fetch(request)).toThrow(expect.objectContaining(LOST));
}

/** True or false; throws what a look for something to exist meets. */
function exists(dkey: Uint8Array, akey: Uint8Array): boolean {
  const request = { oid: unitOid(1), flavours: HASHED, epoch: 9n, flags: VosFlag.FETCH_CHECK_EXISTENCE, dkey, iods: [single(akey, 0)] };
  try {
    void container.fetch(request);
    return true;
  } catch (error) {
    if (isDaosError(error, 'NONEXIST')) return false;
    throw error;
  }
}

/** What is marked in a test: an object, a dkey, an akey, or several of them within each other. */
const MARKS: readonly (readonly [string, () => Promise<void>])[] = [
  ['an object', () => mark()],
  ['a dkey', () => mark(D)],
  ['an akey', () => mark(D, [A])],
  [
    'an akey, its dkey and its object',
    async () => {
      await mark(D, [A]);
      await mark(D);
      await mark();
    },
  ],
];
const WHOLE = { lo: 0n, hi: EPOCH_MAX };

describe.each(MARKS)('after %s was marked as corrupt', (_, marks) => {
  beforeEach(() => marks());

  it('an aggregation and a look for it end with DER_DATA_LOSS, and it stays', async () => {
    for (let i = 0; i < 2; i++) await expect(container.aggregate({ lo: 0n, hi: 10n })).rejects.toMatchObject(LOST);
    expect(() => exists(D, A)).toThrow(expect.objectContaining(LOST));
    expect(container.query().hae).toBe(0n);
  });

  it.each([
    ['of the container', () => container.discard(WHOLE)],
    ['of the object', () => container.discard(WHOLE, unitOid(1))],
    ['of the object, from the first epoch to one behind the mark', () => container.discard({ lo: 1n, hi: 8n }, unitOid(1))],
  ])('a discard %s takes it away; what is written then is sound', async (_what, discard) => {
    await discard();
    expect(exists(D, A)).toBe(false);
    await object.updateSingle(9n, D, A, 'new');
    expect(await object.fetchSingle(9n, D, A)).toBe('new');
    await container.aggregate({ lo: 0n, hi: 10n });
  });

  it('a delete of the object takes it away, on the disk, too', async () => {
    await container.objectDelete(unitOid(1));
    expect(exists(D, A)).toBe(false);
    const { uuid } = container;
    container = (await test.reopen()).containerOpen(uuid);
    expect(exists(D, A)).toBe(false);
    expect(container.query().objectCount).toBe(0);
  });
});

describe('a delete', () => {
  it('of a corrupt dkey takes it away with what is marked in it, and leaves its siblings', async () => {
    await mark(D, [A]);
    await mark(D);
    await container.keyDelete({ oid: unitOid(1), flavours: HASHED, dkey: D });
    expect(exists(D, A)).toBe(false);
    expect(exists(bytes('e'), A)).toBe(true);
    await object.updateSingle(9n, D, A, 'new');
    expect(await object.fetchSingle(9n, D, A)).toBe('new');
  });

  it('of a corrupt akey takes it away, and leaves its siblings', async () => {
    await mark(D, [A]);
    await container.keyDelete({ oid: unitOid(1), flavours: HASHED, dkey: D, akey: A });
    expect(exists(D, A)).toBe(false);
    expect(exists(D, bytes('b'))).toBe(true);
  });
});

describe('an aggregation', () => {
  it('of a container with a corrupt object does what comes before it', async () => {
    const sound = new TestObject(container, unitOid(2));
    for (const epoch of [1n, 2n, 3n]) await sound.updateSingle(epoch, D, A, `at ${epoch}`);
    await mark(D, undefined, unitOid(3));
    await expect(container.aggregate({ lo: 0n, hi: 10n })).rejects.toMatchObject(LOST);
    expect(await sound.fetchSingle(9n, D, A)).toBe('at 3');
    await container.objectDelete(unitOid(3));
    expect(await container.aggregate({ lo: 0n, hi: 10n })).toBe(true);
    expect(container.query().hae).toBe(10n);
  });
});

describe('a mark of corruption', () => {
  it('refuses akeys without a dkey, empty keys and lists, and akeys of objects that have none', async () => {
    await expect(mark(undefined, [A])).rejects.toMatchObject({ der: 'INVAL' });
    await expect(mark(D, [])).rejects.toMatchObject({ der: 'INVAL' });
    await expect(mark(D, [bytes('')])).rejects.toMatchObject({ der: 'INVAL' });
    await expect(mark(bytes(''))).rejects.toMatchObject({ der: 'INVAL' });
    await expect(mark(D, [A], unitOid(1), { ...HASHED, isFlat: true })).rejects.toMatchObject({ der: 'NO_PERM' });
    await mark(D, undefined, unitOid(9), { ...HASHED, isFlat: true });
    expect(await object.fetchSingle(9n, D, A)).toBe('x');
  });

  it('on an object makes all of it answer DER_DATA_LOSS, twice marked as once, after a restart too', async () => {
    await mark();
    await mark();
    await expectLost(object, D, A);
    await expect(object.punch(9n)).rejects.toMatchObject(LOST);
    expect(container.query().objectCount).toBe(1);
    const { uuid } = container;
    const pool = await test.reopen();
    container = pool.containerOpen(uuid);
    await expectLost(new TestObject(container), D, A);
  });

  it('on a dkey leaves its siblings usable', async () => {
    await mark(D);
    await expectLost(object, D, A);
    await expect(object.punch(9n, D)).rejects.toMatchObject(LOST);
    await object.updateSingle(9n, bytes('e'), A, 'y');
    expect(await object.fetchSingle(9n, bytes('e'), A)).toBe('y');
    await object.punch(10n, bytes('e'));
  });

  it('on an akey leaves its siblings usable', async () => {
    await mark(D, [A]);
    await expectLost(object, D, A);
    await object.updateSingle(9n, D, bytes('b'), 'y');
    expect(await object.fetchSingle(9n, D, bytes('b'))).toBe('y');
    await object.punch(10n, D, [bytes('b')]);
  });

  it('on what does not exist makes it, unreadable', async () => {
    await mark(bytes('new'), [A]);
    await expectLost(object, bytes('new'), A);
    await mark(undefined, undefined, unitOid(2));
    await expectLost(new TestObject(container, unitOid(2)), D, A);
    expect(container.query().objectCount).toBe(2);
  });

  it('shows in an iteration; only who cleans up goes below it', async () => {
    await mark(D);
    const params = { container, oid: unitOid(1), flavours: HASHED, epr: NEWEST };
    const lost: string[] = [];
    const pre = (entry: Parameters<NonNullable<Parameters<typeof vosIterate>[4]['pre']>>[0]): void => {
      if (entry.type === VosIterType.DKEY && entry.isCorrupted) lost.push(Buffer.from(entry.key).toString());
    };
    await vosIterate(params, VosIterType.DKEY, false, {}, { pre });
    expect(lost).toEqual(['d']);
    await expect(vosIterate(params, VosIterType.DKEY, true, {}, {})).rejects.toMatchObject(LOST);
    await vosIterate({ ...params, flags: VosIterFlag.FOR_DISCARD }, VosIterType.DKEY, true, {}, {});
  });
});

describe('values that are marked as damaged through an iterator', () => {
  const AKEYS = Array.from({ length: 100 }, (_, i) => bytes(`akey ${i}`));
  const F = bytes('f');

  async function markAll(type: VosIterType): Promise<void> {
    for (const akey of AKEYS) {
      const iterator = VosIterator.prepare({ container, oid: unitOid(1), flavours: HASHED, epr: NEWEST, dkey: F, akey }, type);
      expect(await iterator.probe()).toBe(true);
      iterator.stand.markCorrupt();
    }
    await test.pool.flush();
  }

  it.each([
    ['single values', VosIterType.SINGLE],
    ['extents', VosIterType.RECX],
  ])('%s: each is iterated, with the mark; each fetch is DER_CSUM, after a restart, too', async (_, type) => {
    const iods = AKEYS.map((akey) => (type === VosIterType.SINGLE ? single(akey, 5) : array(akey, 1, [3, 5])));
    await object.update(
      1n,
      F,
      iods,
      AKEYS.map(() => bytes('value')),
    );
    await markAll(type);
    const { uuid } = container;
    container = (await test.reopen()).containerOpen(uuid);
    let marked = 0;
    const pre = (entry: VosIterEntry): void => {
      if (entry.type === type && entry.isCorrupted) marked++;
    };
    await vosIterate({ container, oid: unitOid(1), flavours: HASHED, epr: NEWEST, dkey: F }, VosIterType.AKEY, true, {}, { pre });
    expect(marked).toBe(AKEYS.length);
    const refused: number[] = [];
    for (const [i, iod] of iods.entries()) {
      try {
        await container.fetch({ oid: unitOid(1), flavours: HASHED, epoch: 9n, flags: 0, dkey: F, iods: [iod] });
      } catch (error) {
        if (isDaosError(error, 'CSUM')) refused.push(i);
        else throw error;
      }
    }
    expect(refused).toEqual(AKEYS.map((_key, i) => i));
    expect(await new TestObject(container).fetchSingle(9n, D, A)).toBe('x');
  });
});
