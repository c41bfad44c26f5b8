import { DaosError, EPOCH_MAX, IodType, isDaosError, type Epoch, type Iod, type UnitOid } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { byTier, seedsOf } from '@daos/gurt/testing';
import { vosShardExport, vosShardImport, type VosContainer, type VosExported } from '@daos/vos';
import { vosDkeyDiscard, vosShardOverwrite } from '@daos/vos/internal';

import { dcObjFetch, dcObjPunch, dcObjPunchAkeys, dcObjPunchDkey, dcObjUpdate, dcObjVerify, type DcObject } from '../../src/dc/index.js';
import { mergeDkey, type MergedDkey } from '../../src/ds/merge/merge_dkey.js';
import { EcSystem } from './ec_system.js';

const CELL = 4;
const RECORDS = 32;
const DKEY = Buffer.from('d');
const ALL = { lo: 0n, hi: EPOCH_MAX };
const KINDS = ['stripe', 'stripe', 'part', 'part', 'part', 'part', 'hole', 'small', 'large', 'akey', 'dkey', 'object'] as const;

const array = (idx: number, nr: number, size = 1): Iod => ({
  akey: Buffer.from('a'),
  type: IodType.ARRAY,
  size,
  recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }],
});
const single = (size: number): Iod => ({ akey: Buffer.from('s'), type: IodType.SINGLE, size, recxs: [] });

/** One group under random modifications, whose shards can go back in time. */
class Group {
  readonly obj: DcObject;
  readonly log: string[];
  /** The array and the single value after each modification. */
  readonly states = [[Buffer.alloc(RECORDS).toString('hex'), '']];
  private readonly images = new Map<number, { moment: Epoch; aggregatedTo: Epoch; parts: VosExported[] }>();
  aggregatedTo = 0n;

  constructor(
    private readonly system: EcSystem,
    className: string,
    private readonly random: Random,
  ) {
    this.obj = system.open(className, CELL);
    this.log = [className];
  }

  async modify(): Promise<void> {
    const { obj, random, states } = this;
    const kind = KINDS[random.below(KINDS.length)];
    const idx = kind === 'stripe' ? 16 * random.below(2) : random.below(RECORDS);
    const nr = kind === 'stripe' ? 16 : 1 + random.below(Math.min(14, RECORDS - idx));
    const bytes = Buffer.from(states.at(-1)?.[0] ?? '', 'hex');
    let value = states.at(-1)?.[1] ?? '';
    this.log.push(`${kind} ${idx}+${nr}`);
    if (kind === 'stripe' || kind === 'part')
      await dcObjUpdate(obj, DKEY, [array(idx, nr)], [bytes.subarray(idx, idx + nr).fill(states.length)]);
    else if (kind === 'hole') {
      bytes.fill(0, idx, idx + nr);
      await dcObjUpdate(obj, DKEY, [array(idx, nr, 0)], [Buffer.alloc(0)]);
    } else if (kind === 'small' || kind === 'large') {
      value = String(states.length);
      const size = kind === 'small' ? 3 : 4099;
      await dcObjUpdate(obj, DKEY, [single(size)], [Buffer.alloc(size, states.length)]);
    } else {
      bytes.fill(0);
      if (kind !== 'akey') value = '';
      if (kind === 'akey') await dcObjPunchAkeys(obj, DKEY, [array(0, 0).akey]);
      else await (kind === 'dkey' ? dcObjPunchDkey(obj, DKEY) : dcObjPunch(obj));
    }
    states.push([bytes.toString('hex'), value]);
  }

  async read(): Promise<string[]> {
    const [bytes, value] = await dcObjFetch(this.obj, DKEY, [array(0, RECORDS), single(0)], [Buffer.alloc(RECORDS)]);
    return [Buffer.from(bytes?.data ?? []).toString('hex'), [...new Set(value?.data)].join()];
  }

  async aggregate(): Promise<void> {
    const { system, obj } = this;
    this.log.push('aggregate');
    this.aggregatedTo = await this.now();
    if (obj.erasure) for (const { rank } of obj.placesOf(0)) await system.encoderOf(obj, rank)(this.aggregatedTo);
    await system.settled();
    for (const { rank } of obj.placesOf(0)) await system.aggregate(rank, this.aggregatedTo);
  }

  async takeImage(shard: number): Promise<void> {
    this.log.push(`image of cell ${this.obj.erasure?.cellAt(DKEY, shard) ?? shard}`);
    const moment = await this.now();
    const parts: VosExported[] = [];
    for (let anchor; parts.length === 0 || anchor; anchor = parts.at(-1)?.next) {
      parts.push(await vosShardExport(this.vos(shard), { ...this.where(shard), epr: ALL, ...(anchor && { anchor }) }));
    }
    this.images.set(shard, { moment, aggregatedTo: this.aggregatedTo, parts });
  }

  async restore(): Promise<void> {
    this.log.push('restore');
    await this.system.settled();
    for (const [shard, { parts }] of this.images) {
      await this.vos(shard).discard(ALL, this.where(shard).oid);
      for (const part of parts) await vosShardImport(this.vos(shard), this.where(shard).oid, part);
    }
  }

  /** Fails with DER_CANCELED after `stepsMax` modifications. */
  async merge(isRepair: boolean, stepsMax = Infinity): Promise<MergedDkey> {
    let steps = 0;
    const modified = (shard: number): VosContainer => {
      if (steps++ >= stepsMax) throw new DaosError('CANCELED', 'interrupted');
      return this.vos(shard);
    };
    const latest = { moment: EPOCH_MAX, aggregatedTo: this.aggregatedTo, isComplete: !isRepair };
    return mergeDkey(
      {
        unit: this.where(0).oid,
        flavours: this.obj.flavours,
        cellRecords: CELL,
        snapshots: [],
        shards: this.obj.placesOf(0).map(({ shard }) => ({ shard, ...latest, ...(!isRepair && this.images.get(shard)) })),
        repairsUpTo: isRepair ? await this.now() : undefined,
        read: (shard, request) => vosShardExport(this.vos(shard), { ...this.where(shard), ...request }),
        write: async (shard, part) => void (await vosShardOverwrite(modified(shard), this.where(shard).oid, part)),
        discardAfter: (shard, dkey, epoch) =>
          vosDkeyDiscard(modified(shard), { ...this.where(shard), epr: { ...ALL, lo: epoch + 1n } }, dkey),
        deleteAkey: async (shard, dkey, akey) => void (await modified(shard).keyDelete({ ...this.where(shard), dkey, akey })),
      },
      DKEY,
    );
  }

  async remove(): Promise<void> {
    for (const { shard } of this.obj.placesOf(0)) await this.vos(shard).discard(ALL, this.where(shard).oid);
  }

  private async now(): Promise<Epoch> {
    await this.system.settled();
    return this.system.targets.clockOf(0).get();
  }

  private vos(shard: number): VosContainer {
    return this.system.targets.at(this.obj.placesOf(0)[shard]?.rank ?? -1).container;
  }

  private where(shard: number): { oid: UnitOid; flavours: DcObject['flavours'] } {
    return { oid: { oid: this.obj.oid, shard, layoutVersion: this.obj.cont.objectVersion }, flavours: this.obj.flavours };
  }
}

describe('merging the shards of a dkey', () => {
  let system: EcSystem;
  beforeAll(async () => void (system = await EcSystem.start(6)));
  afterAll(() => system.stop());

  async function withGroup(seed: number, classes: readonly string[], test: (group: Group, random: Random) => Promise<void>): Promise<void> {
    const random = seededRandom(seed);
    const group = new Group(system, classes[seed % classes.length] as string, random);
    await test(group, random).catch((error: unknown) => {
      throw new Error(`${group.log.join(', ')}: ${String(error)}`);
    });
    await group.remove();
  }

  it.each([...seedsOf('ec/merge', byTier({ quick: 4, long: 16 })), 78])(
    'gives images of different moments a whole version or an error (seed %i)',
    (seed) =>
      withGroup(seed, ['EC_2P1G1', 'EC_2P2G1', 'EC_2P1G1', 'EC_4P2G1'], async (group, random) => {
        const { groupSize, allowedFailures } = group.obj.objectClass;
        const shards = Array.from({ length: groupSize }, (_, shard) => shard);
        const ends: number[] = [];
        for (let phases = 2 + random.below(groupSize - 1); phases > 0; phases--) {
          for (let count = random.below(4); count > 0; count--) await group.modify();
          if (random.below(3) === 0) await group.aggregate();
          ends.push(group.states.length - 1);
          if (phases > 1) await group.takeImage(shards.splice(random.below(shards.length), 1)[0] as number);
        }
        await group.restore();
        await group.merge(false, random.below(3)).catch((error: unknown) => expect(isDaosError(error, 'CANCELED')).toBe(true));
        const { isLost } = await group.merge(false);
        expect(await group.merge(false)).toMatchObject({ isLost, changed: [] });
        const isTolerated = (ends[allowedFailures] ?? ends.at(-1)) === ends.at(-1);
        if (isLost) {
          expect([isTolerated, group.log.includes('aggregate')]).toEqual([false, true]);
          return expect(dcObjVerify(group.obj)).rejects.toThrow(/CSUM|DATA_LOSS/);
        }
        const allowed = group.states.slice(isTolerated ? -1 : ends[0]);
        for (const [akey, value] of (await group.read()).entries()) expect(allowed.map((state) => state[akey])).toContain(value);
        await dcObjVerify(group.obj);
      }),
  );

  it.each([
    ['the next stripe', 1, 14, 4],
    ['the previous stripe', 0, 14, 4],
    ['the stripe after a full one', 1, 8, 10],
    ['the stripe before a full one', 0, 14, 10],
  ])('returns no zeros for the lost part of a write that reaches into %s', (_where, newestCell, idx, nr) =>
    withGroup(0, ['EC_2P1G1'], async (group) => {
      const { obj } = group;
      const write = (from: number, count: number, value: number) =>
        dcObjUpdate(obj, DKEY, [array(from, count)], [Buffer.alloc(count, value)]);
      const shardOf = (cell: number): number => obj.erasure!.memberOf(DKEY, cell);
      // No earlier state is whole: each image has aggregated another version of one stripe.
      for (const cell of [2, 1 - newestCell]) {
        await write(64, 8, 1 + cell);
        await group.aggregate();
        await group.takeImage(shardOf(cell));
      }
      await write(64, 8, 8);
      await write(idx, nr, 9);
      await group.aggregate();
      await group.restore();
      expect(await group.merge(false)).toMatchObject({ isLost: true });
      expect(await group.merge(false)).toMatchObject({ isLost: true, changed: [] });
      const read = (at: number) =>
        dcObjFetch(obj, DKEY, [array(at, 1)], [Buffer.alloc(1)]).then(
          ([value]) => value?.data[0],
          (error: unknown) => (isDaosError(error, 'CSUM', 'DATA_LOSS') ? 'lost' : error),
        );
      const records = async () => new Set(await Promise.all(Array.from({ length: nr }, (_, i) => read(idx + i))));
      expect(await records()).toEqual(new Set([9, 'lost']));
      await write(idx, nr, 7);
      expect(await records()).toEqual(new Set([7]));
    }),
  );

  describe.each(['RP_2G1', 'RP_3G1', 'EC_2P1G1'])('a repair of class %s after aggregation', (className) => {
    const write = ({ obj }: Group) => dcObjUpdate(obj, DKEY, [array(0, RECORDS)], [Buffer.alloc(RECORDS, 0x11)]);
    const missing = async (group: Group, modify: () => Promise<unknown>): Promise<void> => {
      await group.takeImage(0);
      await modify();
      await group.aggregate();
      await group.restore();
    };

    it.each(['dkey', 'akey'])('does not bring a deleted %s back', (kind) =>
      withGroup(0, [className], async (group) => {
        await write(group);
        await missing(group, () =>
          kind === 'dkey' ? dcObjPunchDkey(group.obj, DKEY) : dcObjPunchAkeys(group.obj, DKEY, [array(0, 0).akey]),
        );
        expect(await group.merge(true)).toMatchObject({ changed: [], isAmbiguous: true });
      }),
    );

    it.each([true, false])('copies a write that a majority has, or that replaces an older one (%s)', (replaces) =>
      withGroup(0, [className], async (group) => {
        if (replaces) await write(group);
        await missing(group, () => write(group));
        const isTied = className === 'RP_2G1' && !replaces;
        expect(await group.merge(true)).toMatchObject({ changed: isTied ? [] : [0], isAmbiguous: isTied });
        // As a forced repair.
        group.aggregatedTo = 0n;
        expect(await group.merge(true)).toMatchObject({ changed: isTied ? [0] : [] });
        await dcObjVerify(group.obj);
      }),
    );
  });

  it.each(seedsOf('ec/merge', byTier({ quick: 4, long: 8 })))(
    'repairs a shard that has missed some modifications and received later ones (seed %i)',
    (seed) =>
      withGroup(seed, ['EC_2P1G1', 'RP_2G1', 'EC_2P2G1', 'RP_3G1'], async (group, random) => {
        const shard = random.below(group.obj.objectClass.groupSize);
        for (let step = 0; step < 6; step++) {
          if (step === 2) await group.takeImage(shard);
          if (step === 4) await group.restore();
          await group.modify();
        }
        const { isLost, changed } = await group.merge(true);
        expect([isLost, changed.filter((one) => one !== shard), await group.read()]).toEqual([false, [], group.states.at(-1)]);
        expect(await group.merge(true)).toMatchObject({ changed: [] });
        await dcObjVerify(group.obj);
      }),
  );
});
