// npm run thrash: see README.md in this directory.
import { setMaxListeners } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';

import { isProviderUsable } from '@daos/cart/internal';
import { errorMessage } from '@daos/gurt';
import { HAS_LOOP_DEVICES } from '@daos/gurt/testing';

import { WORKSPACE } from '../commands.js';
import { mountObstacle } from '../mounts.js';
import { Coverage } from './coverage.js';
import { generatePlan } from './generator.js';
import { SUCCESS_SHARE_MIN, hasEnoughSuccess, shareText, totalOf } from './model/calls.js';
import { firstOfEachKind } from './model/violation.js';
import { OPERATIONS } from './operations/index.js';
import { conflictAmong } from './operations/operation.js';
import { USAGE, parseOptions, type Options } from './options.js';
import { isRecurrence, planText, shorten, type Plan } from './plan.js';
import { runPlan, type RunResult } from './run_plan.js';
import { hasVerifier } from './system/programs.js';

const VIOLATIONS_SHOWN_MAX = 20;
const MINUTE_MS = 60_000;

const startedAt = Date.now();
const interruption = new AbortController();
const { signal } = interruption;
const covered = new Coverage();
const results: RunResult[] = [];
let hasGivenUp = false;
let hasCheckedLittle = false;

const failedCount = (): number => results.filter(({ violations }) => violations.length > 0).length;
const pairsOf = ({ dir }: Options): string => join(dir, 'pairs.json');
const endOf = ({ minutes }: Options): number => startedAt + minutes * MINUTE_MS;
const hasTime = (options: Options): boolean => !signal.aborted && Date.now() < endOf(options);
const elapsed = (until = Date.now()): string => `${((until - startedAt) / MINUTE_MS).toFixed(1)} minutes`;

/** Ends the run as Ctrl-C does: a crash would leave mounts and loop devices behind. */
function giveUp(error: unknown): void {
  console.error(`thrash: ${errorMessage(error)}`);
  hasGivenUp = true;
  interruption.abort();
}

async function run(plan: Plan, options: Options): Promise<RunResult> {
  const coverage = new Coverage();
  console.log(planText(plan));
  const result = await runPlan(plan, { ...options, coverage, signal, giveUp, endsAt: options.plan ? Infinity : endOf(options) });
  const { violations, keptIn, calls, inherited } = result;
  covered.add(coverage);
  results.push(result);
  const verdict = violations.length === 0 ? (signal.aborted ? 'was interrupted' : 'passed') : 'FAILED';
  console.log(`seed ${plan.seed} ${verdict} at ${elapsed()}: ${result.plan.rounds.length} rounds, ${shareText(calls)}`);
  if (inherited > 0) console.log(`  ${inherited} reads showed damage by the previous release`);
  for (const { property, message, foundAt } of firstOfEachKind(violations).slice(0, VIOLATIONS_SHOWN_MAX))
    console.log(`  ${property} at ${elapsed(foundAt)}: ${message}`);
  const checkout = options.checkout === WORKSPACE ? '' : ` --checkout ${options.checkout}`;
  if (keptIn !== undefined) console.log(`  every step: ${keptIn}/steps.log\n  npm run thrash -- --replay ${keptIn}/plan.json${checkout}`);
  await Coverage.read(pairsOf(options)).add(coverage).write(pairsOf(options));
  return result;
}

async function replay(plan: Plan, options: Options): Promise<void> {
  let shortest = await run(plan, options);
  if (!options.shortens) return;
  const [wanted] = shortest.violations;
  if (!wanted) return console.log('The plan has not failed, so there is nothing to shorten. A race may need several tries.');
  console.log(`Shortening while this recurs: ${wanted.property}: ${wanted.message}`);
  let isComplete = true;
  await shorten(shortest.plan, async (candidate) => {
    const result = hasTime(options) ? await run(candidate, options) : undefined;
    if (!result || signal.aborted) isComplete = false;
    if (result?.keptIn !== undefined && result.violations.some((found) => isRecurrence(wanted, found))) shortest = result;
    return shortest === result;
  });
  if (shortest.keptIn === undefined) return;
  console.log(`The shortest plan that failed is ${shortest.keptIn}/plan.json:\n${planText(shortest.plan)}`);
  if (!isComplete) console.log('Not every removal was tried: to continue, give that plan to --shorten.');
}

async function explore(options: Options): Promise<void> {
  const providers = ['ofi+tcp', 'libfabric+tcp'].filter((provider) => isProviderUsable(provider, 'lo'));
  const lacksVersions = !existsSync(join(options.checkout, 'packages/dfs/src/keyspace/versions'));
  const lacksVerifier = !hasVerifier(options.checkout);
  let { seed } = options;
  do
    await run(
      generatePlan(seed++, { ...options, providers, lacksVersions, lacksVerifier, coverage: Coverage.read(pairsOf(options)) }),
      options,
    );
  while (hasTime(options));
  const possible = OPERATIONS.flatMap((a, i) => OPERATIONS.slice(0, i).filter((b) => conflictAmong([a, b]) === undefined)).length;
  console.log(`${results.length} seeds in ${elapsed()}, of which ${failedCount()} failed`);
  const calls = totalOf(results.map((result) => result.calls));
  console.log(`In total, ${shareText(calls)}`);
  hasCheckedLittle = !signal.aborted && !hasEnoughSuccess(calls);
  if (hasCheckedLittle)
    console.log(`FAILED: with less than ${100 * SUCCESS_SHARE_MIN} %, the run has checked little. --keep shows the errors.`);
  console.log(
    `Of ${possible} pairs of operations, ${covered.pairCount} overlapped; ${Coverage.read(pairsOf(options)).pairCount} in all runs`,
  );
}

async function main(): Promise<void> {
  const options = parseOptions(process.argv.slice(2));
  if (!options) {
    console.log(USAGE);
    return;
  }
  const obstacle = HAS_LOOP_DEVICES ? mountObstacle() : 'it needs root and loop devices';
  if (obstacle !== undefined) throw new Error(`cannot run here: ${obstacle}`);
  mkdirSync(options.dir, { recursive: true });
  setMaxListeners(0);
  setMaxListeners(0, interruption.signal);
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interruption.abort());
  for (const output of [process.stdout, process.stderr]) output.on('error', () => interruption.abort());
  process.on('uncaughtException', (error) => giveUp(inspect(error)));
  await (options.plan ? replay(options.plan, options) : explore(options));
}

await main().catch(giveUp);
// Calls to a system that is gone may still be retrying.
process.exit(failedCount() > 0 || hasCheckedLittle ? 1 : hasGivenUp ? 2 : signal.aborted ? 130 : 0);
