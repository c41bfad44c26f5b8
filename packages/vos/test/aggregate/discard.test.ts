import { EPOCH_MAX } from '@daos/common';

import { HASHED, TestObject, bytes, single, unitOid } from '../fixture.js';
import { TxObject, begin } from '../dtx/dtx_fixture.js';
import { AKEY, DKEY, Rig } from './rig.js';

const ARRAY = bytes('array');
let rig: Rig;

beforeEach(async () => {
  rig = await Rig.create();
});

afterEach(() => rig.destroy());

/** Versions 1 to 10 of a single value and of an array; some of them punched. */
async function fill(punched: readonly number[] = []): Promise<void> {
  for (let epoch = 1; epoch <= 10; epoch++) {
    const at = BigInt(epoch);
    if (punched.includes(epoch)) {
      await rig.object.update(at, DKEY, [single(AKEY, 0)], [new Uint8Array(0)]);
      await rig.object.punchArray(at, DKEY, ARRAY, epoch, 3);
    } else {
      await rig.object.updateSingle(at, DKEY, AKEY, `v${epoch}`);
      await rig.object.updateArray(at, DKEY, ARRAY, epoch, 'abc');
    }
  }
}

describe('discard of an epoch range', () => {
  it.each([
    ['one epoch', 5n, 5n, []],
    ['some epochs', 4n, 6n, []],
    ['some epochs with punches', 3n, 7n, [4, 6]],
    ['all from an epoch on', 5n, EPOCH_MAX, [3, 8]],
  ] as const)('removes all versions of %s and no others', async (_what, lo, hi, punched) => {
    await fill(punched);
    const before = await rig.see(lo - 1n);
    const others = (head = rig.akey()): bigint[] =>
      rig
        .stored(0, EPOCH_MAX, head)
        .map(({ epoch }) => epoch)
        .filter((epoch) => epoch < lo || epoch > hi);
    const kept = [others(), others(rig.akey(DKEY, ARRAY))];
    await rig.discard(lo, hi);
    for (const head of [rig.akey(), rig.akey(DKEY, ARRAY)]) expect(rig.stored(lo, hi, head)).toEqual([]);
    expect([others(), others(rig.akey(DKEY, ARRAY))]).toEqual(kept);
    expect(await rig.see(hi < 11n ? hi : 11n)).toBe(before);
  });
});

describe('discard in the middle', () => {
  it('leaves what is newer to readers, though its object and keys were made in the range', async () => {
    await rig.object.updateSingle(10n, DKEY, AKEY, 'made');
    await rig.object.updateArray(10n, DKEY, ARRAY, 0, 'made');
    await rig.object.updateSingle(10n, bytes('gone'), AKEY, 'made');
    await rig.object.updateSingle(13n, DKEY, AKEY, 'newer');
    await rig.object.updateArray(13n, DKEY, ARRAY, 0, 'newer');
    await rig.discard(8n, 11n);
    expect([await rig.see(11), await rig.see(12)]).toEqual(['', '']);
    expect(await rig.object.fetchSingle(13n, DKEY, AKEY)).toBe('newer');
    expect(await rig.object.fetchArray(13n, DKEY, ARRAY, 0, 5)).toBe('newer');
    expect(rig.container.listDkeys({ oid: unitOid(1), flavours: HASHED, epr: { lo: 0n, hi: 13n }, limit: 9 }).items).toHaveLength(1);
    // a punch and an aggregation go by the logs
    await rig.object.punch(15n);
    await rig.object.updateSingle(16n, bytes('again'), AKEY, 'x');
    await rig.aggregate(14, 15);
    expect(await rig.object.fetchSingle(16n, DKEY, AKEY)).toBe('');
  });
});

describe('discard of everything', () => {
  it('removes the objects', async () => {
    await fill();
    await rig.discard(0n, EPOCH_MAX);
    expect(rig.akey()).toBeUndefined();
    expect(rig.container.query().objectCount).toBe(0);
    expect(rig.container.listObjects({ lo: 0n, hi: EPOCH_MAX }, 10).items).toEqual([]);
  });

  it.each([
    ['with akeys', HASHED],
    ['without akeys', { ...HASHED, isFlat: true }],
  ])('comes to an end with more keys than a slice has credits: objects %s', async (_what, flavours) => {
    const writes: Promise<void>[] = [];
    for (let i = 0; i < 400; i++) {
      const object = new TestObject(rig.container, unitOid(i % 4), flavours);
      const [dkey, akey] = flavours === HASHED ? [i % 3, i] : [i, 0];
      writes.push(object.updateSingle(BigInt(i + 1), bytes(`d${dkey}`), bytes(`a${akey}`), 'x'));
    }
    await Promise.all(writes);
    const before = await rig.see(100);
    await rig.discard(101n, EPOCH_MAX);
    expect(await rig.see(500)).toBe(before);
    await rig.discard(1n, EPOCH_MAX);
    expect(rig.container.query().objectCount).toBe(0);
    await rig.test.pool.settled();
    expect(rig.test.pool.gcStatistics()).toMatchObject({ objs: 4, akeys: 400 });
  });
});

describe('discard of punched keys', () => {
  it('brings back what a punch of the range hid, and drops the last update', async () => {
    await rig.object.updateSingle(2n, DKEY, AKEY, 'before');
    await rig.object.punch(5n);
    await rig.object.updateSingle(6n, DKEY, AKEY, 'within');
    await rig.object.punch(7n, DKEY);
    await rig.object.updateSingle(8n, DKEY, AKEY, 'last');
    await rig.discard(4n, EPOCH_MAX);
    expect(await rig.object.fetchSingle(EPOCH_MAX, DKEY, AKEY)).toBe('before');
    expect(rig.stored().map(({ epoch }) => epoch)).toEqual([2n]);
  });
});

describe('discard of one object', () => {
  it.each([
    ['an object that was empty before', 1n],
    ['an object with a past', 4n],
  ])('leaves others alone: %s', async (_what, lo) => {
    const other = new TestObject(rig.container, unitOid(2));
    await fill();
    await other.updateSingle(5n, DKEY, AKEY, 'other');
    const before = await rig.object.fetchSingle(lo - 1n, DKEY, AKEY);
    await rig.discard(lo, EPOCH_MAX, unitOid(1));
    expect(await rig.object.fetchSingle(EPOCH_MAX, DKEY, AKEY)).toBe(before);
    expect(await other.fetchSingle(EPOCH_MAX, DKEY, AKEY)).toBe('other');
    expect(rig.container.query().objectCount).toBe(lo === 1n ? 1 : 2);
  });

  it('of a missing one is fine', async () => {
    await rig.discard(0n, EPOCH_MAX, unitOid(77));
  });

  it('keeps writers of the object away meanwhile: DER_UPDATE_AGAIN', async () => {
    await fill();
    // more than one slice may remove
    for (let i = 0; i < 40; i++) void rig.object.updateSingle(6n, DKEY, bytes(`k${i}`), 'x');
    const answers: unknown[] = [];
    await rig.container.discard({ lo: 5n, hi: EPOCH_MAX }, unitOid(1), {
      now: () => 0,
      yield: async () => {
        await rig.object.updateSingle(20n, DKEY, bytes('new'), 'x').catch((error: { der: string }) => answers.push(error.der));
        await rig.object.fetchSingle(4n, DKEY, AKEY);
        return 'slack' as const;
      },
    });
    expect(new Set(answers)).toEqual(new Set(['UPDATE_AGAIN']));
    await rig.object.updateSingle(20n, DKEY, bytes('new'), 'x');
  });
});

describe('discard of a whole object', () => {
  it.each([
    ['at once while a transaction writes to another object', unitOid(2), 0],
    ['key by key while a transaction writes to it', unitOid(1), 10],
  ])('goes %s', async (_, written, pausesMin) => {
    const dkeys = Array.from({ length: 1000 }, (_each, i) => bytes(`dkey ${i}`));
    for (const [i, dkey] of dkeys.entries()) await rig.object.updateSingle(BigInt(i + 1), dkey, AKEY, 'value');
    await new TxObject(rig.container, written).put(2000n, 'open', begin(2000n));
    let pauses = 0;
    const count = () => {
      pauses++;
      return undefined;
    };
    await rig.container.discard({ lo: 0n, hi: EPOCH_MAX }, unitOid(1), { yield: count, now: () => 0 });
    expect(rig.akey(dkeys[0])).toBeUndefined();
    expect(pauses > pausesMin).toBe(pausesMin > 0);
  });
});
