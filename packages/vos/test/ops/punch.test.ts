import { Cond, EPOCH_MAX, QueryFlag, uuidGenerate, type Recx } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { itLong, seedsOf } from '@daos/gurt/testing';

import type { ContainerHandle } from '../../src/container.js';
import { DtxHandle, VosIterFlag, VosIterType, vosIterate, type VosContainer, type VosIterEntry } from '../../src/index.js';
import { HASHED, NEWEST, TestObject, TestPool, array, bytes, single, unitOid } from '../fixture.js';

const d = bytes('d');
const a = bytes('a');

/** A third of what DAOS's own test has: a matter of a second. */
const MANY_OBJECTS = 6000;

let test: TestPool;
let container: VosContainer;
let object: TestObject;

beforeAll(async () => {
  test = await TestPool.create();
});
beforeEach(async () => {
  container = await test.newContainer();
  object = new TestObject(container);
});
afterAll(() => test.destroy());

function count(epoch: bigint): { objects: number; dkeys: number; akeys: number; recxs: number } {
  const epr = { lo: 0n, hi: epoch };
  const common = { oid: object.oid, flavours: HASHED, epr, limit: 100 };
  return {
    objects: container.listObjects(epr, 100).items.length,
    dkeys: container.listDkeys(common).items.length,
    akeys: container.listAkeys({ ...common, dkey: d }).items.length,
    recxs: container.listRecxs({ ...common, dkey: d, akey: a }).items.length,
  };
}

describe('punches', () => {
  it('hide what is older at their level, and nothing that is newer', async () => {
    await object.updateArray(1n, d, a, 0, 'HelloLonelyWorld');
    await object.punch(2n, d, [a]);
    await object.updateArray(3n, d, a, 0, 'HelloWorld');
    expect(await object.fetchArray(4n, d, a, 0, 16)).toBe('HelloWorld......');
    await object.punch(6n, d);
    await object.updateArray(7n, d, a, 0, 'HelloWorld');
    expect(await object.fetchArray(8n, d, a, 0, 16)).toBe('HelloWorld......');
    expect(await object.fetchArray(6n, d, a, 0, 16)).toBe('................');
    await object.updateArray(9n, d, a, 0, 'HelloWorld');
    await object.punch(10n);
    await object.updateArray(11n, d, a, 0, 'Goodbye');
    expect(await object.fetchArray(11n, d, a, 0, 16)).toBe('Goodbye.........');
    expect(await object.fetchArray(5n, d, a, 0, 16)).toBe('HelloWorld......');
    expect(count(10n)).toEqual({ objects: 0, dkeys: 0, akeys: 0, recxs: 0 });
    expect(count(11n)).toEqual({ objects: 1, dkeys: 1, akeys: 1, recxs: 1 });
    expect(container.queryKey({ oid: object.oid, flavours: HASHED, epoch: 11n, flags: 1 | 16, dkey: d, akey: a })).toEqual({
      recx: { idx: 0n, nr: 7n },
      maxWrite: 11n,
    });
  });

  it('of more extent than one record may have leave room for an older write where nothing was seen', async () => {
    await object.updateArray(1n, d, bytes('b'), 0, 'sibling');
    await object.updateArray(2n, d, a, 0, 'hidden');
    await object.punch(3n, d, [a]);
    await object.punchArray(9n, d, a, 0, 1n << 50n);
    await object.updateArray(5n, d, a, 0, 'late');
    expect(await object.fetchArray(9n, d, a, 0, 6)).toBe('late..');
  });

  it('of an object do not touch a write at an older epoch made again', async () => {
    await object.updateSingle(1n, d, a, 'first');
    await object.updateSingle(1n, d, bytes('b'), 'first');
    await object.punch(2n);
    await object.updateSingle(1n, d, a, 'second');
    await object.updateSingle(1n, d, bytes('b'), 'second');
    expect(await object.fetchSingle(1n, d, a)).toBe('second');
    expect(await object.fetchSingle(1n, d, bytes('b'))).toBe('second');
    expect(await object.fetchSingle(2n, d, a)).toBe('');
  });

  it('of what does not exist hide an older write that comes later', async () => {
    await object.punch(10n, d, [a]);
    await object.punch(10n, bytes('d2'));
    await new TestObject(container, unitOid(2)).punch(10n);
    await object.updateSingle(5n, d, a, 'late');
    await object.updateSingle(5n, bytes('d2'), a, 'late');
    await new TestObject(container, unitOid(2)).updateSingle(5n, d, a, 'late');
    expect(await object.fetchSingle(10n, d, a)).toBe('');
    expect(await object.fetchSingle(10n, bytes('d2'), a)).toBe('');
    expect(await new TestObject(container, unitOid(2)).fetchSingle(10n, d, a)).toBe('');
    expect(await object.fetchSingle(9n, d, a)).toBe('late');
  });

  it('of the last akey reach the dkey; while one is left they do not', async () => {
    await object.updateSingle(1n, d, a, 'x');
    await object.updateSingle(1n, d, bytes('b'), 'x');
    await object.punch(2n, d, [a]);
    expect(count(2n)).toMatchObject({ dkeys: 1, akeys: 1 });
    await object.punch(3n, d, [bytes('b')]);
    expect(count(3n)).toMatchObject({ objects: 1, dkeys: 0 });
    await object.updateSingle(4n, d, a, 'again');
    expect(count(4n)).toMatchObject({ dkeys: 1, akeys: 1 });
    expect(await object.fetchSingle(4n, d, bytes('b'))).toBe('');
  });

  it.each([
    ['in their order', (i: number) => i],
    ['in the other order', (i: number) => 999 - i],
    ['in any order', (i: number) => (i * 373) % 1000],
  ])('of all akeys, one by one %s, look at each of them a few times only, and reach the dkey at last', async (_what, order) => {
    const akeys = Array.from({ length: 1000 }, (_, i) => bytes(`akey ${order(i)}`));
    await Promise.all(akeys.map((akey) => object.updateSingle(1n, d, akey, 'x')));
    const { umem } = (container as ContainerHandle).open().store;
    const range = umem.range.bind(umem);
    let rows = 0;
    umem.range = function* (...args) {
      for (const entry of range(...args)) {
        rows++;
        yield entry;
      }
    };
    const last = akeys.pop() as Buffer;
    await Promise.all(akeys.map((akey) => object.punch(2n, d, [akey])));
    expect(rows).toBeLessThan(4000);
    expect(count(2n)).toMatchObject({ dkeys: 1, akeys: 1 });
    await object.punch(3n, d, [last]);
    expect(count(3n)).toMatchObject({ objects: 1, dkeys: 0 });
  });

  it('of the last akey left reach the dkey when it lies before the one that was left last', async () => {
    const akeys = ['a', 'b', 'c'].map((text) => bytes(text));
    for (const akey of akeys) await object.updateSingle(1n, d, akey, 'x');
    await object.punch(2n, d, akeys.slice(0, 1));
    await object.punch(3n, d, akeys.slice(1, 2));
    await object.updateSingle(4n, d, akeys[0] as Buffer, 'again');
    await object.punch(5n, d, akeys.slice(2));
    expect(count(5n)).toMatchObject({ dkeys: 1, akeys: 1 });
    await object.punch(6n, d, akeys.slice(0, 1));
    expect(count(6n)).toMatchObject({ dkeys: 0 });
  });

  it('at the epoch of an update are refused', async () => {
    await object.updateSingle(5n, d, a, 'x');
    await expect(object.punch(5n, d, [a])).rejects.toMatchObject({ der: 'NO_PERM' });
    await object.punch(6n, d);
    await object.punch(6n, d);
    await expect(object.updateSingle(6n, d, a, 'x')).rejects.toMatchObject({ der: 'NO_PERM' });
    expect(await object.fetchSingle(5n, d, a)).toBe('x');
  });

  it('of values by size 0 leave size 0', async () => {
    await object.updateSingle(1n, d, a, 'x');
    await object.updateSingle(2n, d, a, '');
    expect(await object.fetchSingle(2n, d, a)).toBe('');
    expect(await object.fetchSingle(1n, d, a)).toBe('x');
  });

  it('do not confuse thousands of similar akeys', async () => {
    const akeys = Array.from({ length: 9_000 }, (_, i) => bytes(`some akey with a long common part ${i}`));
    await Promise.all(akeys.map((akey, i) => object.updateSingle(BigInt(i + 1), d, akey, `${i}`)));
    for (let i = 0; i < akeys.length; i += 7) expect(await object.fetchSingle(EPOCH_MAX, d, akeys[i] as Buffer)).toBe(`${i}`);
    const { items } = container.listAkeys({ oid: object.oid, flavours: HASHED, epr: NEWEST, limit: 65_536, dkey: d });
    expect(items.length).toBe(8192);
  });
});

describe('an enumeration of everything', () => {
  async function enumerate(epoch: bigint, flags: number = VosIterFlag.RECX_VISIBLE): Promise<number[]> {
    const found: number[] = [];
    const pre = ({ type }: VosIterEntry): void => void found.push(type);
    await vosIterate({ container, epr: { lo: 0n, hi: epoch }, flags }, VosIterType.OBJ, true, {}, { pre });
    return [VosIterType.OBJ, VosIterType.DKEY, VosIterType.AKEY, VosIterType.RECX].map((of) => found.filter((type) => type === of).length);
  }

  it('counts the objects, dkeys, akeys and extents that are seen at its epoch; with PUNCHED also what was punched', async () => {
    const PUNCHED = VosIterFlag.PUNCHED;
    await object.updateArray(1n, d, a, 0, 'HelloLonelyWorld');
    await object.punch(2n, d, [a]);
    await object.updateArray(3n, d, a, 0, 'HelloWorld');
    await object.punch(6n, d);
    await object.updateArray(7n, d, a, 0, 'HelloWorld');
    await object.updateArray(9n, d, a, 0, 'HelloWorld');
    await object.punch(10n);
    await object.updateArray(11n, d, a, 0, 'Goodbye');
    expect(await enumerate(3n)).toEqual([1, 1, 1, 1]);
    expect(await enumerate(6n)).toEqual([1, 0, 0, 0]);
    expect(await enumerate(9n)).toEqual([1, 1, 1, 1]);
    expect(await enumerate(10n)).toEqual([0, 0, 0, 0]);
    expect(await enumerate(10n, PUNCHED)).toEqual([1, 1, 1, 4]);
    expect(await enumerate(11n)).toEqual([1, 1, 1, 1]);
  });
});

describe('an array that is written, cut and punched again and again', () => {
  const RECORDS = 64;
  const lastOf = (recx?: Recx): number => (recx ? Number(recx.idx + recx.nr) : 0);

  it.each(
    seedsOf('ops/punch', 1).flatMap(
      (seed) =>
        [
          [1, seed],
          [4, seed],
        ] as const,
    ),
  )('has the size of its last record, and nothing behind it: records of %i bytes, DAOS_SEED=%d', async (size, seed) => {
    const random = seededRandom(seed);
    let model = Buffer.alloc(RECORDS * size, '.');
    const end = (): number => Math.ceil(model.toString().replace(/\.+$/, '').length / size);
    for (let epoch = 1n; epoch <= 120n; epoch++) {
      const at = random.below(RECORDS);
      const roll = random.below(10);
      if (roll === 0) {
        await object.punch(epoch, d, [a]);
        model = Buffer.alloc(RECORDS * size, '.');
      } else if (roll < 4) {
        await object.punchArray(epoch, d, a, at, 1 << 20);
        model.fill('.', at * size);
      } else {
        const text = String.fromCharCode(97 + random.below(26)).repeat((1 + random.below(RECORDS - at)) * size);
        await object.update(epoch, d, [array(a, size, [at, text.length / size])], [bytes(text)]);
        model.write(text, at * size);
      }
      const iods = [array(a, size, [0, RECORDS])];
      const [found] = await container.fetch({ oid: object.oid, flavours: HASHED, epoch, flags: 0, dkey: d, iods });
      const read = Buffer.alloc(RECORDS * size, '.');
      for (const { recx, data } of found?.pieces ?? []) read.set(data, Number(recx.idx) * size);
      expect(read.toString()).toBe(model.toString());
      const query = () =>
        container.queryKey({ oid: object.oid, flavours: HASHED, epoch, flags: QueryFlag.MAX | QueryFlag.RECX, dkey: d, akey: a }).recx;
      if (end() === 0) expect(query).toThrow('DER_NONEXIST');
      else expect(lastOf(query())).toBe(end());
    }
  });
});

describe('conditions', () => {
  it('on dkeys', async () => {
    await expect(object.updateSingle(1n, d, a, 'x', Cond.DKEY_UPDATE)).rejects.toMatchObject({ der: 'NONEXIST' });
    await object.updateSingle(2n, d, a, 'first', Cond.DKEY_INSERT);
    await expect(object.updateSingle(3n, d, a, 'second', Cond.DKEY_INSERT)).rejects.toMatchObject({ der: 'EXIST' });
    expect(await object.fetchSingle(3n, d, a)).toBe('first');
    expect(await object.fetchSingle(1n, d, a)).toBe('');
    await object.punch(4n);
    expect(await object.fetchSingle(4n, d, a)).toBe('');
    await expect(object.updateSingle(5n, d, a, 'x', Cond.DKEY_UPDATE)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(object.punch(5n, d, [a], Cond.PUNCH)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(object.punch(5n, d, undefined, Cond.PUNCH)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(object.punch(5n, undefined, undefined, Cond.PUNCH)).rejects.toMatchObject({ der: 'NONEXIST' });
  });

  it('on akeys and reads', async () => {
    const five = ['a', 'b', 'c', 'd', 'e'].map((name) => single(bytes(name), 1));
    const values = five.map(() => bytes('v'));
    await expect(object.update(1n, d, five, values, Cond.DKEY_UPDATE)).rejects.toMatchObject({ der: 'NONEXIST' });
    await object.update(2n, d, five, values, Cond.DKEY_INSERT);
    expect(await object.fetchSingle(2n, d, a, Cond.AKEY_FETCH)).toBe('v');
    await expect(object.fetchSingle(2n, d, bytes('z'), Cond.AKEY_FETCH)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(object.fetchSingle(1n, d, a, Cond.AKEY_FETCH)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(object.fetchSingle(2n, bytes('other'), a, Cond.DKEY_FETCH)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(object.updateSingle(3n, d, bytes('z'), 'x', Cond.AKEY_UPDATE)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(object.updateSingle(3n, d, a, 'x', Cond.AKEY_INSERT)).rejects.toMatchObject({ der: 'EXIST' });
  });

  it('per akey', async () => {
    const b = bytes('b');
    const write = (epoch: bigint, flag: number, also = 0) =>
      object.update(epoch, d, [single(a, 1, 0), single(b, 1, flag)], [bytes('x'), bytes('y')], Cond.PER_AKEY | also);
    await expect(write(1n, Cond.AKEY_UPDATE)).rejects.toMatchObject({ der: 'NONEXIST' });
    expect(await object.fetchSingle(1n, d, a)).toBe('');
    await object.updateSingle(2n, d, a, 'x');
    await expect(write(3n, Cond.AKEY_UPDATE)).rejects.toMatchObject({ der: 'NONEXIST' });
    await write(4n, Cond.AKEY_INSERT);
    await write(5n, Cond.AKEY_UPDATE);
    await expect(write(6n, Cond.AKEY_INSERT)).rejects.toMatchObject({ der: 'EXIST' });
    const read = (epoch: bigint) =>
      container.fetch({
        oid: object.oid,
        flavours: HASHED,
        epoch,
        flags: Cond.PER_AKEY,
        dkey: d,
        iods: [single(a, 0, 0), single(b, 0, Cond.AKEY_FETCH)],
      });
    expect((await read(7n)).map(({ size }) => size)).toEqual([1, 1]);
    await object.punch(8n, d, [b]);
    expect(() => read(9n)).toThrow(expect.objectContaining({ der: 'NONEXIST' }));
    const other = new TestObject(container, unitOid(9));
    await expect(
      other.update(1n, d, [single(a, 1, Cond.AKEY_UPDATE)], [bytes('x')], Cond.PER_AKEY | Cond.DKEY_INSERT),
    ).rejects.toMatchObject({ der: 'NONEXIST' });
  });

  itLong(`of ${MANY_OBJECTS} objects, later ones at older epochs, do not touch each other`, async () => {
    const missing = expect.objectContaining({ der: 'NONEXIST' }) as unknown;
    const refused: unknown[] = [];
    let pending: Promise<unknown>[] = [];
    for (let i = 0; i < MANY_OBJECTS; i++) {
      const one = new TestObject(container, unitOid(1000 + i));
      const epoch = BigInt(MANY_OBJECTS - i);
      pending.push(
        one.updateSingle(epoch, d, a, 'x'),
        one.updateSingle(epoch, d, bytes('a2'), 'x', Cond.AKEY_UPDATE).catch((error: unknown) => refused.push(error)),
        one.updateSingle(epoch, d, bytes('a2'), 'x', Cond.AKEY_INSERT),
      );
      if (i % 500 > 0) continue;
      await Promise.all(pending);
      pending = [];
    }
    await Promise.all(pending);
    expect(refused).toHaveLength(MANY_OBJECTS);
    expect(refused[0]).toEqual(missing);
    expect(refused.at(-1)).toEqual(missing);
  });
});

describe('a transaction that is not resolved', () => {
  it('hides a write between the punch of its akey and that of its dkey', async () => {
    const where = { oid: object.oid, flavours: HASHED, epoch: 5n, flags: 0, dkey: d };
    const id = { uuid: uuidGenerate(), hlc: 5n };
    const handle = new DtxHandle({ id, epoch: 5n, modificationCount: 4 });
    const write = (idx: number) => container.update({ ...where, iods: [array(a, 1, [idx, 1n])], values: [bytes('x')] }, handle);
    await container.punch({ ...where, akeys: [a] }, handle);
    await write(0);
    await container.punch(where, handle);
    await write(1);
    await container.dtxCommit([id]);
    const [found] = await container.fetch({ ...where, iods: [array(a, 1, [0, 2n])] });
    expect(found?.pieces.map(({ recx }) => recx.idx)).toEqual([1n]);
  });
});
