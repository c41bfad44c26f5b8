import { DaosError, pause } from '@daos/common';
import { assert, getLogger, type Clock } from '@daos/gurt';

import { ivRetrying } from './iv_retry.js';
import { ivParent } from './iv_tree.js';
import {
  IV_KEY_DATA_MAX,
  IvClassId,
  type IvChange,
  type IvClass,
  type IvFetchMessage,
  type IvGroup,
  type IvKey,
  type IvSyncMessage,
  type IvSyncMode,
  type IvTransport,
  type IvUpdateMessage,
} from './iv_types.js';

/** The master is not known. */
export const NO_MASTER = -1;
const PREPARE_MS_MAX = 30_000;
const PREPARE_STEP_MS = { first: 200, max: 5000 } as const;
/** What a target that comes back must ask for anew. */
const REINTEGRATION_CLASSES: readonly number[] = [IvClassId.CONT_TRACK_EPOCH, IvClassId.CONT_PROP, IvClassId.CONT_SNAP];
const log = getLogger('server');

export interface IvNamespaceOptions<C extends IvClass = IvClass> {
  /** The same on all nodes: that of the group, which is the pool's UUID. */
  readonly id: string;
  readonly classes: readonly C[];
  readonly transport: IvTransport;
  /** Changes as its owner learns of new members. */
  readonly group: IvGroup;
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>;
  readonly isChecking?: boolean;
}

export interface IvFetchOptions {
  /** Tries again after failures that pass. */
  readonly retry?: boolean;
}

export interface IvUpdateOptions extends IvFetchOptions {
  readonly sync: IvSyncMode;
  readonly isBidirectional?: boolean;
  readonly toRoot?: boolean;
}

/** A value that is to come from the node above. */
interface Expected {
  readonly id: string;
  /** The variable has changed since: what comes may be old, and is not kept. */
  isOvertaken: boolean;
}

/** All others are being told of a change. */
interface Sync {
  /** Resolves at its end, whatever that is. */
  readonly over: Promise<void>;
  /** The sync after it, when there was another change meanwhile. */
  next: Promise<void> | undefined;
  /** What the next one tells; undefined: the variable is invalid. */
  latest: unknown;
}

/** A fetch that is on its way up. */
interface Fetching extends Expected {
  readonly value: Promise<unknown>;
}

/**
 * Incast variables of one namespace on one node. A pure core: what other nodes sent comes in by `on...`, what goes out
 * passes the transport.
 *
 * A fetch goes up the tree until a node knows the value, at last the master, and every node on the way down keeps it;
 * fetches of one variable that meet at a node go up once. An update goes up to the master, which keeps it and tells the
 * others as the sync mode says, one change of a variable after the other. The master is known by the term in which it was
 * elected.
 */
export class IvNamespace<C extends IvClass = IvClass> {
  private readonly classes: ReadonlyMap<number, C>;
  private readonly entries = new Map<string, { readonly classId: number; readonly value: unknown }>();
  private readonly fetching = new Map<string, Fetching>();
  /** Values that updates bring back. */
  private readonly answers = new Set<Expected>();
  /** At the master: syncs that are under way. */
  private readonly syncing = new Map<string, Sync>();
  /** The last lazy change of each variable that began here and is not over. */
  private readonly lazy = new Map<string, object>();
  /** At the master: ends of the last changes of variables that are under way. */
  private readonly updating = new Map<string, Promise<void>>();
  private master = NO_MASTER;
  private term = 0n;
  private isStopped = false;
  private underWay = 0;
  private whenIdle: (() => void)[] = [];

  constructor(private readonly options: IvNamespaceOptions<C>) {
    this.classes = new Map(options.classes.map((one) => [one.id, one]));
  }

  get id(): string {
    return this.options.id;
  }

  get masterRank(): number {
    return this.master;
  }

  get isStopping(): boolean {
    return this.isStopped;
  }

  /** The class of a key. Throws DER_NONEXIST when it is unknown here or of another version. */
  classOf({ classId, version }: IvKey): C {
    const kind = this.classes.get(classId);
    if (!kind || kind.version !== version) {
      throw new DaosError('NONEXIST', `namespace ${this.id} has no class ${classId} of version ${version}`);
    }
    return kind;
  }

  /** A new master; ignored unless its term is later than that of the present one. */
  setMaster(rank: number, term: bigint): void {
    if (term <= this.term) return;
    this.master = rank;
    this.term = term;
  }

  /**
   * The value of a variable. DER_SHUTDOWN when the namespace stops, DER_NOTLEADER when the master is unknown or another
   * than the nodes on the way think, DER_NONEXIST when there is no value, DER_GRPVER, DER_OOG.
   */
  fetch(classId: number, data: Uint8Array, { retry = false }: IvFetchOptions = {}): Promise<unknown> {
    return this.tracked(() => this.retrying(classId, retry, false, () => this.fetchHere(this.keyOf(classId, data))));
  }

  /** Changes a variable. Returns the master's value when the update is bidirectional, else the one that was given. */
  async update(classId: number, data: Uint8Array, value: unknown, options: IvUpdateOptions): Promise<unknown> {
    assert(value !== undefined, 'an update requires a value');
    return this.spread(classId, data, value, options);
  }

  /** Makes a variable invalid: whoever wants it next asks the master. */
  async invalidate(classId: number, data: Uint8Array, options: IvUpdateOptions): Promise<void> {
    await this.spread(classId, data, undefined, options);
  }

  /** Another node's fetch passes this one. */
  onFetch(message: IvFetchMessage): Promise<unknown> {
    return this.tracked(() => {
      this.checkGroup(message.groupVersion);
      return this.fetchHere(message.key);
    });
  }

  /** Another node's update passes this one. */
  onUpdate(message: IvUpdateMessage): Promise<unknown> {
    return this.tracked(() => {
      this.checkGroup(message.groupVersion);
      return this.updateHere(message);
    });
  }

  /** The master tells of a change. */
  onSync({ groupVersion, key, value }: IvSyncMessage): Promise<void> {
    return this.tracked(() => {
      this.checkGroup(groupVersion);
      this.checkKey(key);
      return this.change(key, value);
    });
  }

  /** No operation begins any more. */
  leaderStop(): void {
    this.isStopped = true;
  }

  /** Waits for what is under way, then forgets everything. */
  async stop(): Promise<void> {
    this.isStopped = true;
    if (this.underWay > 0) await new Promise<void>((resolve) => this.whenIdle.push(resolve));
    this.entries.clear();
  }

  /**
   * Before a target comes back: waits until nothing is under way, then drops what the target must ask for anew.
   * DER_BUSY after 30 s.
   */
  async prepareReintegration(): Promise<void> {
    const { clock } = this.options;
    const deadline = clock.monotonicMs() + PREPARE_MS_MAX;
    let stepMs: number = PREPARE_STEP_MS.first;
    while (this.underWay > 0) {
      if (clock.monotonicMs() >= deadline)
        throw new DaosError('BUSY', `namespace ${this.id}: too many operations in progress (${this.underWay})`);
      await pause(stepMs, undefined, clock);
      stepMs = Math.min(2 * stepMs, PREPARE_STEP_MS.max);
    }
    for (const [id, { classId }] of this.entries) if (REINTEGRATION_CLASSES.includes(classId)) this.entries.delete(id);
  }

  private async spread(classId: number, data: Uint8Array, value: unknown, options: IvUpdateOptions): Promise<unknown> {
    if (options.sync !== 'lazy') return this.spreadNow(classId, data, value, options);
    // the caller may change what it gave
    const copy = structuredClone({ data: new Uint8Array(data), value });
    void this.spreadLazily(classId, copy.data, copy.value, options);
    return value;
  }

  /** Nobody waits for it: one that fails is not tried again when there is a later one, which it would undo. */
  private async spreadLazily(classId: number, data: Uint8Array, value: unknown, options: IvUpdateOptions): Promise<void> {
    const id = `${classId}:${Buffer.from(data).toString('hex')}`;
    const change = {};
    this.lazy.set(id, change);
    const isLast = (): boolean => this.lazy.get(id) === change;
    try {
      await this.spreadNow(classId, data, value, options, () => !isLast());
    } catch (error) {
      if (isLast()) log.warn(`namespace ${this.id}: cannot propagate a change of class ${classId}: ${String(error)}`);
    } finally {
      if (isLast()) this.lazy.delete(id);
    }
  }

  private spreadNow(
    classId: number,
    data: Uint8Array,
    value: unknown,
    { sync, isBidirectional = false, toRoot = false, retry = false }: IvUpdateOptions,
    isOvertaken?: () => boolean,
  ): Promise<unknown> {
    const message = (): IvUpdateMessage => ({
      ...this.messageOf(this.keyOf(classId, data)),
      value,
      sync: sync === 'none' ? 'none' : 'eager',
      isBidirectional,
      toRoot,
    });
    return this.tracked(() => this.retrying(classId, retry, sync !== 'none', () => this.updateHere(message()), isOvertaken));
  }

  private async fetchHere(key: IvKey): Promise<unknown> {
    const kind = this.checkKey(key);
    const id = entryId(kind, key.data);
    const cached = this.valid(kind, id, key.data);
    if (cached) return cached.value;
    const other = this.fetching.get(id);
    if (other) return this.merged(other.value, kind, id, key);
    const fetching: Fetching = { id, value: this.valueFromAbove(kind, key), isOvertaken: false };
    this.fetching.set(id, fetching);
    try {
      const value = await fetching.value;
      if (!fetching.isOvertaken) await this.refresh(key, { kind: 'value', value });
      return value;
    } catch (error) {
      await kind.refresh?.(key.data, { kind: 'failed', error: error as Error });
      throw error;
    } finally {
      this.fetching.delete(id);
    }
  }

  private async valueFromAbove(kind: IvClass, key: IvKey): Promise<unknown> {
    return this.isMaster ? this.fetchAtMaster(kind, key) : this.options.transport.fetch(this.parent(), this.messageOf(key));
  }

  /** Waits for a fetch that is under way; one that would have to go up again is for its caller to repeat. */
  private async merged(other: Promise<unknown>, kind: IvClass, id: string, key: IvKey): Promise<unknown> {
    await other.catch(() => undefined);
    const cached = this.valid(kind, id, key.data);
    if (cached) return cached.value;
    throw new DaosError('NOTLEADER', `namespace ${this.id}: a fetch of class ${key.classId} was merged with one that failed`);
  }

  private async fetchAtMaster(kind: IvClass, key: IvKey): Promise<unknown> {
    const value = await kind.fetch?.(key.data);
    if (value === undefined) throw new DaosError('NONEXIST', `namespace ${this.id}: class ${key.classId} has no such variable`);
    return value;
  }

  private async updateHere(message: IvUpdateMessage): Promise<unknown> {
    const { key, isBidirectional, toRoot } = message;
    const kind = this.checkUpdate(key);
    if (this.isMaster) return this.updateAtMaster(message);
    const value = await this.updated(kind, message);
    const forwarded = { ...message, ...this.messageOf(key), value };
    const to = toRoot ? this.master : this.parent();
    if (isBidirectional) return this.updateForAnswer(to, forwarded);
    await this.options.transport.update(to, forwarded);
    return value;
  }

  /** Sends an update on and keeps what the master made of it. After an eager one, this node has heard of that already. */
  private async updateForAnswer(to: number, message: IvUpdateMessage): Promise<unknown> {
    const { key, sync } = message;
    const expected: Expected = { id: entryId(this.classOf(key), key.data), isOvertaken: false };
    this.answers.add(expected);
    try {
      const answer = await this.options.transport.update(to, message);
      if (sync === 'none') await this.change(key, expected.isOvertaken ? undefined : answer);
      return answer;
    } finally {
      this.answers.delete(expected);
    }
  }

  /** What goes on when an update has passed this node. */
  private updated(kind: IvClass, { key, value }: IvUpdateMessage): unknown {
    return value === undefined || !kind.update ? value : kind.update(key.data, value, this.isMaster);
  }

  private async updateAtMaster(message: IvUpdateMessage): Promise<unknown> {
    const { key, sync } = message;
    const id = entryId(this.classOf(key), key.data);
    const value = await this.inTurn(id, () => this.changeAtMaster(message));
    if (sync === 'eager') await this.tellOthers(id, key, value);
    return value;
  }

  private async changeAtMaster(message: IvUpdateMessage): Promise<unknown> {
    const { key } = message;
    const value = await this.updated(this.checkUpdate(key), message);
    await this.change(key, value);
    return value;
  }

  /**
   * Tells all others of a change. One sync of a variable follows the other: else a late message of an older one
   * could undo a newer one. Of the changes that come while one is under way, the next tells the last.
   */
  private tellOthers(id: string, key: IvKey, value: unknown): Promise<void> {
    const running = this.syncing.get(id);
    if (!running) return this.syncNow(id, key, value);
    running.latest = value;
    running.next ??= running.over.then(() => this.tellOthers(id, key, running.latest));
    return running.next;
  }

  private async syncNow(id: string, key: IvKey, value: unknown): Promise<void> {
    this.checkKey(key);
    const told = this.options.transport.sync({ ...this.messageOf(key), value });
    const over = told.catch(() => undefined).then(() => void this.syncing.delete(id));
    this.syncing.set(id, { over, next: undefined, latest: value });
    await told;
  }

  /** One change of a variable follows the other, however long the class takes for each. */
  private inTurn<T>(id: string, work: () => Promise<T>): Promise<T> {
    const turn = (this.updating.get(id) ?? Promise.resolve()).then(work);
    const over = turn
      .then(
        () => undefined,
        () => undefined,
      )
      .then(() => {
        if (this.updating.get(id) === over) this.updating.delete(id);
      });
    this.updating.set(id, over);
    return turn;
  }

  /** The variable has another value now, or (undefined) an unknown one. */
  private change(key: IvKey, value: unknown): Promise<void> {
    const id = entryId(this.classOf(key), key.data);
    const fetching = this.fetching.get(id);
    if (fetching) fetching.isOvertaken = true;
    for (const answer of this.answers) if (answer.id === id) answer.isOvertaken = true;
    return this.refresh(key, value === undefined ? { kind: 'invalid' } : { kind: 'value', value });
  }

  private async refresh(key: IvKey, change: IvChange<unknown>): Promise<void> {
    const kind = this.classOf(key);
    const id = entryId(kind, key.data);
    if (change.kind === 'value') this.entries.set(id, { classId: kind.id, value: change.value });
    else this.entries.delete(id);
    await kind.refresh?.(key.data, change);
  }

  private valid(kind: IvClass, id: string, data: Uint8Array): { readonly value: unknown } | undefined {
    const entry = this.entries.get(id);
    return entry && (kind.isValid?.(data, entry.value) ?? true) ? entry : undefined;
  }

  private get isMaster(): boolean {
    return this.master === this.options.group.selfRank;
  }

  private parent(): number {
    const { selfRank } = this.options.group;
    const parent = selfRank === undefined ? undefined : ivParent(selfRank, this.master, this.options.group.ranks());
    if (parent === undefined)
      throw new DaosError('OOG', `rank ${selfRank ?? 'of this node'} or master ${this.master} is not in the group of namespace ${this.id}`);
    return parent;
  }

  private keyOf(classId: number, data: Uint8Array): IvKey {
    if (data.length > IV_KEY_DATA_MAX)
      throw new DaosError('INVAL', `the class-specific part of a key must be at most ${IV_KEY_DATA_MAX} bytes, got ${data.length}`);
    const kind = this.classes.get(classId);
    if (!kind) throw new DaosError('NONEXIST', `namespace ${this.id} has no class ${classId}`);
    return { rank: this.master, classId, version: kind.version, data };
  }

  private messageOf(key: IvKey): IvFetchMessage {
    return { namespace: this.id, groupVersion: this.options.group.version, key };
  }

  /** For fetches and syncs: the namespace serves, and both sides have the same master. */
  private checkKey(key: IvKey): IvClass {
    this.checkStopped();
    const kind = this.classOf(key);
    if (this.master === NO_MASTER || key.rank !== this.master) throw this.notLeader(key);
    return kind;
  }

  /** For updates: as for fetches, only that another master is a group that changes. */
  private checkUpdate(key: IvKey): IvClass {
    this.checkStopped();
    const kind = this.classOf(key);
    if (this.master === NO_MASTER) throw this.notLeader(key);
    if (key.rank !== this.master) throw new DaosError('GRPVER', this.masterText(key));
    return kind;
  }

  private checkStopped(): void {
    if (this.isStopped) throw new DaosError('SHUTDOWN', `namespace ${this.id} is stopping`);
  }

  private checkGroup(version: number): void {
    const own = this.options.group.version;
    if (version !== own)
      throw new DaosError('GRPVER', `group version mismatch: the sender has ${version}, rank ${this.options.group.selfRank} has ${own}`);
  }

  private notLeader(key: IvKey): DaosError {
    return new DaosError('NOTLEADER', this.masterText(key));
  }

  private masterText(key: IvKey): string {
    return `namespace ${this.id}: the master is ${this.master} for rank ${this.options.group.selfRank}, ${key.rank} for the sender`;
  }

  private retrying<T>(
    classId: number,
    retry: boolean,
    isSynced: boolean,
    call: () => Promise<T>,
    isOvertaken = (): boolean => false,
  ): Promise<T> {
    if (!retry) return call();
    return ivRetrying(
      classId,
      {
        isChecking: this.options.isChecking ?? false,
        isSynced,
        isMasterKnown: () => this.master !== NO_MASTER,
        isStopping: () => this.isStopped || isOvertaken(),
        clock: this.options.clock,
      },
      call,
    );
  }

  private async tracked<T>(work: () => T | Promise<T>): Promise<T> {
    this.checkStopped();
    this.underWay++;
    try {
      return await work();
    } finally {
      this.underWay--;
      if (this.underWay === 0) for (const tell of this.whenIdle.splice(0)) tell();
    }
  }
}

function entryId(kind: IvClass, data: Uint8Array): string {
  const own = kind.entryOf?.(data) ?? Buffer.from(data).toString('hex');
  return `${kind.id}:${own}`;
}
