import { seededRandom } from '@daos/gurt';
import { generateFaults, runSeeds, seedsTimeoutMs, Simulation, type Fault, type Scenario } from '@daos/simulation';

import { SwimStatus } from '../../src/swim/message.js';
import { SWIM_DEFAULTS } from '../../src/swim/parameters.js';
import { expectFoundDead, lossyGroup, MINUTE } from './swim_scenarios.js';
import { detectionBoundMs, SWIM_SIMULATION, SwimSystem, type Packet } from './swim_system.js';

function systemOf(seed: number, size: number, faults: readonly Fault[] = [], loss = 0): SwimSystem {
  return new SwimSystem(new Simulation<Packet>({ ...SWIM_SIMULATION, seed, faults, link: { loss } }), size);
}

/** Throws unless every member that runs believes the same of every other. */
function expectAllAlive(system: SwimSystem): void {
  for (let by = 0; by < system.size; by++) {
    for (let rank = 0; rank < system.size; rank++) {
      const state = system.swim(by).stateOf(rank);
      if (rank !== by && state?.status !== SwimStatus.ALIVE) throw new Error(`${by} believes that ${rank} is ${state?.status}`);
    }
  }
}

/** Runs until all others have found a rank dead, at most until a moment. */
function runUntilFound(system: SwimSystem, rank: number, untilMs: number): void {
  while (system.simulation.nowMs < untilMs && system.deathsOf(rank).length < system.size - 1) {
    system.simulation.run(Math.min(untilMs, system.simulation.nowMs + 500));
  }
}

/**
 * Throws unless every pair agrees. Two that took each other for dead, in a partition, never ping each other again: that is for
 * the owner of the group to decide. Where only one did, the other pings it, hears of its death and refutes it.
 */
function expectPairsAgree(system: SwimSystem): void {
  for (let a = 0; a < system.size; a++) {
    for (let b = 0; b < a; b++) {
      const states = [system.swim(a).stateOf(b)?.status, system.swim(b).stateOf(a)?.status];
      const agree = states.every((state) => state === SwimStatus.ALIVE) || states.every((state) => state === SwimStatus.DEAD);
      if (!agree) throw new Error(`${a} and ${b} believe of each other: ${states.join()}`);
    }
  }
}

/** A scenario for groups of 2 to `sizeMax` members, by seed. */
function scenario(
  name: string,
  sizeMax: number,
  run: (system: SwimSystem) => void,
  faults?: (seed: number, size: number) => readonly Fault[],
): Scenario<Packet> {
  const sizeOf = (seed: number): number => 2 + seededRandom(seed).below(sizeMax - 1);
  return {
    name,
    options: SWIM_SIMULATION,
    ...(faults && { faults: (seed: number) => faults(seed, sizeOf(seed)) }),
    run: (simulation) => run(new SwimSystem(simulation, sizeOf(simulation.seed))),
  };
}

const names = (size: number): string[] => Array.from({ length: size }, (_, i) => `n${i}`);

describe('a group', () => {
  it.each([2, 3, 4, 8, 16, 32, 64])('of %i members agrees that all are alive', (size) => {
    const system = systemOf(size, size);
    system.simulation.run(MINUTE / 2);
    expectAllAlive(system);
    expect(system.deaths()).toEqual([]);
    expect(system.simulation.network.stats.delivered).toBeGreaterThan(size * 50);
  });

  it(
    'finds a dead member within the bound, whatever its size',
    async () => {
      const report = await runSeeds({
        seeds: 12,
        scenario: scenario('dead member', 32, (system) => {
          const bound = detectionBoundMs(system.size, SWIM_DEFAULTS);
          system.simulation.after(10_000, () => system.simulation.processNamed('n0').crash());
          runUntilFound(system, 0, 10_000 + bound);
          expectFoundDead(system, 0, 10_000 + bound);
        }),
      });
      expect(report.events).toBeGreaterThan(100 * report.seeds);
    },
    seedsTimeoutMs(),
  );

  it(
    'finds a dead member within the bound and no false one while messages are lost, doubled and reordered',
    async () => {
      await expect(
        runSeeds({
          seeds: 4,
          scenario: scenario(
            'dead member, bad network',
            24,
            (system) => {
              const bound = detectionBoundMs(system.size, SWIM_DEFAULTS, 25);
              system.simulation.after(10_000, () => system.simulation.processNamed('n0').crash());
              runUntilFound(system, 0, 10_000 + bound);
              expectFoundDead(system, 0, 10_000 + bound);
            },
            () => ['loss', 'duplicate', 'reorder'].map((kind) => ({ at: 0, kind, args: { rate: 0.02, forMs: 600_000 } }) as Fault),
          ),
        }),
      ).resolves.toMatchObject({});
    },
    seedsTimeoutMs(),
  );

  it(
    'of 512 members finds a dead one within the bound, and no false one, with 5 % of the messages lost',
    async () => {
      const bound = detectionBoundMs(512, SWIM_DEFAULTS, 25);
      await expect(
        runSeeds({
          seeds: 1,
          scenario: {
            name: '512 members',
            options: { ...SWIM_SIMULATION, link: { loss: 0.05 } },
            faults: (seed) => [{ at: 5000, kind: 'crash', args: { process: `n${seed % 512}`, forMs: 10 * bound } }],
            run: (simulation) => {
              const system = new SwimSystem(simulation, 512);
              const dead = simulation.seed % 512;
              runUntilFound(system, dead, 5000 + bound);
              expectFoundDead(system, dead, 5000 + bound);
            },
          },
        }),
      ).resolves.toMatchObject({});
    },
    seedsTimeoutMs(),
  );

  it(
    'finds a dead member, and nobody else, in an hour with 5 % of the messages lost',
    async () => {
      await expect(runSeeds({ seeds: 2, scenario: lossyGroup(24, 60) })).resolves.toMatchObject({});
    },
    seedsTimeoutMs(),
  );

  it('is whole again after a partition whose sides have declared each other dead', () => {
    const system = systemOf(4, 5, [{ at: 10_000, kind: 'partition', args: { side: ['n0', 'n1'], forMs: 2 * MINUTE } }]);
    system.simulation.run(10_000 + 2 * MINUTE);
    expect([system.swim(0).stateOf(4)?.status, system.swim(4).stateOf(0)?.status]).toEqual([SwimStatus.DEAD, SwimStatus.DEAD]);
    system.simulation.run(4 * MINUTE);
    expectAllAlive(system);
  });

  it('learns that a dead member has come back', () => {
    const system = systemOf(4, 8, [{ at: 10_000, kind: 'crash', args: { process: 'n3', forMs: 2 * MINUTE } }]);
    system.simulation.run(10_000 + 2 * MINUTE);
    expectFoundDead(system, 3, Infinity);
    system.simulation.run(4 * MINUTE);
    expectAllAlive(system);
    const back = system.events.filter(({ rank, type }) => rank === 3 && type === 'ALIVE');
    expect(new Set(back.map(({ by }) => by)).size).toBe(7);
    expect(back.every(({ incarnation }) => incarnation > 1n)).toBe(true);
  });
});

describe('a member that is at fault itself', () => {
  it.each<[string, Fault]>([
    ['stands still', { at: 30_000, kind: 'stall', args: { process: 'n2', forMs: 15_000 } }],
    ['hears nothing', { at: 30_000, kind: 'mute', args: { process: 'n2', way: 'in', forMs: 15_000 } }],
    ['is cut off', { at: 30_000, kind: 'partition', args: { side: ['n2'], forMs: 15_000 } }],
  ])('takes nobody for dead when it %s, and nobody it', (_name, fault) => {
    const system = systemOf(5, 12, [fault]);
    system.simulation.run(3 * MINUTE);
    expect(system.deaths()).toEqual([]);
    expectAllAlive(system);
  });

  it.each<[string, Fault]>([
    ['stood still', { at: 30_000, kind: 'stall', args: { process: 'n2', forMs: 3 * MINUTE } }],
    ['was cut off', { at: 30_000, kind: 'partition', args: { side: ['n2'], forMs: 3 * MINUTE } }],
  ])('takes nobody for dead after it %s for so long that the others gave it up, and comes back', (_name, fault) => {
    const system = systemOf(6, 12, [fault]);
    system.simulation.run(30_000 + 3 * MINUTE);
    expectFoundDead(system, 2, Infinity);
    system.simulation.run(6 * MINUTE);
    expect(system.deaths().filter(({ rank }) => rank !== 2)).toEqual([]);
    expectAllAlive(system);
  });
});

describe('many seeds', () => {
  it(
    'of crashes, stalls, cuts and bad networks end in agreement once the faults are over',
    async () => {
      const untilMs = MINUTE;
      await expect(
        runSeeds({
          seeds: 4,
          scenario: scenario(
            'faults',
            8,
            (system) => {
              system.simulation.run(untilMs + 5 * MINUTE);
              expectPairsAgree(system);
            },
            (seed, size) =>
              generateFaults(seed, {
                processes: names(size),
                untilMs,
                count: 8,
                forMsMax: MINUTE / 2,
                weights: { crash: 2, stall: 2, partition: 1, cut: 1, mute: 1, loss: 1, duplicate: 1, reorder: 1, slow: 1 },
              }),
          ),
        }),
      ).resolves.toMatchObject({});
    },
    seedsTimeoutMs(),
  );
});
