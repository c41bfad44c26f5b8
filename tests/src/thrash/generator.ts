import { seededRandom, type Random } from '@daos/gurt';

import type { Coverage } from './coverage.js';
import { OPERATIONS } from './operations/index.js';
import { conflictAmong, type Operation, type Role } from './operations/operation.js';
import { pick } from './pick.js';
import { settingsOf, type Configuration, type Plan, type PlannedStep } from './plan.js';

const ROUNDS = 4;
/** A round on one rank takes a third of the CPU time, and serves as well for the features of clients. */
const RANKS = [1, 1, 1, 3, 3, 4];
const DISKS = [2, 2, 3, 3, 3, 4, 4, 5];
const SEEDS_PER_DISK_HOST = 5;
/** How many operations of each role a round may have. One without a fault excuses no error. */
const COUNTS: readonly (readonly [Role, readonly number[]])[] = [
  ['owner', [2, 2, 3]],
  ['administrator', [0, 1, 1, 2, 2]],
  ['fault', [0, 1, 1, 2, 2]],
  ['user', [5, 6]],
];
/** Of so many random operations, the one that has met the round's others least often joins it. */
const CANDIDATES = 3;
const RISKY_WEIGHT = 3;
const START_MS = { min: 2000, spread: 4000 };

export interface GeneratorOptions {
  readonly coverage: Coverage;
  readonly providers: readonly string[];
  /** The programs under test cannot keep versions. */
  readonly lacksVersions?: boolean;
  /** They cannot scrub on request, so flipped bits would add up from round to round. */
  readonly lacksVerifier?: boolean;
  /** Every round has these. */
  readonly required?: readonly Operation[];
  /** Every configuration has these, in the words of `settingsOf`. */
  readonly settings?: readonly string[];
}

const CONFIGURATIONS_MAX = 100_000;

/** The same seed and coverage give the same plan. */
export function generatePlan(seed: number, options: GeneratorOptions): Plan {
  const { providers, required = [], settings = [] } = options;
  const [random, additions, features] = [seededRandom(seed), seededRandom(seed ^ 0x4a30), seededRandom(seed ^ 0x7c51)];
  for (let tried = 0; tried < CONFIGURATIONS_MAX; tried++) {
    const system = (seed + tried) % SEEDS_PER_DISK_HOST === 0 ? diskConfigurationOf(random) : configurationOf(random, providers);
    const configuration = {
      ...withFeatures(features, withAdditions(additions, system)),
      hasVersions: !options.lacksVersions && (seed + tried) % 2 === 1,
    };
    if (required.some((operation) => operation.applies?.(configuration) === false)) continue;
    if (!settings.every((setting) => settingsOf(configuration).includes(setting))) continue;
    return { seed, configuration, rounds: Array.from({ length: ROUNDS }, (_, i) => roundOf(random, configuration, i, options)) };
  }
  const wanted = [...required.map(({ name }) => name), ...settings].join(', ');
  throw new Error(`no configuration supports ${wanted}: change --with, by the table in tests/src/thrash/README.md`);
}

function configurationOf(random: Random, providers: readonly string[]): Configuration {
  const oneIn = (n: number): boolean => random.below(n) === 0;
  const [ranks, isPoolOld] = [pick(random, RANKS), oneIn(5)];
  const redundancy = ranks === 1 ? 'none' : pick(random, ['none', 'replicas', 'replicas', 'replicas', 'parity', 'parity'] as const);
  // A new erasure-coded file needs three targets in service, also while a rank is excluded.
  const targets = redundancy === 'parity' ? 2 : pick(random, [1, 2, 2]);
  return {
    hasDisks: false,
    ranks,
    hasServerPerRank: ranks === 3 && oneIn(3),
    hasSpareRank: ranks === 4 && !oneIn(3),
    targets,
    devices: isPoolOld || oneIn(4) ? 1 : targets,
    deviceClass: isPoolOld || oneIn(3) ? 'file' : 'kdev',
    provider: pick(random, oneIn(3) ? providers : providers.slice(0, 1)),
    redundancy,
    hasTwoParities: false,
    hasChecksums: !oneIn(3),
    isPoolSmall: oneIn(3),
    hasQuotas: oneIn(3),
    hasVersions: false,
    hasLifecycle: false,
    hasSmallChunks: false,
    hasSecondPool: false,
    isPoolOld,
    hasPreviousServers: false,
  };
}

/** Two parities need four ranks in the pool, and a rolling upgrade several servers, whose number has to be odd. */
function withAdditions(random: Random, configuration: Configuration): Configuration {
  const { hasDisks, redundancy, isPoolOld } = configuration;
  if (hasDisks || redundancy === 'none') return configuration;
  if (redundancy === 'parity' && random.below(2) === 0)
    return { ...configuration, hasTwoParities: true, ranks: 4, hasServerPerRank: false, hasSpareRank: false };
  if (isPoolOld || random.below(2) === 0) return configuration;
  return { ...configuration, hasPreviousServers: true, ranks: 3, hasServerPerRank: true, hasSpareRank: false };
}

/** `daos_local` has its own container and gateway. */
function withFeatures(random: Random, configuration: Configuration): Configuration {
  const half = (): boolean => !configuration.hasDisks && random.below(2) === 0;
  return { ...configuration, hasLifecycle: half(), hasSmallChunks: half(), hasSecondPool: random.below(2) === 0 };
}

function diskConfigurationOf(random: Random): Configuration {
  const ranks = pick(random, DISKS);
  return {
    ...configurationOf(random, ['ofi+tcp']),
    hasDisks: true,
    ranks,
    hasServerPerRank: true,
    hasSpareRank: false,
    targets: ranks === 2 ? 1 : pick(random, [1, 1, 2]),
    devices: 1,
    deviceClass: 'file',
    redundancy: ranks < 4 ? 'replicas' : pick(random, ['replicas', 'parity', 'parity'] as const),
    hasChecksums: true,
    isPoolOld: false,
  };
}

function roundOf(
  random: Random,
  configuration: Configuration,
  index: number,
  { coverage, required = [], lacksVerifier }: GeneratorOptions,
): PlannedStep[] {
  const possible = OPERATIONS.filter(
    (operation) =>
      operation.applies?.(configuration) !== false && (!lacksVerifier || !operation.usesUpRedundancy || required.includes(operation)),
  );
  const chosen = possible.filter(
    (operation) => required.includes(operation) || operation.isInEveryRound || (index === 0 && operation.isInFirstRound),
  );
  const novelty = ({ name, isRisky }: Operation): number =>
    chosen.reduce((sum, other) => sum + (isRisky ? RISKY_WEIGHT : 1) / (1 + coverage.countOf(name, other.name)), 0);
  const choose = (among: readonly Operation[]): void => {
    const left = among.filter((one) => !chosen.includes(one) && conflictAmong([...chosen, one]) === undefined);
    if (left.length === 0) return;
    const candidates = Array.from({ length: CANDIDATES }, () => pick(random, left));
    chosen.push(candidates.reduce((best, one) => (novelty(one) > novelty(best) ? one : best)));
  };
  if (configuration.hasDisks) choose(possible.filter(({ breaksDevice }) => breaksDevice));
  for (const [role, counts] of COUNTS) {
    for (let missing = pick(random, counts) - chosen.filter((one) => one.role === role).length; missing > 0; missing--) {
      choose(possible.filter((one) => one.role === role));
    }
  }
  return chosen.flatMap((operation) => stepsOf(random, operation)).sort((a, b) => a.atMs - b.atMs);
}

function stepsOf(random: Random, { name: operation, role, refused }: Operation): PlannedStep[] {
  const seed = random.below(2 ** 31);
  const atMs = role === 'user' ? 0 : START_MS.min + random.below(START_MS.spread);
  const step: PlannedStep = { operation, variant: refused && random.below(4) === 0 ? 'interrupted' : 'plain', atMs, seed };
  return refused && random.below(4) === 0 ? [{ operation, variant: 'refused', atMs: 0, seed }, step] : [step];
}
