import { recxChecksums, type Epoch, type Recx } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';

import type { VosRestate } from '../../src/index.js';
import { MINOR_RESTATED } from '../../src/value/extent/extent_ref.js';
import { Rig, AKEY, DKEY } from './rig.js';
import { begin, idOf } from '../dtx/dtx_fixture.js';
import { array, unitOid } from '../fixture.js';

const CELL = 8;
const CELLS = 4;
const STRIPE = { cellSize: BigInt(CELL), stripeSize: BigInt(2 * CELL) };
const LAST = 20;

let rig: Rig;

beforeEach(async () => {
  rig = await Rig.create();
});
afterEach(() => rig.destroy());

const WHERE = { oid: unitOid(1), flavours: { dkey: 'hashed', akey: 'hashed' }, dkey: DKEY, akey: AKEY } as const;

/** What is seen of some records, and since when; undefined when not all of them are there. */
async function seen(recx: Recx, size: number): Promise<{ value: Buffer; epoch: Epoch } | undefined> {
  const [found] = await rig.container.fetch({ ...WHERE, epoch: 100n, flags: 0, iods: [{ ...array(AKEY, size), recxs: [recx] }] });
  const pieces = found?.pieces ?? [];
  if (pieces.reduce((sum, piece) => sum + piece.recx.nr, 0n) < recx.nr) return undefined;
  return {
    value: Buffer.concat(pieces.map(({ data }) => data)),
    epoch: pieces.reduce((newest, { epoch }) => (epoch > newest ? epoch : newest), 0n),
  };
}

async function restatementOf(size: number): Promise<VosRestate | undefined> {
  const extents: VosRestate['extents'][number][] = [];
  for (let cell = 0; cell < CELLS; cell++) {
    const recx = { idx: BigInt(cell * CELL), nr: BigInt(CELL) };
    const now = await seen(recx, size);
    const checksums = now && recxChecksums(2, 4 * size, size, recx, now.value);
    if (now) extents.push({ recx, ...now, ...(checksums && { checksums }) });
  }
  return extents.length > 0 ? { ...WHERE, size, extents } : undefined;
}

async function writeRandomly(random: Random, size: number): Promise<void> {
  for (let epoch = 1; epoch <= LAST; epoch++) {
    const from = random.below(CELL * CELLS);
    const nr = 1 + random.below(CELL * CELLS - from);
    const isPunch = random.below(8) === 0;
    await rig.object.update(BigInt(epoch), DKEY, [array(AKEY, isPunch ? 0 : size, [from, nr])], [random.bytes(isPunch ? 0 : nr * size)]);
  }
}

const picture = async (): Promise<string[]> => Promise.all(Array.from({ length: LAST + 2 }, (_, epoch) => rig.see(epoch)));

describe('what is seen of an array, written once more in its past', () => {
  it('changes nothing for readers of any epoch, whatever becomes of its transaction, and before aggregation', async () => {
    let count = 0;
    await forSeeds(seedsOf('aggregate/restate', 12), async (seed) => {
      const random = seededRandom(seed);
      // in the index, beside the log, and in the data file before the index is changed
      const size = [1, 700, 5000][random.below(3)] as number;
      rig = await Rig.in(rig.test);
      await writeRandomly(random, size);
      const before = await picture();
      const request = await restatementOf(size);
      if (!request) return;
      count++;
      const handle = begin(50n + BigInt(random.below(3)));
      await rig.container.arrayRestate(request, handle);
      expect([handle.isComplete, handle.mustCommitNow]).toEqual([true, true]);
      expect(await picture()).toEqual(before);
      const isCommitted = random.below(3) > 0;
      if (random.below(2) === 0) {
        const { uuid } = rig.container;
        await rig.test.crash();
        rig.container = rig.test.pool.containerOpen(uuid);
        rig.object.container = rig.container;
      }
      if (isCommitted) await rig.container.dtxCommit([idOf(handle)]);
      else await rig.container.dtxAbort(idOf(handle), handle.epoch);
      expect(await picture()).toEqual(before);
      const restated = rig.stored().filter(({ minor }) => minor === MINOR_RESTATED);
      expect(restated.map(({ lo, epoch }) => [lo, epoch])).toEqual(
        isCommitted ? request.extents.map(({ recx, epoch }) => [recx.idx, epoch]) : [],
      );
      expect(await rig.container.aggregate({ lo: 0n, hi: BigInt(LAST) }, { stripeOf: () => STRIPE })).toBe(true);
      expect(await rig.see(LAST)).toBe(before[LAST]);
    });
    expect(count).toBeGreaterThan(4);
  });

  it('is refused where there is no such array, or it was done before', async () => {
    const request = { ...WHERE, size: 1, extents: [{ recx: { idx: 0n, nr: 2n }, epoch: 3n, value: Buffer.from('ab') }] };
    await expect(rig.container.arrayRestate(request, begin(50n))).rejects.toThrow('DER_NONEXIST');
    await rig.object.updateArray(2n, DKEY, AKEY, 0, 'ab');
    await expect(rig.container.arrayRestate({ ...request, size: 2 }, begin(50n))).rejects.toThrow('DER_IO_INVAL');
    const wide = { ...request, size: 2, extents: [{ ...request.extents[0]!, value: Buffer.from('abab') }] };
    await expect(rig.container.arrayRestate(wide, begin(50n))).rejects.toThrow('DER_INVAL');
    const handle = begin(50n);
    await rig.container.arrayRestate(request, handle);
    await expect(rig.container.arrayRestate(request, begin(51n))).rejects.toThrow('DER_EXIST');
    await rig.container.dtxAbort(idOf(handle));
    expect([rig.stored().length, rig.container.query().dtxActive]).toEqual([1, 0]);
  });

  it('is not passed by when aggregation is under way: that has to come again', async () => {
    for (const [i, text] of ['abcd', 'efgh'].entries()) await rig.object.updateArray(BigInt(i + 2), DKEY, AKEY, 4 * i, text);
    const request = (await restatementOf(1)) as VosRestate;
    const handle = begin(50n);
    const aggregating = rig.container.aggregate({ lo: 0n, hi: 10n }, { stripeOf: () => STRIPE });
    const restating = rig.container.arrayRestate(request, handle);
    expect(await aggregating).toBe(false);
    await restating;
    await rig.container.dtxCommit([idOf(handle)]);
    expect(rig.container.query().hae).toBeLessThan(3n);
    expect(await rig.container.aggregate({ lo: 0n, hi: 10n }, { stripeOf: () => STRIPE })).toBe(true);
    expect(rig.stored().map(({ lo, hi, epoch }) => [lo, hi, epoch])).toEqual([[0n, 7n, 3n]]);
  });

  it('has aggregation look at these epochs again', async () => {
    for (const [i, text] of ['abcd', 'efgh'].entries()) await rig.object.updateArray(BigInt(i + 2), DKEY, AKEY, 4 * i, text);
    const aggregate = (): Promise<boolean> => rig.container.aggregate({ lo: 0n, hi: 10n }, { stripeOf: () => STRIPE });
    await aggregate();
    expect([rig.container.query().hae, rig.stored().length]).toEqual([10n, 2]);
    const handle = begin(50n);
    await rig.container.arrayRestate((await restatementOf(1)) as VosRestate, handle);
    expect(await aggregate()).toBe(false);
    await rig.container.dtxCommit([idOf(handle)]);
    expect([await aggregate(), rig.stored().map(({ lo, hi, epoch }) => [lo, hi, epoch])]).toEqual([true, [[0n, 7n, 3n]]]);
  });

  it('has aggregation come again when it is committed in the middle of a walk', async () => {
    for (const [i, text] of ['ab', 'cd', 'ef', 'gh'].entries()) await rig.object.updateArray(BigInt(i + 2), DKEY, AKEY, 2 * i, text);
    // of a shard of parity: the walk comes to the copies first
    const parity = { recx: { idx: 1n << 63n, nr: BigInt(CELL) }, epoch: 5n, value: Buffer.from('parity!!') };
    const handle = begin(50n);
    await rig.container.arrayRestate({ ...WHERE, size: 1, extents: [parity] }, handle);
    let slices = 0;
    const commitSoon = async (): Promise<undefined> => {
      if (++slices === 3) await rig.container.dtxCommit([idOf(handle)]);
    };
    let ms = 0;
    const options = { stripeOf: () => STRIPE, now: () => ++ms, yield: commitSoon };
    while (!(await rig.container.aggregate({ lo: 0n, hi: 10n }, options))) expect(slices).toBeLessThan(100);
    expect(rig.stored().map(({ lo }) => lo)).toEqual([parity.recx.idx]);
  });

  it('frees what lies below it in a shard that had no part in the last write of the stripe', async () => {
    for (const [i, text] of ['abcd', 'efgh'].entries()) await rig.object.updateArray(BigInt(i + 2), DKEY, AKEY, 4 * i, text);
    const aggregate = (): Promise<boolean> => rig.container.aggregate({ lo: 0n, hi: 10n }, { stripeOf: () => STRIPE });
    await aggregate();
    const cell = { recx: { idx: 0n, nr: BigInt(CELL) }, epoch: 7n, value: Buffer.from('abcdefgh') };
    const handle = begin(50n);
    await rig.container.arrayRestate({ ...WHERE, size: 1, extents: [cell] }, handle);
    await rig.container.dtxCommit([idOf(handle)]);
    expect(rig.test.pool.containersChanged().map(({ uuid }) => uuid)).toEqual([rig.container.uuid]);
    expect([await aggregate(), rig.stored().map(({ lo, hi, epoch }) => [lo, hi, epoch])]).toEqual([true, [[0n, 7n, 7n]]]);
  });
});
