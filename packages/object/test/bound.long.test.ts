import { IodType, ObjectType, QueryFlag, objectClassByName, objectIdEncode, type Iod, type ObjectClass } from '@daos/common';

import { BOUND_DKEY, BOUND_IOD, boundFor, decodeChunk, encodeChunk, isBounded, withBoundMark } from '../src/bound.js';
import { fetchBound } from '../src/dc/bound/record.js';
import { DcTx, dcObjFetch, dcObjListDkeys, dcObjOpen, dcObjPunch, dcObjPunchSmall, dcObjQueryKey } from '../src/dc/index.js';
import {
  dcObjPunchDkey,
  dcObjRestoreBound,
  dcTxPunchGroup,
  dcObjUpdate,
  dcObjVerify,
  dcTxRun,
  type DcObject,
  type ObjOptions,
} from '../src/dc/index.js';
import { EcSystem } from './ec/ec_system.js';

const IOD: Iod = { akey: Buffer.from('0'), type: IodType.ARRAY, size: 1, recxs: [{ idx: 0n, nr: 1n }] };
const { MAX, MIN, DKEY, RECX } = QueryFlag;

const write = (obj: DcObject, chunk: bigint, options?: ObjOptions) => dcObjUpdate(obj, encodeChunk(chunk), [IOD], [Buffer.of(7)], options);
const another = ({ cont, oid }: DcObject): DcObject => dcObjOpen(cont, oid, { writable: true });
/** As a client that knows no bounds opens it. */
const unaware = (obj: DcObject): DcObject => Object.assign(another(obj), { isBounded: false });

async function lastChunk(obj: DcObject, options?: ObjOptions, flags = MAX | DKEY | RECX): Promise<bigint | undefined> {
  const { dkey } = await dcObjQueryKey(obj, flags, { akey: IOD.akey }, options);
  return dkey && decodeChunk(dkey);
}

let system: EcSystem;
let lo = 0n;
beforeAll(async () => void (system = await EcSystem.start(12)));
afterAll(() => system.stop());

function create(className: string): DcObject {
  const { redundancy, groupCount } = objectClassByName(className) as ObjectClass;
  const oid = objectIdEncode({ hi: 0n, lo: withBoundMark(system.cont.uuid, ++lo) }, ObjectType.ARRAY_BYTE, redundancy, groupCount);
  return dcObjOpen({ ...system.cont, cellRecords: 4 }, oid, { writable: true });
}

async function requestsOf(work: () => Promise<unknown>): Promise<number> {
  await system.settled();
  let count = 0;
  system.onCall = () => void count++;
  await work();
  return count;
}

it('keeps the stored format of bounds', async () => {
  const container = '01234567-89ab-4def-8123-456712345778';
  const oid = { hi: 0x0d01_0008_0000_0002n, lo: 0x9234_5478_0000_0005n };
  expect(withBoundMark(container, 5n)).toBe(oid.lo);
  expect(withBoundMark(container, 1n << 32n)).toBe(1n << 32n);
  expect([container, container.replace(/8$/, '9')].map((uuid) => isBounded(uuid, oid))).toEqual([true, false]);
  expect([1n, 2n, 8n, 9n, 65n].map((chunk) => boundFor(chunk, 256))).toEqual([1n, 8n, 8n, 64n, 2n ** 64n - 1n]);
  const obj = create('S12');
  await write(obj, 2n);
  const [record] = await dcObjFetch(obj, Buffer.alloc(8), [{ ...BOUND_IOD, akey: Buffer.from('private') }]);
  expect(Buffer.from(record?.data ?? []).toString('hex')).toBe('0800000000000000');
  expect(obj.groupOf(BOUND_DKEY)).toBe(obj.groupOf(encodeChunk(1n)));
});

describe.each(['S12', 'RP_2G4', 'EC_2P1G1', 'EC_2P2G2'])('a bounded array of class %s', (className) => {
  const punchSmall = (obj: DcObject) => dcTxRun(obj.cont, (tx) => dcObjPunchSmall(obj, encodeChunk(1n), { tx }));

  it('takes one request each to write, query and punch while it has one chunk', async () => {
    const obj = create(className);
    for (const work of [() => write(obj, 1n), () => lastChunk(obj), () => punchSmall(obj)]) expect(await requestsOf(work)).toBe(1);
    expect(await lastChunk(obj)).toBeUndefined();
  });

  it('raises its bound once for concurrent writes', async () => {
    const obj = create(className);
    expect(await requestsOf(() => Promise.all([2n, 3n, 4n].map((chunk) => write(obj, chunk))))).toBeLessThanOrEqual(2 + 3);
    expect(await requestsOf(() => write(obj, 8n))).toBe(1);
  });

  it('has the right last chunk after each write, also in the past', async () => {
    const obj = create(className);
    const epochs = new Map<bigint, bigint>();
    for (const chunk of [1n, 2n, 8n, 9n, 100n]) {
      await (chunk % 2n ? dcTxRun(obj.cont, (tx) => write(obj, chunk, { tx })) : write(obj, chunk));
      epochs.set(chunk, system.epoch);
      expect([await lastChunk(obj), await lastChunk(unaware(obj))]).toEqual([chunk, chunk]);
    }
    await punchSmall(obj);
    expect(await lastChunk(unaware(obj))).toBeUndefined();
    for (const [chunk, epoch] of epochs) expect(await lastChunk(obj, { epoch })).toBe(chunk);
  });

  it.each([false, true])('makes a writer raise the bound again after a punch (aggregated: %s)', async (isAggregated) => {
    const obj = create(className);
    await write(obj, 2n);
    await punchSmall(another(obj));
    expect(await fetchBound(obj, {})).toBe(1n);
    await system.settled();
    if (isAggregated) for (const rank of system.targets.ranks) await system.aggregate(rank, system.targets.clockOf(0).get());
    await write(obj, 5n);
    expect(await lastChunk(obj)).toBe(5n);
  });

  it('keeps only what a transaction writes after its punch', async () => {
    const obj = create(className);
    await dcTxRun(obj.cont, async (tx) => {
      const own = another(obj);
      await write(own, 50n, { tx });
      await dcObjPunch(own, { tx });
      await write(own, 4n, { tx });
      own.close();
    });
    expect([await lastChunk(obj), await lastChunk(unaware(obj))]).toEqual([4n, 4n]);
  });

  it('restarts a transaction that has read its size before it grew', async () => {
    const obj = create(className);
    const tx = new DcTx(obj.cont);
    await lastChunk(obj, { tx });
    await write(obj, 5n);
    await write(obj, 1n, { tx });
    await expect(tx.commit()).rejects.toMatchObject({ der: 'TX_RESTART' });
  });

  it('lets an older client write only the first chunk', async () => {
    const obj = unaware(create(className));
    await write(obj, 1n);
    await expect(write(obj, 2n)).rejects.toThrow('upgrade this client');
    await expect(dcTxRun(obj.cont, (tx) => write(obj, 5n, { tx }))).rejects.toThrow('upgrade this client');
  });

  it('hides and protects its record', async () => {
    const obj = create(className);
    await write(obj, 3n);
    const { items } = await dcObjListDkeys(obj, { group: obj.groupOf(BOUND_DKEY) });
    expect(items.map(decodeChunk)).not.toContain(0n);
    expect(await lastChunk(obj, {}, MIN | DKEY)).toBe(3n);
    await dcObjPunchDkey(obj, encodeChunk(3n));
    expect(await lastChunk(obj, {}, MAX | DKEY)).toBeUndefined();
    await expect(dcObjPunchDkey(obj, encodeChunk(0n))).rejects.toThrow('reserved');
    await expect(dcTxRun(obj.cont, (tx) => write(obj, 0n, { tx }))).rejects.toThrow('reserved');
  });
});

describe.each(['S32', 'RP_2G32', 'EC_2P1G32'])('a bounded array of class %s', (className) => {
  const CHUNKS = Array.from({ length: 100 }, (_, i) => BigInt(i + 1));
  const byteOf = async (obj: DcObject, chunk: bigint) => (await dcObjFetch(obj, encodeChunk(chunk), [IOD]))[0]?.data[0];

  it('exchanges groups 0 and 17, and places group 0 alone as the whole layout does', () => {
    const obj = create(className);
    const plain = CHUNKS.map((chunk) => unaware(obj).groupOf(encodeChunk(chunk)));
    expect([plain[0], plain.includes(0)]).toEqual([17, true]);
    expect(CHUNKS.map((chunk) => obj.groupOf(encodeChunk(chunk)))).toEqual(plain.map((group) => ({ 0: 17, 17: 0 })[group] ?? group));
    expect(obj.placesOf(0)).toEqual(unaware(obj).placesOf(0));
    expect(obj.layout).toEqual(unaware(obj).layout);
  });

  it('refuses an older client wherever that would miss a chunk', async () => {
    const obj = create(className);
    const moved = [1n, CHUNKS.find((chunk) => obj.groupOf(encodeChunk(chunk)) === 17) as bigint];
    for (const chunk of moved) {
      await write(obj, chunk);
      expect([await byteOf(obj, chunk), await lastChunk(obj), await lastChunk(unaware(obj))]).toEqual([7, chunk, chunk]);
      await expect(byteOf(unaware(obj), chunk)).rejects.toThrow('upgrade this client');
      await expect(write(unaware(obj), chunk)).rejects.toThrow('upgrade this client');
    }
    await expect(dcTxRun(obj.cont, async (tx) => dcTxPunchGroup(tx, unaware(obj), encodeChunk(1n)))).rejects.toThrow('upgrade this client');
    await dcObjVerify(obj);
    await dcObjPunch(obj);
    expect(await lastChunk(unaware(obj))).toBeUndefined();
  });
});

it.each([1, 2, 3])('finds a last chunk that the array has had, when it is truncated into a hole before request %d', async (nth) => {
  const obj = create('S12');
  await write(obj, 5n);
  const { system: attached } = obj.cont.pool;
  const truncate = (tx: DcTx) => Promise.all([dcObjPunchDkey(obj, encodeChunk(5n), { tx }), write(obj, 1n, { tx })]);
  let requests = 0;
  let truncation: Promise<unknown> | undefined;
  const call: typeof attached.cart.call = async (...args) => {
    if (++requests >= nth) await (truncation ??= dcTxRun(obj.cont, truncate));
    return attached.cart.call(...args);
  };
  const pool = Object.create(obj.cont.pool, { system: { value: { ...attached, cart: { call } } } }) as typeof obj.cont.pool;
  expect([1n, 5n]).toContain(await lastChunk(dcObjOpen({ ...obj.cont, pool }, obj.oid, { writable: false })));
  expect(await lastChunk(obj)).toBe(1n);
});

it('restores a bound that was lost with the first group', async () => {
  const obj = create('S12');
  await write(obj, 5n);
  expect(await dcObjRestoreBound(obj)).toBe(false);
  await dcTxRun(obj.cont, async (tx) => dcTxPunchGroup(tx, unaware(obj), encodeChunk(1n)));
  expect([await lastChunk(obj), await dcObjRestoreBound(obj), await lastChunk(obj)]).toEqual([undefined, true, 5n]);
});

it.each(['RP_2G4', 'EC_2P1G2'])('keeps the bound of %s while each target of the first group is lost and rebuilt', async (className) => {
  system.renew();
  const obj = create(className);
  await write(obj, 5n);
  await system.settled();
  for (const { rank } of obj.placesOf(obj.groupOf(BOUND_DKEY))) {
    system.exclude(rank);
    expect(await lastChunk(obj)).toBe(5n);
    await system.rebuild([obj]);
    expect(await lastChunk(obj)).toBe(5n);
  }
});
