import type { Epoch } from '@daos/common';
import { seededRandom } from '@daos/gurt';

import { Context, EPOCH_NEWEST, type World } from './context.js';
import { Reads, expected, expectedValues, observe, observeValues } from './reads.js';
import { Transactions } from './transactions.js';
import { Upkeep } from './upkeep.js';
import { Writes } from './writes.js';

/** Epochs that are looked at after a restart. */
const EPOCHS_MAX = 5;

/** Seed of one step of a program: steps keep theirs when others are left out. */
export function stepSeed(seed: number, step: number): number {
  return (Math.imul(seed + 1, 0x9e37_79b1) ^ Math.imul(step + 1, 0x85eb_ca6b)) >>> 0;
}

/** A random program against one container, and the model beside it. */
export class Program {
  readonly context: Context;
  private readonly writes: Writes;
  private readonly reads: Reads;
  private readonly transactions: Transactions;
  private readonly upkeep: Upkeep;

  constructor(
    readonly seed: number,
    world: World,
  ) {
    this.context = new Context(seed, world);
    this.writes = new Writes(this.context);
    this.reads = new Reads(this.context);
    this.transactions = new Transactions(this.context, this.writes, this.reads);
    this.upkeep = new Upkeep(this.context, () => this.newerStep());
  }

  /** One random step. Throws a `Mismatch` when VOS and the model disagree. */
  async step(number: number): Promise<void> {
    const { context, writes, reads, transactions } = this;
    context.random = seededRandom(stepSeed(this.seed, number));
    context.checkUnexpected();
    const upkeepRoll = context.hasUpkeep ? context.random.below(100) : 100;
    if (upkeepRoll < 14) return this.upkeep.aggregate();
    if (upkeepRoll < 16) return this.upkeep.discard();
    if (context.hasLongPast && context.random.below(3) > 0) {
      await writes.update(context.writeEpoch());
      return;
    }
    if (context.isCalm && context.random.below(4) > 0) return this.calmStep();
    const roll = context.random.below(100);
    if (roll < 28) await writes.update(context.writeEpoch());
    else if (roll < 37) await writes.punch(context.writeEpoch());
    else if (roll < 43) await writes.remove();
    else if (roll < 50) await transactions.one();
    else if (roll < 55) await transactions.several();
    else if (roll < 58) await transactions.local();
    else if (roll < 66) await transactions.decide();
    else if (roll < 84) await reads.fetch();
    else if (roll < 94) await reads.list();
    else await reads.query();
  }

  /** Mostly updates that are prepared, looked at or not, and decided. */
  private calmStep(): Promise<void> {
    const { context, reads, transactions } = this;
    const roll = context.random.below(10);
    if (roll < 5) return transactions.plain();
    if (roll < 8) return transactions.decide();
    return roll < 9 ? reads.fetch() : reads.list();
  }

  /** What goes on beside an aggregation: at new epochs, or about transactions that are open. */
  private async newerStep(): Promise<unknown> {
    const { context, writes, reads, transactions } = this;
    const roll = context.random.below(10);
    if (roll < 2) return writes.update(context.newEpoch());
    if (roll < 3) return writes.punch(context.newEpoch());
    if (roll < 4) return transactions.one();
    if (roll < 7) return transactions.decide();
    return roll < 9 ? reads.fetch() : reads.list();
  }

  /** After a restart: the shard must be as after some number of changes that has all acknowledged ones. */
  async restarted(): Promise<number> {
    const { context } = this;
    context.ended();
    const { history } = context;
    const epochs = this.epochsToCheck();
    const kept = history.restarted(await observe(context, epochs), (model) => expected(context, epochs, model));
    context.open = context.transactions.filter(({ tx }) => history.model.stateOf(tx) === 'prepared');
    this.upkeep.checkChangeLog();
    return kept;
  }

  /** When the index has gone down: what it shows until the restart must be such a state, too, all of it the same one. */
  async wentDown(): Promise<void> {
    const { context } = this;
    const epochs = this.epochsToCheck();
    context.history.answerOfRuin('all', await observeValues(context, epochs), (model) => [...expectedValues(context, epochs, model)]);
  }

  /** Those at which changes that may be lost show, and some older ones. */
  private epochsToCheck(): Epoch[] {
    const { context } = this;
    const recent = context.history.unacknowledged.map(({ epoch }) => epoch).reverse();
    const older = [
      ...recent.filter((epoch) => epoch > 0n).map((epoch) => epoch - 1n),
      context.aggregated,
      ...context.snapshots,
      BigInt(context.newest >> 1),
    ];
    const readable = [...recent, ...older].filter((epoch) => epoch > 0n && context.isReadable(epoch));
    return [...new Set([EPOCH_NEWEST, ...readable])].slice(0, EPOCHS_MAX);
  }
}
