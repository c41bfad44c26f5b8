import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { envUnsigned, type Environment } from '../env.js';
import { GurtError, errorMessage } from '../error.js';

/** Seeds that failed once, by suite: `{ "aggregate/model": [302340] }`. `npm run explore` adds to it. */
const KEPT_SEEDS = join('test', 'seeds.json');

export interface SeedsOptions {
  /** The first seed after the kept ones; default 1. */
  readonly first?: number;
  /** What DAOS_SEED and DAOS_SEEDS are also called in this suite. */
  readonly alias?: { readonly seed: string; readonly seeds?: string };
  /** Directory of the package; by default that of the running test file (scripts/jest/setup.mjs). */
  readonly folder?: string;
  readonly env?: Environment;
}

/**
 * The seeds that a suite runs, the same every time: those that failed once, then `count` more. `suite` is the path of its file
 * below `test/`, without `[.long].test.ts`. DAOS_SEED=s begins at s and leaves out the kept ones, DAOS_SEEDS=n makes them n. Throws INVAL
 * when one of them, or the file of kept seeds, cannot be read.
 */
export function seedsOf(suite: string, count: number, options: SeedsOptions = {}): number[] {
  const { first = 1, alias, folder = process.env['DAOS_TEST_PACKAGE'] ?? '.', env } = options;
  const asked = firstOf(env, 'DAOS_SEED', alias?.seed);
  const number = firstOf(env, 'DAOS_SEEDS', alias?.seeds) ?? count;
  if (number === 0) throw new GurtError('INVAL', `${suite}: DAOS_SEEDS is 0, and a suite needs one seed at least`);
  const fresh = Array.from({ length: number }, (_, i) => (asked ?? first) + i);
  return asked === undefined ? [...new Set([...keptSeeds(suite, folder), ...fresh])] : fresh;
}

/** Runs a program for each seed, one after the other. An error says at which seed, and how to see it again. */
export async function forSeeds(seeds: readonly number[], run: (seed: number) => unknown): Promise<void> {
  for (const seed of seeds) {
    try {
      await run(seed);
    } catch (error) {
      const what = errorMessage(error);
      throw new Error(`DAOS_SEED=${seed} DAOS_SEEDS=1 replays this: ${what}`, { cause: error });
    }
  }
}

function firstOf(env: Environment | undefined, ...names: readonly (string | undefined)[]): number | undefined {
  for (const name of names) {
    const value = name === undefined ? undefined : envUnsigned(name, undefined, env);
    if (value !== undefined) return value;
  }
  return undefined;
}

function keptSeeds(suite: string, folder: string): readonly number[] {
  const path = join(folder, KEPT_SEEDS);
  if (!existsSync(path)) return [];
  const refuse = (why: string, cause?: unknown): never => {
    throw new GurtError('INVAL', `${path} ${why}`, { cause });
  };
  let kept: unknown;
  try {
    kept = JSON.parse(readFileSync(path, 'utf8'));
  } catch (cause) {
    return refuse(`is no JSON: ${String(cause)}`, cause);
  }
  if (typeof kept !== 'object' || kept === null || Array.isArray(kept)) return refuse('has no lists of seeds by suite');
  const seeds: unknown = (kept as Record<string, unknown>)[suite] ?? [];
  return Array.isArray(seeds) && seeds.every(isSeed) ? seeds : refuse(`has no list of seeds for "${suite}"`);
}

function isSeed(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) < 2 ** 32;
}
