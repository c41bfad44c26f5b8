import { DaosError } from '@daos/common';
import { parseUnsigned } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { isFault, type Fault } from './fault.js';
import { shrinkFaults, type ShrinkOptions } from './fault_schedule.js';
import { Simulation, type SimulationOptions } from './simulation.js';

/** A system and what is done to it, for any seed. */
export interface Scenario<M> {
  readonly name: string;
  /** Options of the simulation besides the seed and the faults. */
  readonly options?: Omit<SimulationOptions<M>, 'seed' | 'faults' | 'keepTrace'>;
  /** The faults of a seed. */
  readonly faults?: (seed: number) => readonly Fault[];
  /** Builds the system, runs it, and throws when it did wrong. */
  readonly run: (simulation: Simulation<M>) => void | Promise<void>;
}

export interface RunSeedsOptions<M> {
  readonly scenario: Scenario<M>;
  /** Number of seeds beside those that failed once; DAOS_SIM_SEEDS and DAOS_SEEDS override it. */
  readonly seeds: number;
  readonly firstSeed?: number;
  /** Limits the runs that shrink a failing schedule, for a costly scenario. */
  readonly shrink?: ShrinkOptions;
  /** Where the overrides come from; default the environment. */
  readonly env?: Readonly<Record<string, string | undefined>>;
}

export interface SeedsReport {
  readonly seeds: number;
  /** Simulated events of all seeds together. */
  readonly events: number;
  /** Hash of the trace by seed. */
  readonly hashes: ReadonlyMap<number, string>;
}

/** A seed at which a scenario fails, with the smallest schedule of faults that still makes it fail. */
export class SeedFailure extends Error {
  override readonly name = 'SeedFailure';

  constructor(
    scenario: string,
    readonly seed: number,
    readonly faults: readonly Fault[],
    readonly traceHash: string,
    readonly failure: Error,
    lines: readonly string[],
  ) {
    super(
      [
        `${scenario} fails at seed ${seed}: ${failure.message}`,
        `replay: DAOS_SIM_SEED=${seed} DAOS_SIM_FAULTS='${JSON.stringify(faults)}'`,
        `trace ${traceHash}${lines.length > 0 ? `, its last ${lines.length} lines:` : ''}`,
        ...lines,
      ].join('\n'),
      { cause: failure },
    );
  }
}

const TRACE_LINES_SHOWN = 40;

interface Outcome {
  readonly hash: string;
  readonly events: number;
  readonly error: Error | undefined;
  readonly lines: readonly string[];
}

const TEST_MS = 180_000;

/**
 * Time that a test which runs seeds may take, in ms: a day when DAOS_SIM_SEEDS asks for a soak, a minute for each of DAOS_SEEDS.
 * For jest.
 */
export function seedsTimeoutMs(env: Readonly<Record<string, string | undefined>> = process.env): number {
  return env['DAOS_SIM_SEEDS'] === undefined ? TEST_MS * Math.max(1, integerOf(env, 'DAOS_SEEDS') ?? 1) : 86_400_000;
}

/**
 * Runs a scenario for many seeds and stops at the first that fails, with a `SeedFailure`.
 *
 * In a test file, its seeds that failed once run first, and DAOS_SEED and DAOS_SEEDS are obeyed: see `seedsOf`.
 * DAOS_SIM_SEEDS=n runs n seeds (a soak); DAOS_SIM_SEED=s runs only seed s, and DAOS_SIM_FAULTS=json with these faults instead of
 * its own (a replay, not shrunk). Throws DER_INVAL when one of them cannot be read.
 */
export async function runSeeds<M>(options: RunSeedsOptions<M>): Promise<SeedsReport> {
  const { scenario } = options;
  const env = options.env ?? process.env;
  const replayed = faultsOf(env);
  const shrinks = replayed === undefined && options.shrink?.runsMax !== 0;
  const seeds = seedsToRun(options, env);
  const hashes = new Map<number, string>();
  let events = 0;
  for (const seed of seeds) {
    const faults = replayed ?? scenario.faults?.(seed) ?? [];
    const outcome = await runOnce(scenario, seed, faults, replayed !== undefined);
    if (outcome.error && !shrinks) throw failureOf(scenario, seed, faults, outcome, outcome.error);
    if (outcome.error) throw await explain(scenario, seed, faults, outcome.error, options.shrink);
    hashes.set(seed, outcome.hash);
    events += outcome.events;
  }
  return { seeds: seeds.length, events, hashes };
}

function seedsToRun<M>(
  { seeds, firstSeed: first = 1 }: RunSeedsOptions<M>,
  env: Readonly<Record<string, string | undefined>>,
): readonly number[] {
  const only = integerOf(env, 'DAOS_SIM_SEED');
  if (only !== undefined) return [only];
  const count = integerOf(env, 'DAOS_SIM_SEEDS') ?? seeds;
  // the name comes from scripts/jest/setup.mjs
  const suite = env['DAOS_TEST_SUITE'];
  return suite === undefined ? Array.from({ length: count }, (_, i) => first + i) : seedsOf(suite, count, { first, env });
}

async function explain<M>(
  scenario: Scenario<M>,
  seed: number,
  faults: readonly Fault[],
  error: Error,
  shrink: ShrinkOptions | undefined,
): Promise<SeedFailure> {
  const failsAlike = async (candidate: readonly Fault[]): Promise<boolean> =>
    (await runOnce(scenario, seed, candidate, false)).error?.name === error.name;
  const least = await shrinkFaults(faults, failsAlike, shrink);
  return failureOf(scenario, seed, least, await runOnce(scenario, seed, least, true), error);
}

function failureOf<M>({ name }: Scenario<M>, seed: number, faults: readonly Fault[], outcome: Outcome, error: Error): SeedFailure {
  return new SeedFailure(name, seed, faults, outcome.hash, outcome.error ?? error, outcome.lines.slice(-TRACE_LINES_SHOWN));
}

async function runOnce<M>(scenario: Scenario<M>, seed: number, faults: readonly Fault[], keepTrace: boolean): Promise<Outcome> {
  const simulation = new Simulation<M>({ ...scenario.options, seed, faults, keepTrace });
  let error: Error | undefined;
  const { stackTraceLimit } = Error;
  // Services answer with errors all the time. Where one comes from is of interest when a failure is explained.
  if (!keepTrace) Error.stackTraceLimit = 0;
  try {
    await scenario.run(simulation);
  } catch (caught) {
    error = caught instanceof Error ? caught : new Error(String(caught));
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  const { hash, events, lines } = simulation.trace;
  return { hash, events, lines, error };
}

function integerOf(env: Readonly<Record<string, string | undefined>>, name: string): number | undefined {
  const text = env[name];
  if (text === undefined || text === '') return undefined;
  const value = parseUnsigned(text);
  if (value === undefined) throw new DaosError('INVAL', `${name}="${text}" is no number of seeds`);
  return value;
}

function faultsOf(env: Readonly<Record<string, string | undefined>>): readonly Fault[] | undefined {
  const text = env['DAOS_SIM_FAULTS'];
  if (text === undefined || text === '') return undefined;
  let faults: unknown;
  try {
    faults = JSON.parse(text);
  } catch (cause) {
    throw new DaosError('INVAL', `DAOS_SIM_FAULTS is no JSON: ${String(cause)}`, { cause });
  }
  if (!Array.isArray(faults) || !faults.every(isFault)) {
    throw new DaosError('INVAL', 'DAOS_SIM_FAULTS is no list of {at, kind, args}');
  }
  return faults;
}
