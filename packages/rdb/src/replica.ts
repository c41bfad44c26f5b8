import { existsSync } from 'node:fs';

import { getLogger, type Clock, type Random } from '@daos/gurt';
import { DaosError, isDaosError, lmdbDistrustPages, type Uuid } from '@daos/common';
import { dropCachedFiles } from '@daos/native';

import { entryEncode, RdbOpcode } from './entry.js';
import { RDB_SPACE_RESERVED, rdbCapacityFromEnv } from './limits.js';
import { LocalState, type RdbQueries } from './queries.js';
import { RaftNode } from './raft/node.js';
import type { RaftParams } from './raft/params.js';
import { replicaIdOf, replicaIdToText, type RdbReplicaId } from './replica_id.js';
import type { RdbEndpoint, RdbTransport } from './router.js';
import { Steps, type RdbCallbacks } from './steps.js';
import { RdbStore, type RdbResult, type RdbStorage } from './store.js';
import { RdbTx } from './transaction.js';

export interface RdbParams {
  /** File of the replica. */
  readonly path: string;
  readonly uuid: Uuid;
  /** Term in which the caller acts: DER_STALE when the replica knows a newer one. */
  readonly callerTerm?: number | undefined;
  /** The engine's `RdbRouter`. A replica without one is alone. */
  readonly transport?: RdbTransport | undefined;
  readonly clock?: Clock | undefined;
  readonly random?: Random | undefined;
  /** Default: DAOS's, as the environment changes them. */
  readonly raft?: Partial<RaftParams> | undefined;
  /** See `RaftNodeOptions.schedule`. */
  readonly schedule?: ((run: () => void) => void) | undefined;
}

export interface RdbCreateParams extends RdbParams {
  readonly self: RdbReplicaId;
  /**
   * Replicas of a new database, the same on each: generations 1 to n. Default this one alone. Empty for a replica that the
   * leader of an existing database is going to add.
   */
  readonly replicas?: readonly RdbReplicaId[] | undefined;
  /** Default DAOS_MD_CAP, else 1 GiB. */
  readonly capacityBytes?: number | undefined;
}

export interface RdbInfo {
  readonly uuid: Uuid;
  readonly self: RdbReplicaId;
  readonly term: number;
  readonly lastIndex: number;
  readonly base: number;
  readonly capacityBytes: number;
  readonly usedBytes: number;
}

/** What a replica that does not run knows: to choose the one that a lost database is recovered from. */
export interface RdbClue {
  readonly self: RdbReplicaId;
  readonly term: number;
  readonly vote: RdbReplicaId | undefined;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly baseIndex: number;
  readonly baseTerm: number;
  readonly replicas: readonly RdbReplicaId[];
  /** Its state does not match its checksum, so it is of use only if no other replica is left. */
  readonly isCorrupt?: boolean;
  /** It is corrupt and has peers, so `open` fails. */
  readonly isRefused?: boolean;
}

/** What became of a change of replicas: those that it did not get to, beginning with the one that failed. */
export interface RdbModifyResult {
  readonly rest: readonly RdbReplicaId[];
  readonly error: DaosError | undefined;
}

const log = getLogger('rdb');

/** One replica of a replicated database. Life cycle: `create` or `open`, `start`, `stop`. */
export class RdbReplica implements RdbEndpoint {
  readonly uuid: Uuid;
  readonly self: RdbReplicaId;
  private readonly node: RaftNode<RdbResult>;
  private readonly steps: Steps;
  private stopping: Promise<void> | undefined;

  private constructor(
    private readonly store: RdbStorage,
    private readonly params: Omit<RdbParams, 'path' | 'uuid'>,
  ) {
    this.uuid = store.superblock.uuid;
    this.self = store.superblock.self;
    const schedule = params.schedule ?? ((run) => void setImmediate(run));
    this.steps = new Steps(`RDB ${this.uuid}`, (term) => this.resign(term), schedule);
    this.node = new RaftNode({
      id: replicaIdToText(this.self),
      storage: store,
      send: (to, bytes) => params.transport?.send(this.uuid, this.self, replicaIdOf(to), bytes),
      events: {
        leading: (term) => this.steps.up(term),
        following: (term) => this.steps.down(term),
        failed: (error) => this.steps.fail(error),
      },
      ...(params.clock ? { clock: params.clock } : {}),
      ...(params.random ? { random: params.random } : {}),
      ...(params.raft ? { params: params.raft } : {}),
      schedule,
    });
  }

  /** Makes the file of a new replica. DER_EXIST when it is there. */
  static create(params: RdbCreateParams): RdbReplica {
    const { path, uuid, self, replicas = [self] } = params;
    const store = RdbStore.create(path, uuid, self, replicas, params.capacityBytes ?? rdbCapacityFromEnv());
    const replica = new RdbReplica(store, params);
    if (params.callerTerm !== undefined) replica.node.ping(params.callerTerm);
    return replica;
  }

  /** DER_NONEXIST, DER_DF_INVAL, DER_DF_INCOMPT, DER_ID_MISMATCH: see `RdbStore.open`. DER_STALE for an old caller. */
  static async open(params: RdbParams): Promise<RdbReplica> {
    const store = await RdbStore.open(params.path, params.uuid);
    try {
      const replica = new RdbReplica(store, params);
      if (params.callerTerm !== undefined) replica.node.ping(params.callerTerm);
      return replica;
    } catch (error) {
      await store.close();
      throw error;
    }
  }

  /** A replica whose storage is no file: in simulations. */
  static on(storage: RdbStorage, params: Omit<RdbParams, 'path' | 'uuid'>): RdbReplica {
    return new RdbReplica(storage, params);
  }

  static exists(path: string): boolean {
    return existsSync(path);
  }

  /** After a closed replica has failed: its next open trusts neither the page cache nor the structure of its store. */
  static async distrust(path: string): Promise<void> {
    lmdbDistrustPages();
    await dropCachedFiles(path);
  }

  /** Removes the file of a closed replica; none is success. */
  static destroy(path: string): Promise<void> {
    return RdbStore.destroy(path);
  }

  /** Looks at a replica that does not run. Errors as of `open`, except DER_CSUM. */
  static glance(params: Pick<RdbParams, 'path' | 'uuid'>): Promise<RdbClue> {
    return RdbReplica.offline(params, (store) => {
      const { hardState, base, entries } = store.load();
      const last = entries.at(-1) ?? base;
      return {
        self: store.superblock.self,
        term: hardState.term,
        vote: hardState.vote === undefined ? undefined : replicaIdOf(hardState.vote),
        lastIndex: last.index,
        lastTerm: last.term,
        baseIndex: base.index,
        baseTerm: base.term,
        replicas: store.members().map(replicaIdOf),
        ...(store.isCorrupt && { isCorrupt: true }),
        ...(store.isRefused && { isRefused: true }),
      };
    });
  }

  /**
   * Reads a replica that does not run, up to its last entry, committed or not. For tools that recover what can be. What
   * `read` returns must not use the database any more.
   */
  static readLocal<T>(params: Pick<RdbParams, 'path' | 'uuid'>, read: (state: RdbQueries) => T): Promise<T> {
    return RdbReplica.offline(params, (store) => {
      store.applyAll();
      return read(new LocalState(store.view()));
    });
  }

  /**
   * Forced recovery when a majority of the replicas is lost: this one, which does not run, is the whole database from now on
   * and keeps its data. All others must have been destroyed.
   */
  static dictate(params: Pick<RdbParams, 'path' | 'uuid'>): Promise<void> {
    return RdbReplica.offline(params, (store) => store.dictate());
  }

  private static async offline<T>({ path, uuid }: Pick<RdbParams, 'path' | 'uuid'>, work: (store: RdbStore) => T | Promise<T>): Promise<T> {
    const store = await RdbStore.open(path, uuid, { isSalvaging: true });
    try {
      return await work(store);
    } finally {
      await store.close();
    }
  }

  get isStopping(): boolean {
    return this.stopping !== undefined;
  }

  get isLeader(): boolean {
    return this.node.isLeader;
  }

  get term(): number {
    return this.node.term;
  }

  /** Who leads, as far as this replica knows. */
  leader(): { readonly replica: RdbReplicaId; readonly term: number } | undefined {
    const known = this.node.leader();
    return known && { replica: replicaIdOf(known.id), term: known.term };
  }

  replicas(): RdbReplicaId[] {
    return this.node.members().map(replicaIdOf);
  }

  ranks(): number[] {
    return this.replicas().map(({ rank }) => rank);
  }

  logEnd(): Pick<RdbClue, 'term' | 'lastTerm' | 'lastIndex' | 'isRefused'> {
    const { term: lastTerm, index: lastIndex } = this.node.lastEntry;
    return { term: this.term, lastTerm, lastIndex };
  }

  info(): RdbInfo {
    const { last, base } = this.node.position();
    return {
      uuid: this.uuid,
      self: this.self,
      term: this.node.term,
      lastIndex: last,
      base,
      capacityBytes: this.store.superblock.capacityBytes,
      usedBytes: this.store.treeHead.usedBytes,
    };
  }

  /** Takes part; the callbacks follow. */
  start(callbacks: RdbCallbacks): void {
    this.steps.callbacks = callbacks;
    this.params.transport?.attach(this);
    this.node.start();
  }

  /** Steps down, fails what is pending and closes the file. */
  stop(): Promise<void> {
    this.stopping ??= this.halt();
    return this.stopping;
  }

  /** A message of another replica came. */
  receive(from: RdbReplicaId, message: Uint8Array): void {
    this.node.receive(replicaIdToText(from), message);
  }

  /**
   * Begins a transaction in `term`, default the present one. DER_NOTLEADER when this replica does not lead in it,
   * DER_CANCELED when it stops.
   */
  async begin(term = this.node.term): Promise<RdbTx> {
    await this.node.confirmLeadership(term);
    return new RdbTx(this.txHost, term);
  }

  /** Gives up leadership of `term`; nothing when it is not led any more. */
  resign(term: number): void {
    if (!this.isStopping) this.node.resign(term);
  }

  /** Stands for election at once. DER_NO_PERM when this replica has no vote, or a leader's lease may last. */
  campaign(): void {
    this.node.campaign();
  }

  /** Adopts the term of a caller. DER_STALE when it is older than this replica's. */
  ping(callerTerm: number): void {
    this.node.ping(callerTerm);
  }

  /**
   * Identities for replicas that are to be made on these ranks, on the leader. Then `create` them there with `replicas: []`,
   * start them, and `modifyReplicas('add', ...)`.
   */
  async newReplicaIds(ranks: readonly number[], term = this.node.term): Promise<RdbReplicaId[]> {
    const least = 1 + Math.max(0, ...this.replicas().map(({ generation }) => generation));
    const operations = [{ opcode: RdbOpcode.NEW_GENERATION, least }];
    const ids: RdbReplicaId[] = [];
    for (const rank of ranks) {
      const generation = await this.node.propose(term, entryEncode({ critical: true, operations }));
      if (typeof generation === 'number') ids.push({ rank, generation });
    }
    return ids;
  }

  /**
   * Adds or removes replicas one by one, in order, on the leader; a leader that is removed steps down. Stops at the first that
   * fails and returns it with the rest: DER_NOTLEADER (it may have taken effect: look at `replicas()`), DER_BUSY, DER_INVAL,
   * DER_TIMEDOUT (a new one that does not answer).
   */
  async modifyReplicas(what: 'add' | 'remove', replicas: readonly RdbReplicaId[]): Promise<RdbModifyResult> {
    for (const [i, replica] of replicas.entries()) {
      const id = replicaIdToText(replica);
      try {
        await this.node.changeMembers(what === 'add' ? { add: id } : { remove: id });
      } catch (error) {
        if (!(error instanceof DaosError)) throw error;
        return { rest: replicas.slice(i), error };
      }
    }
    return { rest: [], error: undefined };
  }

  private async halt(): Promise<void> {
    const { term } = this.node;
    await this.node.stop();
    this.params.transport?.detach(this);
    this.steps.down(term);
    await this.steps.idle;
    await this.store.close();
  }

  private readonly txHost = {
    checkTerm: (term: number): void => {
      if (this.isStopping) throw new DaosError('CANCELED', `RDB ${this.uuid} is stopping`);
      if (!this.node.isLeader || this.node.term !== term) {
        throw new DaosError('NOTLEADER', `this replica of ${this.uuid} is not the leader in term ${term}`);
      }
    },
    view: () => this.store.view(),
    commit: async (term: number, entry: Uint8Array, critical: boolean): Promise<void> => {
      this.checkSpace(entry.length, critical);
      try {
        await this.node.propose(term, entry);
      } catch (error) {
        if (isDaosError(error, 'NOTLEADER')) log.debug(`RDB ${this.uuid}: the outcome of a commit in term ${term} is unknown`);
        throw error;
      }
    },
  };

  private checkSpace(entryBytes: number, critical: boolean): void {
    if (critical) return;
    const { capacityBytes, usedBytes } = this.info();
    if (capacityBytes - usedBytes - entryBytes >= RDB_SPACE_RESERVED) return;
    throw new DaosError('NOSPACE', `RDB ${this.uuid} is full: ${usedBytes} of ${capacityBytes} bytes used`);
  }
}
