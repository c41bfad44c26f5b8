import { IodType, ObjectType } from '@daos/common';

import { dcObjDkeysFrom, dcObjPunchDkey, dcObjUpdate, type DcObject } from '../src/dc/index.js';
import { EcSystem } from './ec/ec_system.js';

const KEYS = [0n, 1n, 255n, 256n, 65_536n, 1n << 40n, (1n << 64n) - 1n, ...Array.from({ length: 60 }, (_, i) => 1000n + 3n * BigInt(i))];

function keyOf(number: bigint): Buffer {
  const key = Buffer.alloc(8);
  key.writeBigUInt64LE(number);
  return key;
}

async function keysFrom(obj: DcObject, from: bigint): Promise<bigint[]> {
  const keys: bigint[] = [];
  for await (const key of dcObjDkeysFrom(obj, from)) keys.push(key);
  return keys;
}

describe('integer dkeys from one on', () => {
  let system: EcSystem;

  beforeAll(async () => {
    system = await EcSystem.start(6);
  });
  afterAll(() => system.stop());

  it.each(['S1', 'SX', 'RP_2GX', 'EC_2P1GX'])('ascend over all groups of %s, without those that were punched', async (className) => {
    const obj = system.open(className, 4, ObjectType.ARRAY_BYTE);
    expect(await keysFrom(obj, 0n)).toEqual([]);
    // with erasure code, on one of the shards of data only
    const iodOf = (idx: bigint) => ({ akey: Buffer.from('0'), type: IodType.ARRAY, size: 1, recxs: [{ idx, nr: 1n }] });
    for (const key of KEYS) await dcObjUpdate(obj, keyOf(key), [iodOf(key % 8n)], [Buffer.from('v')]);
    const punched = KEYS.slice(20, 40);
    for (const key of punched) await dcObjPunchDkey(obj, keyOf(key));
    await system.settled();
    const left = KEYS.filter((key) => !punched.includes(key)).sort((a, b) => (a < b ? -1 : 1));
    for (const from of [0n, 2n, 256n, 1050n, 1n << 41n]) expect(await keysFrom(obj, from)).toEqual(left.filter((key) => key >= from));
  });

  it('are refused of an object with other dkeys', async () => {
    await expect(keysFrom(system.open('S1', 4), 0n)).rejects.toMatchObject({ der: 'INVAL' });
  });
});
