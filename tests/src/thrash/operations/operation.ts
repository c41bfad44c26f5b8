import type { Configuration } from '../plan.js';
import type { World } from '../world.js';
import type { Step } from './step.js';

export type Role = 'user' | 'owner' | 'administrator' | 'fault';

/** One thing that can happen in a round. To add one, write its module and list it in `index.ts`. */
export interface Operation {
  readonly name: string;
  /** A user's `run` is repeated until the round's other steps have ended. */
  readonly role: Role;
  /** A round has at most one of these, which is what the pool tolerates. */
  readonly breaksDevice?: boolean;
  /** It makes copies of data unavailable, at least for a time. */
  readonly failsRank?: boolean;
  /** It damages as many copies as `home` tolerates, so nothing else in its round may fail a rank. */
  readonly usesUpRedundancy?: boolean;
  /** It needs each engine's metadata on a file system of its own. */
  readonly fillsDisk?: boolean;
  /** It replaces stored data, so a fault near it loses some. Plans have it more often. */
  readonly isRisky?: boolean;
  readonly isInFirstRound?: boolean;
  readonly isInEveryRound?: boolean;
  readonly applies?: (configuration: Configuration) => boolean;
  /** Its errors are violations, unless a condition explains them. */
  readonly run: (world: World, step: Step) => Promise<unknown>;
  /** For a command: forms of it that must fail and change nothing. Such an operation is also interrupted. */
  readonly refused?: (world: World) => readonly string[];
}

/** Why these cannot be in one round, if so. */
export function conflictAmong(operations: readonly Operation[]): string | undefined {
  if (operations.filter(({ breaksDevice }) => breaksDevice).length > 1) return 'a round may have only one operation that breaks a device';
  const [damaging, failing] = [operations.find((one) => one.usesUpRedundancy), operations.find((one) => one.failsRank)];
  return damaging && failing && `${damaging.name} and ${failing.name} together exceed the redundancy`;
}
