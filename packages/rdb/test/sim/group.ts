import { seededRandom } from '@daos/gurt';
import { generateFaults, type Fault, type FaultPlan, type LinkShape, type Scenario, type Simulation } from '@daos/simulation';

import type { RaftParams } from '../../src/index.js';

/** Faults begin and last until here at most, or until the messages that they have delayed arrive ... */
const FAULTS_MS = 3000;
const FAULT_MS_MAX = 800;
/** ... and this much later the database has taken writes again: some elections, each with a vote that may be split. */
const RECOVERY_MS = 6000;
const WRITES_WANTED = 5;
/** So many leaders fail, each so soon after its election, in a run in which none lasts. */
const RESTLESS_SHARE = 3;
const RESTLESS_ELECTIONS = 8;
const RESTLESS_MS = 150;

const WEIGHTS: FaultPlan['weights'] = {
  crash: 6,
  outage: 2,
  stall: 3,
  partition: 4,
  cut: 4,
  mute: 3,
  loss: 2,
  duplicate: 2,
  reorder: 3,
  slow: 2,
  clockJump: 1,
  clockDrift: 2,
  diskStall: 2,
  diskFull: 1,
  diskError: 1,
};

/** A tenth and less of the defaults, so that a run has many elections. */
const PARAMS: Partial<RaftParams> = { electionTimeoutMs: 400, heartbeatMs: 150, resendMs: 80, compactThreshold: 12 };

/** Replicas by their seed: how many, and what their network and their parameters are like. */
export interface SimGroup {
  readonly names: readonly string[];
  readonly link: Partial<LinkShape>;
  readonly params: Partial<RaftParams>;
  /** Clients of each replica, for systems that have such. */
  readonly clients: number;
  /** No leader lasts. */
  readonly isRestless: boolean;
}

/** What each system under test is given. */
export interface GroupSetting extends SimGroup {
  /** To be told who leads in a term, at once: faults wait for that. Throws when another one does. */
  readonly elected: (name: string, term: number) => void;
}

/** A service on a group. */
export interface GroupSystem {
  /** Writes that were answered so far. */
  readonly writes: number;
  /** Throws when what clients saw cannot be. */
  check(): void;
}

/**
 * 3 to 7 replicas. In a slow network, with few entries in a message, or with a leader that is slow to give up, other orders of
 * events are likely than in a fast one.
 */
export function simGroup(seed: number): SimGroup {
  const random = seededRandom(seed);
  const one = <T>(values: readonly [T, ...T[]]): T => values[random.below(values.length)] ?? values[0];
  const size = 3 + random.below(5);
  const names = Array.from({ length: size }, (_, i) => `r${i}`);
  // Many entries that go out one by one: leaders leave logs behind that differ, and the next ones take long to make them equal.
  if (seed % RESTLESS_SHARE === 0) {
    const params = { ...PARAMS, electionTimeoutMs: 200, heartbeatMs: 80, appendEntriesMax: 1, inflightMax: 1, leaseGraceMs: 150 };
    return { names: names.slice(0, 3), link: { latencyMeanMs: one([10, 20]) }, params, clients: 6, isRestless: true };
  }
  return {
    names,
    clients: 2,
    isRestless: false,
    link: { latencyMeanMs: one([0.2, 0.2, 2, 10, 40]) },
    params: {
      ...PARAMS,
      appendEntriesMax: one([1, 4, 32]),
      inflightMax: one([1, 4]),
      leaseGraceMs: one([300, 2000]),
      usesLeases: one([true, true, false]),
    },
  };
}

/** In every third run no leader lasts, else all kinds of faults come, some to whoever leads, and every other just after an election. */
function groupFaults(seed: number): readonly Fault[] {
  if (simGroup(seed).isRestless) return restlessFaults(seed);
  return generateFaults(seed, {
    processes: [...simGroup(seed).names, 'leader', 'leader'],
    weights: WEIGHTS,
    untilMs: FAULTS_MS - FAULT_MS_MAX,
    count: 8,
    forMsMax: FAULT_MS_MAX,
    moment: { moment: 'elected', count: 4 },
  });
}

/**
 * Each leader is cut off or crashes soon after its election, and is back before the next one has got far: the logs of several terms
 * meet (paper, figure 8).
 */
function restlessFaults(seed: number): readonly Fault[] {
  const random = seededRandom(seed ^ 0x1eade2);
  return Array.from({ length: RESTLESS_ELECTIONS }, (_, i): Fault => {
    const when = { at: Math.round(random.next() ** 3 * RESTLESS_MS), after: { moment: 'elected', count: i + 1 } };
    const forMs = Math.round(FAULT_MS_MAX * (0.25 + 0.5 * random.next()));
    switch (random.below(5)) {
      case 0:
        return { ...when, kind: 'crash', args: { process: 'leader', forMs } };
      case 1:
      case 2:
        return { ...when, kind: 'partition', args: { side: ['leader'], forMs } };
      default:
        return { ...when, kind: 'mute', args: { process: 'leader', way: 'out', forMs } };
    }
  });
}

/** A service that has to do everything right while all kinds of faults come, and to go on when they are over. */
export function groupScenario<M>(name: string, start: (simulation: Simulation<M>, setting: GroupSetting) => GroupSystem): Scenario<M> {
  return {
    name,
    options: { copyMessage: (message) => message },
    faults: groupFaults,
    async run(simulation) {
      const group = simGroup(simulation.seed);
      simulation.network.shapeAll(group.link);
      const system = start(simulation, { ...group, elected: followElections(simulation, group.names) });
      await simulation.runAsync(FAULTS_MS);
      const calmMs = Math.max(FAULTS_MS, simulation.network.busyUntilMs);
      const wanted = system.writes + WRITES_WANTED;
      while (system.writes < wanted) {
        if (simulation.nowMs >= calmMs + RECOVERY_MS) throw new Error(`no writes within ${RECOVERY_MS} ms after the last fault`);
        await simulation.runAsync(simulation.nowMs + 100);
      }
      system.check();
    },
  };
}

/** Lets faults hit the leader, and wait for elections. */
function followElections<M>(simulation: Simulation<M>, names: readonly string[]): GroupSetting['elected'] {
  const leaders = new Map<number, string>();
  let last = names[0] ?? '';
  simulation.role('leader', () => last);
  return (name, term) => {
    const known = leaders.get(term);
    if (known === name) return;
    if (known !== undefined) throw new Error(`${known} and ${name} lead in term ${term}`);
    leaders.set(term, name);
    last = name;
    if (simulation.nowMs < FAULTS_MS - FAULT_MS_MAX) simulation.reach('elected');
  };
}
