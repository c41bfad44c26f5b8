import { DaosError, VERIFY_PAGES, diskError, isNoRoom, uuidGenerate } from '@daos/common';
import { isFault, type ControlLog } from '@daos/control';
import { assert, errorMessage, syncFolder } from '@daos/gurt';
import type { NotifyReadyReq } from '@daos/proto/srv/srv';

import type { EngineConfig } from '../config/engine_config.js';
import { FAULT_CHECKER_ENABLED, FAULT_CHECKER_NOT_ENABLED, faultDataPlaneNotStarted } from '../faults.js';
import { Deferred } from './deferred.js';
import type { EngineClient } from './engine_client.js';
import { engineCommand, type EngineCommandOptions } from './engine_command.js';
import { EngineProcess, clearStaleEngine, describeExit } from './engine_process.js';
import { nextInstanceState, type InstanceEvent, type InstanceState } from './instance_state.js';
import { EngineStorage, type FormatNeed } from './storage.js';
import { hasSuperblock, newSuperblock, readSuperblock, writeSuperblock, type Superblock } from './superblock.js';
import { abortable, withTimeout } from './wait.js';

/** So long may an engine take from its launch to its first word. */
const NOTIFY_READY_TIMEOUT_MS = 120_000;
const TAKE_OVER_TIMEOUT_MS = 10_000;

/** How LMDB ends a process that reads a corrupt page. */
const CRASH_SIGNALS: readonly (string | null)[] = ['SIGSEGV', 'SIGBUS', 'SIGABRT'];

/** What the management service made of an engine's request to join. */
export interface JoinOutcome {
  readonly rank: number;
  readonly mapVersion: number;
  /** Left out of the group map by an administrator or by failure detection. */
  readonly excluded: boolean;
  /** What engines of the system prove to each other that they have. */
  readonly fabricSecret: Uint8Array;
}

/** Why an instance has no process any more. */
export interface InstanceExit {
  /** It had said that it was ready. */
  readonly wasReady: boolean;
  /** It has crashed, and the next start verifies its files for the first time, so that one may succeed. */
  readonly willVerify?: boolean;
  /** Its end was asked for. */
  readonly commanded: boolean;
  readonly reason: string;
  readonly rank: number | undefined;
  readonly incarnation: string;
  readonly pid: number;
}

/** What an instance needs of the server around it. */
export interface InstanceHooks {
  formatRequired(instance: EngineInstance, need: FormatNeed): void;
  /** Other storage has taken the place of that of the last start: what is open on the former one has to be closed. */
  storageChanged?(instance: EngineInstance): Promise<void>;
  /** Storage is formatted and holds a superblock; the process is not launched yet. */
  storageReady(instance: EngineInstance): Promise<void>;
  join(
    instance: EngineInstance,
    notify: NotifyReadyReq,
    superblock: Superblock,
    signal: AbortSignal,
    replace: boolean,
  ): Promise<JoinOutcome>;
  /** Between SET_RANK and SET_UP, so that the engine's modules find their peers. */
  provideGroup(instance: EngineInstance): Promise<void>;
  ready(instance: EngineInstance): void;
  exited(instance: EngineInstance, exit: InstanceExit): void;
}

export interface InstanceOptions extends EngineCommandOptions {
  readonly faultDomain: string;
  readonly log: ControlLog;
  readonly hooks: InstanceHooks;
  readonly clientFor: (socketPath: string) => EngineClient;
}

/** One engine of this host: its storage, its process, its place in the system. */
export class EngineInstance {
  /** Why it has ended, if it stays so until an administrator starts it. */
  failure: string | undefined;
  readonly storage: EngineStorage;
  private currentState: InstanceState = 'Stopped';
  private superblock: Superblock | undefined;
  /** UUID of the superblock that the last start found or made; empty when it needed a format, undefined before it has looked. */
  private startedOn: string | undefined;
  private process: EngineProcess | undefined;
  private client: EngineClient | undefined;
  private notified = new Deferred<NotifyReadyReq>();
  private formatted = new Deferred<{ readonly replace: boolean }>();
  /** Its storage was formatted to take over the rank that it had before. */
  private replaces = false;
  private running: Promise<void> | undefined;
  private superblockWrite: Promise<void> | undefined;
  /** As the running process has reported it. */
  private liveIncarnation: string | undefined;
  private startAgain = false;
  private checkMode = false;
  /** The last process has crashed. */
  private verifiesPages = false;
  private stopping = new AbortController();
  private readonly stateWaiters = new Set<() => void>();
  /** False when the last start could not mount its metadata tier. */
  hasSeenStorage = true;
  /** Text of the last failure; empty while all is well. */
  lastError = '';

  constructor(
    readonly config: EngineConfig,
    private readonly options: InstanceOptions,
  ) {
    this.storage = new EngineStorage(config, undefined, options.systemName);
  }

  get index(): number {
    return this.config.index;
  }
  get fabricHost(): string {
    return this.options.fabricHost;
  }
  get state(): InstanceState {
    return this.currentState;
  }
  /** Known once the engine has joined for the first time. */
  get rank(): number | undefined {
    const block = this.superblock ?? this.storedSuperblock();
    return block?.validrank ? block.rank : undefined;
  }
  get uuid(): string | undefined {
    return (this.superblock ?? this.storedSuperblock())?.uuid;
  }
  get incarnation(): string {
    return this.superblock?.incarnation ?? '0';
  }
  /** Of the last start that joined; '0' when there was none. */
  get storedIncarnation(): string {
    return this.storedSuperblock()?.incarnation ?? '0';
  }
  get pid(): number {
    return this.process?.pid ?? 0;
  }

  /** The engine runs, or last ran, for the checker. */
  get isCheckMode(): boolean {
    return this.checkMode;
  }

  /** Whether the engine is ready, or the process that has joined with this incarnation is still being set up. */
  runsAs(incarnation: string): boolean {
    return this.currentState === 'Ready' || this.liveIncarnation === incarnation;
  }

  /** Whether its directory now holds formatted storage other than that of its last start. */
  hasOtherStorage(): boolean {
    const uuid = this.storedSuperblock()?.uuid;
    return uuid !== undefined && this.startedOn !== undefined && uuid !== this.startedOn;
  }

  /** Asks for a start; while it runs, for another one after its end. Returns at once. `checkMode` is the mode to try first. */
  start(checkMode = this.checkMode): void {
    if (this.running) {
      this.startAgain = this.stopping.signal.aborted;
      return;
    }
    this.checkMode = checkMode;
    this.failure = undefined;
    this.stopping = new AbortController();
    this.running = this.run().finally(() => {
      this.running = undefined;
      if (this.startAgain) {
        this.startAgain = false;
        this.start();
      }
    });
  }

  /** Ends the engine: SIGINT lets it finish in order, SIGKILL does not. Resolves when it is stopped. */
  async stop(signal: 'SIGINT' | 'SIGKILL', killAfterMs: number): Promise<void> {
    this.startAgain = false;
    this.stopping.abort();
    this.process?.kill(signal);
    if (!this.running) return;
    const timer = setTimeout(() => {
      this.options.log.error(`engine ${this.index} did not exit within ${killAfterMs} ms, killing it`);
      this.process?.kill('SIGKILL');
    }, killAfterMs);
    try {
      await this.running;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Kills the engine. Unlike after `stop`, that counts as a failure, so it is restarted. */
  abort(reason: string): void {
    this.options.log.error(`${reason}; terminating engine ${this.index}`);
    this.process?.kill('SIGKILL');
  }

  /** The engine said that its network is up. DER_INVAL when nobody waits for that. */
  notifyReady(notify: NotifyReadyReq): void {
    if (this.currentState !== 'Starting' || !this.process) {
      throw new DaosError('INVAL', `engine ${this.index} is not starting`);
    }
    this.notified.resolve(notify);
  }

  /**
   * A format has finished; resolves when the instance has taken over the storage, which counts as formatted from then on.
   * `replace`: the engine takes over the rank of the one whose storage was lost.
   */
  async markStorageReady(replace = false): Promise<void> {
    this.formatted.resolve({ replace });
    await this.waitState(['Starting', 'Ready', 'Stopped'], TAKE_OVER_TIMEOUT_MS);
  }

  /** Resolves with true when the state is one of `states`, with false when the time has passed. */
  async waitState(states: readonly InstanceState[], timeoutMs: number): Promise<boolean> {
    if (states.includes(this.currentState)) return true;
    return new Promise((resolve) => {
      const done = (reached: boolean) => {
        clearTimeout(timer);
        this.stateWaiters.delete(look);
        resolve(reached);
      };
      const look = () => {
        if (states.includes(this.currentState)) done(true);
      };
      const timer = setTimeout(() => {
        done(false);
      }, timeoutMs);
      this.stateWaiters.add(look);
    });
  }

  /** Client of the running engine. Fault 611 when it is not ready. */
  requireClient(): EngineClient {
    if (this.currentState !== 'Ready' || !this.client) throw faultDataPlaneNotStarted();
    return this.client;
  }

  /** As `requireClient`, but also between SET_RANK and SET_UP. */
  requireStartingClient(): EngineClient {
    if (!this.client) throw faultDataPlaneNotStarted();
    return this.client;
  }

  private async run(): Promise<void> {
    let wasReady = false;
    let reason: string;
    const { signal } = this.stopping;
    try {
      this.move('start');
      await this.prepareStorage(signal);
      await this.launchAndJoin(signal);
      this.move('ready');
      wasReady = true;
      this.lastError = '';
      this.options.hooks.ready(this);
      reason = await this.exitReason();
    } catch (error) {
      reason = errorMessage(isNoRoom(error) ? diskError(error, `storage ${this.storage.mount}`) : error);
      if (this.process) {
        this.process.kill('SIGKILL');
        await this.process.exited;
      }
      // A join that was given up may still be writing: nothing touches the storage after the instance has stopped.
      await this.superblockWrite?.catch(() => undefined);
      // Without a superblock the next start waits for another format, which may then be of the other kind.
      if (this.replaces && !this.hasOtherStorage()) await this.storage.invalidate();
      this.replaces = false;
    }
    const hasCrashed = CRASH_SIGNALS.includes((await this.process?.exited)?.signal ?? null);
    const willVerify = hasCrashed && !this.verifiesPages;
    this.verifiesPages = hasCrashed || (this.verifiesPages && !wasReady);
    this.finish({ wasReady, willVerify }, signal.aborted, reason);
  }

  private finish(facts: Pick<InstanceExit, 'wasReady' | 'willVerify'>, commanded: boolean, reason: string): void {
    const exit = {
      ...facts,
      commanded,
      reason,
      rank: this.rank,
      incarnation: this.incarnation,
      pid: this.pid,
    };
    this.lastError = commanded ? '' : reason;
    this.process = undefined;
    this.liveIncarnation = undefined;
    this.client = undefined;
    this.notified = new Deferred();
    this.formatted = new Deferred();
    this.move('exited');
    this.options.hooks.exited(this, exit);
  }

  /** Waits for a format when one is needed, then reads or makes the superblock. */
  private async prepareStorage(signal: AbortSignal): Promise<void> {
    const { log, hooks } = this.options;
    log.info(`Checking DAOS I/O Engine instance ${this.index} storage ...`);
    this.hasSeenStorage = false;
    // first, because the other engines follow its links even if it cannot start
    for (const failure of (await abortable(this.storage.findDevices(), signal)).values()) log.error(errorMessage(failure));
    await abortable(this.storage.mountMetadata(), signal);
    this.hasSeenStorage = true;
    await this.storage.expectMounts();
    await abortable(clearStaleEngine(this.storage.mount, log), signal);
    if (this.hasOtherStorage()) await hooks.storageChanged?.(this);
    const need = this.storage.formatNeed();
    if (need !== 'none') {
      this.startedOn = '';
      const orphaned = await this.storage.orphanedData();
      if (orphaned) log.error(`${orphaned.description}: ${orphaned.resolution}`);
      this.move('formatRequired');
      log.info(`${need} format required on instance ${this.index}; ${this.storage.mountAdvice}`);
      hooks.formatRequired(this, need);
      this.replaces = (await abortable(this.formatted.promise, signal)).replace;
    }
    await this.loadSuperblock();
    if (need !== 'none') this.move('storageReady');
    log.info(`DAOS I/O Engine instance ${this.index} storage ready`);
    await this.storage.writeDataConfig();
    // The system database may wait for other replicas, for good when they are gone.
    await abortable(hooks.storageReady(this), signal);
  }

  private async loadSuperblock(): Promise<void> {
    const { faultDomain, systemName } = this.options;
    const { mount } = this.storage;
    if (!hasSuperblock(mount)) {
      this.startedOn = uuidGenerate();
      for (const kept of this.storage.replacedData) await kept.setSuccessor(this.startedOn);
      await writeSuperblock(mount, newSuperblock(this.startedOn, systemName, faultDomain));
    }
    // a killed process may have renamed the superblock into place without syncing the directory
    await syncFolder(mount);
    const block = readSuperblock(mount);
    this.startedOn = block.uuid;
    if (block.system !== systemName) {
      throw new DaosError(
        'ID_MISMATCH',
        `storage ${mount} belongs to system "${block.system}", but this server belongs to "${systemName}"`,
      );
    }
    if (block.targets !== undefined && block.targets !== this.config.targets && this.storage.hasPools()) {
      throw new DaosError(
        'INVAL',
        `storage ${mount} has pools on ${block.targets} targets, but the configuration sets targets: ${this.config.targets}; the ` +
          'number cannot change after a format',
      );
    }
    this.superblock = block;
    for (const kept of this.storage.replacedData) await kept.restoreFor(block.uuid);
    if (block.hostfaultdomain !== faultDomain) await this.updateSuperblock({ hostfaultdomain: faultDomain });
  }

  private async updateSuperblock(fields: Partial<Superblock>): Promise<void> {
    assert(this.superblock, 'a superblock is updated after it was read');
    if (this.hasOtherStorage()) throw new Error(`other storage was mounted at ${this.storage.mount}`);
    this.superblock = { ...this.superblock, ...fields };
    this.superblockWrite = writeSuperblock(this.storage.mount, this.superblock);
    await this.superblockWrite;
  }

  private storedSuperblock(): Superblock | undefined {
    try {
      return hasSuperblock(this.storage.mount) ? readSuperblock(this.storage.mount) : undefined;
    } catch {
      // Only its identity is wanted here; the start of the instance reports a damaged superblock.
      return undefined;
    }
  }

  /** The management service decides the mode: an engine that it refuses for being in the other one is launched again, once. */
  private async launchAndJoin(signal: AbortSignal): Promise<void> {
    await this.launch(signal);
    try {
      return await this.joinSystem(signal);
    } catch (error) {
      if (!isFault(error, this.checkMode ? FAULT_CHECKER_NOT_ENABLED : FAULT_CHECKER_ENABLED)) throw error;
      this.options.log.info(`restarting engine ${this.index}: ${error.description}`);
    }
    this.process?.kill('SIGKILL');
    await this.process?.exited;
    this.notified = new Deferred();
    this.checkMode = !this.checkMode;
    await this.launch(signal);
    await this.joinSystem(signal);
  }

  private async launch(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { log } = this.options;
    const command = engineCommand(this.config, this.storage, this.options, this.checkMode);
    if (this.verifiesPages) command.env[VERIFY_PAGES] = '1';
    log.info(`Starting I/O Engine instance ${this.index}: ${command.args.find((arg) => !arg.startsWith('-')) ?? command.program}`);
    this.process = await EngineProcess.start(command, this.index, this.storage.mount, log);
  }

  /** NotifyReady, join, SET_RANK, group map, SET_UP; fails when the process ends meanwhile. */
  private async joinSystem(signal: AbortSignal): Promise<void> {
    const engine = this.process;
    const died = this.exitReason().then(async (reason) => {
      const line = (await engine?.exited)?.code ? await engine?.lastError() : '';
      throw new Error(line ? `${reason} (${line})` : reason);
    });
    died.catch(() => undefined);
    // A request to join goes on for long, and must not speak for a later process.
    const over = new AbortController();
    const wanted = AbortSignal.any([signal, over.signal]);
    const steps = async () => {
      const notify = await withTimeout(
        abortable(this.notified.promise, wanted),
        NOTIFY_READY_TIMEOUT_MS,
        `engine ${this.index} did not report in time`,
      );
      assert(this.superblock, 'the superblock was read before the launch');
      const incarnation = String(notify.incarnation);
      this.liveIncarnation = incarnation;
      const outcome = await this.options.hooks.join(this, notify, { ...this.superblock, incarnation }, wanted, this.replaces);
      // An engine with new metadata would delete the files on that disk as orphans.
      if (this.replaces && (await this.storage.hasDataArrived()))
        throw new Error(`a disk was mounted at ${this.storage.dataFolders.join(', ')}`);
      wanted.throwIfAborted();
      this.replaces = false;
      await this.updateSuperblock({ rank: outcome.rank, validrank: true, uri: notify.uri, incarnation, targets: this.config.targets });
      const client = this.options.clientFor(notify.drpcListenerSock);
      this.client = client;
      await client.setRank(outcome);
      await this.options.hooks.provideGroup(this);
      await client.setUp();
    };
    try {
      await Promise.race([abortable(steps(), signal), died]);
    } finally {
      over.abort();
    }
  }

  private async exitReason(): Promise<string> {
    assert(this.process, 'only a launched process ends');
    const status = await this.process.exited;
    return `daos_engine exited: ${describeExit(status)}`;
  }

  private move(event: InstanceEvent): void {
    const next = nextInstanceState(this.currentState, event);
    assert(next !== undefined, `instance ${this.index}: ${event} cannot happen in state ${this.currentState}`);
    this.currentState = next;
    for (const look of [...this.stateWaiters]) look();
  }
}
