import { randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { errorMessage } from '@daos/gurt';
import { z } from 'zod';

import { WORKSPACE } from '../commands.js';
import { operationNamed } from './operations/index.js';
import { conflictAmong, type Operation } from './operations/operation.js';
import { PLAN, isSetting, type Configuration, type Plan, type PlannedStep } from './plan.js';

export const USAGE = `usage: npm run thrash -- [--seed N] [--minutes M] [--with NAME,...] [--checkout DIR] [--dir DIR] [--keep]
       npm run thrash -- --replay PLAN [--checkout DIR] [--dir DIR]
       npm run thrash -- --shorten PLAN [--minutes M] [--checkout DIR] [--dir DIR]

Runs users, commands and faults against each other on real systems, one for each seed. Needs root.
  --seed N        the first seed (default: random)
  --minutes M     begin no further round after this long (default: 10)
  --with NAMES    put these operations into every round, and these settings, such as ranks=1, into every configuration;
                  hasDisks selects the systems of "daos_local start --disk"
  --checkout DIR  test the programs of another built checkout
  --dir DIR       keep failures and the counts of pairs there (default: build/thrash)
  --keep          also keep the plans and logs of seeds that pass
  --replay PLAN   run the plan.json of a failure again
  --shorten PLAN  remove its steps while its first violation recurs`;

const SEED_MAX = 2 ** 31 - 1;

export interface Options {
  readonly seed: number;
  readonly minutes: number;
  readonly required: readonly Operation[];
  readonly settings: readonly string[];
  readonly checkout: string;
  readonly dir: string;
  readonly keepsAll: boolean;
  readonly plan: Plan | undefined;
  readonly shortens: boolean;
}

/** Undefined for `--help`. Throws a message for the user. */
export function parseOptions(args: readonly string[]): Options | undefined {
  const text = { type: 'string' } as const;
  const options = {
    seed: text,
    minutes: text,
    with: { ...text, multiple: true } as const,
    checkout: text,
    dir: text,
    replay: text,
    shorten: text,
  };
  const { values } = parseArgs({
    args: [...args],
    options: { ...options, keep: { type: 'boolean' }, help: { type: 'boolean', short: 'h' } },
  });
  if (values.help) return undefined;
  for (const [name, value] of Object.entries(values)) if (value === '') throw new Error(`--${name} is empty: give it a value`);
  const planPath = values.replay ?? values.shorten;
  const unused = (['seed', 'with', ...(values.replay === undefined ? [] : (['minutes', 'shorten'] as const))] as const).find(
    (name) => name in values,
  );
  if (planPath !== undefined && unused) throw new Error(`--${unused} does not apply to ${planPath}: leave it out`);
  const { seed = String(randomInt(SEED_MAX)), minutes = '10' } = values;
  if (!/^\d+$/.test(seed) || Number(seed) > SEED_MAX) throw new Error(`--seed must be a whole number up to ${SEED_MAX}, not "${seed}"`);
  if (!/^\d+(\.\d+)?$/.test(minutes)) throw new Error(`--minutes must be a number, not "${minutes}"`);
  const words = values.with?.flatMap((list) => list.split(',')) ?? [];
  const [settings, required] = [words.filter(isSetting), words.filter((word) => !isSetting(word)).map(operationNamed)];
  const conflict = conflictAmong(required);
  if (conflict !== undefined) throw new Error(`change --with: ${conflict}`);
  const checkout = pathOf(values.checkout ?? WORKSPACE);
  if (!existsSync(join(checkout, 'dist/index.mjs'))) throw new Error(`${checkout} is not a built checkout: run "npm run build" there`);
  const [dir, plan] = [
    pathOf(values.dir ?? join(WORKSPACE, 'build/thrash')),
    planPath === undefined ? undefined : readPlan(pathOf(planPath)),
  ];
  return {
    seed: Number(seed),
    minutes: Number(minutes),
    required,
    settings,
    checkout,
    dir,
    keepsAll: values.keep === true,
    plan,
    shortens: values.shorten !== undefined,
  };
}

/** npm has changed the working directory. */
function pathOf(path: string): string {
  return resolve(process.env['INIT_CWD'] ?? '', path);
}

/** An edited plan must not blame the product for what no seed would do. */
function checkRound(steps: readonly PlannedStep[], configuration: Configuration): void {
  for (const { operation, variant } of steps) {
    const { applies, refused } = operationNamed(operation);
    if (applies?.(configuration) === false) throw new Error(`${operation} needs another configuration`);
    if (variant !== 'plain' && !refused) throw new Error(`${operation} cannot be ${variant}, only plain`);
  }
  const conflict = conflictAmong(steps.filter(({ variant }) => variant !== 'refused').map(({ operation }) => operationNamed(operation)));
  if (conflict !== undefined) throw new Error(conflict);
}

function readPlan(path: string): Plan {
  try {
    const plan = PLAN.parse(JSON.parse(readFileSync(path, 'utf8')));
    for (const steps of plan.rounds) checkRound(steps, plan.configuration);
    return plan;
  } catch (cause) {
    const why = cause instanceof z.ZodError ? z.prettifyError(cause) : errorMessage(cause);
    throw new Error(`${path} is not the plan.json of a failure: ${why}`, { cause });
  }
}
