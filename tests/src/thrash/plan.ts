import { z } from 'zod';

import { firstOfEachKind, type Violation } from './model/violation.js';

const count = z.number().int().nonnegative();

const CONFIGURATION = z.strictObject({
  /** `daos_local start --disk` runs the system, with a disk for each rank. */
  hasDisks: z.boolean().default(false),
  ranks: count.min(1),
  /** Otherwise one daos_server runs all engines. */
  hasServerPerRank: z.boolean(),
  /** The pool begins without the last rank. */
  hasSpareRank: z.boolean(),
  targets: count.min(1),
  devices: count.min(1),
  deviceClass: z.enum(['file', 'kdev']),
  provider: z.string(),
  redundancy: z.enum(['none', 'replicas', 'parity']),
  /** With `parity`: the containers tolerate two failures. */
  hasTwoParities: z.boolean().default(false),
  hasChecksums: z.boolean(),
  isPoolSmall: z.boolean(),
  hasQuotas: z.boolean(),
  /** `home` keeps the versions that S3 replaces. */
  hasVersions: z.boolean().default(false),
  /** A lifecycle rule of `home` removes some files within seconds. */
  hasLifecycle: z.boolean().default(false),
  /** The files of `home` have several times as many chunks. */
  hasSmallChunks: z.boolean().default(false),
  /** A second user has the pool `annex`, with containers of mixed redundancy. */
  hasSecondPool: z.boolean().default(false),
  /** An earlier release has created the pool. */
  isPoolOld: z.boolean(),
  /** The servers begin on the previous release, and each round upgrades one. */
  hasPreviousServers: z.boolean().default(false),
});

const STEP = z.strictObject({
  operation: z.string(),
  variant: z.enum(['plain', 'interrupted', 'refused']),
  /** From the start of its round. */
  atMs: count,
  /** Of all its choices, so that removing other steps does not change them. */
  seed: count,
});

/** All that one seed does. The steps of a round overlap; between rounds, the system heals and is checked. */
export const PLAN = z.strictObject({ seed: count, configuration: CONFIGURATION, rounds: z.array(z.array(STEP)) });

export type Configuration = z.infer<typeof CONFIGURATION>;
export type PlannedStep = z.infer<typeof STEP>;
export type Plan = z.infer<typeof PLAN>;

/** Words such as `ranks=3` and `hasQuotas`. */
export function settingsOf(configuration: Configuration): string[] {
  return Object.entries(configuration).flatMap(([key, value]) => (value === false ? [] : value === true ? key : `${key}=${value}`));
}

export function isSetting(word: string): boolean {
  return Object.hasOwn(CONFIGURATION.shape, word.replace(/=.*/, ''));
}

export function planText({ seed, configuration, rounds }: Plan): string {
  const settings = settingsOf(configuration);
  const stepText = ({ operation, variant, atMs }: PlannedStep): string =>
    `${operation}${variant === 'plain' ? '' : ` (${variant})`}${atMs > 0 ? ` at ${(atMs / 1000).toFixed(1)} s` : ''}`;
  return [`seed ${seed}: ${settings.join(' ')}`, ...rounds.map((steps, i) => `  round ${i + 1}: ${steps.map(stepText).join(', ')}`)].join(
    '\n',
  );
}

/** Unrelated faults cause unexplained errors and log lines, so for these the message counts too. */
export function isRecurrence(wanted: Violation, found: Violation): boolean {
  return (
    found.property === wanted.property && (!wanted.property.startsWith('unexplained') || firstOfEachKind([wanted, found]).length === 1)
  );
}

/** Removes rounds and then steps, one at a time, and keeps each removal after which the plan still fails. */
export async function shorten(plan: Plan, stillFails: (candidate: Plan) => Promise<boolean>): Promise<Plan> {
  let shortest = plan;
  for (const removed of [...plan.rounds, ...plan.rounds.flat().map((step) => [step])]) {
    const rounds = shortest.rounds.map((steps) => steps.filter((step) => !removed.includes(step))).filter(({ length }) => length > 0);
    const isShorter = rounds.length > 0 && rounds.flat().length < shortest.rounds.flat().length;
    if (isShorter && (await stillFails({ ...plan, rounds }))) shortest = { ...plan, rounds };
  }
  return shortest;
}
