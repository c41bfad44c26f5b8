import { DaosError, IodType, ObjectType } from '@daos/common';

import { dcObjFetchMany, dcObjFindMany, dcObjPunchMany, dcObjUpdate, dcObjUpdateMany, dcTxRun, type DcObject } from '../src/dc/index.js';
import { EcSystem } from './ec/ec_system.js';

const AKEY = Buffer.from('0');
const ANY = [{ akey: AKEY, type: IodType.SINGLE, size: 0, recxs: [] }];
const updateOf = (key: string, value: string | Buffer) => ({
  dkey: Buffer.from(key),
  iods: [{ akey: AKEY, type: IodType.SINGLE, size: value.length, recxs: [] }],
  values: [Buffer.from(value)],
});
const names = (count: number) => Array.from({ length: count }, (_, i) => `key ${i}`);
const dkeys = (keys: string[]) => keys.map((key) => Buffer.from(key));

describe('operations on many dkeys', () => {
  let system: EcSystem;
  let calls: string[];
  beforeAll(async () => {
    system = await EcSystem.start(6);
  });
  beforeEach(() => {
    calls = [];
    system.silent.clear();
    system.targets.onCall = (name) => void calls.push(name);
  });
  afterAll(() => system.stop());

  const open = (className: string) => system.open(className, 64, ObjectType.KV_HASHED);
  const count = (name: string) => calls.filter((one) => one === name).length;
  const find = async (obj: DcObject, keys: string[]) =>
    (await dcObjFindMany(obj, dkeys(keys), ANY)).map((found) => found && Buffer.from(found[0]?.data ?? []).toString());

  it.each([
    ['S4', { leaders: 4, followers: 0, readers: 4 }],
    ['RP_2G2', { leaders: 2, followers: 2, readers: 2 }],
    ['EC_2P1G2', { leaders: 2, followers: 4, readers: 6 }],
  ])('take one request per target: %s', async (className, { leaders, followers, readers }) => {
    const obj = open(className);
    const keys = names(300);
    await dcObjUpdateMany(
      obj,
      keys.map((key) => updateOf(key, `value of ${key}`)),
    );
    await system.settled();
    expect([count('OBJ_CPD'), count('OBJ_TGT_CPD'), count('OBJ_UPDATE')]).toEqual([leaders, followers, 0]);
    calls = [];
    expect(await find(obj, ['missing', ...keys])).toEqual([undefined, ...keys.map((key) => `value of ${key}`)]);
    expect(calls).toEqual(Array(readers).fill('OBJ_FETCH_MANY'));
    calls = [];
    await dcObjPunchMany(obj, dkeys(keys.slice(1)));
    expect([count('OBJ_CPD'), count('OBJ_TGT_CPD')]).toEqual([leaders, followers]);
    expect(await find(obj, keys.slice(0, 3))).toEqual(['value of key 0', undefined, undefined]);
  });

  it('split at 1,024 dkeys, and keep the last value of a dkey that two batches would write', async () => {
    const obj = open('S1');
    await dcObjUpdateMany(obj, [...names(1100).map((key) => updateOf(key, 'first')), updateOf('key 0', 'last')]);
    expect(count('OBJ_CPD')).toBe(2);
    expect(await find(obj, names(1100))).toEqual(['last', ...Array(1099).fill('first')]);
    expect(count('OBJ_FETCH_MANY')).toBe(2);
  });

  it('continue in further batches when the values exceed a reply', async () => {
    const obj = open('S1');
    const keys = names(9);
    const valueOf = (i: number) => String(i).repeat(300_000);
    await dcObjUpdateMany(
      obj,
      keys.map((key, i) => updateOf(key, valueOf(i))),
    );
    expect((await find(obj, keys)).map((value, i) => value === valueOf(i))).toEqual(Array(9).fill(true));
    expect([count('OBJ_CPD'), count('OBJ_FETCH_MANY'), count('OBJ_FETCH')]).toEqual([3, 3, 0]);
  });

  it.each(['S2', 'RP_2G1', 'EC_2P1G1'])('tell an empty value from a missing dkey, and read a fragmented value: %s', async (className) => {
    const obj = open(className);
    const large = 'x'.repeat(9000);
    await dcObjUpdateMany(obj, [updateOf('empty', ''), updateOf('large', large), updateOf('small', 's')]);
    expect(await find(obj, ['empty', 'missing', 'large', 'small'])).toEqual(['', undefined, large, 's']);
    expect((await dcObjFetchMany(obj, dkeys(['missing']), ANY))[0]?.[0]?.size).toBe(0);
  });

  it('read a write that the replica still has as undecided', async () => {
    const obj = open('RP_3G1');
    const keys = names(12);
    await dcObjUpdateMany(
      obj,
      keys.map((key) => updateOf(key, 'old')),
    );
    await system.settled();
    system.targets.onCall = (name) => {
      if (name === 'DTX_COMMIT') throw new DaosError('TIMEDOUT');
    };
    for (const { dkey, iods, values } of keys.map((key) => updateOf(key, 'new'))) await dcObjUpdate(obj, dkey, iods, values);
    expect(await find(obj, keys)).toEqual(Array(12).fill('new'));
  });

  it('read without one shard of an erasure-coded group, and from engines that have no batches', async () => {
    const obj = open('EC_2P1G1');
    const keys = names(20);
    await dcObjUpdateMany(
      obj,
      keys.map((key) => updateOf(key, key)),
    );
    await system.settled();
    system.silent.add(obj.placesOf(0)[0]?.rank as number);
    expect(await find(obj, keys)).toEqual(keys);
  });

  it('send nothing when one argument is invalid, and nothing of a transaction that fails', async () => {
    const obj = open('S2');
    await expect(dcObjUpdateMany(obj, [updateOf('a', '1'), updateOf('', '2')])).rejects.toThrow('empty dkey');
    const aborted = dcTxRun(obj.cont, async (tx) => {
      await dcObjUpdateMany(obj, [updateOf('a', '1'), updateOf('b', '2')], { tx });
      throw new Error('changed my mind');
    });
    await expect(aborted).rejects.toThrow('changed my mind');
    expect(calls).toEqual([]);
  });
});
