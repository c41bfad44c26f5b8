import { uuidFromBytes } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { byTier, forSeeds, seedsOf } from '@daos/gurt/testing';

import { DtxHandle, vosShardCopy, vosShardExport } from '../../src/index.js';
import { Rig } from '../aggregate/rig.js';
import { HASHED, TestPool, array, bytes, single, unitOid } from '../fixture.js';
import { VOS_VARIABLES } from '../seed_variables.js';
import { Copies } from './copies.js';

const SEEDS = seedsOf('migrate/beside', byTier({ quick: 2, long: 12 }), VOS_VARIABLES);
const STEPS_MAX = 40;

async function fill(test: TestPool, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const copies = new Copies(await Rig.in(test), await Rig.in(test), random);
  await copies.steps(1 + random.below(STEPS_MAX));
  copies.hasJoined = true;
  await copies.steps(random.below(STEPS_MAX / 2));
  if (random.below(3) === 0) await copies.aggregate(copies.old);
  if (random.below(3) === 0) await copies.aggregate(copies.young);
  await copies.copy();
  await copies.steps(random.below(STEPS_MAX / 2));
  await copies.decideAll();
  await copies.compare();
  await copies.compareAggregated();
}

describe('a copy that is filled while clients modify the object', () => {
  it.each([
    [2, 0],
    [0, 2],
  ])('keeps a dkey that a transaction has replaced, after %i other objects on the source and %i here', async (...others) => {
    const test = await TestPool.create();
    try {
      const [source, copy] = [await Rig.in(test), await Rig.in(test)];
      const [oid, epoch] = [unitOid(1), 2n];
      const where = { oid, flavours: HASHED, flags: 0, dkey: bytes('name') };
      const entry = (text: string) => ({
        iods: [single(bytes('single'), 3), array(bytes('array'), 1, [0, 3n])],
        values: [bytes(text), bytes(text)],
      });
      await source.container.update({ ...where, epoch: 1n, ...entry('old') });
      for (const [i, { container }] of [source, copy].entries()) {
        const id = { uuid: uuidFromBytes(new Uint8Array(16).fill(1)), hlc: epoch };
        const handle = new DtxHandle({ id, epoch, modificationCount: others[i]! + 2 });
        for (let n = 0; n < others[i]!; n++) await container.punch({ oid: unitOid(2 + n), flavours: HASHED, epoch, flags: 0 }, handle);
        await container.punch({ ...where, epoch }, handle);
        await container.update({ ...where, epoch, ...entry('new') }, handle);
        await container.dtxCommit([id]);
      }
      await vosShardCopy(copy.container, {
        ...{ oid, flavours: HASHED, epoch: 1n, settled: 0n },
        read: (request) => vosShardExport(source.container, request),
        retry: (error) => Promise.reject(error as Error),
      });
      expect(await copy.see(epoch)).toContain(Buffer.from('new').toString('hex'));
      expect(await copy.see(epoch)).toBe(await source.see(epoch));
    } finally {
      await test.destroy();
    }
  });

  // 0.7.0 numbers the modifications, and applies those that a resolution drops.
  it.each([false, true])(
    'ends a dkey in which a numbered transaction has written and punched an akey (it existed: %s)',
    async (existed) => {
      const test = await TestPool.create();
      try {
        const [source, copy] = [await Rig.in(test), await Rig.in(test)];
        const [oid, epoch] = [unitOid(1), 2n];
        const where = { oid, flavours: HASHED, flags: 0, dkey: bytes('name') };
        const entry = { iods: [single(bytes('akey'), 3)], values: [bytes('abc')] };
        await source.container.update({ ...where, dkey: bytes(existed ? 'name' : 'other'), epoch: 1n, ...entry });
        const id = { uuid: uuidFromBytes(new Uint8Array(16).fill(1)), hlc: epoch };
        const punch = { ...where, epoch, akeys: [bytes('akey')] };
        await source.container.punch({ ...punch, wasWritten: true }, new DtxHandle({ id, epoch, isResolved: true }));
        const numbered = new DtxHandle({ id, epoch, modificationCount: 3 });
        for (let i = 0; i < 2; i++)
          await copy.container.update({ ...where, dkey: bytes(i === 0 ? 'first' : 'name'), epoch, ...entry }, numbered);
        await copy.container.punch(punch, numbered);
        for (const { container } of [source, copy]) await container.dtxCommit([id]);
        await vosShardCopy(copy.container, {
          ...{ oid, flavours: HASHED, epoch: 1n, settled: 0n },
          read: (request) => vosShardExport(source.container, request),
          retry: (error) => Promise.reject(error as Error),
        });
        const { items } = copy.container.listDkeys({ oid, flavours: HASHED, epr: { lo: 0n, hi: epoch }, limit: 9 });
        expect(items.map((key) => Buffer.from(key).toString()).sort()).toEqual(existed ? ['first'] : ['first', 'other']);
      } finally {
        await test.destroy();
      }
    },
  );

  it('fails with DER_MISMATCH if a punch of the source would hide a write of the same transaction', async () => {
    const test = await TestPool.create();
    try {
      const [source, copy] = [await Rig.in(test), await Rig.in(test)];
      const [oid, epoch] = [unitOid(1), 2n];
      const where = { oid, flavours: HASHED, flags: 0, dkey: bytes('name'), epoch };
      const id = { uuid: uuidFromBytes(new Uint8Array(16).fill(1)), hlc: epoch };
      await source.container.punch(where);
      const entry = { iods: [single(bytes('akey'), 3)], values: [bytes('abc')] };
      await copy.container.update({ ...where, ...entry }, new DtxHandle({ id, epoch, isResolved: true }));
      await copy.container.dtxCommit([id]);
      const copied = vosShardCopy(copy.container, {
        ...{ oid, flavours: HASHED, epoch: 1n, settled: 0n },
        read: (request) => vosShardExport(source.container, request),
        retry: (error) => Promise.reject(error as Error),
      });
      await expect(copied).rejects.toMatchObject({ der: 'MISMATCH' });
    } finally {
      await test.destroy();
    }
  });

  it(
    `is at last like the other one at all epochs, ${SEEDS.length} times`,
    async () => {
      const test = await TestPool.create();
      try {
        await forSeeds(SEEDS, (seed) => fill(test, seed));
      } finally {
        await test.destroy();
      }
    },
    180_000 + SEEDS.length * 1000,
  );
});
