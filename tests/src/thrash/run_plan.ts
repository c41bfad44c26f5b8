import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { errorMessage } from '@daos/gurt';

import { checkData } from './checks/data.js';
import { Logs } from './checks/logs.js';
import { checkSpaceReturns } from './checks/space.js';
import type { Coverage } from './coverage.js';
import type { CallCounts } from './model/calls.js';
import { Violation } from './model/violation.js';
import { operationNamed } from './operations/index.js';
import type { Plan } from './plan.js';
import { runRound } from './round.js';
import { earlierRelease, previousRelease } from './system/cluster.js';
import { releaseBelow, requireSpace } from './system/host.js';
import { World } from './world.js';

/** Of the start, a round, or the last check. */
const PHASE_MS_MAX = 480_000;

export interface RunSettings {
  readonly checkout: string;
  /** It gets a directory for each failure. */
  readonly dir: string;
  /** And for each seed that passes. */
  readonly keepsAll: boolean;
  readonly coverage: Coverage;
  /** No round but the first begins after this time. */
  readonly endsAt: number;
  readonly signal: AbortSignal;
  /** For a failure of the thrasher or its host, which must not hide the violations. */
  readonly giveUp: (error: unknown) => void;
}

export interface RunResult {
  /** With the rounds that have run. */
  readonly plan: Plan;
  readonly violations: readonly Violation[];
  readonly calls: CallCounts;
  /** Reads of raw objects whose difference from the model the previous release may have caused. */
  readonly inherited: number;
  /** The plan and the logs of a failure. */
  readonly keptIn: string | undefined;
}

/** Runs a plan on a new system, for as long as that recovers: one frequent fault must not hide the others. */
export async function runPlan(whole: Plan, { checkout, dir, keepsAll, coverage, endsAt, signal, giveUp }: RunSettings): Promise<RunResult> {
  requireSpace(tmpdir(), whole.configuration.ranks);
  // Within the start, a slow build would count as a hang of the system.
  if (whole.configuration.isPoolOld) await earlierRelease();
  if (whole.configuration.hasPreviousServers) await previousRelease();
  const world = new World(mkdtempSync(join(tmpdir(), 'daos-thrash-')), checkout, whole.configuration);
  const plan: Plan = { ...whole, rounds: [] };
  const interrupted = once(signal, 'abort');
  let isBroken = false;
  const goesOn = (): boolean => !isBroken && !signal.aborted;
  const logs = new Logs(world);
  const phase = async (name: string, work: () => Promise<void>): Promise<void> => {
    const limit = async (): Promise<void> => {
      await world.sleep(PHASE_MS_MAX);
      throw new Violation('hang', `${name} has not ended`);
    };
    world.log(`== ${name}`);
    await Promise.race([work(), limit(), interrupted]).catch((error: unknown) => {
      isBroken = true;
      world.report(error instanceof Violation ? error : new Violation('unexplained error', `${name}: ${String(error)}`));
    });
    if (existsSync(world.servers.folder.logDir)) logs.check();
  };
  try {
    await phase('the start', async () => {
      await world.start(whole.rounds.flat().some(({ operation }) => operationNamed(operation).fillsDisk));
      await world.raw.start(whole.seed);
      await checkData(world);
    });
    for (const round of whole.rounds) {
      if (!goesOn() || (plan.rounds.length > 0 && Date.now() > endsAt)) break;
      await phase(`round ${plan.rounds.push(round)}`, () => runRound(world, round, coverage));
    }
    if (goesOn() && world.raw.exists) await phase('the aggregation of raw objects', () => world.raw.checkAggregated());
    if (goesOn() && world.violations.length === 0) await phase('the deletion of all data', () => checkSpaceReturns(world));
  } catch (error) {
    giveUp(error);
  }
  const violations = [...world.violations];
  let keptIn: string | undefined;
  try {
    if (violations.length > 0 || keepsAll) keptIn = keep(world, plan, dir);
  } catch (cause) {
    giveUp(
      new Error(`cannot keep the failure in ${dir}: ${errorMessage(cause)}. Choose another --dir. Its plan.json: ${JSON.stringify(plan)}`),
    );
  }
  await remove(world).catch(giveUp);
  return { plan, violations, calls: world.calls, inherited: world.raw.inherited, keptIn };
}

async function remove(world: World): Promise<void> {
  try {
    await world.close();
  } finally {
    releaseBelow(world.dir);
    rmSync(world.dir, { recursive: true, maxRetries: 5 });
  }
}

function keep(world: World, plan: Plan, dir: string): string {
  const kept = mkdtempSync(join(dir, `seed-${plan.seed}-`));
  const { logDir } = world.servers.folder;
  if (existsSync(logDir)) cpSync(logDir, kept, { recursive: true });
  cpSync(join(world.dir, 'steps.log'), join(kept, 'steps.log'));
  writeFileSync(join(kept, 'plan.json'), JSON.stringify(plan, null, 1));
  return kept;
}
