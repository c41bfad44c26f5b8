import { isDaosError, type EpochRange } from '@daos/common';
import { seededRandom } from '@daos/gurt';

import { MERGE_WINDOW } from '../../src/aggregate/merge_plan.js';
import type { YieldHook } from '../../src/aggregate/pacer.js';
import { AggregateFlag } from '../../src/index.js';
import { unlogged } from '../changes/stored_changes.js';
import { unitOid } from '../fixture.js';
import { turn } from '../umem/faulty_disk.js';
import { EPOCH_NEWEST, type Context } from './context.js';
import { Mismatch } from './history.js';
import { pick } from './values.js';

const CUT_TURNS_MAX = 10;
const STEPS_BESIDE_MAX = 6;
const NO_REASONS = (): Set<never> => new Set<never>();

/**
 * Aggregations up to later and later epochs, and discards of what is newer. The model does not aggregate: whoever reads
 * at the end of the range, behind it, or at a snapshot must see no difference.
 */
export class Upkeep {
  constructor(
    private readonly context: Context,
    /** A small step at newer epochs. */
    private readonly beside: () => Promise<unknown>,
  ) {}

  async aggregate(): Promise<void> {
    const { context } = this;
    const { random, world } = context;
    const range = this.nextRange();
    if (!range || world.isIndexDown) return;
    const flags = range.lo === 0n ? random.below(2) * AggregateFlag.FORCE_MERGE : random.below(4);
    context.note(`aggregate ${range.lo}..${range.hi} flags ${flags}`);
    const run = new Beside(context, this.beside, random.below(3) === 0 ? 0 : random.below(STEPS_BESIDE_MAX));
    const wasHindered = context.isHindered;
    // of small windows an array has many
    const window = random.below(2) === 0 ? MERGE_WINDOW : { pieces: 2 + random.below(12), bytes: pick(random, [40, 200, 2000]) };
    // a clock that makes slices end anywhere, the same at each run
    let ms = 0;
    const ticks = seededRandom(random.below(2 ** 31));
    const now = (): number => (ms += ticks.below(20) === 0 ? 1 : 0.01);
    const done = context.container.aggregate(range, { flags, yield: run.hook, now, window });
    const cut = world.crashes && random.below(2) === 0 ? [run.cut(random.below(CUT_TURNS_MAX))] : [];
    const outcome = await Promise.race([
      done.then(
        (isComplete) => ({ isComplete }),
        (error: unknown) => ({ error }),
      ),
      ...cut,
    ]);
    context.noteRemoved();
    if (outcome === 'cut') {
      context.note('  under way');
      context.wantsCrash = true;
      context.met.aggregationsCut++;
    } else if ('error' in outcome) this.checkFailure(outcome.error);
    else if (!outcome.isComplete && !wasHindered && run.steps === 0 && !world.isFaulty) {
      throw new Mismatch('aggregation: incomplete, although nothing stood in its way');
    } else {
      context.met.aggregations++;
      if (!world.isFaulty) this.checkChangeLog();
    }
  }

  checkChangeLog(): void {
    const { container, snapshots, aggregated } = this.context;
    const missing = [snapshots, [aggregated || 1n]].flatMap((bounds) => unlogged(container, bounds));
    if (missing.length > 0) throw new Mismatch(`change log: omits ${missing.join(', ')}`);
  }

  /** Nothing else is under way: what a crash left of a discard would be in no state that the model knows. */
  async discard(): Promise<void> {
    const { context } = this;
    const { random, world, history, container } = context;
    if (world.isFaulty || world.isIndexDown) return;
    await context.settle();
    const lo = context.aggregated + 1n + BigInt(random.below(context.newest - Number(context.aggregated) + 1));
    const range = { lo, hi: random.below(2) === 0 ? EPOCH_NEWEST : lo + BigInt(random.below(8)) };
    const id = random.below(2) === 0 ? undefined : context.pickObject();
    const text = `discard ${range.lo}..${range.hi} ${id === undefined ? 'of all' : `o${id}`}`;
    context.note(text);
    await container.discard(range, id === undefined ? undefined : unitOid(id));
    context.noteRemoved();
    context.met.discards++;
    history.acknowledge(history.accepted({ text, tx: 0, epoch: lo, apply: (model) => model.applyDiscard(range, id) }, NO_REASONS));
  }

  /** From the newest snapshot on, or from the beginning: then the snapshots are deleted. */
  private nextRange(): EpochRange | undefined {
    const { context } = this;
    const { random, snapshots } = context;
    const newer = context.newest - Number(context.aggregated);
    if (newer <= 0) return undefined;
    if (random.below(4) === 0) snapshots.length = 0;
    const last = snapshots.at(-1);
    const lo = last === undefined ? 0n : last + 1n;
    const hi = context.aggregated + 1n + BigInt(random.below(pick(random, [newer, Math.ceil(newer / 2)])));
    if (hi <= lo) return undefined;
    context.aggregated = hi;
    if (random.below(3) === 0) snapshots.push(hi);
    return { lo, hi };
  }

  private checkFailure(error: unknown): void {
    const { context } = this;
    context.note(`  failed: ${String(error)}`);
    if (context.isFault(error) || (context.wantsCrash && isDaosError(error, 'OP_CANCELED'))) return;
    if (context.world.isDataLost && isDaosError(error, 'CSUM')) return;
    throw new Mismatch(`aggregation: ${String(error)}`, { cause: error });
  }
}

/** What others do between the slices of one aggregation. */
class Beside {
  steps = 0;
  private isRunning = false;
  private isCut = false;

  constructor(
    private readonly context: Context,
    private readonly step: () => Promise<unknown>,
    private readonly stepsMax: number,
  ) {}

  readonly hook: YieldHook = async () => {
    const { context } = this;
    if (this.isCut || context.wantsCrash) return 'stop';
    if (this.steps < this.stepsMax) {
      this.steps++;
      this.isRunning = true;
      await this.step();
      this.isRunning = false;
    }
    return context.wantsCrash ? 'stop' : 'slack';
  };

  /** The crash comes after so many turns, but between two steps. */
  async cut(turns: number): Promise<'cut'> {
    for (let left = turns; left > 0 || this.isRunning; left--) await turn();
    this.isCut = true;
    return 'cut';
  }
}
