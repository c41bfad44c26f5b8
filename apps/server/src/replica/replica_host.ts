import { mkdir } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

import { DaosError, isDaosError, lmdbDistrustPages, pause } from '@daos/common';
import type { ControlLog, Fault, RpcTransport } from '@daos/control';
import { Upkeep, errorMessage, systemClock, type Clock } from '@daos/gurt';
import { dropCachedFiles } from '@daos/native';
import type { DatabaseRollbackResp } from '@daos/proto/mgmt/rollback';
import type { RaftCopy, RaftHello, RaftPacket } from '@daos/proto/raft/transport';
import type { RaftParams } from '@daos/rdb';

import { faultDatabaseLost } from '../faults.js';
import type { Location } from '../system/relocation.js';
import { foundingIdentity, newIdentity, readIdentity, writeIdentity, type ReplicaIdentity } from './identity.js';
import { recoverReplica } from './offline_replica.js';
import { readOldDatabase, retireOldDatabase } from './old_database.js';
import { ReplicaPeers } from './peers.js';
import { createReplicaFile, removeReplicaFile } from './replica_file.js';
import { ReplicaHistory } from './replica_history.js';
import { assessRollback, isUnattended, type SurveyedReplica } from './rollback.js';
import { ServerDirectory } from './server_directory.js';
import { REPLICA_PARAMS, SystemReplica } from './system_replica.js';
import type { VoterView } from './voters.js';

const FOUNDING_PAUSE_MS = 250;
const GREETING_PAUSE_MS = 500;
const REOPEN_PAUSE_MS = 2000;

export interface ReplicaHostOptions extends Location {
  /** `mgmt_svc_voters`: the configured replicas are only the servers to ask first. */
  readonly followsMembers: boolean;
  /** UUIDs of this host's engines that have a rank. */
  readonly engineUuids?: () => readonly string[];
  /** `host:port` of the other replicas in the configuration. */
  readonly otherReplicas: readonly string[];
  /** First in the configured list: it makes the database when there is none. */
  readonly isFounder: boolean;
  /** Whether the storage of this host holds pools, which a new database would not know. */
  readonly hasPools: () => boolean;
  readonly sys: string;
  readonly log: ControlLog;
  readonly transport: RpcTransport;
  readonly raftParams?: Partial<RaftParams>;
  readonly raftClock?: Clock;
  readonly notLeader: () => Error;
  readonly onLead: (replica: SystemReplica) => void;
  readonly onFollow: () => void;
}

/**
 * This server's place for a replica of the system database, from empty storage to a voter.
 *
 * 1. `open` finds what the folder holds. A replica of a database goes on with it, once a majority has not contradicted its mark.
 * 2. Without one, the first of the configured replicas creates a database once all others have confirmed that they hold none. A
 *    majority is not enough: the one that is silent may hold the last copy. If its storage holds pools, the database is lost: it
 *    creates none, and waits for a copy.
 * 3. All others wait until a leader sends them its log.
 * 4. After a recovery elsewhere, this copy belongs to an earlier generation: it is given up, and the replica waits as in 3.
 * 5. A copy that has gone back in time takes no part. It is given up likewise, once the others have a leader. If they cannot elect
 *    one, accepting the rollback is a recovery from the most recent copy.
 * 6. A copy that an I/O error has stopped is opened again until that succeeds. For the protocol, that is a crash and a restart.
 * 7. Where the voters follow the members, a copy that has lost its vote, or cannot be read, is given up once there is a leader.
 */
export class ReplicaHost {
  /** The highest version of the group map in the copies that an accepted rollback has replaced with this one. */
  discardedMapVersion = 0;
  /** Where the voters follow the members. */
  readonly directory: ServerDirectory | undefined;
  readonly peers: ReplicaPeers;
  private readonly greeting: Upkeep;
  private identity: ReplicaIdentity | undefined;
  private history: ReplicaHistory | undefined;
  private current: SystemReplica | undefined;
  private stoppedAt: SystemReplica['position'] | undefined;
  /** The result of the last greeting. */
  private rollback: DatabaseRollbackResp | undefined;
  private folder = '';
  private isLost = false;
  private openFailure: string | undefined;
  private watching: Promise<void> | undefined;
  private closing = new AbortController();
  /** Changes of identity and replica come one after another. */
  private tail: Promise<unknown> = Promise.resolve();

  constructor(private readonly options: ReplicaHostOptions) {
    this.peers = new ReplicaPeers({
      ...options,
      identity: () => this.identity,
      marks: () => ({ mark: this.history?.mark ?? 0n, gap: this.history?.gap }),
      status: () => ({ copy: this.copy(), engines: [...(options.engineUuids?.() ?? [])], isDamaged: this.damage !== undefined }),
    });
    const sources = {
      peers: this.peers,
      replica: () => this.current,
      ownVoters: () => this.copy()?.voters ?? [],
      ask: (address: string) => this.ask(address),
    };
    this.directory = options.followsMembers ? new ServerDirectory({ ...options, ...sources }) : undefined;
    this.greeting = new Upkeep(() => this.greet(), { retryMs: GREETING_PAUSE_MS, onFailure: (error) => this.complain(error) });
  }

  get replica(): SystemReplica | undefined {
    return this.current;
  }
  /** Storage is formatted, but this replica has no copy of the database yet. */
  get isWaiting(): boolean {
    return this.identity !== undefined && this.current === undefined;
  }
  /** Why the copy cannot be read. */
  get damage(): string | undefined {
    return this.openFailure ?? this.current?.failure?.message;
  }
  /** This replica's copy counts for the quorum, as far as it knows. */
  get hasVote(): boolean {
    return this.current?.voters.includes(this.identity?.replica ?? '') ?? false;
  }
  /** The fault to report while this host has pools, and no replica that it can reach has the database. */
  get loss(): Fault | undefined {
    return this.isWaiting && this.isLost ? faultDatabaseLost(this.folder) : undefined;
  }
  /** There will be no leader until an administrator accepts a rollback. */
  get awaitsAcceptance(): boolean {
    return this.rollback?.state === 'rolledBack' && !isUnattended();
  }
  get leaderAddress(): string {
    const leader = this.current?.leader;
    if (leader !== undefined) return this.peers.addressOf(leader);
    return this.current ? '' : (this.directory?.leaderAddress ?? '');
  }
  get voterAddresses(): readonly string[] {
    const voters = this.directory?.voters ?? this.current?.voters.map((replica) => ({ replica, address: '' })) ?? [];
    return voters.map(({ replica, address }) => address || this.peers.addressOf(replica));
  }

  /** Opens what is in `folder`. When this replica is the only one, it leads when this resolves. */
  async open(folder: string): Promise<void> {
    await this.inTurn(async () => {
      if (this.identity) return;
      this.folder = folder;
      this.closing = new AbortController();
      await mkdir(folder, { recursive: true, mode: 0o700 });
      this.history = await ReplicaHistory.open(folder, this.options.log);
      await this.openCopy().catch((error: unknown) => this.noteDamage(error));
    });
    if (this.directory) {
      const isEmpty = (): boolean => this.damage === undefined && !this.options.hasPools();
      const found = (): Promise<void> => this.inTurn(() => this.found());
      this.greeting.start();
      this.watching ??= this.directory.watch(isEmpty, found, this.closing.signal).catch((error: unknown) => this.complain(error));
    } else if (this.options.otherReplicas.length === 0) {
      await this.greet();
      await this.findDatabase();
      await this.current?.untilLeads();
    } else {
      this.greeting.start();
      this.findDatabase().catch((error: unknown) => this.complain(error));
    }
  }

  private async openCopy(): Promise<void> {
    this.openFailure = undefined;
    this.identity =
      readIdentity(this.folder) ?? (await this.takeOverOldDatabase()) ?? (await this.become(newIdentity(this.options.ownAddress)));
    if (this.identity.database !== '') await this.load(this.identity);
  }

  /** The files stay as they are until a leader replaces them. Throws unless the replica is replaced without a command. */
  private noteDamage(error: unknown): void {
    const { directory, options } = this;
    if (!isDaosError(error, 'DF_INVAL', 'CSUM', 'IO', 'NONEXIST', 'ID_MISMATCH')) throw error;
    this.openFailure = errorMessage(error);
    if (directory || options.otherReplicas.length > 0) this.identity ??= newIdentity(options.ownAddress);
    if (!directory) throw error;
    options.log.error(`the copy of the system database is unreadable (${this.openFailure}): see \`dmg system recover --dry-run\``);
  }

  async close(): Promise<void> {
    this.closing.abort();
    void this.greeting.stop();
    await this.inTurn(async () => {
      await this.current?.close();
      const { history } = this;
      this.current = undefined;
      this.identity = undefined;
      this.history = undefined;
      this.isLost = false;
      this.rollback = this.openFailure = this.watching = undefined;
      this.directory?.forget();
      await history?.idle();
    });
  }

  /** What the leader needs to know to keep the group of voters. */
  async view(): Promise<VoterView> {
    const { identity, current } = this;
    if (!identity || !current) throw new DaosError('NOTLEADER', 'this replica has no database');
    const answers = await this.askListed();
    const memberAddresses = new Set(current.db.state.members.map((member) => member.address));
    return { self: identity, voters: current.voters, answers, memberAddresses };
  }

  /** Answers a replica that introduces itself. */
  async hello(caller: RaftHello): Promise<RaftHello> {
    this.peers.met(caller.replica, caller.address);
    await this.inTurn(() => this.giveWay(caller));
    if (caller.copy?.state === 'rolledBack' && this.history?.state === 'current') this.greeting.request();
    const reply = {
      ...this.peers.introduction(),
      witnessed: this.history?.witness(caller) ?? 0n,
      isLeader: this.current?.isLeader ?? false,
    };
    if (!this.directory) return reply;
    // The leader sends no packets to a replica that it has removed.
    if (caller.database === reply.database && caller.copy?.voters.includes(reply.replica) === false) this.greeting.request();
    return { ...reply, ...this.directory.directions(caller, reply), hasPools: reply.database === '' && this.options.hasPools() };
  }

  /**
   * Takes a message of the protocol. A replica without a database takes over the sender's. A message that is not for this
   * replica is dropped: storage was formatted anew, or belongs to another database, and the sender does not know it yet.
   */
  async receive(packet: RaftPacket): Promise<void> {
    const isMeant = await this.inTurn(async () => {
      await this.giveWay(packet);
      const { identity } = this;
      // Packets for this server's former replica must not give it a copy without a vote.
      if (this.directory && packet.to !== '' && packet.to !== identity?.replica) return false;
      const { database, generation } = packet;
      if (identity?.database === '') await this.begin({ ...identity, database, generation });
      return this.identity?.database === database && this.identity.generation === generation;
    });
    if (!isMeant || this.history?.contradicts(packet)) return;
    this.peers.met(packet.replica, packet.address);
    this.history?.witness(packet);
    try {
      this.current?.receive(packet.replica, packet.message);
    } catch (error) {
      if (!isDaosError(error, 'BAD_TARGET')) throw error;
    }
  }

  /** A recovered database takes the place of older copies. */
  private async giveWay(other: { readonly database: string; readonly generation: number }): Promise<void> {
    const { identity } = this;
    if (!identity || identity.database === '' || identity.database !== other.database) return;
    if (identity.generation >= other.generation) return;
    this.options.log.notice('the system database was recovered on another replica: discarding this copy');
    await this.discard();
  }

  private async stopReplica(): Promise<void> {
    this.stoppedAt = this.current?.position ?? this.stoppedAt;
    await this.current?.close();
    this.current = undefined;
    this.options.onFollow();
  }

  private async discard(): Promise<void> {
    await this.stopReplica();
    await this.become(newIdentity(this.options.ownAddress));
    await removeReplicaFile(this.folder);
  }

  private async findDatabase(): Promise<void> {
    const { isFounder, otherReplicas, hasPools, log } = this.options;
    const majority = Math.floor((otherReplicas.length + 1) / 2) + 1;
    let told = false;
    while (!this.closing.signal.aborted && this.identity?.database === '') {
      const answers = (await this.askListed()).filter((answer) => answer !== undefined);
      const isElsewhere = answers.some((answer) => answer.database !== '' || answer.isDamaged);
      const isFoundersTurn = isFounder && !isElsewhere && answers.length + 1 >= majority;
      const wasLost = this.isLost;
      this.isLost = isFoundersTurn && hasPools();
      if (isFoundersTurn && !this.isLost && answers.length === otherReplicas.length) {
        await this.inTurn(() => this.found());
        return;
      }
      const { loss } = this;
      if (loss && !wasLost) log.error(`${loss.description}: ${loss.resolution}`);
      if (!loss && !told)
        log.info(
          isElsewhere || !isFounder
            ? 'waiting for the leader of the management service'
            : 'waiting for other replicas of the management service',
        );
      told = true;
      await sleep(FOUNDING_PAUSE_MS, undefined, { signal: this.closing.signal });
    }
  }

  private async found(): Promise<void> {
    if (this.identity?.database !== '') return;
    this.options.log.info('creating a new system database');
    await this.begin(foundingIdentity(this.options.ownAddress));
  }

  /** The database of a time when there was one replica lives on as the first copy of a replicated one. */
  private async takeOverOldDatabase(): Promise<ReplicaIdentity | undefined> {
    const old = await readOldDatabase(this.folder);
    if (!old) return undefined;
    const identity = foundingIdentity(this.options.ownAddress);
    await createReplicaFile(this.folder, identity, Buffer.from(JSON.stringify(old)));
    await this.become(identity);
    await retireOldDatabase(this.folder);
    this.options.log.notice('the system database was migrated to a replicated log');
    return identity;
  }

  /** Starts as a replica of a database. Its log is there before the identity vouches for it. */
  private async begin(identity: ReplicaIdentity): Promise<void> {
    await createReplicaFile(this.folder, identity);
    await this.load(await this.become(identity));
    this.greeting.request();
  }

  /** Tells the others this replica's address and mark, and acts on what they remember. False until each of them has heard it. */
  private async greet(): Promise<boolean> {
    if (!this.identity?.database) return true;
    const report = await this.survey({ accepts: isUnattended() });
    if (this.directory && (this.current?.leader === undefined || !this.hasVote)) return false;
    return report?.state === 'current' && report.replicas.every(({ state }) => state !== 'absent') && this.history?.state === 'current';
  }

  /**
   * Greets the others, and compares all copies. With `accepts`, this copy replaces the others if they need that and it is the most recent.
   * Undefined if this replica has no copy, or its copy was replaced meanwhile.
   */
  async survey({ accepts }: { readonly accepts: boolean }): Promise<DatabaseRollbackResp | undefined> {
    const { identity } = this;
    const { ownAddress, log } = this.options;
    if (!identity?.database) return undefined;
    const others = await this.askOthers();
    const replies = others.flatMap(({ hello }) => (hello?.replica ? [hello] : []));
    return this.inTurn(async () => {
      if (this.identity === identity) await this.judge(identity, replies, replies.length === others.length);
      if (this.identity !== identity) return undefined;
      const report = assessRollback(identity.database, [{ address: ownAddress, hello: this.peers.introduction() }, ...others]);
      if (this.history?.state === 'rolledBack' && report.problem !== '' && report.problem !== this.rollback?.problem) {
        log.notice(`the rollback of the system database cannot be accepted yet: ${report.problem}`);
      }
      this.rollback = report;
      if (accepts && report.keptAddress === ownAddress) {
        await this.prevail(replies);
        log.notice('the rollback of the system database is accepted: this copy replaces the others');
      }
      return report;
    });
  }

  /** Makes this copy the only voter after the loss of the quorum. `others`: what the surviving replicas say of themselves. */
  recover({ replica, generation }: Pick<RaftHello, 'replica' | 'generation'>, others: readonly RaftHello[]): Promise<void> {
    return this.inTurn(async () => {
      if (this.identity?.replica !== replica || this.identity.generation !== generation) return;
      await this.prevail(others);
      this.options.log.notice('the system database has lost its quorum, and continues from this copy');
    });
  }

  /** Begins a new generation with this copy. The others discard theirs when they hear of it. */
  private async prevail(replies: readonly RaftHello[]): Promise<void> {
    await this.stopReplica();
    const next = this.adopt(await recoverReplica(this.folder));
    this.discardedMapVersion = Math.max(0, ...replies.map(({ copy }) => copy?.mapVersion ?? 0));
    await this.load(next);
    this.greeting.request();
  }

  private copy(): RaftCopy | undefined {
    const position = this.current?.position ?? this.stoppedAt;
    return position && this.history && { ...position, ...this.history.summary };
  }

  private async judge({ replica, database }: ReplicaIdentity, replies: readonly RaftHello[], haveAllReplied: boolean): Promise<void> {
    const { history, current } = this;
    const { log } = this.options;
    if (!history) return;
    if (this.directory && replies.some((reply) => reply.database === database && this.isSupersededBy(reply))) {
      log.notice('discarding this copy of the system database, which has no vote any more or cannot be read');
      return this.discard();
    }
    const before = history.state;
    const voters = current?.voters ?? [];
    const heard = voters.filter((voter) => voter === replica || replies.some((reply) => reply.replica === voter));
    await history.judge(replies, 2 * heard.length > voters.length || haveAllReplied);
    if (history.state === 'current' && before === 'unverified') current?.start();
    if (history.state !== 'rolledBack') return;
    if (before !== 'rolledBack') {
      await this.stopReplica();
      log.error(
        `the system database in ${this.folder} has gone back in time: it does not vote, and is replaced once the other replicas have a ` +
          'leader; if a majority was restored, run `dmg system accept-rollback`, which gives up the changes that no copy has',
      );
    }
    if (!replies.some((reply) => reply.isLeader && reply.database === database)) return;
    log.notice('discarding the outdated copy of the system database');
    await this.discard();
  }

  /** A deposed leader does not know of the votes that its successor has given. */
  private isSupersededBy({ isLeader, isDismissed, copy }: RaftHello): boolean {
    if (this.openFailure !== undefined) return isLeader;
    return isDismissed && (copy?.lastTerm ?? 0n) >= (this.copy()?.lastTerm ?? 0n);
  }

  private async askOthers(): Promise<SurveyedReplica[]> {
    if (this.directory) return this.directory.greetReplicas();
    const answers = await this.askListed();
    return this.options.otherReplicas.map((address, index) => ({ address, hello: answers[index] }));
  }

  /** A stale DNS record can lead to this server, or to one that another name leads to as well. That replica counts as silent. */
  private async askListed(): Promise<(RaftHello | undefined)[]> {
    const { otherReplicas, ownAddress } = this.options;
    const answers = await Promise.all(otherReplicas.map((address) => this.ask(address)));
    const addresses = [ownAddress, ...answers.map((answer) => answer?.address)];
    return answers.map((answer, index) => (addresses.indexOf(answer?.address) > index ? answer : undefined));
  }

  private async ask(address: string): Promise<RaftHello | undefined> {
    const answer = await this.peers.hello(address);
    if (!answer) return undefined;
    this.directory?.note(answer);
    await this.inTurn(() => this.giveWay(answer));
    return answer;
  }

  private async become(identity: ReplicaIdentity): Promise<ReplicaIdentity> {
    await writeIdentity(this.folder, identity);
    return this.adopt(identity);
  }

  private adopt(identity: ReplicaIdentity): ReplicaIdentity {
    this.identity = identity;
    this.rollback = this.stoppedAt = this.openFailure = undefined;
    this.discardedMapVersion = 0;
    this.history?.accept();
    return identity;
  }

  /** The replica starts at once if its storage is known to be current. */
  private async load(identity: ReplicaIdentity): Promise<void> {
    const { log, onLead, onFollow, notLeader, raftParams, raftClock = systemClock } = this.options;
    // Nothing restarts this process after a corrupt page has ended it, and the file is small.
    lmdbDistrustPages();
    this.current = await SystemReplica.open({
      folder: this.folder,
      identity,
      log,
      notLeader,
      params: { ...REPLICA_PARAMS, ...raftParams },
      clock: raftClock,
      onLead,
      onFollow,
      send: (replica, message) => {
        this.peers.send(replica, message);
      },
      onChanged: () => {
        if (this.directory) this.greeting.request();
      },
      onFailed: (error) => {
        if (isDaosError(error, 'IO', 'NVME_IO')) void this.reopen(identity);
      },
      afterWrite: () => this.advanceMark(),
    });
    if (this.history?.state === 'current') this.current.start();
  }

  private async reopen(identity: ReplicaIdentity): Promise<void> {
    const { current: failed, closing } = this;
    const isDue = (): boolean => !closing.signal.aborted && this.current === failed;
    let told = '';
    while (isDue()) {
      await pause(REOPEN_PAUSE_MS, closing.signal);
      await this.inTurn(async () => {
        if (!isDue()) return;
        await failed?.close().catch(() => undefined);
        await dropCachedFiles(`${this.folder}/`);
        await this.load(identity);
        this.options.log.notice('the system database was reopened after an I/O error');
      }).catch((error: unknown) => {
        if (errorMessage(error) !== told) this.complain(error);
        told = errorMessage(error);
      });
    }
  }

  /** Followers send no packets to each other, so they witness each other's marks by greetings. */
  private async advanceMark(): Promise<void> {
    if (!this.directory && this.options.otherReplicas.length === 0) return;
    await this.history?.advance();
    this.greeting.request();
  }

  private complain(error: unknown): void {
    if (!this.closing.signal.aborted) this.options.log.error(`system database: ${errorMessage(error)}`);
  }

  private inTurn<T>(run: () => Promise<T>): Promise<T> {
    const turn = this.tail.then(run);
    this.tail = turn.catch(() => undefined);
    return turn;
  }
}
