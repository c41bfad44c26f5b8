import { seededRandom } from '@daos/gurt';
import { byTier, itLong } from '@daos/gurt/testing';
import { Simulation, generateFaults, runSeeds, seedsTimeoutMs, type Scenario } from '@daos/simulation';

import { GRANT_MS } from '../../src/ds/lease/terms.js';
import { LeaseSystem, type Packet } from './lease_system.js';

const RANKS = [0, 1, 2, 3, 4];
const FAULTS_MS = 90_000;
const FAULT_MS_MAX = 25_000;
const options = { copyMessage: (packet: Packet) => packet };
const systemOf = (count: number): LeaseSystem => new LeaseSystem(new Simulation<Packet>({ seed: 1, ...options }), count);

const scenario: Scenario<Packet> = {
  name: 'leases',
  options,
  faults: (seed) =>
    generateFaults(seed, {
      processes: RANKS.map((rank) => `r${rank}`),
      weights: { crash: 4, stall: 2, partition: 5, cut: 4, mute: 3, loss: 1, reorder: 1, slow: 1, clockJump: 1 },
      untilMs: FAULTS_MS - FAULT_MS_MAX,
      forMsMax: FAULT_MS_MAX,
      count: 14,
    }),
  async run(simulation) {
    const system = new LeaseSystem(simulation, RANKS.length);
    const random = seededRandom(simulation.seed);
    for (let change = 0; change < 10; change++) {
      const told = RANKS.filter(() => random.below(3) > 0);
      simulation.after(random.below(FAULTS_MS), () => system.toggle(random.below(RANKS.length), told));
    }
    simulation.after(FAULTS_MS, () => system.ranks[0]!.learn(system.maps.at(-1)!));
    await simulation.runAsync(FAULTS_MS + 2 * GRANT_MS);
    if (system.violation) throw new Error(system.violation);
    const idle = system.ranks.find((rank) => !rank.mayServe(0) || rank.state.writable !== system.maps.length);
    if (idle) throw new Error(`rank ${idle.rank} (${idle.history.state}) does not serve after the last fault`);
  },
};

describe('leases, simulated', () => {
  it(
    'end before the pool writes under a newer map, and return after every fault',
    async () => {
      await runSeeds({ scenario, seeds: byTier({ quick: 3, long: 20 }) });
    },
    seedsTimeoutMs(),
  );

  it('go on without any one replica, and end without a majority', async () => {
    const { simulation, ranks } = systemOf(5);
    await simulation.runAsync(1000);
    ranks[0]!.process.crash();
    for (let ms = 1000; ms < 30_000; ms += 500) {
      await simulation.runAsync(ms);
      expect(ranks.filter((rank) => rank.mayServe(0))).toHaveLength(4);
    }
    ranks[1]!.process.crash();
    await simulation.runAsync(30_000 + GRANT_MS);
    expect(ranks.filter((rank) => rank.mayServe())).toEqual([]);
  });

  it('delay no write when all ranks hear of a map', async () => {
    const system = systemOf(5);
    await system.simulation.runAsync(1000);
    system.toggle(4, RANKS);
    await system.simulation.runAsync(1200);
    expect(system.ranks.map(({ state }) => state.writable)).toEqual([2, 2, 2, 2, 2]);
  });

  it.each([0, 4])('refuse rank %d when it starts from an image of its last run, also at a second start', async (number) => {
    const { simulation, ranks } = systemOf(5);
    const rank = ranks[number]!;
    await simulation.runAsync(5000);
    const image = rank.marks;
    await simulation.runAsync(8000);
    for (const untilMs of [12_000, 16_000]) {
      rank.process.crash();
      if (untilMs === 12_000) rank.marks = image;
      rank.process.restart();
      await simulation.runAsync(untilMs);
      expect([rank.history.state, rank.state.untilMs]).toEqual(['rolledBack', 0]);
    }
    rank.history.accept();
    await simulation.runAsync(20_000);
    expect(rank.mayServe(0)).toBe(true);
  });

  itLong('cost three messages per engine and second, with 10 engines as with 1,000', async () => {
    for (const count of [10, 1000]) {
      const system = systemOf(count);
      await system.simulation.runAsync(2000);
      const before = system.renewals;
      await system.simulation.runAsync(5000);
      expect(system.renewals - before).toBe(3 * 3 * count);
      system.toggle(count - 1, [...system.ranks.keys()]);
      await system.simulation.runAsync(6000);
      expect(system.ranks.every(({ state }) => state.writable === 2)).toBe(true);
      expect(system.renewals - before).toBeLessThan(3 * 8 * count);
    }
  });
});
