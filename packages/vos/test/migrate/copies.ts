import { isDaosError, uuidFromBytes, type Epoch } from '@daos/common';
import type { Random } from '@daos/gurt';

import { AggregateFlag, DtxHandle, vosShardCopy, vosShardDigests, vosShardExport, type DtxId, type VosContainer } from '../../src/index.js';
import type { Rig } from '../aggregate/rig.js';
import { unlogged } from '../changes/stored_changes.js';
import { HASHED, array, bytes, single, unitOid } from '../fixture.js';

const OPEN_MAX = 3;
const INDEX_MAX = 200;
const PART_BYTES_MAX = 400;

interface Open {
  readonly id: DtxId;
  readonly epoch: Epoch;
  readonly isOnBoth: boolean;
}

/** Two copies of an object: one that has everything, and one that joins later and is filled while clients go on. */
export class Copies {
  epoch: Epoch = 0n;
  /** Of older epochs only what was left is known. */
  aggregated: Epoch = 0n;
  /** What is newer may be aggregated while the copy goes on. */
  copied: Epoch = 0n;
  /** Up to here that was done: of these epochs only the last one is sure to read as before. */
  valuesTo: Epoch = 0n;
  hasJoined = false;
  readonly trace: string[] = [];
  private readonly open: Open[] = [];
  /** What the young one was not told while it was away. */
  private readonly unheard: ((container: VosContainer) => Promise<void>)[] = [];

  constructor(
    readonly old: Rig,
    readonly young: Rig,
    private readonly random: Random,
  ) {}

  async steps(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      if (this.random.below(3) === 0) await this.decide();
      else await this.modify();
    }
  }

  /** A transaction of a few modifications, at an epoch of its own. */
  async modify(): Promise<void> {
    const { random } = this;
    if (this.open.length >= OPEN_MAX) return this.decide();
    const epoch = ++this.epoch;
    const id = { uuid: uuidFromBytes(random.bytes(16)), hlc: epoch };
    const changes = Array.from({ length: 1 + random.below(3) }, () => this.change(epoch));
    const make = async (rig: Rig): Promise<void> => {
      const { container } = rig;
      // Each target has its own share of the transaction's other objects.
      const others = Number(rig === this.old ? epoch : epoch / 3n) % 3;
      const handle = new DtxHandle({ id, epoch, modificationCount: others + changes.length });
      for (let i = 0; i < others; i++) await container.punch({ oid: unitOid(3 + i), flavours: HASHED, epoch, flags: 0 }, handle);
      for (const change of changes) await change(container, handle);
    };
    if (await this.isRefused(make(this.old))) return;
    if (this.hasJoined && (await this.isRefused(make(this.young)))) {
      await this.old.container.dtxAbort(id, epoch);
      return;
    }
    this.open.push({ id, epoch, isOnBoth: this.hasJoined });
    if (random.below(3) > 0) await this.decide();
  }

  async decide(): Promise<void> {
    const { random } = this;
    const [chosen] = this.open.splice(random.below(this.open.length), 1);
    if (!chosen) return;
    const { id, epoch, isOnBoth } = chosen;
    const isCommitted = random.below(5) > 0;
    this.trace.push(`${isCommitted ? 'commit' : 'abort'} @${epoch}`);
    const tell = async (container: VosContainer): Promise<void> => {
      await (isCommitted ? container.dtxCommit([id]) : container.dtxAbort(id, epoch));
    };
    await tell(this.old.container);
    if (isOnBoth && this.hasJoined) await tell(this.young.container);
    else if (isOnBoth) this.unheard.push(tell);
  }

  /** The young one was away for a while, and hears some of what it has missed. */
  async hear(): Promise<boolean> {
    const tell = this.unheard.shift();
    await tell?.(this.young.container);
    return tell !== undefined;
  }

  async decideAll(): Promise<void> {
    while (this.open.length > 0) await this.decide();
  }

  async aggregate(rig: Rig): Promise<void> {
    const hi = BigInt(this.random.below(Number(this.epoch))) + 1n;
    this.trace.push(`aggregate the ${rig === this.old ? 'old' : 'young'} one to ${hi}`);
    const flags = AggregateFlag.FORCE_MERGE | AggregateFlag.FORCE_SCAN;
    await rig.container.aggregate({ lo: 0n, hi }, { flags });
    if (hi > this.aggregated) this.aggregated = hi;
  }

  /** As it goes on while data move: newer values that nobody sees any more give their space back. */
  async aggregateValues(): Promise<void> {
    const lo = this.copied + 1n;
    const newest = this.epoch;
    if (newest <= lo) return;
    const hi = lo + 1n + BigInt(this.random.below(Number(newest - lo)));
    const rigs = this.random.below(2) === 0 ? [this.old] : [this.old, this.young];
    for (const rig of rigs) {
      this.trace.push(`aggregate values of the ${rig === this.old ? 'old' : 'young'} one from ${lo} to ${hi}`);
      const before = await rig.see(newest);
      await rig.container.aggregate({ lo, hi }, { flags: AggregateFlag.FORCE_MERGE, valuesOnly: { since: this.copied } });
      expect(await rig.see(newest)).toBe(before);
    }
    if (hi > this.valuesTo) this.valuesTo = hi;
  }

  /** With other modifications whenever something is read, and whenever something has to be waited for. */
  async copy({ isReturning = false } = {}): Promise<void> {
    const { random, old, young } = this;
    const epoch = this.epoch;
    this.copied = this.valuesTo = epoch;
    this.trace.push(`copy up to ${epoch}`);
    for (const oid of [unitOid(1), unitOid(2)]) {
      await vosShardCopy(young.container, {
        oid,
        flavours: HASHED,
        epoch,
        settled: this.aggregated,
        read: async (request) => {
          await this.steps(random.below(3));
          const part = await vosShardExport(old.container, { ...request, bytesMax: 1 + random.below(PART_BYTES_MAX) });
          await this.steps(random.below(3));
          if (random.below(3) === 0) await this.aggregateValues();
          return part;
        },
        ...(isReturning && {
          digests: async (request) => {
            await this.steps(random.below(3));
            return vosShardDigests(old.container, request);
          },
        }),
        retry: async (error) => {
          if (!isDaosError(error, 'INPROGRESS')) throw error;
          if (!(await this.hear())) await this.decide();
        },
      });
      this.trace.push(`o${oid.oid.lo} is copied`);
    }
  }

  async compare(): Promise<void> {
    expect(unlogged(this.young.container, [this.aggregated || 1n])).toEqual([]);
    for (let epoch = this.aggregated; epoch <= this.epoch; epoch++) {
      if (epoch > this.copied && epoch < this.valuesTo) continue;
      const [seen, wanted] = [await this.young.see(epoch), await this.old.see(epoch)];
      if (seen !== wanted) throw new Error(`at epoch ${epoch}: got\n${seen}\nwant\n${wanted}\n${this.trace.join('\n')}`);
    }
  }

  /** Data have moved: what was left for later is done now. */
  async compareAggregated(): Promise<void> {
    for (const { container } of [this.old, this.young]) {
      await container.aggregate({ lo: 0n, hi: this.epoch }, { flags: AggregateFlag.FORCE_MERGE });
    }
    this.aggregated = this.epoch;
    await this.compare();
  }

  private change(epoch: Epoch): (container: VosContainer, handle: DtxHandle) => Promise<void> {
    const { random, trace } = this;
    const dkey = bytes(`d${random.below(2)}`);
    const isSingle = random.below(3) === 0;
    const akey = bytes(`${isSingle ? 'single' : 'array'}${random.below(2)}`);
    const where = { oid: unitOid(random.below(4) === 0 ? 2 : 1), flavours: HASHED, epoch, flags: 0 };
    const roll = random.below(24);
    if (roll < 9) {
      const keys = roll === 0 ? {} : roll === 1 ? { dkey } : { dkey, akeys: [akey] };
      trace.push(`@${epoch} punches o${where.oid.oid.lo} ${Object.values(keys).join(' ')}`);
      return (container, handle) => container.punch({ ...where, ...keys }, handle);
    }
    const isHole = random.below(5) === 0;
    const isWide = isHole && random.below(2) === 0;
    const at = 10 * random.below(10);
    const nr = isWide ? 1n << 50n : BigInt(10 + random.below(INDEX_MAX / 4));
    const iod = isSingle ? single(akey, isHole ? 0 : 8) : array(akey, isHole ? 0 : 1, [at, nr]);
    const value = random.bytes(isHole ? 0 : isSingle ? 8 : Number(nr));
    trace.push(`@${epoch} ${isHole ? 'punches' : 'writes'} o${where.oid.oid.lo} ${dkey} ${akey} ${at}+${nr}`);
    return (container, handle) => container.update({ ...where, dkey, iods: [iod], values: [value] }, handle);
  }

  private async isRefused(done: Promise<void>): Promise<boolean> {
    try {
      await done;
      return false;
    } catch (error) {
      if (!isDaosError(error)) throw error;
      this.trace.push(`  refused: ${error.message}`);
      return true;
    }
  }
}
