import { uuidFromBytes, type Epoch } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { byTier, forSeeds, seedsOf } from '@daos/gurt/testing';

import { AggregateFlag, DtxHandle, type DtxId, type VosContainer } from '../../src/index.js';
import { HASHED, TestPool, array, bytes, single, unitOid } from '../fixture.js';
import { VOS_VARIABLES } from '../seed_variables.js';
import { Rig } from './rig.js';

const SEEDS = seedsOf('aggregate/twins', byTier({ quick: 2, long: 6 }), VOS_VARIABLES);
const STEPS = 60;
const OPEN_MAX = 4;
const INDEX_MAX = 240;
const { FORCE_MERGE, FORCE_SCAN } = AggregateFlag;

/** Does the same to a container as to its twin, and aggregates only the first. */
class Twins {
  aggregated: Epoch = 0n;
  readonly trace: string[] = [];
  private epoch: Epoch = 0n;
  private open: { readonly id: DtxId; readonly epoch: Epoch }[] = [];

  constructor(
    readonly first: Rig,
    private readonly twin: Rig,
    private readonly random: Random,
  ) {}

  async step(): Promise<void> {
    const roll = this.random.below(20);
    if (roll < 11) return this.modify();
    if (roll < 14) return this.transaction();
    if (roll < 17) return this.decide();
    if (roll < 18) return this.discard();
    await this.aggregate();
    await this.compare();
  }

  /** What readers see at the aggregated epoch and behind it. */
  async compare(): Promise<void> {
    for (const epoch of [this.aggregated, (this.aggregated + this.epoch) / 2n, this.epoch]) {
      const [seen, wanted] = [await this.first.see(epoch), await this.twin.see(epoch)];
      if (seen !== wanted) throw new Error(`at epoch ${epoch}: got\n${seen}\nwant\n${wanted}\n${this.trace.join('\n')}`);
    }
  }

  async decideAll(): Promise<void> {
    while (this.open.length > 0) await this.decide();
  }

  async aggregate(): Promise<void> {
    const { random } = this;
    if (this.epoch <= this.aggregated) return;
    this.aggregated += 1n + BigInt(random.below(Number(this.epoch - this.aggregated)));
    const flags = random.below(3) === 0 ? 0 : FORCE_MERGE | FORCE_SCAN;
    this.trace.push(`aggregate to ${this.aggregated} flags ${flags}`);
    const hook = async (): Promise<'slack'> => {
      if (random.below(2) === 0) await (random.below(3) === 0 ? this.modify() : this.decide());
      return 'slack';
    };
    await this.first.container.aggregate({ lo: 0n, hi: this.aggregated }, { flags, yield: hook, now: () => 0 });
  }

  private async discard(): Promise<void> {
    const { random } = this;
    const lo = this.aggregated + 1n + BigInt(random.below(8));
    const hi = lo + BigInt(random.below(6));
    await this.both(`discard ${lo}..${hi}`, (container) => container.discard({ lo, hi }));
  }

  private modify(): Promise<void> {
    return this.write(++this.epoch, () => undefined, `@${this.epoch}`);
  }

  private async transaction(): Promise<void> {
    if (this.open.length >= OPEN_MAX) return;
    const epoch = ++this.epoch;
    const id = { uuid: uuidFromBytes(this.random.bytes(16)), hlc: epoch };
    this.open.push({ id, epoch });
    await this.write(epoch, () => new DtxHandle({ id, epoch, modificationCount: 1 }), `transaction @${epoch}`);
  }

  private async decide(): Promise<void> {
    const { random } = this;
    const [chosen] = this.open.splice(random.below(this.open.length), 1);
    if (!chosen) return;
    const isCommitted = random.below(3) > 0;
    await this.both(`${isCommitted ? 'commit' : 'abort'} @${chosen.epoch}`, (container) =>
      isCommitted ? container.dtxCommit([chosen.id]) : container.dtxAbort(chosen.id, chosen.epoch),
    );
  }

  private write(epoch: Epoch, handle: () => DtxHandle | undefined, who: string): Promise<void> {
    const { random } = this;
    const dkey = bytes(`d${random.below(2)}`);
    const isSingle = random.below(4) === 0;
    const akey = bytes(isSingle ? 'single' : 'array');
    const where = { oid: unitOid(random.below(8) === 0 ? 2 : 1), flavours: HASHED, epoch, flags: 0 };
    const roll = random.below(16);
    if (roll < 4) {
      const keys = roll === 0 ? {} : roll === 1 ? { dkey } : { dkey, akeys: [akey] };
      return this.both(`${who} punches o${where.oid.oid.lo} ${Object.values(keys).join(' ')}`, (container) =>
        container.punch({ ...where, ...keys }, handle()),
      );
    }
    const at = 20 * random.below(8);
    const nr = 20 + random.below(INDEX_MAX / 4);
    const isHole = random.below(8) === 0;
    const iod = isSingle ? single(akey, isHole ? 0 : 8) : array(akey, isHole ? 0 : 1, [at, nr]);
    const value = random.bytes(isHole ? 0 : isSingle ? 8 : nr);
    return this.both(`${who} writes o${where.oid.oid.lo} ${dkey} ${akey} ${at}+${nr}`, (container) =>
      container.update({ ...where, dkey, iods: [iod], values: [value] }, handle()),
    );
  }

  private async both(what: string, change: (container: VosContainer) => Promise<unknown>): Promise<void> {
    this.trace.push(what);
    const answers = await Promise.all([this.first, this.twin].map(({ container }) => change(container).then(() => 'done', String)));
    if (answers[0] !== answers[1]) throw new Error(`${what}: got ${answers.join(', want ')}\n${this.trace.join('\n')}`);
    this.trace.push(`  ${answers[0]}`);
  }
}

describe('random histories with open transactions', () => {
  it(
    `show the same in a container that is aggregated again and again and in its twin that is not, ${SEEDS.length} times`,
    async () => {
      const test = await TestPool.create();
      try {
        await forSeeds(SEEDS, async (seed) => {
          const twins = new Twins(await Rig.in(test), await Rig.in(test), seededRandom(seed));
          for (let step = 0; step < STEPS; step++) await twins.step();
          await twins.aggregate();
          await twins.compare();
          await twins.decideAll();
          await twins.compare();
        });
      } finally {
        await test.destroy();
      }
    },
    180_000 + SEEDS.length * 1000,
  );
});
