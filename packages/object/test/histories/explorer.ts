import { createHash } from 'node:crypto';

import { objectClassByName, type Epoch } from '@daos/common';
import { forEachLimit } from '@daos/gurt';
import { AggregateFlag } from '@daos/vos';

import { EcSystem } from '../ec/ec_system.js';
import { LocalGroup } from '../verify/local_group.js';
import { Group, describe } from './group.js';
import { CELL_RECORDS, FURTHER_WRITES, nameOf, type History } from './operations.js';

/** `destroy`: all snapshots. `aggregateFirst`: one rank alone. `leave`: the lost cells go out of service. `wipe`: they lose all they have. `begin`, `finish`: the two ends of their rebuild. `finishAsEarlier`: without inferring punches, as 0.7.0 does. */
export type Event =
  | 'snapshot'
  | 'destroy'
  | 'encode'
  | 'aggregate'
  | 'aggregateFirst'
  | 'leave'
  | 'wipe'
  | 'begin'
  | 'finish'
  | 'finishAsEarlier'
  | 'repair'
  | 'forget';

/** The events before the first transaction, and after each. */
export type Schedule = readonly (readonly Event[])[];

export interface Case {
  readonly history: History;
  readonly lost: readonly number[];
}

/** Objects that share a system, whose aggregation is not per object. */
const BATCH_CASES = 512;
const CASES_IN_FLIGHT = 128;
const FAILURES_MAX = 5;

/** Runs histories of one object class on the production client, object service, DTX and VOS, and compares all reads with the model. */
export class Explorer {
  readonly failures: string[] = [];
  readonly counts = { cases: 0, reads: 0, encodedStripes: 0, copiedValues: 0 };
  readonly width: number;
  /** Every smallest set of cells from which all can be read. */
  readonly subsets: readonly number[][];
  private readonly known = new Set<string>();

  constructor(readonly className: string) {
    const { groupSize = 0, allowedFailures = 0 } = objectClassByName(className) ?? {};
    this.width = groupSize;
    this.subsets = subsetsOf(groupSize, groupSize - allowedFailures);
  }

  /** Shards that store the same need not be read, or written further, a second time. */
  isNew(state: string): boolean {
    const { size } = this.known;
    return this.known.add(createHash('sha1').update(state).digest('binary')).size > size;
  }

  /** Returns for each case what its shards stored at the end of the schedule, together with its model. */
  async run(cases: readonly Case[], schedule: Schedule): Promise<string[]> {
    const outcomes: string[] = [];
    for (let from = 0; from < cases.length && this.failures.length < FAILURES_MAX; from += BATCH_CASES) {
      const system = await EcSystem.start(this.width);
      try {
        outcomes.push(...(await new Batch(this, system, cases.slice(from, from + BATCH_CASES), schedule).run()));
      } finally {
        await system.stop();
      }
    }
    return outcomes;
  }
}

/** Cases that go through one schedule in step. */
class Batch {
  private running: readonly (Case & { readonly group: Group; readonly index: number })[];
  /** The epochs before the first transaction, and after each. */
  private readonly points: Epoch[] = [];
  /** Positions in `points`. */
  private readonly snapshots: number[] = [];
  private rebuildEpoch = 0n;
  private rebuilds = 0;

  constructor(
    private readonly explorer: Explorer,
    private readonly system: EcSystem,
    private readonly cases: readonly Case[],
    private readonly schedule: Schedule,
  ) {
    this.running = cases.map((one, index) => ({ ...one, index, group: new Group(system, explorer.className) }));
  }

  async run(): Promise<string[]> {
    for (const [point, events] of this.schedule.entries()) {
      if (point > 0) await this.each((group, { history }) => group.commit(history[point - 1] ?? []));
      await this.reachPoint();
      for (const event of events) await this[event]();
    }
    const outcomes = await this.check('at the end');
    this.explorer.counts.cases += this.cases.length;
    const isNew = outcomes.map((outcome) => this.explorer.isNew(`${outcome} ${this.snapshots.join()}`));
    this.running = this.running.filter(({ index }) => isNew[index]);
    await this.repair();
    await this.each((group) => group.commit(FURTHER_WRITES));
    await this.reachPoint();
    await this.encode();
    await this.aggregate();
    await this.check('after further writes and aggregation');
    if (this.snapshots.splice(0).length > 0) {
      await this.reachPoint();
      await this.each((group) => group.states.push(group.states.at(-1) ?? {}));
      await this.aggregate(AggregateFlag.FORCE_SCAN);
      await this.check('after the snapshots were destroyed');
    }
    this.explorer.counts.encodedStripes += this.system.encoded.stripes;
    expect(this.system.encoded.failed).toBe(0);
    return outcomes;
  }

  private snapshot(): void {
    this.snapshots.push(this.points.length - 1);
  }

  private destroy(): void {
    this.snapshots.length = 0;
  }

  private async encode(): Promise<void> {
    const { system } = this;
    await Promise.all(system.targets.ranks.map((rank) => system.encodeAll(rank, CELL_RECORDS, this.now)));
    await system.settled();
  }

  /** Up to each snapshot and then to the present, as a container's aggregation does. */
  private async aggregate(flags: number = AggregateFlag.FORCE_MERGE, ranks = this.system.targets.ranks): Promise<void> {
    const { system } = this;
    const ends = [...new Set([...this.snapshotEpochs, this.now])];
    const aggregateOn = async (rank: number): Promise<void> => {
      for (const [i, hi] of ends.entries()) {
        await system.aggregate(rank, hi, i === 0 ? 0n : (ends[i - 1] as Epoch) + 1n, flags);
      }
      expect(system.targets.at(rank).container.query().hae).toBe(this.now);
    };
    await Promise.all(ranks.map(aggregateOn));
  }

  private aggregateFirst(): Promise<void> {
    return this.aggregate(AggregateFlag.FORCE_MERGE, [0]);
  }

  /** Nothing is damaged, so it must find nothing to report and change no read. */
  private async repair(): Promise<void> {
    let isChanged = false;
    await this.each(async (group) => {
      const { changed, isLost, isAmbiguous } = await group.repair(
        this.now,
        this.system.targets.at(0).container.query().hae,
        this.snapshotEpochs,
      );
      if (isLost || isAmbiguous) throw new Error(`a repair finds ${isLost ? 'lost' : 'ambiguous'} data`);
      isChanged ||= changed.length > 0;
    });
    if (isChanged) await this.check('after a repair');
  }

  /** Each further rebuild is of the next cells. */
  private leave(): Promise<void> {
    const shift = this.rebuilds++;
    return this.each((group, { lost }) => group.leave(lost.map((cell) => (cell + shift) % group.cells.length)));
  }

  /** The lost cells lose the last transaction. */
  private forget(): Promise<void> {
    return this.each((group, { lost }) => group.discardAfter(lost, this.points.at(-2) as Epoch));
  }

  private wipe(): Promise<void> {
    return this.each((group) => group.wipe());
  }

  private begin(): Promise<void> {
    this.rebuildEpoch = this.now;
    return this.each((group) => group.beginRebuild());
  }

  private finishAsEarlier(): Promise<void> {
    return this.finish(false);
  }

  private finish(infersPunches = true): Promise<void> {
    return this.each(async (group) => {
      const copied = await group.finishRebuild(this.rebuildEpoch, this.snapshotEpochs, infersPunches);
      this.explorer.counts.copiedValues += copied;
    });
  }

  private async check(when: string): Promise<string[]> {
    const { explorer, points } = this;
    const views = [...new Set([...this.snapshots, points.length - 1])];
    const outcomes: string[] = [];
    await this.each(async (group, _, index) => {
      const stored = await group.stored(points);
      outcomes[index] = `${stored.map((upTo) => upTo(Infinity)).join()} ${group.states.map(describe).join()}`;
      if (explorer.isNew(`verified ${outcomes[index]} ${views.join()}`)) await this.verify(group, when);
      for (const view of views) {
        const wanted = describe(group.states[view] ?? {});
        for (const cells of explorer.subsets) {
          if (!explorer.isNew(`${wanted} ${cells.map((cell) => `${cell} ${stored[cell]?.(view)}`).join()}`)) continue;
          explorer.counts.reads++;
          const found = await group.read(cells, points[view] as Epoch);
          if (found !== wanted) throw new Error(`${when}, cells ${cells.join()} show at point ${view}\n  ${found}, not\n  ${wanted}`);
        }
      }
    });
    return outcomes;
  }

  private async verify(group: Group, when: string): Promise<void> {
    const verifier = new LocalGroup(this.system, group.object);
    verifier.snapshots = [...new Set(this.snapshotEpochs)];
    const { finding, isPartial } = await verifier.verify();
    if (finding || isPartial) throw new Error(`${when}, the verifier reports: ${finding?.detail ?? 'a key that it cannot verify'}`);
  }

  private async reachPoint(): Promise<void> {
    await this.system.settled();
    const clock = this.system.targets.clockOf(0);
    // VOS aggregates no range of a single epoch.
    clock.get();
    this.points.push(clock.get());
  }

  private get now(): Epoch {
    return this.points.at(-1) as Epoch;
  }

  private get snapshotEpochs(): Epoch[] {
    return this.snapshots.map((point) => this.points[point] as Epoch);
  }

  private async each(work: (group: Group, one: Case, index: number) => unknown): Promise<void> {
    const { failures, className } = this.explorer;
    await forEachLimit(this.running, CASES_IN_FLIGHT, async (one) => {
      try {
        await work(one.group, one, one.index);
      } catch (error) {
        const events = this.schedule.map((some) => `<${some.join()}>`).join(' ');
        if (failures.length < FAILURES_MAX)
          failures.push(`${className} ${nameOf(one.history)}, ${events}, lost [${one.lost.join()}]: ${String(error)}`);
      }
    });
  }
}

/** All sets of `size` of the numbers below `count`. */
export function subsetsOf(count: number, size: number): number[][] {
  if (size === 0) return [[]];
  return count < size ? [] : [...subsetsOf(count - 1, size), ...subsetsOf(count - 1, size - 1).map((some) => [...some, count - 1])];
}
