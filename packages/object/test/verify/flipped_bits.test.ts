import { IodType, isDaosError, type Epoch } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { byTier } from '@daos/gurt/testing';

import { dcObjFetch, dcObjPunchAkeys, dcObjUpdate, type DcObject } from '../../src/dc/index.js';
import { PARITY_INDEX } from '../../src/ec/stripes.js';
import { GroupState } from '../../src/rpc/verify.js';
import { EcSystem } from '../ec/ec_system.js';
import { LocalGroup, type StoredValue } from './local_group.js';

/** With records of one byte, a checksum chunk has 8 and a cell three chunks. */
const CHUNK = 8;
const CELL = 3 * CHUNK;
const STRIPES = 3;
const [ARRAY, SINGLE, SPLIT, DKEY] = ['array', 'single', 'split', 'd'].map((name) => Buffer.from(name)) as [Buffer, Buffer, Buffer, Buffer];
const CLASSES = byTier({ quick: ['RP_2G1', 'EC_2P1G1'], long: ['RP_2G1', 'RP_3G1', 'EC_2P1G1', 'EC_2P2G1', 'EC_4P2G1'] });
const SOUND = { finding: undefined, isPartial: false };

const arrayIod = (idx: number, nr: number, size = 1) => ({
  akey: ARRAY,
  type: IodType.ARRAY,
  size,
  recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }],
});
const singleIod = (akey: Buffer, size: number) => ({ akey, type: IodType.SINGLE, size, recxs: [] });

let system: EcSystem;
beforeAll(async () => {
  system = await EcSystem.start(6, CHUNK);
});
afterAll(() => system.stop());

describe.each(CLASSES)('random bits that flip in an object of class %s', (name) => {
  it.each([1, 2, 3, 4, 5, 6])('are repaired in each column with enough intact chunks, and else named (seed %i)', async (seed) => {
    const random = seededRandom(seed);
    const obj = system.open(name, CELL);
    const { allowedFailures, groupSize } = obj.objectClass;
    const width = groupSize - allowedFailures;
    const written = random.bytes(STRIPES * width * CELL);
    await dcObjUpdate(obj, DKEY, [arrayIod(0, written.length)], [written]);
    await system.settled();
    const group = new LocalGroup(system, obj);
    // A column has the chunks with the same place on all shards.
    const hit = new Map<number, Set<number>>();
    for (const value of await group.values()) {
      const { recx, data } = value.version;
      const cell = obj.erasure?.cellAt(DKEY, value.place.shard) ?? value.place.shard;
      const bits = [...new Set(Array.from({ length: random.below(seed * seed + 2) }, () => random.below(8 * data.length)))];
      await group.flip(value, ...bits);
      for (const bit of bits) {
        const column = Math.floor((Number(recx!.idx % PARITY_INDEX) + (bit >> 3)) / CHUNK);
        hit.set(column, (hit.get(column) ?? new Set<number>()).add(cell));
      }
    }
    const isLost = (chunk: number): boolean => {
      const [stripe, lane] = [Math.floor(chunk / (3 * width)), Math.floor(chunk / 3) % width];
      const cells = hit.get(3 * stripe + (chunk % 3)) ?? new Set();
      return cells.size > allowedFailures && cells.has(lane);
    };
    const chunks = Array.from({ length: written.length / CHUNK }, (_, chunk) => chunk);

    const { finding } = await group.verify();

    expect(finding?.state).toBe(chunks.some(isLost) ? GroupState.LOST : undefined);
    const read = (chunk: number) =>
      dcObjFetch(obj, DKEY, [arrayIod(chunk * CHUNK, CHUNK)], [Buffer.alloc(CHUNK)]).then(
        ([found]) => Buffer.from(found!.data).toString('hex'),
        (error: unknown) => (isDaosError(error, 'CSUM', 'DATA_LOSS') ? 'lost' : String(error)),
      );
    const wanted = chunks.map((chunk) =>
      isLost(chunk) ? 'lost' : Buffer.from(written.subarray(chunk * CHUNK, (chunk + 1) * CHUNK)).toString('hex'),
    );
    expect(await Promise.all(chunks.map(read))).toEqual(wanted);
    expect(await group.verify()).toMatchObject({ repaired: 0, finding: finding && { state: GroupState.LOST } });
  });
});

it('a chunk that spans a partial stripe and a full one is repaired from copies and parity together', async () => {
  const obj = system.open('EC_2P1G1', CHUNK / 2);
  const group = new LocalGroup(system, obj);
  await dcObjUpdate(obj, DKEY, [arrayIod(1, 2 * CHUNK - 1)], [seededRandom(1).bytes(2 * CHUNK - 1)]);
  await system.settled();
  for (const value of await group.values()) {
    await group.flip(value, 0, 8 * value.version.data.length - 1);
    expect(await group.verify()).toMatchObject({ ...SOUND, repaired: 1 });
  }
});

it.each(['EC_2P1G1', 'EC_2P2G1'])('encoding gives corrupt bytes of class %s no new checksum, and no parity', async (name) => {
  // A rank that is only unreachable would be waited for.
  system.failure = 'DATA_LOSS';
  for (let victim = 0, count = 1; victim < count; victim++) {
    const obj = system.open(name, CELL);
    const group = new LocalGroup(system, obj);
    const written = seededRandom(victim).bytes(4 * CELL);
    // The first stripe has parity and a newer copy, the second only copies.
    await dcObjUpdate(obj, DKEY, [arrayIod(0, 2 * CELL)], [written.subarray(0, 2 * CELL)]);
    written.fill(7, 3, 13);
    for (const [from, to] of [
      [3, 13],
      [2 * CELL, 3 * CELL + 5],
      [3 * CELL + 5, 4 * CELL],
    ] as const)
      await dcObjUpdate(obj, DKEY, [arrayIod(from, to - from)], [written.subarray(from, to)]);
    await system.settled();
    const values = await group.values();
    count = values.length;
    await group.flip(values[victim]!, 0);
    const now = system.targets.clockOf(0).get();
    for (const rank of system.targets.ranks) await system.encoderOf(obj, rank)(now);
    await system.settled();
    const read = () =>
      dcObjFetch(obj, DKEY, [arrayIod(0, written.length)], [Buffer.alloc(written.length)]).then(
        ([found]) => (written.equals(found!.data) ? 'intact' : 'wrong'),
        (error: unknown) => (isDaosError(error, 'CSUM', 'DATA_LOSS') ? 'refused' : String(error)),
      );
    expect([victim, await read()]).toEqual([victim, 'intact']);
    for (const { rank } of obj.placesOf(0)) {
      system.silent.add(rank);
      const result = await read().finally(() => system.silent.clear());
      expect([victim, result]).toEqual([victim, expect.stringMatching(/^(intact|refused)$/)]);
    }
    expect(await group.verify()).toMatchObject(SOUND);
  }
});

describe.each(CLASSES)('a history of an object of class %s', (name) => {
  const LENGTH = 3 * 4 * 6;

  /** Overlapping writes with records of 3 bytes, which chunks and cells cut, a punch and two snapshots. */
  async function write(obj: DcObject, group: LocalGroup): Promise<void> {
    const random = seededRandom(3);
    for (let i = 0; i < 9; i++) {
      const from = random.below(LENGTH);
      const nr = 1 + random.below(LENGTH - from);
      const values = [random.bytes(3 * nr), random.bytes(1 + random.below(50)), random.bytes(4100 + random.below(100))];
      await dcObjUpdate(
        obj,
        DKEY,
        [arrayIod(from, nr, 3), singleIod(SINGLE, values[1]!.length), singleIod(SPLIT, values[2]!.length)],
        values,
      );
      if (i === 4) await dcObjPunchAkeys(obj, DKEY, [ARRAY]);
      await system.settled();
      if (i % 4 === 2) group.snapshots = [...group.snapshots, system.targets.clockOf(0).get()];
    }
  }

  async function shown(obj: DcObject, epochs: readonly Epoch[]): Promise<string[]> {
    const iods = [arrayIod(0, LENGTH, 3), singleIod(SINGLE, 0), singleIod(SPLIT, 0)];
    const all = await Promise.all(epochs.map((epoch) => dcObjFetch(obj, DKEY, iods, [Buffer.alloc(3 * LENGTH)], { epoch })));
    return all.flat().map(({ data }) => Buffer.from(data).toString('hex'));
  }

  it('gets each version back that a snapshot or the present shows, also after encoding and aggregation', async () => {
    const obj = system.open(name, 6);
    const group = new LocalGroup(system, obj);
    await write(obj, group);
    const views = [...group.snapshots, system.targets.clockOf(0).get()];
    const wanted = await shown(obj, views);
    const invert = (value: StoredValue) => group.store(value, { data: value.version.data.map((byte) => byte ^ 0x5a) });
    const damageEachShard = async (): Promise<void> => {
      for (const { shard } of obj.placesOf(0)) {
        for (const value of await group.values()) if (value.place.shard === shard) await invert(value);
        const verdict = await group.verify();
        expect(verdict).toMatchObject(SOUND);
        expect(verdict.repaired).toBeGreaterThan(2);
        expect(await group.verify()).toMatchObject({ ...SOUND, repaired: 0 });
      }
      expect(await shown(obj, views)).toEqual(wanted);
    };
    await damageEachShard();

    for (const rank of system.targets.ranks) await system.encoderOf(obj, rank)(views.at(-1)!);
    await system.settled();
    // The other shards keep their extents as they were written.
    for (const { rank } of obj.placesOf(0).slice(0, -1))
      for (const [i, hi] of views.entries()) await system.aggregate(rank, hi, (views[i - 1] ?? -1n) + 1n);
    await damageEachShard();
  });
});
