import { type DaosError, IodType, ObjectType, objectClassByName, objectIdEncode, type Iod, type ObjectClass } from '@daos/common';

import { FIRST_DKEY, encodeChunk, withBoundMark } from '../src/bound.js';
import { livenessOf } from '../src/dc/hedge/liveness.js';
import { DcTx, NearIds, dcObjDump, dcObjFetchLinked, dcObjFetchMany, dcObjOpen, dcObjPunch } from '../src/dc/index.js';
import { dcObjFetch, dcObjUpdate, dcSessionOpen, dcTxRun, type DcObject, type ObjOptions } from '../src/dc/index.js';
import { LeaseLevel } from '../src/rpc.js';
import { EcSystem } from './ec/ec_system.js';

const AKEY = Buffer.from('0');
const ENTRY: Iod = { akey: AKEY, type: IodType.SINGLE, size: 18, recxs: [] };
const EXTRA: Iod = { ...ENTRY, akey: Buffer.from('extra') };
const LINK = { idOffset: 2, arrayAkey: AKEY, contentBytesMax: 100 };
const NAME = Buffer.from('name');
const LINKED = 'OBJ_FETCH_LINKED';

let system: EcSystem;
let calls: string[] = [];
let hi = 0n;
beforeAll(async () => void (system = await EcSystem.start(6)));
beforeEach(() => {
  system.silent.clear();
  system.targets.onCall = (name) => void (name.startsWith('OBJ') && calls.push(name));
});
afterAll(() => system.stop());

const extent = (idx: bigint, length: number): Iod[] => [{ akey: AKEY, type: IodType.ARRAY, size: 1, recxs: [{ idx, nr: BigInt(length) }] }];
const write = (array: DcObject, text: string, idx = 0n, chunk = 1n) =>
  dcObjUpdate(array, encodeChunk(chunk), extent(idx, text.length), [Buffer.from(text)]);

/** A pool handle of its own forgets silent ranks and older engines. */
function newHolder(className: string): DcObject {
  const { cont, oid } = system.open(className, 64);
  return dcObjOpen({ ...cont, pool: Object.create(cont.pool) }, oid, { writable: true });
}

/** A new array, and a value that names it. */
async function link(
  holder: DcObject,
  className: string,
  where: 'near' | 'apart' | 'anywhere' | 'unbounded',
  dkey = NAME,
): Promise<DcObject> {
  const { cont } = holder;
  const { redundancy, groupCount } = objectClassByName(className) as ObjectClass;
  const draw = () => ({ hi: ++hi, lo: where === 'unbounded' ? 1n : withBoundMark(cont.uuid, 1n) });
  const first = objectIdEncode(draw(), ObjectType.ARRAY_BYTE, redundancy, groupCount);
  const oid = where === 'apart' || where === 'anywhere' ? first : new NearIds(cont).choose(first, { oid: holder.oid, dkey }, draw);
  const array = dcObjOpen(cont, oid, { writable: true });
  const isNear = array.placesOf(array.groupOf(FIRST_DKEY)).some(({ rank }) => rank === holder.leaderOf(dkey).rank);
  if (where === 'apart' && isNear) return link(holder, className, where, dkey);
  await dcObjUpdate(holder, dkey, [ENTRY], [Buffer.concat([Buffer.from('id'), encodeChunk(oid.lo), encodeChunk(oid.hi)])]);
  return array;
}

async function read(holder: DcObject, options: ObjOptions = { tx: new DcTx(holder.cont, { readOnly: true }) }) {
  await system.settled();
  calls = [];
  const [found] = await dcObjFetchLinked(holder, [NAME], [ENTRY], LINK, options);
  expect(found?.values[0]?.size).toBe(18);
  return found?.array && [found.array.size, found.array.content?.toString()];
}

describe.each([
  ['S1', 'S6'],
  ['S1', 'S32'],
  ['RP_2G1', 'RP_2G2'],
  ['RP_2G1', 'EC_2P1G2'],
])('a value in %s that names an array of %s', (holderClass, arrayClass) => {
  it.each([
    ['near', 1],
    ['apart', 2],
  ] as const)('is read with the array %s in %d requests', async (where, count) => {
    const holder = newHolder(holderClass);
    const array = await link(holder, arrayClass, where);
    expect([await read(holder), calls.length]).toEqual([[0n, ''], count]);
    await write(array, 'some content');
    expect([await read(holder), calls]).toEqual([[12n, 'some content'], Array(count).fill(LINKED)]);
  });

  it('comes without content that has holes, and without a size that other groups may exceed', async () => {
    const holder = newHolder(holderClass);
    const array = await link(holder, arrayClass, 'near');
    await write(array, 'end', 5n);
    expect(await read(holder)).toEqual([8n, undefined]);
    await write(
      array,
      'far',
      0n,
      [2n, 3n, 4n, 5n].find((chunk) => array.groupOf(encodeChunk(chunk)) !== array.groupOf(FIRST_DKEY)),
    );
    expect([await read(holder), calls]).toEqual([undefined, [LINKED]]);
    await write(await link(holder, arrayClass, 'unbounded'), 'old');
    expect(await read(holder)).toBeUndefined();
  });

  it('is read with the array as of one epoch', async () => {
    const holder = newHolder(holderClass);
    const array = await link(holder, arrayClass, 'near');
    await write(array, 'one');
    const tx = new DcTx(holder.cont, { readOnly: true });
    await read(holder, { tx });
    await write(array, 'another');
    expect(await read(holder, { epoch: tx.epoch })).toEqual([3n, 'one']);
  });

  describe.each(['near', 'apart'] as const)('in a transaction that writes, with the array %s', (where) => {
    const farChunk = (array: DcObject) => [2n, 3n, 4n, 5n].find((chunk) => array.groupOf(encodeChunk(chunk)) !== array.groupOf(FIRST_DKEY));
    const changes = {
      'another dkey': (holder: DcObject) => dcObjUpdate(holder, Buffer.from('other'), [ENTRY], [Buffer.alloc(18)]),
      'the value': (holder: DcObject) => dcObjUpdate(holder, NAME, [ENTRY], [Buffer.alloc(18)]),
      'another akey': (holder: DcObject) => dcObjUpdate(holder, NAME, [EXTRA], [Buffer.alloc(18)]),
      'the first chunk': (_: DcObject, array: DcObject) => write(array, 'two'),
      'another group': (_: DcObject, array: DcObject) => write(array, 'two', 0n, farChunk(array)),
    };

    it.each([
      ['another dkey', true, 'one', 'committed'],
      ['another akey', false, 'one', 'committed'],
      ['another akey', true, 'one', 'TX_RESTART'],
      ['the value', false, 'one', 'TX_RESTART'],
      ['the first chunk', false, 'one', 'TX_RESTART'],
      ['the first chunk', false, '', 'TX_RESTART'],
      ['another group', false, 'one', 'TX_RESTART'],
    ] as const)('meets a write to %s (findsOtherAkeys: %s, content "%s"): %s', async (change, findsOtherAkeys, content, outcome) => {
      const holder = newHolder(holderClass);
      const array = await link(holder, arrayClass, where);
      if (content) await write(array, content);
      await system.settled();
      const tx = new DcTx(holder.cont);
      const [found] = await dcObjFetchLinked(holder, [NAME], [ENTRY], { ...LINK, findsOtherAkeys }, { tx });
      expect(found?.array?.content?.toString()).toBe(content);
      await changes[change](holder, array);
      await dcObjUpdate(holder, Buffer.from('result'), [ENTRY], [Buffer.alloc(18)], { tx });
      expect(
        await tx.commit().then(
          () => 'committed',
          (error: DaosError) => error.der,
        ),
      ).toBe(outcome);
    });
  });

  it.each(['near', 'apart'] as const)('brings a lease on the array %s, which another client recalls', async (where) => {
    const holder = newHolder(holderClass);
    const array = await link(holder, arrayClass, where);
    await write(array, 'one');
    await system.settled();
    const session = dcSessionOpen(holder.cont, AKEY);
    const leaseOf = ({ oid }: DcObject) => session.lease(oid, undefined, { recalled: () => undefined });
    try {
      await session.acquire([leaseOf(system.open('S6', 64))], LeaseLevel.SHARED);
      const lease = leaseOf(array);
      calls = [];
      await session.withGrants(async (grants) => {
        const [found] = await dcObjFetchLinked(holder, [NAME], [ENTRY], { ...LINK, grants });
        expect(found?.array?.content?.toString()).toBe('one');
        if (found?.array?.grant) await session.adopt([[lease, found.array.grant]], grants);
      });
      const counts = ['OBJ_FETCH_LEASED', 'OBJ_ACQUIRE'].map((rpc) => calls.filter((name) => name === rpc).length);
      expect([lease.level, ...counts]).toEqual([LeaseLevel.SHARED, where === 'near' ? 1 : 2, array.objectClass.groupSize - 1]);
      const { pool } = holder.cont;
      const other = { ...holder.cont, pool: Object.create(pool, { system: { value: Object.create(pool.system) } }) };
      await write(dcObjOpen(other, array.oid, { writable: true }), 'two');
      expect(lease.level).toBe(LeaseLevel.NONE);
    } finally {
      await session.close();
    }
  });

  it('shares requests with others, to be read, dumped and punched', async () => {
    const holder = newHolder(holderClass);
    const names = Array.from({ length: 30 }, (_, i) => Buffer.from(`name ${i}`));
    const arrays = await Promise.all(names.map((name, i) => link(holder, arrayClass, i % 2 ? 'near' : 'apart', name)));
    await Promise.all(arrays.map((array, i) => write(array, `text ${i}`)));
    const large = arrays[0] as DcObject;
    for (const chunk of [2n, 3n, 4n]) await write(large, 'x', 0n, chunk);
    const texts = names.map((_, i) => (i === 0 ? undefined : `text ${i}`));
    await system.settled();
    calls = [];
    expect((await dcObjFetchLinked(holder, names, [ENTRY], LINK)).map(({ array }) => array?.content?.toString())).toEqual(texts);
    expect(calls.splice(0).length).toBeLessThanOrEqual(8);
    const items = arrays.map((obj) => ({ obj }));
    const dumps = await dcObjDump(items, { epoch: system.epoch });
    expect(dumps.map((dump) => dump?.map(({ data }) => Buffer.from(data)).join())).toEqual(texts);
    expect(calls.splice(0).length).toBeLessThanOrEqual(6);
    await dcTxRun(holder.cont, (tx) => Promise.all(arrays.map((array) => dcObjPunch(array, { tx }))));
    expect(calls.filter((name) => name !== 'OBJ_TGT_CPD').length).toBeLessThanOrEqual(8);
    for (const chunk of [1n, 2n, 3n, 4n]) expect((await dcObjFetch(large, encodeChunk(chunk), extent(0n, 1)))[0]?.size).toBe(0);
  });
});

it('reports whether a dkey has akeys besides those that were fetched', async () => {
  const holder = newHolder('S1');
  const absent = { ...ENTRY, akey: Buffer.from('absent') };
  const isOnly = async (...iods: Iod[]) =>
    (await dcObjFetchLinked(holder, [NAME], iods, { ...LINK, findsOtherAkeys: true }))[0]?.isOnlyAkey;
  await link(holder, 'S1', 'near');
  expect([await isOnly(ENTRY), await isOnly(ENTRY, absent)]).toEqual([true, true]);
  await dcObjUpdate(holder, NAME, [EXTRA], [Buffer.alloc(18)]);
  expect([await isOnly(ENTRY), await isOnly(ENTRY, absent), await isOnly(ENTRY, EXTRA)]).toEqual([false, false, true]);
});

it('still batches the reads of a target that has missed a probe, if no other has the data', async () => {
  const holder = newHolder('S1');
  await write(await link(holder, 'S1', 'near'), 'text');
  livenessOf(holder.cont.pool).hedge.isHung = () => true;
  expect([await read(holder), calls]).toEqual([[4n, 'text'], [LINKED]]);
});

it('takes no answer about shards from a replica that stands in for their target', async () => {
  const holder = newHolder('RP_2G1');
  await write(await link(holder, 'RP_2G2', 'near'), 'text');
  system.silent.add(holder.leaderOf(NAME).rank);
  expect([undefined, [4n, 'text']]).toContainEqual(await read(holder));
});

it('does not take the copies of an erasure-coded array for its content once it has had a full stripe', async () => {
  const holder = newHolder('RP_2G1');
  const array = await link(holder, 'EC_2P1G2', 'near');
  await write(array, 'stale');
  await write(array, 'x'.repeat(128));
  await dcObjUpdate(array, FIRST_DKEY, [{ ...(extent(5n, 123)[0] as Iod), size: 0 }], [Buffer.alloc(0)]);
  expect([await read(holder), calls]).toEqual([undefined, [LINKED]]);
  expect(await dcObjDump([{ obj: array }], { epoch: system.epoch })).toEqual([undefined]);
});

it('takes no answer from a data shard, and leaves an array whose parity shard is silent to the caller', async () => {
  const holder = newHolder('RP_2G1');
  for (let i = 0; i < 12; i++) {
    await write(await link(holder, 'EC_2P1G2', 'anywhere'), 'y'.repeat(90));
    expect(await read(holder)).toEqual([90n, 'y'.repeat(90)]);
  }
  const array = await link(holder, 'EC_2P1G2', 'apart');
  await write(array, 'text');
  await system.settled();
  system.silent.add(array.leaderOf(FIRST_DKEY).rank);
  expect(await read(holder)).toBeUndefined();
});

it('restarts a transaction when one of many dkeys that it has read in one request changes', async () => {
  const holder = newHolder('S1');
  const tx = new DcTx(holder.cont);
  calls = [];
  await dcObjFetchMany(holder, [Buffer.from('a'), NAME, Buffer.from('b'), Buffer.from('c')], [ENTRY], { tx });
  expect(calls).toEqual(['OBJ_FETCH', 'OBJ_FETCH_MANY']);
  await link(holder, 'S1', 'near');
  await dcObjUpdate(holder, Buffer.from('d'), [ENTRY], [Buffer.alloc(18)], { tx });
  await expect(tx.commit()).rejects.toMatchObject({ der: 'TX_RESTART' });
});
