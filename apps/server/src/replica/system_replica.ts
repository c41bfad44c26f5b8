import { isDaosError } from '@daos/common';
import type { ControlLog } from '@daos/control';
import { errorMessage, type Clock } from '@daos/gurt';
import type { RaftCopy } from '@daos/proto/raft/transport';
import { RaftNode, type RaftFile, type RaftMemberChange, type RaftParams } from '@daos/rdb';

import { Deferred } from '../harness/deferred.js';
import { SystemDb } from '../system/system_db.js';
import type { SystemState } from '../system/system_state.js';
import type { ReplicaIdentity } from './identity.js';
import { openReplicaFile, stateAtEndOf } from './replica_file.js';
import { SnapshotFolder } from './snapshots.js';

/** The management service's own times: a leader that is lost has a successor after two to four seconds. */
export const REPLICA_PARAMS: Partial<RaftParams> = {
  electionTimeoutMs: 2_000,
  heartbeatMs: 500,
  resendMs: 500,
  leaseGraceMs: 1_000,
  compactThreshold: 32,
};

export interface SystemReplicaOptions {
  readonly folder: string;
  readonly identity: ReplicaIdentity;
  readonly params: Partial<RaftParams>;
  readonly clock: Clock;
  readonly log: ControlLog;
  /** What tells a caller where the leader is, for a change that this replica cannot make. */
  readonly notLeader: () => Error;
  /** This replica leads, and its database holds all that was committed before. */
  readonly onLead: (replica: SystemReplica) => void;
  readonly onFollow: () => void;
  /** The leader or the voters are others, as far as this replica knows. */
  readonly onChanged?: () => void;
  /** See `failure`. */
  readonly onFailed?: (error: Error) => void;
  readonly send: (replica: string, message: Uint8Array) => void;
  readonly afterWrite: () => Promise<void>;
}

/** One replica of the system database: the log that is replicated, and the state that it makes. */
export class SystemReplica {
  readonly db: SystemDb;
  private readonly node: RaftNode;
  private readonly led = new Deferred<undefined>();
  private readonly stateAtOpen: SystemState;
  private wasCurrent = false;
  private changes = 0;
  private stopReason: Error | undefined;
  private closing: Promise<void> | undefined;

  private constructor(
    private readonly options: SystemReplicaOptions,
    db: SystemDb,
    private readonly file: RaftFile<void>,
    private readonly snapshots: SnapshotFolder,
  ) {
    const { log, identity, onFollow, onLead, params, clock, send, afterWrite } = options;
    this.db = db;
    this.stateAtOpen = stateAtEndOf(file, db);
    this.node = new RaftNode({
      id: identity.replica,
      storage: file,
      params,
      clock,
      send,
      afterWrite,
      events: {
        leading: () => {
          this.led.resolve(undefined);
          onLead(this);
        },
        following: onFollow,
        changed: () => {
          log.info(`management service: leader ${this.leader ?? 'unknown'}, replicas ${this.voters.join(', ')}`);
          options.onChanged?.();
        },
        failed: (error) => {
          this.stopReason = error;
          log.error(`the system database has stopped on this server: ${error.message}`);
          onFollow();
          options.onFailed?.(error);
        },
      },
    });
  }

  static async open(options: SystemReplicaOptions): Promise<SystemReplica> {
    const { folder, identity, log } = options;
    let replica: SystemReplica;
    const db: SystemDb = new SystemDb((entry) => replica.propose(entry));
    const snapshots = new SnapshotFolder(folder);
    let isSnapshotDue = false;
    const saveSnapshot = (): void => {
      isSnapshotDue = false;
      const { database, generation } = identity;
      snapshots.save({ database, generation, version: db.version }, db.snapshot()).catch((error: unknown) => {
        log.error(`cannot write a snapshot of the system database: ${errorMessage(error)}`);
      });
    };
    const file = await openReplicaFile(folder, identity, db, () => {
      // Entries that are applied together share one snapshot.
      if (!isSnapshotDue) queueMicrotask(saveSnapshot);
      isSnapshotDue = true;
    });
    try {
      replica = new SystemReplica(options, db, file, snapshots);
    } catch (error) {
      await file.close();
      throw error;
    }
    return replica;
  }

  /** Until this is called, the replica sends nothing and ignores what it receives. */
  start(): void {
    this.node.start();
  }

  /** Why the database takes no part any more, until it is opened again; undefined while all is well. */
  get failure(): Error | undefined {
    return this.stopReason;
  }
  /** This replica leads, and knows all that was committed before. */
  get isLeader(): boolean {
    return this.node.isLeader;
  }
  /** Who leads, as far as this replica knows. */
  get leader(): string | undefined {
    return this.node.leader()?.id;
  }
  get voters(): readonly string[] {
    return this.node.members();
  }
  /** A change of the voters is not committed yet. */
  get isChanging(): boolean {
    return this.changes > 0;
  }
  /** The most that this copy can tell, also without a leader. It may be outdated, or include changes that were never committed. */
  get latestState(): SystemState {
    return this.isReadable || this.db.version > this.stateAtOpen.version ? this.db.state : this.stateAtOpen;
  }
  /** What replicas compare their copies by. */
  get position(): Pick<RaftCopy, 'lastTerm' | 'lastIndex' | 'voters' | 'mapVersion'> {
    const { term, index } = this.node.lastEntry;
    return { lastTerm: BigInt(term), lastIndex: BigInt(index), voters: [...this.voters], mapVersion: this.db.state.mapVersion };
  }
  /** The database may be read: since it was opened it has caught up with a leader once. Later it may lag a little. */
  get isReadable(): boolean {
    this.wasCurrent ||= this.node.isCurrent;
    return this.wasCurrent && this.failure === undefined;
  }

  /** Resolves when this replica leads for the first time. */
  async untilLeads(): Promise<void> {
    await this.led.promise;
  }

  receive(from: string, message: Uint8Array): void {
    this.node.receive(from, message);
  }

  /** Adds or removes one replica; resolves when a majority has it in its log. */
  change(change: RaftMemberChange): Promise<void> {
    this.changes++;
    return this.node.changeMembers(change).finally(() => this.changes--);
  }

  /** Asks another replica to lead; nothing when this one does not. */
  resign(): void {
    if (this.failure === undefined) this.node.resign(this.node.term);
  }

  close(): Promise<void> {
    return (this.closing ??= this.closeOnce());
  }

  private async closeOnce(): Promise<void> {
    await this.node.stop();
    await this.snapshots.settled();
    await this.file.close();
  }

  private async propose(entry: Uint8Array): Promise<void> {
    if (this.failure) throw this.failure;
    // What was decided on the state is right only when the state is complete.
    if (!this.node.isLeader) throw this.options.notLeader();
    try {
      await this.node.propose(this.node.term, entry);
    } catch (error) {
      throw isDaosError(error, 'NOTLEADER', 'CANCELED') ? this.options.notLeader() : error;
    }
  }
}
