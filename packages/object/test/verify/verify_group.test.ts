import { ChecksumType, IodType, recxChecksums } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { byTier, itLong } from '@daos/gurt/testing';

import { dcObjUpdate, type DcObject } from '../../src/dc/index.js';
import { GroupState } from '../../src/rpc/verify.js';
import { EcSystem } from '../ec/ec_system.js';
import { LocalGroup, type StoredValue } from './local_group.js';

const CELL = 8;
const [ARRAY, DKEY] = [Buffer.from('array'), Buffer.from('d')];
const CLASSES = byTier({ quick: ['RP_3G1', 'EC_2P1G1'], long: ['RP_3G1', 'EC_2P1G1', 'EC_2P2G1'] });
const random = seededRandom(1);

let system: EcSystem;
beforeAll(async () => {
  system = await EcSystem.start(4);
});
afterAll(() => system.stop());

async function write(obj: DcObject, idx: number, nr: number, dkey = DKEY): Promise<void> {
  const iod = { akey: ARRAY, type: IodType.ARRAY, size: 1, recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }] };
  await dcObjUpdate(obj, dkey, [iod], [random.bytes(nr)]);
}

async function snapshot(group: LocalGroup): Promise<void> {
  await system.settled();
  group.snapshots = [...group.snapshots, system.targets.clockOf(0).get()];
}

/** Other bytes with valid checksums. */
function falsify(group: LocalGroup, value: StoredValue): Promise<void> {
  const { recx, checksums } = value.version;
  const data = value.version.data.map((byte, i) => (i === 0 ? byte ^ 1 : byte));
  return group.store(value, { data, checksums: recxChecksums(ChecksumType.CRC32, checksums!.chunkBytes, 1, recx!, data)! });
}

describe.each(CLASSES)('the verifier, with class %s,', (name) => {
  it('reports each single value that disagrees, in a snapshot too, and changes none', async () => {
    const obj = system.open(name, CELL);
    const group = new LocalGroup(system, obj);
    await write(obj, 0, 4 * CELL);
    await snapshot(group);
    await write(obj, 0, 4 * CELL);
    await write(obj, 5 * CELL, 3);
    await system.settled();
    const values = await group.values();
    expect(values.length).toBeGreaterThanOrEqual(2 * obj.objectClass.groupSize + 2);
    for (const value of values) {
      await falsify(group, value);
      const stored = await group.values();
      expect(await group.verify()).toMatchObject({ repaired: 0, finding: { state: GroupState.INCONSISTENT } });
      expect(await group.values()).toEqual(stored);
      await group.store(value, {});
    }
    expect(await group.verify()).toMatchObject({ finding: undefined, isPartial: false });
  });

  it('raises no alarm when writes, encoding and aggregation come between the members', async () => {
    const obj = system.open(name, CELL);
    const group = new LocalGroup(system, obj);
    let steps = 0;
    group.beforeSummary = async ({ rank }) => {
      if (steps++ % 7 > 3) return;
      await write(obj, random.below(3 * CELL), 1 + random.below(CELL));
      await system.settled();
      await system.encoderOf(obj, rank)(system.epoch);
      await system.settled();
      await system.aggregate(rank, system.epoch);
    };
    for (let round = 0; round < 5; round++) expect((await group.verify()).finding).toBeUndefined();
    expect(group.summaries).toBeGreaterThan(5 * obj.objectClass.groupSize);
  });

  itLong('reads each stored byte once, however many snapshots show it', async () => {
    const obj = system.open(name, CELL);
    const group = new LocalGroup(system, obj);
    for (let i = 0; i < 100; i++) {
      await write(obj, 2 * CELL * i, 2 * CELL);
      await snapshot(group);
    }
    expect((await group.verify()).finding).toBeUndefined();
    expect(group.bytes).toBe((await group.values()).reduce((sum, { version }) => sum + version.data.length, 0));
    expect(group.summaries).toBe(obj.objectClass.groupSize);
  });
});

itLong('the verifier goes through a large group in pages, and finds a difference on each', async () => {
  const obj = system.open('RP_2G1', CELL);
  const group = new LocalGroup(system, obj);
  await Promise.all(Array.from({ length: 600 }, (_, i) => write(obj, 0, 2, Buffer.from(`key ${i}`))));
  await system.settled();
  expect((await group.verify()).finding).toBeUndefined();
  expect([group.summaries, group.bytes]).toEqual([4, 2400]);
  const values = await group.values();
  for (const position of [511, 512, 599]) {
    await falsify(group, values[position]!);
    expect((await group.verify()).finding?.detail).toContain(`"${String(Buffer.from(values[position]!.dkey))}"/"array"`);
    await group.store(values[position]!, {});
  }
});

describe('a corrupt chunk of which a later write hides a part', () => {
  async function verifyWith(other: 'equal' | 'different', ...bits: number[]) {
    const obj = system.open('RP_2G1', CELL);
    const group = new LocalGroup(system, obj);
    await write(obj, 0, 7);
    await write(obj, 6, 1);
    await system.settled();
    const older = async () => (await group.values()).filter(({ version }) => version.data.length === 7) as [StoredValue, StoredValue];
    const [own, theirs] = await older();
    if (other === 'different') await falsify(group, theirs);
    await group.flip(own, ...bits);
    const { finding } = await group.verify();
    const [kept] = await older();
    return [finding?.state, Buffer.compare(kept.version.data.subarray(0, 6), own.version.data.subarray(0, 6))];
  }

  it('is repaired if both parts are corrupt', async () => {
    expect(await verifyWith('equal', 8, 6 * 8)).toEqual([undefined, 0]);
  });

  it('does not take the bytes of a replica that disagrees', async () => {
    expect(await verifyWith('different', 6 * 8)).toEqual([GroupState.INCONSISTENT, 0]);
  });
});
