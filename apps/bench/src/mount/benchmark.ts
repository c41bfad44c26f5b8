import { join } from 'node:path';

import { errorMessage } from '@daos/gurt';

import { isInstalled, runPrograms, type Limits } from '../measure/program.js';
import type { Job, JobId, JobSizes } from './job.js';
import { parallelJobs } from './parallel_jobs.js';
import type { Place, Workspace } from './places.js';
import { bestOf, type Outcome, type Result } from './results.js';
import { serialJobs } from './serial_jobs.js';
import { TREE, writeSourceTree } from './source_tree.js';
import { usageOf } from './usage.js';

export interface Plan extends JobSizes, Limits {
  readonly jobs: readonly JobId[];
  readonly places: readonly Place[];
  readonly rounds: number;
  /** An empty local directory for the source tree, its archive and its repository. */
  readonly inputs: string;
  readonly onProgress: (line: string) => void;
}

type Outcomes = Map<JobId, Outcome>;

/**
 * Runs the jobs in each place, alternating between places from round to round. Returns one result per chosen job and place, ordered by job.
 * A job whose files a chosen job needs runs too, but is not reported.
 */
export async function runBenchmark(plan: Plan): Promise<Result[]> {
  const all = mountJobs(plan.inputs, plan);
  const chosen = all.filter(({ id }) => plan.jobs.includes(id));
  const needed = all.filter((job) => chosen.some(({ id, after }) => id === job.id || after === job.id));
  await prepareInputs(needed, plan);

  const columns = plan.places.map((place) => ({ place, rounds: [] as Outcomes[] }));
  for (let round = 1; round <= plan.rounds; round++) {
    for (const { place, rounds } of columns) {
      plan.onProgress(`round ${round} of ${plan.rounds}: ${place.name}`);
      rounds.push(await runRound(needed, place, plan));
    }
  }
  return chosen.flatMap((job) =>
    columns.map(({ place, rounds }) => ({
      job,
      place: place.name,
      outcome: rounds.flatMap((outcomes) => outcomes.get(job.id) ?? []).reduce(bestOf),
    })),
  );
}

/** All jobs, in the order in which they run. `inputs` is a local directory that holds the source tree. */
export function mountJobs(inputs: string, sizes: JobSizes): Job[] {
  return [...serialJobs(inputs, sizes), ...parallelJobs(inputs, sizes)];
}

export async function prepareInputs(jobs: readonly Job[], plan: Limits & Pick<Plan, 'inputs' | 'files'>): Promise<void> {
  const commands = jobs.flatMap((job) => (missingProgram(job) ? [] : (job.prepare ?? [])));
  if (!jobs.some((job) => job.prepare && !missingProgram(job))) return;
  writeSourceTree(join(plan.inputs, TREE), plan.files);
  // Otherwise the first job that flushes the local disk would pay for the inputs.
  await runPrograms([...commands, ['sync', '--file-system', '.']], plan.inputs, plan);
}

async function runRound(jobs: readonly Job[], place: Place, limits: Limits): Promise<Outcomes> {
  const outcomes: Outcomes = new Map();
  try {
    await place.use(async (workspace) => {
      for (const job of jobs) outcomes.set(job.id, whyNotRun(job, outcomes) ?? (await runJob(job, workspace, limits)));
    });
  } catch (error) {
    // Also after the last job: a mount that does not unmount cleanly may not have stored what was timed.
    for (const { id } of jobs) outcomes.set(id, { status: 'failed', reason: errorMessage(error) });
  }
  limits.signal.throwIfAborted();
  return outcomes;
}

function whyNotRun(job: Job, earlier: Outcomes): Outcome | undefined {
  const missing = missingProgram(job);
  if (missing) return { status: 'skipped', reason: `${missing} is not installed` };
  const input = job.after && earlier.get(job.after);
  return input && input.status !== 'ok' ? { status: input.status, reason: `needs job ${job.after}: ${input.reason}` } : undefined;
}

export async function runJob(job: Job, first: Workspace, limits: Limits): Promise<Outcome> {
  limits.signal.throwIfAborted();
  const last = job.clients ? first.second : first;
  if (!last) return { status: 'skipped', reason: 'no second mount' };
  const clients = job.clients === 'both' ? [first, last] : [last];
  const run = async (): Promise<void> => {
    const programs = clients.flatMap(({ directory }, client) =>
      (job.together ?? []).filter((_, i) => i % clients.length === client).map((command) => runPrograms([command], directory, limits)),
    );
    // None may outlive the job, even if another fails.
    await Promise.allSettled(programs);
    await Promise.all(programs);
    for (const { directory } of clients) await runPrograms(job.commands, directory, limits);
  };
  try {
    if (job.setUp) await runPrograms(job.setUp, first.directory, limits);
    return { status: 'ok', ...(await usageOf(run, last.dfusePid)) };
  } catch (error) {
    return { status: 'failed', reason: errorMessage(error) };
  }
}

function missingProgram({ together = [], commands }: Job): string | undefined {
  return [...together, ...commands].map(([program]) => program).find((program) => !isInstalled(program));
}
