// Two or three mounts and a plain client on three targets, under crashes, pauses, partitions, lost messages, rebuilds and full pools.
import { assert, seededRandom } from '@daos/gurt';
import {
  History,
  assertLinearizable,
  generateFaults,
  registerModel,
  type Fault,
  type RegisterInput,
  type RegisterOutput,
  type Scenario,
  type Simulation,
} from '@daos/simulation';

import { S_IFDIR, S_IFREG, type Inode } from '../../src/layout.js';
import { ROOT_ID, type Durability } from '../../src/vfs/index.js';
import { Cluster, TARGETS, type Message, type Process } from './cluster.js';
import { ROOT, inodeOf } from './model_container.js';
import { ModelKernel } from './model_kernel.js';
import {
  RECORD_BYTES,
  createEntry,
  describeMount,
  overtakingProgram,
  pausedProgram,
  plainStep,
  pollingProgram,
  prefixProgram,
  repeat,
  sharedStep,
  treeProgram,
  watcherProgram,
  type World,
} from './programs.js';
import { SimStore } from './sim_store.js';

const WORK_MS = 14_000;
/** Longer than a session takes to expire. */
const FAULT_MS_MAX = 13_000;
/** Longer than a call waits; some are longer than the targets remember a modification. */
const LONG_FAULT_MS = { min: 65_000, max: 200_000 };
const DURABILITIES: readonly Durability[] = ['close', 'close', 'async', 'async', 'write'];

const mountsOf = (seed: number): string[] => ['m0', 'm1', 'm2'].slice(0, 2 + (seed % 2));
const hasFaults = (seed: number): boolean => seed % 5 !== 0;
const hasPause = (seed: number): boolean => seed % 5 === 1;
const hasLongFault = (seed: number): boolean => seed % 5 === 3;

/** The targets or a mount are away for minutes, from about the time of a commit. */
function longFaultsOf(seed: number): Fault[] {
  const random = seededRandom(seed);
  const forMs = LONG_FAULT_MS.min + random.below(LONG_FAULT_MS.max - LONG_FAULT_MS.min);
  const when = { at: random.next(), after: { moment: 'commit', count: 1 + random.below(30) } };
  const kinds: Fault[][] = [
    [{ ...when, kind: 'outage', args: { processes: TARGETS, forMs } }],
    [...TARGETS, 'm0'].map((process) => ({ ...when, kind: 'stall', args: { process, forMs } })),
    [{ ...when, kind: 'stall', args: { process: 'm0', forMs } }],
    [{ ...when, kind: 'mute', args: { process: 'm0', way: 'in', forMs } }],
    [{ ...when, kind: 'partition', args: { side: ['m0'], forMs } }],
  ];
  return kinds[random.below(kinds.length)] ?? [];
}

function faultsOf(seed: number): Fault[] {
  if (!hasFaults(seed)) return [];
  if (hasLongFault(seed)) return longFaultsOf(seed);
  if (hasPause(seed)) {
    // The targets restart while a mount with a buffered write is paused, so they do not remember its session.
    const after = { moment: 'buffered', count: 1 };
    return [
      { at: 0, after, kind: 'stall', args: { process: 'm0', forMs: 9000 } },
      { at: 10, after, kind: 'outage', args: { processes: TARGETS, forMs: 50 } },
    ];
  }
  const weights = { crash: 3, stall: 3, partition: 2, cut: 2, mute: 1, loss: 2, duplicate: 1, reorder: 1, slow: 1 };
  const forMsMax = seededRandom(seed).below(2) ? FAULT_MS_MAX : 1500;
  // Every other fault strikes while a mount has buffered changes.
  const moment = { moment: 'step', count: 60 };
  return generateFaults(seed, {
    processes: [...mountsOf(seed), ...TARGETS],
    weights,
    untilMs: WORK_MS,
    count: 1 + (seed % 4),
    forMsMax,
    moment,
  });
}

async function run(simulation: Simulation<Message>): Promise<void> {
  const { seed, random } = simulation;
  const cluster = new Cluster(simulation);
  const { container } = cluster;
  const history = new History<RegisterInput, RegisterOutput>(() => simulation.nowMs);
  const world: World = { cluster, history, appended: [], writes: new Map(), hasFaults: hasFaults(seed), untilMs: WORK_MS, lastRecord: 0 };
  let lastHi = 1n;
  const add = (name: string, mode: number): Inode => {
    const inode = inodeOf(mode | 0o755, { hi: ++lastHi, lo: 0n });
    container.commit(createEntry(ROOT, name, inode));
    return inode;
  };
  const [log, value, overtaken] = [add('log', S_IFREG), add('value', S_IFREG), add('overtaken', S_IFREG)];
  for (const name of ['tree', 'private']) add(name, S_IFDIR);
  for (const { oid } of [value, overtaken]) {
    let stored = '';
    cluster.observers.add(() => {
      const [before, after] = [stored, (stored = container.data(oid).toString())].map((record) => world.writes.get(record));
      assert(!before || !after || after.returnedMs >= before.calledMs, 'a write never overwrites one that was made after it had returned');
    });
  }
  const running = new Map<Process, number>();
  const start = (process: Process, programs: readonly (() => Promise<void>)[]): void => {
    running.set(process, programs.length);
    for (const program of programs) process.task(() => program().then(() => void running.set(process, (running.get(process) ?? 0) - 1)));
  };

  const kernels = new Map<Process, ModelKernel>();
  if (!world.hasFaults) {
    simulation.invariant('nothing is lost without a fault', () => [...kernels.values()].flatMap(({ losses }) => losses)[0]?.error);
  }
  for (const name of mountsOf(seed)) {
    const isPaused = name === 'm0' && hasPause(seed);
    const durability = isPaused ? (seed % 2 ? 'async' : 'close') : (DURABILITIES[random.below(DURABILITIES.length)] as Durability);
    const ownDirectory = durability === 'async' && add(name, S_IFDIR);
    simulation.process(name, (self) => {
      // The agent closes the handles of a process that has died, unless its whole machine has.
      if (self.random.below(2)) cluster.closedHandles.add(`${name} ${self.incarnation - 1}`);
      const store = new SimStore(self, cluster);
      store.isNear = () => self.random.below(4) > 0;
      const commit = store.commit.bind(store);
      if (name === 'm0') store.commit = (one) => (simulation.reach('commit'), commit(one));
      const kernel = new ModelKernel(self, store, durability);
      kernels.set(self, kernel);
      const step = (): Promise<void> => {
        simulation.reach('step');
        return sharedStep(world, self, kernel);
      };
      const pausing = isPaused ? pausedProgram(world, self, kernel) : Promise.resolve();
      const programs = [
        () => repeat(world, self, step),
        () => treeProgram(world, self, kernel),
        ...(world.hasFaults ? [] : [() => watcherProgram(world, self, kernel)]),
        ...(name === 'm1' && seed % 2 === 0 ? [() => pollingProgram(world, self, kernel)] : []),
        ownDirectory && self.incarnation === 1
          ? () => prefixProgram(world, self, kernel, ownDirectory, name)
          : () => treeProgram(world, self, kernel),
      ];
      start(
        self,
        programs.map((program) => () => pausing.then(program)),
      );
    });
  }
  simulation.process('library', (self) => {
    const store = new SimStore(self, cluster, false);
    start(self, [
      () => repeat(world, self, () => plainStep(world, self, store)),
      ...(hasPause(seed) ? [() => overtakingProgram(world, self, store, overtaken)] : []),
    ]);
  });
  if (world.hasFaults && random.below(2)) simulation.after(random.next() * WORK_MS, () => cluster.rebuild());
  if (seed % 3 === 2) {
    const fullAtMs = (random.next() * WORK_MS) / 2;
    simulation.after(fullAtMs, () => (cluster.isFull = true));
    simulation.after(fullAtMs + (world.hasFaults ? 6000 * random.next() : WORK_MS), () => (cluster.isFull = false));
  }

  const settle = async (what: string): Promise<void> => {
    for (const endMs = simulation.nowMs + 300_000; [...running].some(([process, count]) => count > 0 || !process.isUp);) {
      assert(simulation.nowMs < endMs, `${what} end`);
      await simulation.runAsync(simulation.nowMs + 250);
    }
  };
  await simulation.runAsync(WORK_MS);
  await settle('all programs');
  // Faults may still be in force, so this can take long, and fail.
  for (const [process, { vfs }] of kernels) start(process, [() => vfs.syncDirectory(ROOT_ID).catch(() => undefined)]);
  await settle('all syncs');
  if (world.hasFaults)
    await simulation.runAsync(Math.max(simulation.nowMs, WORK_MS + (hasLongFault(seed) ? LONG_FAULT_MS.max : FAULT_MS_MAX)) + 6000);
  await settle('all restarts');

  assertLinearizable(registerModel, history.operations);
  const records =
    container
      .data(log.oid)
      .toString()
      .match(new RegExp(`.{${RECORD_BYTES}}`, 'g')) ?? ([] as string[]);
  assert(new Set(records).size === records.length, 'no append is stored twice');
  for (const record of world.appended) assert(records.includes(record), `the durable append ${record} is in the log`);
  for (const [process, kernel] of kernels) {
    for (const { error } of kernel.losses) assert(/conflicting|ENOTEMPTY/.test(error), `only a conflict discards a change, not ${error}`);
    const [first] = kernel.losses;
    const isPrivate = first && /^\/(m\d|private)\//.test(first.path) && first.error.includes('conflicting');
    assert(!isPrivate, 'a conflict discards nothing that precedes it');
    start(process, [
      async () => {
        const [shown, stored] = [await kernel.program((used) => describeMount(kernel, used)), container.describe()];
        const differing = [...shown.filter((line) => !stored.includes(line)), 'stored:', ...stored.filter((line) => !shown.includes(line))];
        assert(differing.length === 1, `${process.name} shows what is stored:\n${differing.join('\n')}`);
      },
    ]);
  }
  await settle('all comparisons');
}

export const vfsScenario: Scenario<Message> = {
  name: 'mounts under leases',
  options: { copyMessage: (message) => message },
  faults: faultsOf,
  run,
};
