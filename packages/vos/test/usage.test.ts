import { ObjectType, generateOid, objectClassParse, type Iod } from '@daos/common';
import { seededRandom, systemClock } from '@daos/gurt';
import { byTier, seedsOf } from '@daos/gurt/testing';
import { jest } from '@jest/globals';

import { KeyScan } from '../src/usage/key_scan.js';
import { USAGE_PER_KEY_BYTES, usageShareOf } from '../src/usage/charges.js';
import { HASHED, MIB, TestObject, TestPool, array, bytes, single, unitOid } from './fixture.js';
import { stateOf } from '../src/container.js';
import { DTX_WIDE } from '../src/dtx/handle.js';
import { DtxHandle, ScrubMode, Scrubber, vosScrubSource, type VosContainer } from '../src/index.js';
import { EMPTY } from '../src/layout/bytes.js';
import { DkeyHead, ObjectHead } from '../src/layout/head.js';
import { LmdbUmem } from '../src/umem/lmdb_umem.js';

let test: TestPool;

beforeEach(async () => {
  test = await TestPool.create();
});
afterEach(() => {
  jest.restoreAllMocks();
  return test.destroy();
});

const KEY_BYTES = 2 * USAGE_PER_KEY_BYTES + 11;
const keyOf = (n: number) => bytes(`${10_000 + n}`);
const put = (container: VosContainer, n: number, epoch = 1n) =>
  new TestObject(container).updateSingle(epoch, keyOf(n), bytes('a'), 'value');

async function filled(keys: number): Promise<VosContainer> {
  const container = await test.newContainer();
  await Promise.all(Array.from({ length: keys }, (_, n) => put(container, n)));
  return container;
}

/** Lookups, and rows of scans, in all shards. */
async function rowsVisited(work: () => Promise<unknown>): Promise<number> {
  const { prototype } = LmdbUmem;
  const { get, peek, has, findLast, range } = prototype;
  let rows = 0;
  for (const [name, read] of Object.entries({ get, peek, has, findLast })) {
    Reflect.set(prototype, name, function (this: LmdbUmem, ...keys: unknown[]): unknown {
      rows++;
      return Reflect.apply(read, this, keys);
    });
  }
  prototype.range = function* (of) {
    for (const row of range.call(this, of)) {
      rows++;
      yield row;
    }
  };
  await work().finally(() => Object.assign(prototype, { get, peek, has, findLast, range }));
  return rows;
}

describe('the use of a container', () => {
  it.each(seedsOf('usage', byTier({ quick: 1, long: 5 })))('is exact after every modification (seed %d)', async (seed) => {
    const random = seededRandom(seed);
    const container = await test.newContainer();
    /** By object, dkey and akey: the size of a single value, or the indexes of an array that hold data. */
    const model = new Map<string, number | Set<number>>();
    const dkeys = new Set<string>();
    const expected = (): number =>
      [...model.values()].reduce<number>((sum, value) => sum + (typeof value === 'number' ? value : value.size), 0) +
      (model.size + dkeys.size) * (USAGE_PER_KEY_BYTES + 1);
    for (let epoch = 1n; epoch <= 400n; epoch++) {
      const [o, d] = [random.below(2), String(random.below(3))];
      const object = new TestObject(container, unitOid(o));
      const [kind, from, count] = [random.below(40), random.below(3000), 1 + random.below(40)];
      if (kind < 2) {
        await object.punch(epoch, kind === 0 ? undefined : bytes(d));
        for (const keys of [model, dkeys])
          for (const key of keys.keys()) if (key.startsWith(kind === 0 ? `${o}` : `${o}${d}`)) keys.delete(key);
      } else if (kind < 8) {
        await object.updateSingle(epoch, bytes(d), bytes('s'), 'v'.repeat(count * 200));
        model.set(`${o}${d}s`, count * 200);
      } else {
        const cells = (model.get(`${o}${d}a`) ?? new Set()) as Set<number>;
        if (kind < 12) await object.punchArray(epoch, bytes(d), bytes('a'), from, count);
        else await object.updateArray(epoch, bytes(d), bytes('a'), from, 'v'.repeat(count));
        for (let at = from; at < from + count; at++) cells[kind < 12 ? 'delete' : 'add'](at);
        model.set(`${o}${d}a`, cells);
      }
      if (kind >= 2) dkeys.add(`${o}${d}`);
      expect([container.usage.usedBytes, container.usage.isExact]).toEqual([expected(), true]);
      if (epoch % 100n === 50n) await container.aggregate({ lo: 0n, hi: epoch });
      if (epoch % 20n > 0n) continue;
      expect(await container.countUsage()).toBe(expected());
      expect([container.usage.lowBytes, container.usage.highBytes]).toEqual([expected(), expected()]);
    }
    container.close();
  });

  it('is exact after a crash, and the start and the first write visit as many rows with 5,000 keys as with 500', async () => {
    const visited = [];
    for (const keys of [500, 5000]) {
      await test.destroy();
      test = await TestPool.create();
      const { uuid } = await filled(keys);
      visited.push(
        await rowsVisited(async () => {
          const container = (await test.crash()).containerOpen(uuid);
          await put(container, keys, 2n);
          await container.settleUsage();
          expect([container.usage.usedBytes, container.usage.isExact]).toEqual([(keys + 1) * KEY_BYTES, true]);
        }),
      );
    }
    expect(visited[0]).toBeGreaterThan(0);
    expect(visited[1]).toBe(visited[0]);
  });

  it('falls at once when an object is punched, without a visit to its keys', async () => {
    const container = await filled(3000);
    expect(await rowsVisited(() => new TestObject(container).punch(2n))).toBeLessThan(5);
    expect(container.usage).toMatchObject({ usedBytes: 0, retainedBytes: 3000 * KEY_BYTES, isExact: true });
    await container.aggregate({ lo: 0n, hi: 3n });
    expect(container.usage).toMatchObject({ usedBytes: 0, retainedBytes: 0, isExact: true });
  });

  it.each(['alone', 'in one transaction'])('falls when dkeys are punched %s, without a count of their akeys', async (how) => {
    const { uuid } = await filled(10);
    const container = (await test.crash()).containerOpen(uuid);
    await put(container, 1, 2n);
    const scans = jest.spyOn(KeyScan.prototype, 'atOnce');
    const membership = { targetCount: 1, groupCount: 1, flags: DTX_WIDE, bytes: new Uint8Array(0) };
    const epoch = test.now + 10n;
    const handle = how === 'alone' ? undefined : new DtxHandle({ id: { uuid, hlc: epoch }, epoch, modificationCount: 3, membership });
    for (const n of [0, 1, 2]) {
      const request = { oid: unitOid(1), flavours: HASHED, flags: 0, dkey: keyOf(n), epoch: handle ? epoch : epoch + BigInt(n) };
      await container.punch(request, handle);
    }
    expect([scans.mock.calls.length, container.usage.usedBytes]).toEqual([0, 7 * KEY_BYTES]);
    expect(await container.countUsage()).toBe(7 * KEY_BYTES);
  });

  it.each<[string, (object: TestObject) => Promise<unknown>]>([
    ['has grown', (object) => object.updateSingle(3n, keyOf(0), bytes('b'), 'more')],
    ['has a newer value', (object) => object.updateSingle(9n, keyOf(0), bytes('a'), 'newer')],
    ['was punched with its object', (object) => object.punch(3n)],
    ['has lost a version', ({ container }) => container.discard({ lo: 2n, hi: 2n }).then(() => container.settleUsage())],
  ])('is exact after the punch of a dkey that %s', async (_, change) => {
    const container = await test.newContainer();
    const object = new TestObject(container);
    await Promise.all([put(container, 0), put(container, 1), object.updateSingle(2n, keyOf(0), bytes('c'), 'second')]);
    await change(object);
    await object.punch(5n, keyOf(0));
    expect(container.usage).toMatchObject({ isExact: true, usedBytes: await container.countUsage() });
  });

  it('is read from the rows of 0.7.0, and not from a dkey whose object an earlier release has rewritten', async () => {
    const { ledger, store } = stateOf(await test.newContainer());
    const objectRow = Buffer.from(`000000000002${'00'.repeat(36)}01`, 'hex');
    const dkeyRow = Buffer.from('00000000000300010000000064010b', 'hex');
    const usedBytes = (object: Buffer, dkey: Buffer) =>
      ledger.usedBytesOf(
        ObjectHead.decode(1, EMPTY, 0, EMPTY, object, store.umem),
        DkeyHead.decode(2, bytes('d'), 0, EMPTY, dkey, store.umem),
      );
    expect(usedBytes(objectRow, dkeyRow)).toBe(267);
    expect(usedBytes(objectRow.subarray(0, -1), dkeyRow)).toBeUndefined();
    expect(usedBytes(objectRow, dkeyRow.subarray(0, -2))).toBeUndefined();
  });

  it('reports old versions as retained until aggregation removes them', async () => {
    const container = await test.newContainer();
    for (const epoch of [1n, 2n, 3n, 4n]) await new TestObject(container).updateArray(epoch, bytes('d'), bytes('a'), 0, 'v'.repeat(MIB));
    const { usage } = container;
    const version = MIB + 64;
    expect([usage.retainedBytes, usage.supersededBytes(0n), usage.supersededBytes(3n)]).toEqual([3 * version, 3 * version, version]);
    // as with a snapshot at epoch 1
    await container.aggregate({ lo: 2n, hi: 5n });
    expect(usage.retainedBytes).toBe(version);
  });

  it('has the punch of a huge dkey counted in the background, also after a crash', async () => {
    const first = await filled(10);
    const object = new TestObject(first);
    await Promise.all(Array.from({ length: 3000 }, (_, n) => object.updateSingle(1n, bytes('huge'), keyOf(n), 'v')));
    await object.punch(2n, bytes('huge'));
    const container = (await test.crash()).containerOpen(first.uuid);
    expect(container.usage.isExact).toBe(false);
    await container.settleUsage();
    expect(container.usage).toMatchObject({ usedBytes: 10 * KEY_BYTES, isExact: true });
  });

  it('is counted exactly while keys come and go on both sides of the count', async () => {
    const container = await filled(1000);
    const random = seededRandom(1);
    const keys = new Set(Array.from({ length: 1000 }, (_, n) => n));
    const { ledger, heads, no } = stateOf(container);
    ledger.adjust(heads.findObject(no, unitOid(1))!, 12_345, 678);
    ledger.distrust();
    let epoch = 1n;
    const modify = async (): Promise<undefined> => {
      for (const n of [random.below(2000), random.below(2000), random.below(2000)]) {
        if (keys.delete(n)) await new TestObject(container).punch(++epoch, keyOf(n));
        else await put(container, n, ++epoch).then(() => keys.add(n));
      }
    };
    await Promise.all([container.settleUsage({ yield: modify, now: () => 0 }), container.countUsage()]);
    expect(epoch).toBeGreaterThan(30n);
    expect(container.usage).toMatchObject({ usedBytes: keys.size * KEY_BYTES, isExact: true });
  });

  it('is corrected by the scrubber, also without checksums', async () => {
    const container = await filled(10);
    const { ledger, heads, no } = stateOf(container);
    ledger.adjust(heads.findObject(no, unitOid(1))!, 1000, 0);
    const [yes, never] = [() => true, () => false];
    const source = vosScrubSource(test.pool, {
      settings: () => ({ mode: ScrubMode.LAZY, freqSeconds: 1, threshold: 0 }),
      isStopping: never,
      isContainerStopping: never,
      isIdle: yes,
      isLoaded: yes,
      checksumType: () => 0,
      corruptionDetected: never,
      drain: async () => undefined,
    });
    // the assertion is off in production
    await expect(new Scrubber({ source, clock: systemClock, sleep: async () => undefined }).run()).rejects.toThrow('equals a full count');
    expect(await container.countUsage()).toBe(10 * KEY_BYTES);
  });

  it('grows only by updates that do more than replace current values', async () => {
    const container = await test.newContainer();
    const [object, dkey, s, a] = [new TestObject(container), bytes('d'), bytes('s'), bytes('a')];
    const parity = 1n << 63n;
    await object.updateSingle(1n, dkey, s, 'value');
    const where = { oid: object.oid, flavours: HASHED, dkey };
    await container.update({
      ...where,
      epoch: 1n,
      flags: 0,
      iods: [array(a, 1, [0, 8], [10, 2], [parity + 8n, 4])],
      values: [Buffer.alloc(14)],
    });
    const adds = (iods: Iod[], isCoded = false) =>
      iods.map((iod) => container.addsUse?.({ ...where, iods: [iod] }, isCoded ? { cellSize: 4n, stripeSize: 8n } : undefined));
    expect(adds([single(s, 5), single(s, 1), array(a, 1, [2, 6], [10, 1]), array(a, 0, [0, 99])])).toEqual([false, false, false, false]);
    expect(adds([single(s, 6), single(bytes('new'), 1), array(a, 1, [7, 4]), array(a, 1, [17, 2])])).toEqual([true, true, true, true]);
    expect(adds([array(a, 1, [17, 2]), array(a, 1, [parity, 4]), array(a, 1, [23, 2]), array(a, 1, [parity + 4n, 4])], true)).toEqual([
      false,
      false,
      true,
      true,
    ]);
    await object.punch(2n);
    expect(adds([single(s, 5)])).toEqual([true]);
  });

  it.each([
    ['S1', 1],
    ['RP_3G1', 1 / 3],
    ['EC_4P2G1', 4 / 6],
  ])('charges a shard of class %s the share %d', (name, share) => {
    const space = { targetCount: 8, domainCount: 8, redundancyFactor: 0, hints: 0 };
    const oid = generateOid({ user: { hi: 0n, lo: 1n }, type: ObjectType.ARRAY, classId: objectClassParse(name)!.id, ...space });
    expect(usageShareOf(oid)).toBe(share);
  });
});
