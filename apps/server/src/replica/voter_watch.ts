import type { Clock } from '@daos/gurt';
import type { RaftHello } from '@daos/proto/raft/transport';

import type { VoterTarget } from '../config/server_config.js';
import { isAvailable, isLeftOutOfGroup, type Member } from '../system/member.js';
import { isForgotten } from '../system/relocation.js';
import type { ServerDirectory } from './server_directory.js';
import { isFit, planVoterChange, voterCountOf, type Candidate, type Standing, type Voter } from './voter_plan.js';
import type { VoterChange } from './voters.js';

/** Longer than the restart of a server. */
const SILENCE_MS_MAX = 10_000;

export interface VoterWatchOptions {
  readonly target: VoterTarget;
  readonly directory: ServerDirectory;
  readonly clock: Clock;
  /** What this server says of itself. */
  readonly self: () => RaftHello;
  readonly members: () => readonly Member[];
}

interface Contact {
  /** Of the last reply, or else of the first greeting. */
  readonly atMs: number;
  readonly hello?: RaftHello;
}

/** Observes the voters and their possible successors for one term of the leader, and supplies `planVoterChange` with the facts. */
export class VoterWatch {
  private contacts = new Map<string, Contact>();

  constructor(private readonly options: VoterWatchOptions) {}

  async next(): Promise<VoterChange | undefined> {
    const { target, directory } = this.options;
    const self = this.options.self();
    const replies = [self, ...(await directory.askEach(directory.voters.map(({ address }) => address)))];
    // A server that has discarded its copy replies under a new name, and is a candidate.
    const answers = replies.filter((reply) => directory.voters.some(({ replica }) => replica === reply.replica));
    const voters = this.observe(answers);
    const members = this.options.members();
    const accounted = answers.flatMap((answer) => membersOf(answer, members));
    const others = members.filter((member) => !accounted.includes(member));
    const serverCount = answers.filter((answer) => membersOf(answer, members).length > 0).length + addressesOf(others).length;
    const isShort = voters.filter(isFit).length < voterCountOf(target, serverCount);
    const candidates = isShort ? await this.candidatesAmong(others) : [];
    return planVoterChange({ target, leader: self.replica, voters, candidates, serverCount });
  }

  private observe(answers: readonly RaftHello[]): Voter[] {
    const { directory, clock, members } = this.options;
    const nowMs = clock.monotonicMs();
    const before = this.contacts;
    this.contacts = new Map();
    return directory.voters.map(({ replica }) => {
      const reply = answers.find((answer) => answer.replica === replica && !answer.isDamaged);
      const contact = reply ? { atMs: nowMs, hello: reply } : (before.get(replica) ?? { atMs: nowMs });
      this.contacts.set(replica, contact);
      const { hello } = contact;
      const own = hello ? membersOf(hello, members()) : [];
      return {
        replica,
        standing: hello ? standingOf(hello, own) : 'serving',
        faultDomain: own[0]?.faultDomain ?? replica,
        responds: reply !== undefined,
        isOverdue: nowMs - contact.atMs >= SILENCE_MS_MAX,
      };
    });
  }

  /** Servers with a running engine come first. Only its engines identify a server: a member's port may have passed to another system. */
  private async candidatesAmong(members: readonly Member[]): Promise<Candidate[]> {
    const serving = members.filter((member) => !isLeftOutOfGroup(member));
    const answers = await this.options.directory.askEach(addressesOf(serving).filter((address) => !isForgotten(address)));
    return answers
      .filter(({ replica, database }) => replica !== '' && database === '')
      .flatMap(({ replica, engines }) => {
        const own = serving.filter(({ uuid }) => engines.includes(uuid));
        return own[0] ? { replica, faultDomain: own[0].faultDomain, isRunning: own.some(isAvailable) } : [];
      })
      .sort((a, b) => Number(b.isRunning) - Number(a.isRunning));
  }

  /** The server that has just lost its vote learns of it from this greeting. */
  async dismiss(replica: string): Promise<void> {
    await this.options.directory.askEach([this.contacts.get(replica)?.hello?.address ?? '']);
  }
}

/** A server names no engines until one has stored its rank, nor does one of an earlier release. */
function membersOf({ engines, address }: RaftHello, members: readonly Member[]): Member[] {
  return members.filter((member) => (engines.length > 0 ? engines.includes(member.uuid) : member.address === address));
}

function standingOf({ engines }: RaftHello, members: readonly Member[]): Standing {
  if (members.length === 0) return engines.length > 0 ? 'none' : 'new';
  return members.every(isLeftOutOfGroup) ? 'excluded' : 'serving';
}

function addressesOf(members: readonly Member[]): string[] {
  return [...new Set(members.map(({ address }) => address))];
}
