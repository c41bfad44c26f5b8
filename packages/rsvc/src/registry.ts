import { errorMessage, getLogger } from '@daos/gurt';
import { DaosError, isDaosError, type Uuid } from '@daos/common';
import { RdbReplica, type RdbParams, type RdbReplicaId, type RdbTransport } from '@daos/rdb';

import { NotLeaderError, notReplica } from './not_leader.js';
import { RsvcService, type RsvcLeader } from './service.js';

/** A class of replicated services: pool services are one. */
export interface RsvcClass<L extends RsvcLeader> {
  /** For messages. */
  name(id: Uuid): string;
  /** Path of the database of a service. */
  locate(id: Uuid): string;
  leader(id: Uuid, service: () => RsvcService<L>): L;
  /** How replicas reach each other; without it each is alone. */
  readonly transport?: RdbTransport | undefined;
  /** Times of the protocol, for tests. */
  readonly raft?: RdbParams['raft'];
}

export interface RsvcStopOptions extends RsvcStartOptions {
  /** Remove the database, too. */
  readonly destroy?: boolean;
  /** Only a replica of this generation or an older one. */
  readonly generation?: number | undefined;
}

export interface RsvcCreateOptions extends RsvcStartOptions {
  /** Tells this replica from earlier ones of its rank; default 1. */
  readonly generation?: number | undefined;
  /** All replicas of a new service. Default this one; empty where the leader of an existing service is going to add it. */
  readonly replicas?: readonly RdbReplicaId[] | undefined;
  readonly capacityBytes?: number | undefined;
}

export interface RsvcStartOptions {
  /** Term of the caller; a replica that knows a newer one answers DER_STALE. */
  readonly callerTerm?: number | undefined;
}

const REOPEN_MS = 2000;
const log = getLogger('rsvc');

/** The services of one class on this rank. */
export class RsvcRegistry<L extends RsvcLeader> {
  private readonly services = new Map<Uuid, RsvcService<L>>();
  /** Services that start or stop now: one such change at a time each. */
  private readonly changing = new Map<Uuid, Promise<unknown>>();
  /** Replicas that an I/O error has stopped, until they run again or are stopped on purpose. */
  private readonly reopening = new Map<Uuid, NodeJS.Timeout>();

  constructor(private readonly kind: RsvcClass<L>) {}

  /**
   * Starts the replica whose database is on this rank. DER_ALREADY when it runs; DER_NOTREPLICA without a database.
   * `dictate`: all others are lost and were destroyed; from now on this one is the whole service, with the data it has.
   */
  start(id: Uuid, options: RsvcStartOptions & { readonly dictate?: boolean } = {}): Promise<void> {
    return this.change(id, async () => {
      this.checkRunning(id, options);
      const path = this.kind.locate(id);
      if (!RdbReplica.exists(path)) throw notReplica(this.kind.name(id));
      if (options.dictate) await RdbReplica.dictate({ path, uuid: id });
      await this.run(id, await RdbReplica.open(this.params(id, options.callerTerm)));
    });
  }

  /**
   * Makes a replica and starts it; by default the only one. Resolves to whether it is new: one that exists is started, so a
   * repeated create is no error. Only a leader that adds a replica has an earlier one of the rank replaced. DER_ALREADY when
   * it runs; DER_STALE as for `start`.
   */
  create(id: Uuid, rank: number, options: RsvcCreateOptions = {}): Promise<boolean> {
    return this.change(id, async () => {
      const self = { rank, generation: options.generation ?? 1 };
      const running = this.services.get(id);
      if (running && replaces(self, options, running.rdb.self)) await this.end(id, { ...options, destroy: true });
      this.checkRunning(id, options);
      const found = await this.openExisting(id, self, options);
      const { replicas, capacityBytes, callerTerm } = options;
      const make = () => RdbReplica.create({ ...this.params(id, callerTerm), self, replicas, capacityBytes });
      await this.run(id, found ?? make());
      return found === undefined;
    });
  }

  /** Stops a replica, and removes its database when asked. An unknown one is no error. DER_STALE as for `start`. */
  stop(id: Uuid, options: RsvcStopOptions = {}): Promise<void> {
    return this.change(id, () => this.end(id, options));
  }

  /** Where the log of this rank's replica ends, whether it runs or not. Undefined without one, or with a file that `create` would replace. */
  logEnd(id: Uuid): Promise<ReturnType<RdbReplica['logEnd']> | undefined> {
    return this.change(id, async () => {
      const path = this.kind.locate(id);
      const running = this.services.get(id);
      if (running || !RdbReplica.exists(path)) return running?.rdb.logEnd();
      return RdbReplica.glance({ path, uuid: id }).catch((error: unknown) => {
        if (!isDaosError(error, 'DF_INVAL')) throw error;
        return undefined;
      });
    });
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.services.keys(), ...this.reopening.keys(), ...this.changing.keys()].map((id) => this.stop(id)));
  }

  /** Leaders on this rank that serve. */
  leaders(): L[] {
    return [...this.services.values()].filter(({ state }) => state === 'up').map(({ leader }) => leader);
  }

  find(id: Uuid): RsvcService<L> | undefined {
    return this.services.get(id);
  }

  ids(): Uuid[] {
    return [...this.services.keys()];
  }

  /** DER_NOTREPLICA when nothing is here; DER_NOTLEADER when the database is, but does not run. */
  lookup(id: Uuid): RsvcService<L> {
    const service = this.services.get(id);
    if (service) return service;
    const name = this.kind.name(id);
    if (!RdbReplica.exists(this.kind.locate(id))) throw notReplica(name);
    throw new NotLeaderError(name, undefined, 'its replica is not running; see the engine log for the cause');
  }

  private checkRunning(id: Uuid, options: RsvcStartOptions): void {
    const service = this.services.get(id);
    if (!service) return;
    if (options.callerTerm !== undefined) service.rdb.ping(options.callerTerm);
    throw new DaosError('ALREADY', `${this.kind.name(id)} is already running`);
  }

  private async end(id: Uuid, { callerTerm, destroy, generation }: RsvcStopOptions): Promise<void> {
    const service = this.services.get(id);
    if (service && generation !== undefined && service.rdb.self.generation > generation) return;
    if (service && callerTerm !== undefined) service.rdb.ping(callerTerm);
    this.services.delete(id);
    this.cancelReopen(id);
    await service?.stop();
    if (destroy && !(await this.isNewer(id, generation))) await RdbReplica.destroy(this.kind.locate(id));
  }

  /** Whether the database here, which does not run, is of a later generation. */
  private async isNewer(id: Uuid, generation: number | undefined): Promise<boolean> {
    const path = this.kind.locate(id);
    if (generation === undefined || !RdbReplica.exists(path)) return false;
    try {
      return (await RdbReplica.glance({ path, uuid: id })).self.generation > generation;
    } catch (error) {
      // what cannot be read is no replica of anybody
      log.warn(`${this.kind.name(id)}: removing the unreadable database: ${String(error)}`);
      return false;
    }
  }

  private params(id: Uuid, callerTerm: number | undefined): RdbParams {
    const { transport } = this.kind;
    return { path: this.kind.locate(id), uuid: id, callerTerm, transport, raft: this.kind.raft };
  }

  /** The database that is here already; undefined when there is none, or none that counts: then it is gone. */
  private async openExisting(id: Uuid, self: RdbReplicaId, options: RsvcCreateOptions): Promise<RdbReplica | undefined> {
    const params = this.params(id, options.callerTerm);
    if (!RdbReplica.exists(params.path)) return undefined;
    try {
      const found = await RdbReplica.open(params);
      if (!replaces(self, options, found.self)) return found;
      await found.stop();
    } catch (error) {
      // An interrupted creation holds nothing: begin again.
      if (!isDaosError(error, 'DF_INVAL')) throw error;
    }
    await RdbReplica.destroy(params.path);
    return undefined;
  }

  private async run(id: Uuid, rdb: RdbReplica): Promise<void> {
    const service: RsvcService<L> = new RsvcService<L>(
      id,
      this.kind.name(id),
      rdb,
      this.kind.leader(id, () => service),
      (error) => {
        log.error(`${this.kind.name(id)} stops: ${error.message}`);
        void this.change(id, async () => {
          if (this.services.get(id) !== service) return;
          await this.end(id, {}).catch((failure: unknown) => log.error(`${this.kind.name(id)}: ${String(failure)}`));
          if (isDaosError(error, 'IO', 'NVME_IO')) this.reopenLater(id);
        });
      },
    );
    this.cancelReopen(id);
    this.services.set(id, service);
    await service.start();
  }

  /** For the protocol this is a crash and a restart. `told`: the last failure that was logged. */
  private reopenLater(id: Uuid, told = ''): void {
    const reopen = async (): Promise<void> => {
      if (this.reopening.get(id) !== timer) return;
      const params = this.params(id, undefined);
      try {
        await RdbReplica.distrust(params.path);
        await this.run(id, await RdbReplica.open(params));
        log.info(`${this.kind.name(id)} was reopened after an I/O error`);
      } catch (error) {
        const why = errorMessage(error);
        if (why !== told) log.error(`${this.kind.name(id)} cannot be reopened yet: ${why}`);
        if (!this.services.has(id)) this.reopenLater(id, why);
      }
    };
    const timer = setTimeout(() => void this.change(id, reopen), REOPEN_MS).unref();
    this.reopening.set(id, timer);
  }

  private cancelReopen(id: Uuid): void {
    clearTimeout(this.reopening.get(id));
    this.reopening.delete(id);
  }

  private async change<T>(id: Uuid, work: () => Promise<T>): Promise<T> {
    const before = this.changing.get(id) ?? Promise.resolve();
    const mine = before.catch(() => undefined).then(work);
    this.changing.set(id, mine);
    try {
      return await mine;
    } finally {
      if (this.changing.get(id) === mine) this.changing.delete(id);
    }
  }
}

/** Whether a leader adds a replica where an earlier one was left behind. */
function replaces(self: RdbReplicaId, { replicas }: RsvcCreateOptions, found: RdbReplicaId): boolean {
  return replicas?.length === 0 && found.generation < self.generation;
}
