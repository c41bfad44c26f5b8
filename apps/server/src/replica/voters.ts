import type { ControlLog } from '@daos/control';
import { Upkeep, errorMessage } from '@daos/gurt';
import type { RaftHello } from '@daos/proto/raft/transport';

import { birthplaceOf, type ReplicaIdentity } from './identity.js';

/** Pause before the next look while something is still to be done. */
const PAUSE_MS = 1_000;

export type VoterChange = { readonly add: string } | { readonly remove: string };

/** What the leader knows when it decides about the group. */
export interface VoterView {
  readonly self: ReplicaIdentity;
  readonly voters: readonly string[];
  /** One answer per configured replica but this one; undefined: silent. */
  readonly answers: readonly (RaftHello | undefined)[];
  /** Control addresses that members of the system have. */
  readonly memberAddresses: ReadonlySet<string>;
}

/**
 * The next change that brings the group closer to the configuration, one at a time; undefined when there is none now.
 *
 * - A voter whose storage was formatted anew is another replica: the old name goes first.
 * - A voter goes when all configured replicas have answered and it is none of them.
 * - A configured replica becomes a voter once a member of the system lives there. One that holds a copy of another
 *   database, or of a later generation, never does.
 */
export function nextVoterChange(view: VoterView): VoterChange | undefined {
  const { self, voters, answers } = view;
  const answered = answers.filter((answer) => answer !== undefined && answer.replica !== '') as RaftHello[];
  const isConfigured = (voter: string) => voter === self.replica || answered.some((answer) => answer.replica === voter);
  const left = voters.filter((voter) => !isConfigured(voter));
  // A voter that has moved to the address of a silent one does not replace it.
  const newcomers = answered.filter((answer) => !voters.includes(answer.replica));
  const replaced = left.find((voter) => newcomers.some((answer) => answer.address === birthplaceOf(voter)));
  if (replaced !== undefined) return { remove: replaced };
  if (answered.length === answers.length && left[0] !== undefined) return { remove: left[0] };
  const joining = newcomers.find((answer) => view.memberAddresses.has(answer.address) && mayJoin(self, answer));
  return joining && { add: joining.replica };
}

/** A copy of an earlier generation is given up by its holder, who comes back with none. */
function mayJoin(self: ReplicaIdentity, answer: RaftHello): boolean {
  return answer.database === '' || (answer.database === self.database && answer.generation === self.generation);
}

/** `isSettled`: no further look is needed until something happens. */
export interface VoterStep {
  readonly change: VoterChange | undefined;
  readonly isSettled: boolean;
}

/** Not settled while a configured replica has no vote, or another replica has one. */
export function listedVoterStep(view: VoterView): VoterStep {
  const isSettled = view.voters.length === view.answers.length + 1 && view.answers.every((answer) => answer !== undefined);
  return { change: nextVoterChange(view), isSettled };
}

export interface VoterKeeperOptions {
  readonly log: ControlLog;
  readonly look: () => Promise<VoterStep>;
  readonly change: (change: VoterChange) => Promise<void>;
}

/** Keeps the group of voters as the configuration and the membership want it, from the leader. */
export class VoterKeeper extends Upkeep {
  constructor(private readonly keeper: VoterKeeperOptions) {
    super(() => this.step(), {
      retryMs: PAUSE_MS,
      onFailure: (error) => keeper.log.notice(`replica membership change postponed: ${errorMessage(error)}`),
    });
  }

  private async step(): Promise<boolean> {
    const { change, isSettled } = await this.keeper.look();
    if (!change) return isSettled;
    await this.keeper.change(change);
    this.keeper.log.info(
      'add' in change ? `replica ${change.add} is now a voting member` : `replica ${change.remove} is no longer a voting member`,
    );
    this.request();
    return true;
  }
}
