import { ChecksumType, IodType, type Iod } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { ScrubMode, vosScrubSource, type ScrubValue } from '@daos/vos';

import { dcObjFetch, dcObjPunchAkeys, dcObjUpdate, type DcObject } from '../src/dc/index.js';
import { soundBytes } from '../src/ds/repair/sound_bytes.js';
import { EcSystem } from './ec/ec_system.js';

const CELL = 6;
const LENGTH = 3 * 4 * CELL;
const ARRAY = Buffer.from('array');
const SINGLE = Buffer.from('single');
const SPLIT = Buffer.from('split');
const DKEYS = ['a', 'b', 'c'].map((name) => Buffer.from(name));

describe('a damaged value', () => {
  let system: EcSystem;

  beforeAll(async () => {
    system = await EcSystem.start(7);
  });
  afterAll(() => system.stop());

  /** Each stored version of each value of an object on one engine. */
  async function* valuesOn(rank: number, obj: DcObject): AsyncGenerator<ScrubValue> {
    const { pool } = system.targets.at(rank);
    const source = vosScrubSource(pool, {
      settings: () => ({ mode: ScrubMode.TIMED, freqSeconds: 1, threshold: 0 }),
      isStopping: () => false,
      isIdle: () => true,
      isLoaded: () => true,
      corruptionDetected: () => undefined,
      drain: () => Promise.resolve(),
      checksumType: () => ChecksumType.CRC32,
      isContainerStopping: () => false,
    });
    const container = await source.openContainer(system.targets.place.container);
    if (!container) throw new Error('the container is gone');
    try {
      for await (const object of container.objects()) if (object.oid.oid.lo === obj.oid.lo) yield* object.values();
    } finally {
      container.close();
    }
  }

  /** A byte of a value that readers see now; undefined: all of it is covered. */
  function seenByte(rank: number, obj: DcObject, { where, recx, size }: ScrubValue): number | undefined {
    const { oid, dkey, akey, epoch } = where;
    const { container } = system.targets.at(rank);
    const epr = { lo: 0n, hi: system.epoch };
    const { items } = container.listRecxs({ oid, flavours: obj.flavours, epr, limit: 1000, dkey, akey });
    const first = recx?.idx ?? 0n;
    const seen = items.find((one) => one.epoch === epoch && one.recx.idx >= first && one.recx.idx < first + (recx?.nr ?? 1n));
    return seen && Number(seen.recx.idx - first) * size;
  }

  /** Has each value that is seen damaged and made good, one after the other. */
  async function repairAll(obj: DcObject): Promise<number> {
    let count = 0;
    for (let rank = 0; rank < system.engines; rank++) {
      const { groupHost: host } = system.targets.at(rank);
      for await (const value of valuesOn(rank, obj)) {
        const at = value.size === 0 ? undefined : seenByte(rank, obj, value);
        if (at === undefined) continue;
        const length = value.size * Number(value.recx?.nr ?? 1n);
        const bytes = Buffer.from(await value.read(0, length));
        const damaged = Buffer.from(bytes);
        damaged[at] = ~(bytes[at] as number);
        const asked: ScrubValue = { ...value, read: () => damaged };
        const found = await soundBytes({ ...host, rulesOf: () => system.rulesOf(obj) }, system.targets.place.container, asked);
        expect([rank, value.recx, value.where.epoch, found && Buffer.from(found)]).toEqual([rank, value.recx, value.where.epoch, bytes]);
        await value.markCorrupted();
        await expect(value.repair(damaged)).rejects.toThrow('DER_CSUM');
        await value.repair(found as Uint8Array);
        count++;
      }
      for await (const value of valuesOn(rank, obj)) expect(value.isCorrupted).toBe(false);
    }
    return count;
  }

  it.each(['EC_2P1G1', 'EC_4P2G1', 'RP_3G1'])(
    'of an object of class %s has its bytes from others, whatever version it is',
    async (name) => {
      const random = seededRandom(3);
      system.renew();
      const obj = system.open(name, CELL);
      let last: Uint8Array | undefined;
      const write = async (dkey: Buffer): Promise<void> => {
        const from = random.below(LENGTH);
        const nr = 1 + random.below(LENGTH - from);
        const array: Iod = { akey: ARRAY, type: IodType.ARRAY, size: 2, recxs: [{ idx: BigInt(from), nr: BigInt(nr) }] };
        const value = random.bytes(1 + random.below(50));
        const single = { akey: SINGLE, type: IodType.SINGLE, size: value.length, recxs: [] };
        const values = [random.bytes(2 * nr), value, random.bytes(4100 + random.below(100))];
        // the last one is split
        const split = { akey: SPLIT, type: IodType.SINGLE, size: values[2]?.length ?? 0, recxs: [] };
        await dcObjUpdate(obj, dkey, [array, single, split], values);
        last = values[2];
      };
      for (let i = 0; i < 24; i++) await write(DKEYS[i % 3] as Buffer);
      await dcObjPunchAkeys(obj, DKEYS[0] as Buffer, [ARRAY]);
      await write(DKEYS[0] as Buffer);
      await system.settled();
      expect(await repairAll(obj)).toBeGreaterThan(20);
      // what was encoded in the background has no other state
      for (let rank = 0; rank < system.engines; rank++) await system.encoderOf(obj, rank)(system.epoch);
      await system.settled();
      for (let rank = 0; rank < system.engines; rank++) await system.aggregate(rank, system.epoch);
      expect(await repairAll(obj)).toBeGreaterThan(5);
      const [found] = await dcObjFetch(obj, DKEYS[0] as Buffer, [{ akey: SPLIT, type: IodType.SINGLE, size: 0, recxs: [] }]);
      expect(found?.data).toEqual(last);
    },
  );
});
