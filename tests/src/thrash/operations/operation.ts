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
