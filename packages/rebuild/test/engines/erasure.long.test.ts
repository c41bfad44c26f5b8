import { IodType, type Epoch, type Iod } from '@daos/common';
import { dcContCreateSnapshot, type DcCont } from '@daos/container/dc';
import { dcObjFetch, dcObjListDkeys, dcObjPunchAkeys, dcObjPunchDkey, dcObjUpdate, dcObjVerify, type DcObject } from '@daos/object/dc';
import { forEachLimit, seededRandom } from '@daos/gurt';
import type { DcPool } from '@daos/pool/dc';
import { dsPoolSvcExclude, dsPoolSvcReint } from '@daos/pool/ds';

import { REBUILD_DISCARD, RebuildOp } from '../../src/rpc.js';
import { codedContainer, codedObject, loseEngine, stopAndExclude } from './coded.js';
import { Engines } from './engines.js';

const CELL_BYTES = 4096;
const OBJECTS = 12;
/** More than a rebuild has in memory of one dkey. */
const LARGE_BYTES = 5 * 1024 * 1024;
const DKEY = Buffer.from('dkey');
const ARRAY = Buffer.from('array');
const SINGLE = Buffer.from('single');

const array = (idx: number, nr: number, size = 1): Iod => ({
  akey: ARRAY,
  type: IodType.ARRAY,
  size,
  recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }],
});
const single = (size: number): Iod => ({ akey: SINGLE, type: IodType.SINGLE, size, recxs: [] });

describe('an erasure-coded object', () => {
  const engines = new Engines();
  let pool: DcPool;
  let cont: DcCont;

  beforeAll(async () => {
    await engines.start(5);
    pool = await engines.connect();
    cont = await codedContainer(pool, CELL_BYTES);
  }, 180_000);
  afterAll(() => engines.stop(), 180_000);

  it('outlives engines that are lost one after the other, with all that snapshots have', async () => {
    const objects = Array.from({ length: OBJECTS }, (_, i) => codedObject(cont, i + 1));
    const states: { readonly epoch?: Epoch; readonly arrays: readonly Buffer[]; readonly singles: readonly string[] }[] = [];
    const dkeyOf = (i: number): Buffer => Buffer.from(`dkey ${i}`);
    const first = objects.map((_, i) => Buffer.alloc(i === 0 ? LARGE_BYTES : 5 * CELL_BYTES + i, `first ${i} `));
    for (const [i, obj] of objects.entries()) {
      const bytes = first[i] as Buffer;
      for (let at = 0; at < bytes.length; at += 1 << 20) {
        const part = bytes.subarray(at, at + (1 << 20));
        await dcObjUpdate(obj, dkeyOf(i), [array(at, part.length)], [part]);
      }
      await dcObjUpdate(obj, dkeyOf(i), [single(7)], [Buffer.from('value 1')]);
    }
    states.push({ epoch: await dcContCreateSnapshot(cont), arrays: first, singles: objects.map(() => 'value 1') });
    const second = first.map((bytes, i) => {
      const changed = Buffer.from(bytes);
      changed.fill(`second ${i} `, 100 * i, 100 * i + 3 * CELL_BYTES);
      return changed;
    });
    for (const [i, obj] of objects.entries()) {
      const part = (second[i] as Buffer).subarray(100 * i, 100 * i + 3 * CELL_BYTES);
      await dcObjUpdate(obj, dkeyOf(i), [array(100 * i, part.length)], [part]);
      if (i % 2 === 0) await dcObjPunchAkeys(obj, dkeyOf(i), [SINGLE]);
    }
    states.push({ arrays: second, singles: objects.map((_, i) => (i % 2 === 0 ? '' : 'value 1')) });

    const expectStates = async (): Promise<void> => {
      for (const { epoch, arrays, singles } of states) {
        for (const [i, obj] of objects.entries()) {
          const wanted = arrays[i] as Buffer;
          expect(await read(obj, dkeyOf(i), wanted.length, epoch)).toEqual({ isEqual: true, single: singles[i] });
          async function read(from: DcObject, dkey: Buffer, bytes: number, at?: Epoch): Promise<object> {
            const [found, one] = await dcObjFetch(from, dkey, [array(0, bytes), single(0)], [], { epoch: at });
            return { isEqual: wanted.equals(found?.data ?? Buffer.alloc(0)), single: Buffer.from(one?.data ?? []).toString() };
          }
        }
      }
    };
    await expectStates();
    for (const rank of [4, 3]) {
      const progress = await loseEngine(engines, pool, rank, expectStates);
      expect(progress.objects).toBe(progress.found);
      expect(progress.records).toBeGreaterThan(0n);
    }
    await stopAndExclude(engines, pool, 2);
    await expectStates();
  }, 180_000);
});

describe('an erasure-coded object in a pool without a spare engine', () => {
  let engines: Engines;
  let cont: DcCont;
  let pool: DcPool;

  beforeEach(async () => {
    engines = new Engines();
    await engines.start(3);
    pool = await engines.connect();
    cont = await codedContainer(pool, CELL_BYTES);
  }, 180_000);
  afterEach(() => engines.stop(), 180_000);

  it.each([false, true])('gives an engine that returns only the dkeys that it has missed (replaced meanwhile: %s)', async (isReplaced) => {
    const obj = codedObject(cont, 1);
    // more than are compared at a time
    const dkeys = Array.from({ length: 600 }, (_, i) => Buffer.from(`dkey ${i}`));
    const write = (dkey: Buffer, byte: number) => dcObjUpdate(obj, dkey, [array(0, 2 * CELL_BYTES)], [Buffer.alloc(2 * CELL_BYTES, byte)]);
    await forEachLimit(dkeys, 32, (dkey) => write(dkey, 1));
    const snapshot = await dcContCreateSnapshot(cont);
    const { xs } = engines.engine(0);
    await dcObjVerify(obj);
    await engines.stopRank(2);
    const { mapVersion: without } = await dsPoolSvcExclude(xs, engines.svc, [{ rank: 2 }]);
    await pool.query({ bits: 0, timeoutMs: 60_000 });
    for (const dkey of [dkeys[7]!, Buffer.from('new')]) await write(dkey, 2);
    await dcObjPunchDkey(obj, dkeys[8]!);
    if (isReplaced) {
      await engines.run(RebuildOp.REBUILD, without);
      await engines.finish();
    }
    await engines.restartRank(2);
    await engines.patiently(() => engines.call(2, REBUILD_DISCARD, { pool: engines.pool, targets: [0], spared: [], keepsReplicas: true }));
    const { mapVersion } = await dsPoolSvcReint(xs, engines.svc, [{ rank: 2 }]);
    const { bytes } = await engines.run(RebuildOp.REBUILD, mapVersion);
    await engines.finish();
    await pool.query({ bits: 0, timeoutMs: 60_000 });
    // both versions of the overwritten dkey, the new one, and what the snapshot has of the punched one
    expect(Number(bytes)).toBe(4 * CELL_BYTES);
    for (const epoch of [snapshot, undefined]) await dcObjVerify(obj, { epoch });
    expect((await dcObjListDkeys(obj, { limit: 1000 })).items).toHaveLength(dkeys.length);
  });

  it.each([false, true])(
    'is whole again on an engine that returns with what it had (replaced meanwhile: %s)',
    async (isReplaced) => {
      const objects = Array.from({ length: OBJECTS }, (_, i) => ({ obj: codedObject(cont, i + 1), bytes: Buffer.alloc(6 * CELL_BYTES) }));
      const random = seededRandom(1);
      const change = async (): Promise<void> => {
        for (const { obj, bytes } of objects) {
          const at = random.below(bytes.length);
          const part = random.bytes(1 + random.below(bytes.length - at));
          bytes.set(part, at);
          await dcObjUpdate(obj, DKEY, [array(at, part.length)], [part]);
        }
      };
      const expectAll = async (): Promise<void> => {
        for (const [i, { obj, bytes }] of objects.entries()) {
          const [found] = await dcObjFetch(obj, DKEY, [array(0, bytes.length)], [Buffer.alloc(bytes.length)]);
          expect([i, bytes.equals(found?.data ?? Buffer.alloc(0))]).toEqual([i, true]);
        }
      };
      const { xs } = engines.engine(0);
      await change();
      await engines.stopRank(2);
      const { mapVersion: without } = await dsPoolSvcExclude(xs, engines.svc, [{ rank: 2 }]);
      await pool.query({ bits: 0, timeoutMs: 60_000 });
      await change();
      if (isReplaced) {
        await engines.run(RebuildOp.REBUILD, without);
        await engines.finish();
      }
      await engines.restartRank(2);
      const discard = { pool: engines.pool, targets: [0], spared: [], keepsReplicas: true };
      await engines.patiently(() => engines.call(2, REBUILD_DISCARD, discard));
      const { mapVersion } = await dsPoolSvcReint(xs, engines.svc, [{ rank: 2 }]);
      await pool.query({ bits: 0, timeoutMs: 60_000 });
      await change();
      await engines.run(RebuildOp.REBUILD, mapVersion, [], { beforeStart: change, beforeEnd: change });
      const version = await engines.finish();
      await pool.query({ bits: 0, timeoutMs: 60_000 });
      await expectAll();
      await engines.run(RebuildOp.RECLAIM, version);
      await engines.stopRank(1);
      // The stop can leave a transaction of the background encoder in doubt, which only the exclusion decides.
      await dsPoolSvcExclude(xs, engines.svc, [{ rank: 1 }]);
      await expectAll();
    },
    180_000,
  );
});
