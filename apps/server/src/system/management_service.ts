import { NotLeaderError, NotReplicaError, Sentinel, type ControlLog, type RpcTransport } from '@daos/control';
import { DaosError } from '@daos/common';
import { errorMessage, systemClock, type Clock } from '@daos/gurt';
import type { RaftParams } from '@daos/rdb';
import type { DatabaseRollbackResp } from '@daos/proto/mgmt/rollback';
import { JoinResp_State, type JoinReq } from '@daos/proto/mgmt/svc';
import type { RaftHello, RaftPacket } from '@daos/proto/raft/transport';

import type { VoterTarget } from '../config/server_config.js';
import { faultDatabaseRolledBack } from '../faults.js';
import type { JoinOutcome } from '../harness/instance.js';
import { ReplicaHost } from '../replica/replica_host.js';
import type { SystemReplica } from '../replica/system_replica.js';
import { voterCountOf } from '../replica/voter_plan.js';
import { VoterWatch } from '../replica/voter_watch.js';
import { VoterKeeper, listedVoterStep } from '../replica/voters.js';
import { fabricSecretOf, makeFabricSecret } from './fabric_secret.js';
import { GroupUpdater, type GroupSender } from './group_updater.js';
import { JoinBatches, type Joined } from './join_batches.js';
import { isAvailable, type Member } from './member.js';
import { RankNotes } from './rank_notes.js';
import { isRelocated, localFabricUri, settleLocation } from './relocation.js';
import type { SystemDb } from './system_db.js';
import { SystemOp } from './system_state.js';

const UNFORMATTED = `${Sentinel.UNINITIALIZED}; if it has run before, check that its disks are mounted`;

export interface ManagementServiceOptions {
  /** `host:port` of all replicas; with `voterTarget`, of the servers to ask first. */
  readonly replicas: readonly string[];
  readonly voterTarget?: VoterTarget | undefined;
  /** Which of them this server is; undefined: none. */
  readonly ownReplica: string | undefined;
  /** This server's own control address, `ip:port`. */
  readonly ownAddress: string;
  /** System name as requests carry it. */
  readonly sys: string;
  readonly log: ControlLog;
  readonly transport: RpcTransport;
  /** Whether the member's storage is on this host, and the process that joined with it does not run. */
  readonly isIdle: (member: Member) => boolean;
  /** UUIDs of this host's engines that have a rank. */
  readonly engineUuids?: () => readonly string[];
  /** Whether the storage of this host holds pools. */
  readonly hasPools: () => boolean;
  readonly groupSender: GroupSender;
  /** Other times and sizes of the replicated log than the usual ones. */
  readonly raftParams?: Partial<RaftParams>;
  /** The clock of elections and heartbeats; by default the system's. */
  readonly raftClock?: Clock;
  /** This server leads from now on, and everything that is known is in its database. */
  readonly onStepUp: () => void;
  /** Engines have joined this leader. */
  readonly onJoined?: () => void;
}

/**
 * The management service as this server takes part in it. Replicas hold the system database and elect one of them to
 * lead; all other servers know who the replicas are.
 *
 * 1. `openDb` opens this replica once the storage it lives on is formatted.
 * 2. Elected, it steps up: it makes sure that its database is complete, takes over the group map and the replicas, and then
 *    answers what only the leader may. Until then it asks callers to try again.
 * 3. It steps down when a majority does not follow it any more, and sends callers to the next leader.
 * 4. `close` ends its part; others go on.
 */
export class ManagementService {
  readonly host: ReplicaHost | undefined;
  private readonly voters: VoterKeeper;
  private voterWatch: VoterWatch | undefined;
  private needsFormat = false;
  private hasSteppedUp = false;
  /** Counts gains and losses of leadership: a step-up that was overtaken ends without effect. */
  private leadershipTurn = 0;
  private readonly joins: JoinBatches;
  readonly groupUpdater: GroupUpdater;
  readonly rankNotes = new RankNotes();

  constructor(private readonly options: ManagementServiceOptions) {
    const { log, ownAddress } = options;
    this.groupUpdater = new GroupUpdater(() => this.localDb?.state, options.groupSender, log);
    this.host =
      options.ownReplica === undefined && !options.voterTarget
        ? undefined
        : new ReplicaHost({
            ...options,
            followsMembers: options.voterTarget !== undefined,
            otherReplicas: options.replicas.filter((replica) => replica !== options.ownReplica),
            isFounder: options.replicas[0] === options.ownReplica,
            notLeader: () => this.notLeader(),
            onLead: (replica) => {
              void this.stepUp(replica);
            },
            onFollow: () => {
              this.stepDown();
            },
          });
    this.joins = new JoinBatches({
      log,
      ownAddress,
      // Engines go on asking while it has stopped.
      db: () => this.leaderDb(),
      joined: () => {
        this.groupUpdater.request();
        this.voters.request();
        options.onJoined?.();
      },
    });
    this.voters = new VoterKeeper({
      log,
      look: async () =>
        this.voterWatch ? { change: await this.voterWatch.next(), isSettled: false } : listedVoterStep(await this.requireHost().view()),
      change: async (change) => {
        await this.requireReplicaNode().change(change);
        if ('remove' in change) await this.voterWatch?.dismiss(change.remove);
      },
    });
  }

  /** The servers that callers should ask: the voters, or the configured ones where those are fixed or not all known. */
  get replicas(): readonly string[] {
    const voters = this.host?.directory?.voters.map(({ address }) => address) ?? [];
    if (voters.length > 0 && !voters.includes('')) return voters;
    return [...new Set([...voters.filter((address) => address !== ''), ...this.options.replicas])];
  }
  /** Those of them that are not this server. */
  get otherReplicas(): readonly string[] {
    const { ownReplica, ownAddress } = this.options;
    return this.replicas.filter((replica) => replica !== ownReplica && replica !== ownAddress);
  }
  /** No other server can have the database. */
  get isOnlyReplica(): boolean {
    return this.runsReplica && this.otherReplicas.length === 0 && (!this.options.voterTarget || this.host?.hasVote === true);
  }
  /** How many replicas should vote; 0 if this server cannot tell. */
  get votersExpected(): number {
    const { voterTarget, replicas } = this.options;
    if (!voterTarget) return this.runsReplica ? replicas.length : 0;
    const serving = this.localDb?.state.members.filter(isAvailable);
    return serving ? voterCountOf(voterTarget, new Set(serving.map(({ address }) => address)).size) : 0;
  }
  get ownAddress(): string {
    return this.options.ownAddress;
  }
  get runsReplica(): boolean {
    return this.host !== undefined;
  }
  /** This server leads and has stepped up. */
  get leads(): boolean {
    return this.hasSteppedUp;
  }
  /** `ip:port` of the leader; empty when this server does not know one. */
  get leaderAddress(): string {
    if (this.host) return this.host.leaderAddress;
    const [only, ...more] = this.options.replicas;
    return only !== undefined && more.length === 0 ? only : '';
  }
  /** Control addresses of the replicas that have a vote. */
  get voterAddresses(): readonly string[] {
    return this.host?.voterAddresses ?? [];
  }

  /** The storage that holds the database waits for a format. */
  markNeedsFormat(): void {
    this.needsFormat = true;
  }

  /** Opens the database in `folder`; a replica that is the only one leads when this resolves. */
  async openDb(folder: string): Promise<void> {
    if (!this.host) return;
    await this.host.open(folder);
    this.needsFormat = false;
  }

  /** The database, on the leader. Throws what tells a client where to go, or to wait. */
  requireLeader(): SystemDb {
    this.refuseWhenStopped();
    return this.leaderDb();
  }

  private leaderDb(): SystemDb {
    const replica = this.requireReplicaNode();
    if (this.hasSteppedUp) return replica.db;
    if (replica.isLeader) throw new Error(Sentinel.STEP_UP);
    throw this.notLeader();
  }

  /**
   * The database where it may only be read. It may lack the last changes; answers carry its version. A leader answers once
   * it has stepped up: before, its database tells of a time before the start, of engines that do not run any more.
   */
  requireReplica(): SystemDb {
    this.refuseWhenStopped();
    const replica = this.requireReplicaNode();
    if (replica.isLeader && !this.hasSteppedUp) throw new Error(Sentinel.STEP_UP);
    const db = this.localDb;
    if (db) return db;
    throw this.notLeader();
  }

  /** A database that nobody else has, and that failed: callers would look for its leader until their time is up. */
  private refuseWhenStopped(): void {
    const failure = this.host?.replica?.failure;
    if (!failure || !this.isOnlyReplica) return;
    throw new Error(
      `the system database has stopped (${failure.message}): repair its disk; if the error remains, see the log of daos_server, and restart it`,
    );
  }

  /** The database if this server holds a copy that may be read. After a relocation, that is once the leader has removed the old addresses. */
  get localDb(): SystemDb | undefined {
    const replica = this.host?.directory && !this.host.hasVote ? undefined : this.host?.replica;
    return replica?.isReadable && !isRelocated(replica.db.state, this.options) ? replica.db : undefined;
  }

  private notLeader(): Error {
    if (this.host?.awaitsAcceptance) return faultDatabaseRolledBack();
    return new NotLeaderError(this.leaderAddress, this.replicas);
  }

  /**
   * Gives up leadership when another replica could do what this one cannot, because no engine runs here. True when it
   * did: the caller should be sent to the next leader.
   */
  yieldToOthers(reason: string): boolean {
    const replica = this.host?.replica;
    if (!replica || !this.hasSteppedUp || !this.othersHaveEngines(replica)) return false;
    this.options.log.notice(`giving up leadership of the management service: ${reason}`);
    replica.resign();
    return true;
  }

  private othersHaveEngines({ db }: SystemReplica): boolean {
    const others = new Set(this.voterAddresses.filter((address) => address !== this.options.ownAddress));
    return db.state.members.some((member) => others.has(member.address) && isAvailable(member));
  }

  /**
   * Answers another replica that introduces itself. Storage that was not looked at yet may hold the database: to say that
   * there is none could begin a second system.
   */
  async hello(caller: RaftHello): Promise<RaftHello> {
    const answer = await this.requireHost().hello(caller);
    if (answer.replica === '' && !this.needsFormat) throw new Error(Sentinel.RAFT_UNAVAILABLE);
    // A server can get a new replica without any engine joining.
    if (this.hasSteppedUp && !this.voterWatch && !this.host?.replica?.voters.includes(caller.replica)) this.voters.request();
    return answer;
  }

  /** Takes a message of the protocol between replicas. */
  receive(packet: RaftPacket): Promise<void> {
    return this.requireHost().receive(packet);
  }

  /** Reports whether the database is rolled back, and accepts that. The caller is redirected to the replica whose copy is kept. */
  async acceptRollback({ dryRun }: { readonly dryRun: boolean }): Promise<DatabaseRollbackResp> {
    const report = await this.requireHost().survey({ accepts: !dryRun });
    if (!report) {
      this.requireReplicaNode();
      throw new Error(Sentinel.RAFT_UNAVAILABLE);
    }
    if (dryRun || report.state !== 'rolledBack' || report.keptAddress === this.ownAddress) return report;
    throw new NotLeaderError(report.keptAddress, this.replicas);
  }

  private requireHost(): ReplicaHost {
    if (!this.host) throw new NotReplicaError(this.options.replicas);
    return this.host;
  }

  private requireReplicaNode(): SystemReplica {
    const { replica } = this.requireHost();
    if (replica) return replica;
    if (this.host?.loss) throw this.host.loss;
    // A server without a copy may know of a leader that is gone; the voters know better.
    if (this.host?.isWaiting)
      throw this.host.directory && !this.host.awaitsAcceptance ? new NotReplicaError(this.replicas) : this.notLeader();
    throw new Error(this.needsFormat ? UNFORMATTED : Sentinel.RAFT_UNAVAILABLE);
  }

  private async stepUp(replica: SystemReplica): Promise<void> {
    const { log, ownAddress, onStepUp } = this.options;
    const turn = ++this.leadershipTurn;
    try {
      if (await settleLocation(replica.db, this.options)) {
        log.notice('the system was moved or copied: it has discarded its former addresses and renewed its shared secret');
      }
      await this.adoptLocalMembers(replica.db);
      // A new system has none yet, nor has one of an older version.
      await replica.db.commit(makeFabricSecret);
      // Running engines ignore group maps below the version of a discarded history.
      while (replica.db.state.mapVersion < this.requireHost().discardedMapVersion) {
        await replica.db.commit(() => ({ op: SystemOp.BUMP_MAP_VERSION }));
      }
      // The former leader may have fallen in the middle of telling the engines: a new version reaches all of them.
      if (replica.db.state.members.length > 0) await replica.db.commit(() => ({ op: SystemOp.BUMP_MAP_VERSION }));
    } catch (error) {
      if (turn !== this.leadershipTurn) return;
      log.notice(`step-up failed: ${errorMessage(error)}`);
      replica.resign();
      return;
    }
    if (turn !== this.leadershipTurn || !replica.isLeader) return;
    this.hasSteppedUp = true;
    log.info(`MS leader running on ${ownAddress}`);
    this.groupUpdater.start();
    this.voterWatch = this.watchVoters(replica);
    this.voters.start();
    onStepUp();
  }

  private watchVoters({ db }: SystemReplica): VoterWatch | undefined {
    const { voterTarget: target, raftClock: clock = systemClock } = this.options;
    const { directory, peers } = this.requireHost();
    return (
      target && directory && new VoterWatch({ target, directory, clock, self: () => peers.introduction(), members: () => db.state.members })
    );
  }

  private stepDown(): void {
    this.leadershipTurn++;
    if (!this.hasSteppedUp) return;
    this.hasSteppedUp = false;
    this.options.log.info(`MS leader no longer running on ${this.options.ownAddress}`);
    void this.groupUpdater.stop();
    void this.voters.stop();
  }

  /** The control port may be another one than last time, and engines of this host that do not run are no members at work. */
  private async adoptLocalMembers(db: SystemDb): Promise<void> {
    const { isIdle, ownAddress } = this.options;
    const running = new Set(['Joined', 'Ready', 'Starting', 'Stopping', 'CheckerStarted']);
    for (const { rank } of db.state.members.filter(isIdle)) {
      await db.updateMember(rank, ({ state, address, fabricUri }) => {
        const stopped = running.has(state) && { state: 'Stopped' as const, info: 'daos_server was restarted' };
        if (!stopped && address === ownAddress && localFabricUri(fabricUri) === fabricUri) return undefined;
        return { address: ownAddress, fabricUri: localFabricUri(fabricUri), ...stopped };
      });
    }
  }

  /** Takes an engine into the system, with all others that ask now. Throws what refuses it. */
  join(request: JoinReq, peer: string): Promise<Joined> {
    return this.joins.join(request, peer);
  }

  /** For a server of 0.7.0 whose engine, known by its storage, still accepts unauthenticated ones. */
  fabricSecret(uuid: string): Uint8Array {
    const { state } = this.requireLeader();
    if (!state.memberByUuid(uuid)) throw new DaosError('NONEXIST', `no engine with storage ${uuid} has joined`);
    return fabricSecretOf(state);
  }

  async close(): Promise<void> {
    this.stepDown();
    await this.groupUpdater.stop();
    await this.voters.stop();
    await this.joins.settled();
    await this.host?.close();
  }
}

export function joinStateToWire(outcome: JoinOutcome): JoinResp_State {
  return outcome.excluded ? JoinResp_State.OUT : JoinResp_State.IN;
}
