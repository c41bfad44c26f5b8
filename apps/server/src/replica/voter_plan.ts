// Which servers should vote when the voters follow the members (`mgmt_svc_voters`). No I/O and no clock.
import type { VoterTarget } from '../config/server_config.js';
import type { VoterChange } from './voters.js';

/**
 * What the members of a server are to the system. `serving`: one is not excluded. `new`: none has joined yet. `excluded`: all are.
 * `none`: all were retired.
 */
export type Standing = 'serving' | 'new' | 'excluded' | 'none';

export interface Voter {
  readonly replica: string;
  readonly standing: Standing;
  readonly faultDomain: string;
  /** It has replied to the last greeting. */
  readonly responds: boolean;
  /** It has not replied for so long that another server should take its place. */
  readonly isOverdue: boolean;
}

/** A server that responds, has a member in service, and holds no copy. */
export interface Candidate {
  readonly replica: string;
  readonly faultDomain: string;
}

export interface VoterFacts {
  readonly target: VoterTarget;
  readonly leader: string;
  readonly voters: readonly Voter[];
  readonly candidates: readonly Candidate[];
  /** Servers that have a member, responding or not. */
  readonly serverCount: number;
}

/** One more than an odd number would only be one more to fail; but either server of a mirror must have a copy to resume from. */
export function voterCountOf({ count, mirrors }: VoterTarget, servers: number): number {
  const possible = Math.min(count, servers);
  return possible % 2 === 1 || (mirrors && possible === 2) ? possible : Math.max(1, possible - 1);
}

export function isFit({ standing, isOverdue }: Voter): boolean {
  return !isOverdue && (standing === 'serving' || standing === 'new');
}

/**
 * The next change of the voters; undefined when there is none now.
 *
 * - A successor is added before a voter is removed.
 * - A voter that is overdue or excluded keeps its vote while there is no successor. One without members does not.
 * - No removal leaves the responding voters without a quorum, or the system without a fit voter.
 */
export function planVoterChange({ target, leader, voters, candidates, serverCount }: VoterFacts): VoterChange | undefined {
  const fit = voters.filter(isFit);
  const eligible = voters.filter(({ standing }) => standing !== 'none').length + candidates.length;
  const newcomers = voters.filter(({ standing }) => standing === 'new').length;
  const wanted = voterCountOf(target, Math.min(eligible, serverCount + newcomers));
  const crowd = ({ faultDomain }: Candidate): number => fit.filter((voter) => voter.faultDomain === faultDomain).length;
  const [successor] = candidates.toSorted((a, b) => crowd(a) - crowd(b));
  if (fit.length < wanted && successor) return { add: successor.replica };
  if (voters.length <= wanted || fit.length === 0) return undefined;

  const leavesQuorum = (leaving: Voter): boolean => 2 * voters.filter((one) => one !== leaving && one.responds).length > voters.length - 1;
  const urgency = ({ standing, responds, replica }: Voter): number =>
    4 * Number(standing === 'none') + 2 * Number(!responds) + Number(replica !== leader);
  const unfit = voters.filter((voter) => !isFit(voter));
  const [leaving] = (unfit.length > 0 ? unfit : voters).filter(leavesQuorum).sort((a, b) => urgency(b) - urgency(a) || crowd(b) - crowd(a));
  return leaving && { remove: leaving.replica };
}
