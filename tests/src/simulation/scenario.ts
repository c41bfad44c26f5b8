import type { Fault, Scenario, SimProgram, Simulation } from '@daos/simulation';

import { Administrator } from './administrator.js';
import type { DirectedCase } from './cases.js';
import { Clients } from './clients.js';
import { Cluster } from './cluster.js';
import { defineFaults } from './custom_faults.js';
import { BrokenDevice } from './devices/broken_device.js';
import { HEALTHY, endOf, faultsOf, hostAtRiskOf, mustBeMasked, nameOf } from './faults.js';
import { runRestore } from './restore/restore.js';
import { LostRank } from './lost_rank.js';
import { FullDisks } from './full_disks.js';
import { Newcomers } from './newcomers.js';
import { previousProgram } from './program.js';
import { settingsOf } from './settings.js';

const START_MS_MAX = 60_000;
const CALM_MS = 3000;
/** A few calls in a row, each with the default timeout. */
const CALLS_MS_MAX = 200_000;

export interface RunReport {
  readonly virtualMs: number;
  readonly faults: readonly Fault[];
  readonly operations: number;
  readonly failed: number;
  /** Reads of raw objects whose difference from the model the previous release may have caused. */
  readonly inherited: number;
}

export interface SystemOptions {
  readonly faultSecondsMax?: number | undefined;
  /** Replaces the settings and faults of every seed. */
  readonly directed?: DirectedCase | undefined;
  readonly onLog: (line: string) => void;
  /** Called for each run that has passed. */
  readonly onReport: (report: RunReport) => void;
}

/** Engines and clients under load and faults. Health has to return by itself, and then the history and the stored data are checked. */
export function systemScenario(program: SimProgram, { faultSecondsMax, directed, onLog, onReport }: SystemOptions): Scenario<never> {
  return {
    name: 'system',
    faults: (seed) => directed?.faults ?? faultsOf(seed, faultSecondsMax),
    async run(simulation) {
      const settings = directed?.settings ?? settingsOf(simulation.seed);
      const cluster = new Cluster(simulation, program, settings, onLog, settings.upgrade && (await previousProgram()));
      const clients = await failingOnRejections(simulation, () => run(cluster));
      onReport({ virtualMs: simulation.nowMs, faults: simulation.faults, ...clients.counts, inherited: clients.raw?.inherited ?? 0 });
    },
  };
}

/** Servers are restored from images; see `runRestore`. */
export function restoreScenario(program: SimProgram, { onLog, onReport }: SystemOptions, restore = runRestore): Scenario<never> {
  return {
    name: 'restore',
    faults: () => [],
    async run(simulation) {
      const cluster = new Cluster(simulation, program, settingsOf(simulation.seed), onLog);
      cluster.expectsDamage = true;
      const counts = await failingOnRejections(simulation, () => restore(cluster));
      onReport({ virtualMs: simulation.nowMs, faults: [], ...counts, inherited: 0 });
    },
  };
}

async function run(cluster: Cluster): Promise<Clients> {
  const { simulation, settings } = cluster;
  const [admin, clients] = [new Administrator(cluster), new Clients(cluster)];
  const fullDisks = new FullDisks(cluster, admin);
  cluster.log(JSON.stringify(settings));
  defineFaults(cluster, admin, (forMs) => clients.fillPool(forMs));
  await simulation.complete('the creation of the pool', START_MS_MAX, admin.createPool());
  await simulation.complete('the start of the clients', START_MS_MAX, clients.start());
  const newcomers = settings.hasNewcomers ? new Newcomers(cluster) : undefined;
  if (newcomers) await simulation.complete('the first program', START_MS_MAX, newcomers.prepare());
  await simulation.runAsync(simulation.nowMs + CALM_MS);
  for (let count = 1; count <= Math.max(0, ...simulation.faults.map(({ after }) => after?.count ?? 0)); count++) {
    const faults = simulation.faults.filter(({ after }) => after?.count === count);
    const device = await simulation.complete(
      'the data for a device',
      CALLS_MS_MAX,
      BrokenDevice.prepare(cluster, admin, clients.first(), faults),
    );
    if (device && settings.devices?.isQuiet) await simulation.complete('a call of a client', CALLS_MS_MAX, clients.stop());
    const health = newcomers && (await simulation.complete('the health report', CALLS_MS_MAX, admin.query())).health;
    const starts = newcomers?.startDuring(faults, health).catch((error: unknown) => simulation.fail(error));
    const hasFullDisk = faults.map(nameOf).includes('fullDisk');
    for (const fault of faults) {
      simulation.after(fault.at, () => cluster.log(`FAULT ${fault.kind} ${JSON.stringify(fault.args)}`));
      simulation.after(fault.at, () => cluster.excuses.struck(fault));
      const atRisk = hostAtRiskOf(fault);
      if (atRisk) admin.suspectDisks.add(simulation.processNamed(atRisk).id);
      if (mustBeMasked(fault, faults, settings))
        simulation.after(fault.at + 1, () => clients.expectWrites(endOf(fault) - fault.at - 2, hasFullDisk));
      for (const ms of [fault.at, endOf(fault)]) clients.burstAt(simulation.nowMs + ms);
    }
    const [first] = faults;
    // Just before a fault or just after it, so that the scrub meets it or its rebuild.
    if (first && (simulation.seed + count) % 2 === 0)
      simulation.after(count % 4 < 2 ? Math.max(0, first.at - 5) : endOf(first), () => void admin.startScrub());
    simulation.reach(HEALTHY);
    await simulation.runAsync(simulation.nowMs + Math.max(0, ...faults.map(endOf)) + 1);
    cluster.log('the faults have ended');
    if (newcomers) await simulation.complete('the check of full disks', 2 * CALLS_MS_MAX, fullDisks.checkAndFree(newcomers));
    if (device) await simulation.complete('the repair of a device', Infinity, device.checkAndRepair());
    await simulation.complete('the recovery', Infinity, admin.untilHealthy());
    cluster.excuses.recovered(admin.mayHaveLostPlainData);
    if (device) await simulation.complete('the check of all copies', CALLS_MS_MAX, device.checkCopies());
    if (clients.raw) await simulation.complete('the check of raw objects', CALLS_MS_MAX, clients.raw.checkPresent());
    if (starts) await simulation.complete('a new program', CALLS_MS_MAX, starts);
  }
  await simulation.complete('a call of a client', CALLS_MS_MAX, clients.stop());
  await simulation.complete('the recovery', Infinity, admin.untilHealthy());
  await simulation.complete('the final check', CALLS_MS_MAX, clients.check(admin.mayHaveLostPlainData));
  if (!cluster.hasPreviousEngine) await simulation.complete('a scrub', CALLS_MS_MAX, admin.scrub());
  await simulation.complete('the count of the use', CALLS_MS_MAX, cluster.checkStoredUse());
  if (settings.isMixed) await new LostRank(cluster, admin, clients.first()).run();
  await simulation.complete('the destruction of the containers', CALLS_MS_MAX, clients.destroyContainers());
  await simulation.complete('the reclamation of space', Infinity, admin.untilEmpty());
  return clients;
}

/** A rejection that nothing handles would end a real process. */
async function failingOnRejections<T>(simulation: Simulation<never>, work: () => Promise<T>): Promise<T> {
  const fail = (cause: unknown): void => simulation.fail(new Error(`unhandled rejection: ${(cause as Error).stack}`, { cause }));
  process.on('unhandledRejection', fail);
  try {
    return await work();
  } finally {
    await new Promise((resolve) => setImmediate(resolve));
    process.off('unhandledRejection', fail);
  }
}
