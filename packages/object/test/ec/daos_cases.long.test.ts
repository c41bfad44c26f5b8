import { Cond, IodType, ObjectType, QueryFlag, type Iod } from '@daos/common';

import {
  dcObjFetch,
  dcObjListAkeys,
  dcObjListDkeys,
  dcObjListRecxs,
  dcObjPunch,
  dcObjPunchAkeys,
  dcObjPunchDkey,
  dcObjQueryKey,
  dcObjUpdate,
  type DcObject,
} from '../../src/dc/index.js';
import { EcSystem } from './ec_system.js';

const CELL = 4;
const ENGINES = 7;
const DKEY = Buffer.from('dkey');
const AKEY = Buffer.from('akey');
const EMPTY = Buffer.alloc(0);
const TEXT = 'abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJKL';
const keyOf = (i: number): Buffer => Buffer.from(`key ${i}`);
const array = (idx: number, nr: number, akey: Uint8Array = AKEY, size = 1): Iod => ({
  akey,
  type: IodType.ARRAY,
  size,
  recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }],
});
const single = (akey: Buffer, size = 0): Iod => ({ akey, type: IodType.SINGLE, size, recxs: [] });

/** What the tests of DAOS look at that is not the subject of another file here. */
describe('an object with erasure code', () => {
  let system: EcSystem;
  let obj: DcObject;
  beforeAll(async () => {
    system = await EcSystem.start(ENGINES);
  });
  beforeEach(() => {
    system.renew();
    system.failure = 'UNREACH';
    system.encoded.stripes = 0;
    obj = system.open('EC_4P2G1', CELL);
  });
  afterAll(() => system.stop());

  const write = (idx: number, text: string, akey: Uint8Array = AKEY): Promise<void> =>
    dcObjUpdate(obj, DKEY, [array(idx, text.length, akey)], [Buffer.from(text)]);
  const punch = (idx: number, nr: number): Promise<void> => dcObjUpdate(obj, DKEY, [array(idx, nr, AKEY, 0)], [EMPTY]);
  const read = async (nr: number, akey: Uint8Array = AKEY): Promise<string> => {
    const [found] = await dcObjFetch(obj, DKEY, [array(0, nr, akey)], [Buffer.alloc(nr, '.')]);
    return Buffer.from(found?.data ?? []).toString();
  };
  const rankOf = (cell: number): number => obj.placesOf(0)[obj.erasure?.memberOf(DKEY, cell) ?? -1]?.rank ?? -1;
  const encodeAll = async (): Promise<void> => {
    const { epoch } = system;
    await system.settled();
    for (let rank = 0; rank < ENGINES; rank++) await system.encoderOf(obj, rank)(epoch);
    await system.settled();
    for (let rank = 0; rank < ENGINES; rank++) await system.aggregate(rank, epoch);
  };

  it('lists all keys and extents, the rest when half are punched, and nothing when all are, also without a data shard', async () => {
    const keys = Array.from({ length: 8 }, (_, i) => keyOf(i));
    const counts = async (): Promise<number[][]> => {
      const found: number[][] = [];
      for (const missing of [undefined, ...obj.placesOf(0).map(({ rank }) => rank)]) {
        if (missing !== undefined) system.silent.add(missing);
        const akeys = await Promise.all(keys.map(async (dkey) => (await dcObjListAkeys(obj, dkey)).items.length));
        const recxs = await Promise.all(keys.map(async (dkey) => (await dcObjListRecxs(obj, dkey, keyOf(1))).items.length));
        const sum = (all: number[]): number => all.reduce((a, b) => a + b, 0);
        found.push([(await dcObjListDkeys(obj)).items.length, sum(akeys), sum(recxs)]);
        system.silent.clear();
      }
      return found;
    };
    const everywhere = (...one: number[]): number[][] => Array.from({ length: 7 }, () => one);
    for (const dkey of keys) {
      const iods = [0, 1].map((i) => ({ ...array(0, 3, keyOf(i)), recxs: [0n, 40n].map((idx) => ({ idx, nr: 3n })) }));
      await dcObjUpdate(obj, dkey, iods, [Buffer.from('abcdef'), Buffer.from('ghijkl')]);
    }
    expect(await counts()).toEqual(everywhere(8, 16, 16));
    for (const dkey of keys.slice(4)) await dcObjPunchDkey(obj, dkey);
    for (const dkey of keys.slice(0, 4)) await dcObjPunchAkeys(obj, dkey, [keyOf(0)]);
    expect(await counts()).toEqual(everywhere(4, 4, 8));
    await dcObjPunch(obj);
    expect(await counts()).toEqual(everywhere(0, 0, 0));
  });

  it('knows how long an array is, by parity and by data, whole or in parts, and when its end is punched', async () => {
    obj = system.open('EC_4P2G1', CELL, ObjectType.MULTI_UINT64);
    const dkey = Buffer.alloc(8, 1);
    const akey = Buffer.alloc(8, 2);
    const lengths = async (): Promise<(bigint | undefined)[]> => {
      const found: (bigint | undefined)[] = [];
      for (const cells of [[], [0, 3], [4, 5]]) {
        for (const cell of cells) system.silent.add(obj.placesOf(0)[obj.erasure?.memberOf(dkey, cell) ?? -1]?.rank ?? -1);
        const { recx } = await dcObjQueryKey(obj, QueryFlag.MAX | QueryFlag.RECX, { dkey, akey });
        found.push(recx && recx.idx + recx.nr);
        system.silent.clear();
      }
      return found;
    };
    const update = (idx: number, nr: number, size = 1): Promise<void> =>
      dcObjUpdate(obj, dkey, [array(idx, nr, akey, size)], [Buffer.alloc(nr * size, 'x')]);
    for (const [idx, nr, size, length] of [
      [0, 16, 1, 16n],
      [18, 3, 1, 21n],
      [32, 32, 1, 64n],
      [50, 14, 0, 50n],
      [20, 44, 0, 20n],
    ] as const) {
      await update(idx, nr, size);
      expect(await lengths()).toEqual([length, length, length]);
    }
  });

  it('tells by conditions of a fetch what is missing', async () => {
    await dcObjUpdate(obj, DKEY, [array(0, 3), single(keyOf(1), 2)], [Buffer.from('abc'), Buffer.from('de')]);
    const fetch = (dkey: Buffer, iods: Iod[], flags: number) => dcObjFetch(obj, dkey, iods, [], { flags });
    for (const missing of [undefined, 0, 4]) {
      if (missing !== undefined) system.silent.add(rankOf(missing));
      expect(await fetch(DKEY, [array(0, 3), single(keyOf(1))], Cond.DKEY_FETCH | Cond.AKEY_FETCH)).toMatchObject([
        { size: 1 },
        { size: 2 },
      ]);
      await expect(fetch(keyOf(9), [array(0, 3)], Cond.DKEY_FETCH)).rejects.toThrow('DER_NONEXIST');
      await expect(fetch(DKEY, [array(0, 3), single(keyOf(2))], Cond.AKEY_FETCH)).rejects.toThrow('DER_NONEXIST');
      const each = (flags: number): Iod[] => [single(keyOf(1)), { ...single(keyOf(2)), flags }];
      expect(await fetch(DKEY, each(0), Cond.PER_AKEY)).toMatchObject([{ size: 2 }, { size: 0 }]);
      await expect(fetch(DKEY, each(Cond.AKEY_FETCH), Cond.PER_AKEY)).rejects.toThrow('DER_NONEXIST');
      system.silent.clear();
    }
  });

  it('takes several values in one call, again and again', async () => {
    for (const seed of [1, 2, 3]) {
      const iods = [single(keyOf(1), 10 * seed), single(keyOf(2), 6000 - seed), array(2, 20 + seed, keyOf(3)), array(0, 32, keyOf(4))];
      const values = iods.map(({ size, recxs: [recx] }, i) => Buffer.alloc(size * Number(recx?.nr ?? 1n), `${seed}.${i}`));
      await dcObjUpdate(obj, DKEY, iods, values);
      for (let rank = 0; rank < ENGINES; rank++) {
        system.silent.add(rank);
        const found = await dcObjFetch(obj, DKEY, iods);
        expect(found.map(({ data }) => Buffer.from(data).toString())).toEqual(values.map(String));
        system.silent.clear();
      }
    }
  });

  it('is written and read while any two engines are lost for good, and left as it is by the encoder', async () => {
    for (let a = 0; a < 6; a++) {
      for (let b = 0; b < a; b++) {
        system.renew();
        obj = system.open('EC_4P2G1', CELL);
        await write(0, TEXT);
        await write(5, '####');
        for (const rank of [rankOf(a), rankOf(b)]) system.exclude(rank);
        await write(7, '**');
        await write(0, TEXT, keyOf(2));
        await punch(40, 4);
        const wanted = `${TEXT.slice(0, 5)}##**${TEXT.slice(9, 40)}....${TEXT.slice(44)}`;
        expect([await read(48), await read(48, keyOf(2))]).toEqual([wanted, TEXT]);
        await encodeAll();
        expect([system.encoded.stripes, await read(48)]).toEqual([0, wanted]);
      }
    }
  });

  it('has holes where it was punched, also when that was aggregated before engines fail', async () => {
    await write(0, TEXT);
    await punch(0, 16);
    await punch(20, 3);
    await write(34, '##');
    await encodeAll();
    expect(system.encoded.stripes).toBe(1);
    const wanted = `${'.'.repeat(16)}${TEXT.slice(16, 20)}...${TEXT.slice(23, 34)}##${TEXT.slice(36)}`;
    for (let a = 0; a < 6; a++) {
      for (let b = 0; b <= a; b++) {
        system.silent.add(rankOf(a)).add(rankOf(b));
        expect(await read(48)).toBe(wanted);
        system.silent.clear();
      }
    }
  });

  it.each([
    ['EC_2P1G1', 1],
    ['EC_4P2G1', 2],
  ])('is read from %s while so many media fail: %i, and with one more that is told', async (className, parity) => {
    obj = system.open(className, CELL);
    await write(0, TEXT);
    system.failure = 'NVME_IO';
    for (let cell = 0; cell < parity; cell++) system.silent.add(rankOf(cell));
    expect(await read(48)).toBe(TEXT);
    system.silent.add(rankOf(parity));
    await expect(dcObjFetch(obj, DKEY, [array(0, 48)], [], { timeoutMs: 300 })).rejects.toThrow('NVME_IO');
  });

  it('is not written where nobody could read it: too many of its shards are lost', async () => {
    await write(0, TEXT);
    for (const cell of [0, 1, 5]) system.exclude(rankOf(cell));
    await expect(write(0, 'x')).rejects.toThrow('DER_IO');
    await expect(read(4)).rejects.toThrow('DER_DATA_LOSS');
  });
});
