import { DaosError, isDaosError } from '@daos/common';
import { generateFaults, runSeeds, seedsTimeoutMs, Simulation, type Fault, type FaultPlan, type Scenario } from '@daos/simulation';
import { seededRandom } from '@daos/gurt';

import { IvClassId, type IvClass } from '../../src/iv/iv_types.js';
import { IvSystem, type IvPacket } from './iv_system.js';

const CLASS = IvClassId.POOL_PROP;
const KEY = Buffer.from('key');
const EAGER = { sync: 'eager' } as const;
const HOP_MS = 1;

const ranksOf = (size: number): number[] => Array.from({ length: size }, (_, rank) => rank);

/** Lets a program of the scenario run until a moment; what it throws ends the run. */
async function runProgram(system: IvSystem, rank: number, untilMs: number, program: () => Promise<void>): Promise<void> {
  let isOver = false;
  system.process(rank).task(async () => {
    await program();
    isOver = true;
  });
  await system.simulation.runAsync(untilMs);
  if (!isOver) throw new Error(`not over at ${untilMs} ms`);
}

describe.each([
  [1, 0],
  [2, 1],
  [5, 2],
  [64, 3],
  [4096, 6],
])('incast variables of %i engines, in a tree %i hops deep', (size, depth) => {
  let system: IvSystem;
  let asked: number;
  /** When each rank heard of the value, in ms. */
  let heardAtMs: Map<number, number>;
  const last = size - 1;
  const simulation = (): Simulation<IvPacket> => system.simulation;

  beforeEach(() => {
    asked = 0;
    heardAtMs = new Map();
    const classOf = (rank: number): IvClass => ({
      id: CLASS,
      version: 1,
      fetch: () => {
        asked++;
        return 'stored';
      },
      refresh: () => void heardAtMs.set(rank, system.simulation.nowMs),
    });
    system = new IvSystem(
      new Simulation<IvPacket>({
        seed: size,
        link: { latencyMinMs: HOP_MS, latencyMeanMs: HOP_MS },
        copyMessage: (packet) => packet,
      }),
      { size, classOf, timeoutMs: 60_000, tellDelayMs: () => 0 },
    );
  });

  it('that are updated eagerly reach all in as many hops up and down, with one message to each', async () => {
    await runProgram(system, last, 1000, async () => {
      await system.namespace(last).update(CLASS, KEY, 'new', EAGER);
      expect(simulation().nowMs).toBeLessThan(4 * depth * HOP_MS + 0.1);
    });
    expect(heardAtMs.size).toBe(size);
    expect(Math.max(...heardAtMs.values())).toBeLessThan(2 * depth * HOP_MS + 0.1);
    const before = simulation().network.stats.sent;
    expect(before).toBeLessThanOrEqual(2 * (size - 1 + depth));
    for (const rank of ranksOf(size))
      if ((await system.namespace(rank).fetch(CLASS, KEY)) !== 'new') throw new Error(`${rank} has an old value`);
    expect(simulation().network.stats.sent).toBe(before);
  });

  it('that all fetch at a time go up each branch once', async () => {
    await runProgram(system, last, 1000, async () => {
      const values = await Promise.all(ranksOf(size).map((rank) => system.namespace(rank).fetch(CLASS, KEY)));
      expect(new Set(values)).toEqual(new Set(['stored']));
      expect(simulation().nowMs).toBeLessThan(2 * depth * HOP_MS + 0.1);
    });
    expect(asked).toBe(1);
    expect(simulation().network.stats.sent).toBe(2 * (size - 1));
  });
});

/** Faults begin before this moment and last at most a tenth of it. */
const FAULTS_UNTIL_MS = 15_000;
const QUIET_FROM_MS = 18_000;
const END_MS = 60_000;
const SIZE_MAX = 64;
/** Operations come in bursts, so that they meet. */
const BURST_EVERY_MS = 500;
const BURST = { operations: 4, withinMs: 60 } as const;
const LINK = { latencyMinMs: 1, latencyMeanMs: 10 } as const;
const TIMEOUT_MS = 1000;

/** What the pool's leader has: a number that every update makes one higher. It survives the leader. */
interface Store {
  last: number;
}

/** A pool whose engines update and fetch one variable at random while faults strike. */
class Traffic {
  readonly system: IvSystem;
  private readonly store: Store = { last: 0 };
  /** Highest number whose update was over, so that everybody has heard of it. */
  private known = 0;

  constructor(
    readonly simulation: Simulation<IvPacket>,
    readonly size: number,
    private readonly isNeverOlder: boolean,
  ) {
    const { random } = simulation;
    this.system = new IvSystem(simulation, {
      size,
      classOf: (rank) => this.classOf(rank),
      timeoutMs: TIMEOUT_MS,
      tellDelayMs: () => random.below(200),
    });
    for (let atMs = 0; atMs < FAULTS_UNTIL_MS; atMs += BURST_EVERY_MS) {
      for (let i = 0; i < BURST.operations; i++)
        simulation.after(atMs + random.below(BURST.withinMs), () => this.operateAt(random.below(size)));
    }
  }

  /** Elects another master now and then. */
  elections(): void {
    const { simulation, size } = this;
    for (let atMs = 2000; atMs < FAULTS_UNTIL_MS; atMs += 3000)
      simulation.after(atMs, () => this.system.elect(simulation.random.below(size)));
  }

  /** Engines go down, are excluded, come back and join again, one after the other. */
  memberships(): void {
    const { simulation, size, system } = this;
    for (let atMs = 1000; atMs < FAULTS_UNTIL_MS; atMs += 4000) {
      const rank = simulation.random.below(size);
      simulation.after(atMs, () => system.process(rank).hold());
      simulation.after(atMs + 500, () => {
        if (system.master === rank) system.elect((rank + 1) % size);
        system.regroup(ranksOf(size).filter((each) => each !== rank));
      });
      simulation.after(atMs + 1500, () => system.process(rank).release());
      simulation.after(atMs + 2000, () => system.regroup(ranksOf(size)));
    }
  }

  /** Faults are over: updates from several engines at a time; then all must have what the last one left. */
  async converge(): Promise<void> {
    const { simulation, system, size } = this;
    await simulation.runAsync(QUIET_FROM_MS);
    system.settle();
    const from = Array.from({ length: 3 }, () => simulation.random.below(size));
    let left = from.length;
    for (const rank of from) {
      system.process(rank).task(async () => {
        await Promise.all([tolerant(this.fetch(rank)), this.update(rank, true), tolerant(this.fetch(simulation.random.below(size)))]);
        left--;
      });
    }
    await simulation.runAsync(QUIET_FROM_MS + 10_000);
    if (left > 0) throw new Error(`${left} updates are not over`);
    await this.compare();
  }

  private async compare(): Promise<void> {
    const { simulation, system, size, store } = this;
    const seen: unknown[] = [];
    for (const rank of ranksOf(size)) {
      system.process(rank).task(async () => {
        seen[rank] = await system.namespace(rank).fetch(CLASS, KEY);
      });
    }
    await simulation.runAsync(END_MS);
    const wrong = ranksOf(size).filter((rank) => seen[rank] !== store.last);
    if (wrong.length > 0) throw new Error(`${wrong.map((rank) => `${rank} has ${String(seen[rank])}`).join(', ')}, not ${store.last}`);
  }

  private classOf(rank: number): IvClass<number> {
    const leads = (): void => {
      if (this.system.master !== rank) throw new DaosError('NOTLEADER', `rank ${rank} does not lead the pool`);
    };
    return {
      id: CLASS,
      version: 1,
      fetch: () => {
        leads();
        return this.store.last;
      },
      update: (_data, value, isMaster) => {
        if (!isMaster) return value;
        leads();
        return ++this.store.last;
      },
    };
  }

  private operateAt(rank: number): void {
    const { random } = this.simulation;
    const process = this.system.process(rank);
    if (!process.isUp) return;
    const namespace = this.system.namespace(rank);
    const kind = random.below(8);
    process.task(async () => {
      if (kind < 3) await tolerant(this.fetch(rank));
      else if (kind < 6) await tolerant(this.update(rank, kind === 5));
      else if (kind === 6) await tolerant(namespace.invalidate(CLASS, KEY, EAGER));
      else await tolerant(namespace.update(CLASS, KEY, 0, { sync: 'lazy', retry: true }));
    });
  }

  private async update(rank: number, retry: boolean): Promise<void> {
    const given = await this.system.namespace(rank).update(CLASS, KEY, 0, { ...EAGER, isBidirectional: true, retry });
    this.known = Math.max(this.known, Number(given));
  }

  private async fetch(rank: number): Promise<void> {
    const { known } = this;
    const value = Number(await this.system.namespace(rank).fetch(CLASS, KEY));
    if (value > this.store.last) throw new Error(`${rank} fetched ${value} before it was given`);
    if (this.isNeverOlder && value < known) throw new Error(`${rank} fetched ${value} after everybody had heard of ${known}`);
  }
}

/** Operations may fail, programs may not. */
async function tolerant(operation: Promise<unknown>): Promise<void> {
  await operation.catch((error: unknown) => {
    if (!isDaosError(error)) throw error;
  });
}

function scenario(
  name: string,
  weights: FaultPlan['weights'],
  isNeverOlder: boolean,
  prepare: (traffic: Traffic) => void,
): Scenario<IvPacket> {
  const sizeOf = (seed: number): number => 3 + seededRandom(seed).below(SIZE_MAX - 2);
  const faults = (seed: number): Fault[] =>
    generateFaults(seed, {
      processes: ranksOf(sizeOf(seed)).map((rank) => `n${rank}`),
      weights,
      untilMs: FAULTS_UNTIL_MS,
      count: 12,
    });
  return {
    name,
    options: { link: LINK },
    faults,
    run: async (simulation) => {
      const traffic = new Traffic(simulation, sizeOf(simulation.seed), isNeverOlder);
      prepare(traffic);
      await traffic.converge();
    },
  };
}

describe('incast variables under faults', () => {
  const NETWORK = { loss: 3, reorder: 2, cut: 2, partition: 2, stall: 2 } as const;

  it(
    'are never older than an eager update that was over, whatever the network does; and the last one everywhere at the end',
    async () => {
      const report = await runSeeds({ seeds: 4, scenario: scenario('network', NETWORK, true, () => undefined) });
      expect(report.events).toBeGreaterThan(100 * report.seeds);
    },
    seedsTimeoutMs(),
  );

  it(
    'are the last eager update everywhere after crashes, elections and changes of the members',
    async () => {
      const report = await runSeeds({
        seeds: 4,
        scenario: scenario('members', { ...NETWORK, crash: 4 }, false, (traffic) => {
          traffic.elections();
          traffic.memberships();
        }),
      });
      expect(report.events).toBeGreaterThan(100 * report.seeds);
    },
    seedsTimeoutMs(),
  );
});
