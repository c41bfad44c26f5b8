import { pause } from '@daos/common';
import type { RaftHello, RaftVoter } from '@daos/proto/raft/transport';

import { isForgotten, isRelocated, type Location } from '../system/relocation.js';
import { retiredRanks } from '../system/retired_ranks.js';
import type { ReplicaPeers } from './peers.js';
import type { SurveyedReplica } from './rollback.js';
import type { SystemReplica } from './system_replica.js';

/** A voter without a leader asks all servers at most this often. One that starts later greets it. */
const SEARCH_PERIOD_MS = 2_000;
const WATCH_PAUSE_MS = { first: 250, max: 4_000 };
/** The addresses that were heard of longest ago are forgotten. */
const HEARD_MAX = 1_024;

export interface ServerDirectoryOptions extends Location {
  /** The configured servers but this one. */
  readonly otherReplicas: readonly string[];
  readonly isFounder: boolean;
  readonly peers: ReplicaPeers;
  readonly replica: () => SystemReplica | undefined;
  /** By this server's copy, also if that is stopped. */
  readonly ownVoters: () => readonly string[];
  readonly ask: (address: string) => Promise<RaftHello | undefined>;
}

/**
 * Where the other servers are, when any of them may vote (`mgmt_svc_voters`). Nothing of it is stored: it comes from the configuration,
 * from the members in this server's copy of the database, and from greetings.
 */
export class ServerDirectory {
  private readonly heard = new Set<string>();
  /** As the last leader to reply has named them, or without one, a replica. */
  private named: readonly RaftVoter[] = [];
  private namedLeader = '';
  private searchedMs = -Infinity;

  constructor(private readonly options: ServerDirectoryOptions) {}

  /** The address of a voter that has not been heard of since the start is empty. */
  get voters(): readonly RaftVoter[] {
    const { ownVoters, peers } = this.options;
    const own = ownVoters();
    return own.length > 0 ? own.map((voter) => ({ replica: voter, address: peers.locate(voter) ?? '' })) : this.named;
  }

  /** For a server without a copy. */
  get leaderAddress(): string {
    return this.namedLeader;
  }

  /** All other servers that may belong to the system. A port may have passed to another program since. */
  get servers(): string[] {
    const { options } = this;
    return this.others([...options.otherReplicas, ...this.heard, ...memberAddresses(options.replica(), options)]);
  }

  /** Learns from a greeting, or from the reply to one. */
  note({ address, voters, isLeader, database }: RaftHello): void {
    for (const one of this.others([address, ...voters.map((voter) => voter.address)])) {
      this.heard.delete(one);
      this.heard.add(one);
    }
    for (const old of [...this.heard].slice(0, -HEARD_MAX)) this.heard.delete(old);
    if (database === '' || voters.length === 0) return;
    if (isLeader || this.namedLeader === '') this.named = voters;
    if (!isLeader) return;
    this.namedLeader = address;
    const { peers } = this.options;
    for (const voter of voters) if (peers.locate(voter.replica) === undefined) peers.met(voter.replica, voter.address);
  }

  /** Learns from a greeting, and returns what the caller needs to know of the voters. A server of another system learns nothing. */
  directions(caller: RaftHello, own: RaftHello): Pick<RaftHello, 'voters' | 'isDismissed'> {
    const replica = this.options.replica();
    const isSameDatabase = own.database !== '' && caller.database === own.database;
    const state = replica?.latestState;
    const known = state && [...state.members, ...retiredRanks(state)];
    const isStranger = !isSameDatabase && caller.engines.length > 0 && known?.some(({ uuid }) => caller.engines.includes(uuid)) === false;
    if (isStranger) return { voters: [], isDismissed: false };
    this.note(caller);
    const isDismissed = isSameDatabase && replica?.isLeader === true && !replica.isChanging && !replica.voters.includes(caller.replica);
    return { voters: [...this.voters], isDismissed };
  }

  /** Greets the voters, and searches all servers while there is no leader. Lists the voters, silent or not, and others with a copy. */
  async greetReplicas(): Promise<SurveyedReplica[]> {
    const { replica, ownVoters, peers, ownAddress } = this.options;
    const leader = replica()?.leader;
    const searches = leader === undefined && performance.now() >= this.searchedMs + SEARCH_PERIOD_MS;
    if (searches) this.searchedMs = performance.now();
    const known = [...this.voters.map(({ address }) => address), (leader && peers.locate(leader)) ?? this.namedLeader];
    const answers = await this.askEach([...known, ...(searches ? this.servers : [])]);
    const silent = ownVoters().filter((voter) => peers.locate(voter) !== ownAddress && !answers.some((answer) => answer.replica === voter));
    return [
      ...answers.filter(({ database }) => database !== '').map((hello) => ({ address: hello.address, hello })),
      ...silent.map((voter) => ({ address: peers.addressOf(voter), hello: undefined })),
    ];
  }

  /** One reply of each server that responds. */
  async askEach(addresses: readonly string[]): Promise<RaftHello[]> {
    const { ask, ownAddress } = this.options;
    const answers = await Promise.all(this.others(addresses).map(ask));
    const byAddress = new Map(answers.flatMap((answer) => (answer ? [[answer.address, answer] as const] : [])));
    byAddress.delete(ownAddress);
    return [...byAddress.values()];
  }

  /**
   * Keeps track of the voters while this server has no copy, until `signal` aborts. The first of the configured servers calls `found` when
   * all others confirm that they have no trace of a system: the voters need not be among them.
   */
  async watch(isEmpty: () => boolean, found: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const { isFounder, otherReplicas, replica } = this.options;
    let pauseMs = WATCH_PAUSE_MS.first;
    while (!signal.aborted) {
      const answers = replica() ? [] : await this.findLeader();
      const mayFound = isFounder && !replica() && this.named.length === 0 && isEmpty() && !answers.some(hasTrace);
      if (mayFound && (await this.askEach(otherReplicas)).filter((answer) => !hasTrace(answer)).length === otherReplicas.length) {
        await found();
      }
      await pause(pauseMs, signal);
      if (!mayFound) pauseMs = Math.min(2 * pauseMs, WATCH_PAUSE_MS.max);
    }
  }

  forget(): void {
    this.heard.clear();
    this.named = [];
    this.namedLeader = '';
    this.searchedMs = -Infinity;
  }

  private async findLeader(): Promise<RaftHello[]> {
    const rounds = [() => [this.namedLeader], () => this.named.map(({ address }) => address), () => this.servers];
    let answers: RaftHello[] = [];
    for (const round of rounds) {
      answers = await this.askEach(round());
      if (answers.some(({ isLeader, voters }) => isLeader && voters.length > 0)) break;
      this.namedLeader = '';
    }
    return answers;
  }

  private others(addresses: readonly string[]): string[] {
    return [...new Set(addresses)].filter((address) => address !== '' && address !== this.options.ownAddress);
  }
}

/** The control addresses in a copy of the database. Those in the copy of a relocated system may lead to its original. */
export function memberAddresses(replica: SystemReplica | undefined, location: Location): string[] {
  const state = replica?.latestState;
  if (!state || isRelocated(state, location)) return [];
  return state.members.map(({ address }) => address).filter((address) => !isForgotten(address));
}

function hasTrace({ database, hasPools, isDamaged }: RaftHello): boolean {
  return database !== '' || hasPools || isDamaged;
}
