import { join } from 'node:path';

import { isDaosError, uuidGenerate, type Epoch } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { byTier, seedsOf } from '@daos/gurt/testing';

import { AggregateFlag, DtxHandle, LayoutVersion, vosPoolUpgradeLayout, type DtxId, type VosContainer } from '../../src/index.js';
import { vosChangesBackfill, vosTracksChanges, vosUndo } from '../../src/internal.js';
import { superblockRead, superblockWrite } from '../../src/shard/superblock.js';
import { Rig } from '../aggregate/rig.js';
import { HASHED, TestPool, array, bytes, single, unitOid } from '../fixture.js';
import { VOS_VARIABLES } from '../seed_variables.js';
import { changeRowCount, changed, storedEpochs, unlogged } from './stored_changes.js';

const ROUNDS = 12;
/** Eight of these steps share a pending row. */
const STEP = 1n << 29n;

/** The same modifications go to a container that is aggregated, and to one that keeps everything. */
class Twins {
  snapshots: Epoch[] = [];
  private now: Epoch = STEP;
  private aggregated: Epoch = 0n;
  private readonly open: DtxId[] = [];

  constructor(
    readonly rig: Rig,
    readonly whole: Rig,
    private readonly random: Random,
  ) {}

  async round(): Promise<void> {
    const { random } = this;
    const begun = this.now;
    this.now += 12n * STEP;
    const epochs = Array.from({ length: 12 }, (_, i) => begun + BigInt(i + 1) * STEP);
    while (epochs.length > 0) await this.modify(epochs.splice(random.below(4) === 0 ? random.below(epochs.length) : 0, 1)[0] as Epoch);
    if (random.below(3) > 0) await this.decide();
    if (random.below(2) === 0) this.snapshots.push(this.now);
    if (random.below(3) === 0) this.snapshots.splice(random.below(this.snapshots.length + 1), 1);
    await this.aggregate(this.now - BigInt(random.below(8)) * STEP, random.below(3) === 0 ? random.below(30) : Infinity);
  }

  /** Each interval up to an epoch, or as much of that as some slices get done. */
  async aggregate(upper = this.now, slices = Infinity, kept = 0): Promise<void> {
    let [lo, ms] = [0n, 0];
    const options = { now: () => (ms += 0.4), yield: () => (slices-- > 0 ? 'tight' : 'stop') } as const;
    const flags = vosTracksChanges(this.rig.container) ? kept : AggregateFlag.FORCE_SCAN;
    this.aggregated = upper;
    try {
      for (const hi of [...this.snapshots.filter((epoch) => epoch < upper), upper]) {
        if (!(await this.rig.container.aggregate({ lo, hi }, { ...options, flags }))) return;
        lo = hi + 1n;
      }
    } catch (error) {
      if (!isDaosError(error, 'OP_CANCELED')) throw error;
    }
  }

  /** Modifies only the aggregated container, and undoes that after an interruption. */
  async abortedRewrite(): Promise<void> {
    const { random, rig } = this;
    const { container } = rig;
    await this.decide();
    await this.aggregate();
    const stable = this.now;
    if (!this.snapshots.includes(stable)) this.snapshots.push(stable);
    const state = async (): Promise<unknown> => [storedEpochs(container), await container.countUsage()];
    const before = await state();
    for (let n = 0; n < 20; n++) await this.modify((this.now += STEP), [rig]);
    if (random.below(2) === 0) await this.decide([rig]);
    await this.aggregate(stable + BigInt(2 + random.below(18)) * STEP, Infinity, AggregateFlag.KEEP_CHANGES);
    const range = { lo: stable + 1n, hi: this.now };
    let [slices, ms] = [random.below(40), 0];
    const options = { now: () => (ms += 0.4), yield: () => (slices-- > 0 ? 'tight' : 'stop') } as const;
    await vosUndo(container, range, options).catch((error: unknown) => expect(error).toMatchObject({ der: 'OP_CANCELED' }));
    await vosUndo(container, range);
    await this.decide([rig]);
    expect(await state()).toEqual(before);
    expect(changed(container, stable, this.now)).toEqual([]);
    for (const n of [0, 1, 2]) {
      expect(container.queryKey({ oid: unitOid(n), flavours: HASHED, epoch: this.now, flags: 0 }).maxWrite).toBeLessThanOrEqual(stable);
    }
    await this.round();
    await vosUndo(container, range);
  }

  async decide(rigs = [this.rig, this.whole]): Promise<void> {
    for (const id of this.open.splice(0)) {
      const commits = this.random.below(2) === 0;
      for (const { container } of rigs) await (commits ? container.dtxCommit([id]) : container.dtxAbort(id));
    }
  }

  async check(): Promise<void> {
    const { rig, whole, snapshots } = this;
    if (vosTracksChanges(rig.container)) expect(unlogged(rig.container, snapshots)).toEqual([]);
    if (this.open.length > 0) return;
    for (const epoch of [...snapshots, this.aggregated, this.now]) expect(await rig.see(epoch)).toBe(await whole.see(epoch));
  }

  private async modify(epoch: Epoch, [first, second]: [Rig, Rig?] = [this.whole, this.rig]): Promise<void> {
    const { random } = this;
    const roll = random.below(20);
    const object = { oid: unitOid(random.below(3)), flavours: HASHED, epoch, flags: 0 };
    const dkey = bytes(`${random.below(6)}`.repeat(random.below(2) === 0 ? 1 : 20));
    const iod = random.below(2) === 0 ? single(bytes('single'), 4) : array(bytes('array'), 1, [8 * random.below(2), 4]);
    const update = { ...object, dkey, iods: [iod], values: [random.bytes(4)] };
    const id = { uuid: uuidGenerate(), hlc: epoch };
    const apply = (container: VosContainer): Promise<void> => {
      if (roll < 4) return container.punch(roll === 0 ? object : { ...object, dkey });
      return container.update(update, roll < 7 ? new DtxHandle({ id, epoch, modificationCount: 1 }) : undefined);
    };
    try {
      await apply(first.container);
    } catch (error) {
      if (isDaosError(error, 'INPROGRESS', 'TX_RESTART')) return;
      throw error;
    }
    if (second) await apply(second.container);
    if (roll >= 4 && roll < 7) this.open.push(id);
  }
}

describe.each(['new', 'upgraded'])('the change log of a shard that is %s', (kind) => {
  const seeds = seedsOf('changes/model', byTier({ quick: 1, long: 4 }), VOS_VARIABLES);

  it.each(seeds)('omits no change, and leads aggregation to all that a scan reclaims: DAOS_SEED=%d', async (seed) => {
    const random = seededRandom(seed);
    const test = await TestPool.create({ nvmeBytes: 0 });
    try {
      if (kind === 'upgraded') {
        const path = join(test.dir, 'superblock');
        await superblockWrite(path, { ...(await superblockRead(path)), layoutVersion: LayoutVersion.DKEY_LEVELS });
        await test.reopen();
      }
      const [rig, whole] = [await Rig.in(test), await Rig.in(test)];
      const twins = new Twins(rig, whole, random);
      for (let round = 0; round < ROUNDS; round++) {
        await twins.round();
        if (round === 5) {
          expect(changeRowCount(test.pool.store) > 0).toBe(kind === 'new');
          await test.pool.close();
          await vosPoolUpgradeLayout(test.dir);
          await test.open();
          for (const one of [rig, whole]) one.container = test.pool.containerOpen(one.container.uuid);
        }
        if (round === 7) {
          await twins.decide();
          await twins.aggregate();
          await vosChangesBackfill(rig.container, twins.snapshots);
        }
        expect(vosTracksChanges(rig.container)).toBe(kind === 'new' || round >= 7);
        await twins.check();
      }
      await twins.decide();
      twins.snapshots = [];
      await twins.aggregate();
      await twins.check();
      const left = storedEpochs(rig.container);
      await rig.aggregate(0, rig.container.query().hae, AggregateFlag.FORCE_SCAN);
      expect(left).toEqual(storedEpochs(rig.container));
      whole.container.close();
      await test.pool.containerDestroy(whole.container.uuid);
      await test.pool.settled();
      expect(changeRowCount(test.pool.store)).toBe(1);
    } finally {
      await test.destroy();
    }
  });
});

it.each(seedsOf('changes/model', byTier({ quick: 1, long: 3 }), VOS_VARIABLES))(
  'an undo leaves no trace, and a late repetition changes nothing: DAOS_SEED=%d',
  async (seed) => {
    const test = await TestPool.create({ nvmeBytes: 0 });
    try {
      const twins = new Twins(await Rig.in(test), await Rig.in(test), seededRandom(seed));
      await twins.round();
      for (let round = 0; round < 4; round++) {
        await twins.abortedRewrite();
        await twins.check();
      }
    } finally {
      await test.destroy();
    }
  },
);

it("an undo restores an object's last write, although aggregation has removed the only key that was changed", async () => {
  const rig = await Rig.create();
  try {
    const { container } = rig;
    const object = { oid: unitOid(0), flavours: HASHED, flags: 0 };
    await container.update({ ...object, epoch: 5n, dkey: bytes('kept'), iods: [single(bytes('a'), 1)], values: [bytes('x')] });
    await container.punch({ ...object, epoch: 15n, dkey: bytes('absent') });
    await rig.aggregate(0, 10);
    await rig.aggregate(11, 20, AggregateFlag.KEEP_CHANGES);
    await vosUndo(container, { lo: 11n, hi: 20n });
    expect(container.queryKey({ ...object, epoch: 30n }).maxWrite).toBe(5n);
  } finally {
    await rig.destroy();
  }
});
