import type { CartContext, GroupMember, PrimaryGroup } from '@daos/cart';
import { CATCH_UP_RATE, DaosError, type Epoch } from '@daos/common';
import { assert, getLogger, setLogRank } from '@daos/gurt';

import { CLOCK_LEAD, type EngineClock } from '../clock/engine_clock.js';
import type { EngineFacts } from '../engine_facts.js';
import type { EngineThread } from './engine_thread.js';
import { applyFaultChange, type FaultChange } from '../fault_config.js';
import { IncastVariables } from '../iv/incast_variables.js';
import { applyLogMasks, LIFECYCLE, SETUP_TIMEOUT_MS, type GroupSet, type RankSet, type SecretSet } from './lifecycle.js';
import type { Offload } from './offload.js';
import { raiseRas, RasId, RasSeverity, RasType } from '../ras.js';
import type { DrpcMethodHandler, LogMasks, Xstream } from '../types.js';
import { helperXstream, SWIM, SYSTEM, XstreamBase } from './xstream_base.js';

const log = getLogger('server');

export interface SystemXstreamOptions {
  readonly engine: EngineFacts;
  readonly clock: EngineClock;
  readonly cart: CartContext;
  readonly callServer: (module: number, method: number, body: Uint8Array) => Promise<Uint8Array>;
  readonly offload: Offload;
}

/** The main thread: metadata services, dRPC, and the lead over the targets. */
export class SystemXstream extends XstreamBase implements Xstream {
  ctlChange: Xstream['ctlChange'] = () => Promise.reject(new DaosError('UNINIT', 'the engine is starting'));
  readonly kind = 'system';
  threads: readonly EngineThread[] = [];
  /** Xstream 1. */
  swim: EngineThread | undefined;
  helpers: readonly EngineThread[] = [];
  /** Called once, when SET_UP is through. */
  onReady: (() => void) | undefined;
  readonly iv: IncastVariables;
  private leaving: Promise<void> | undefined;
  private readonly drpcHandlers = new Map<number, DrpcMethodHandler>();
  private setUpOnce: Promise<void> | undefined;
  private groupChanges: Promise<unknown> = Promise.resolve();

  constructor(private readonly options: SystemXstreamOptions) {
    super(SYSTEM, options.engine, options.clock.own, options.cart, options.offload);
    this.operation<number, void>(CLOCK_LEAD, (leadMs) => options.clock.noteLead(leadMs));
    this.iv = new IncastVariables({ context: options.cart });
  }

  get group(): PrimaryGroup {
    return this.cart.group;
  }

  /** Runs an operation that some target asked for, here or on another target. */
  route(to: number, name: string, args: unknown): Promise<unknown> {
    return this.runOn(to, name, args);
  }

  protected runOn(to: number, name: string, args: unknown, timeoutMs?: number): Promise<unknown> {
    if (to === SYSTEM) return this.runHere(name, args);
    const thread = this.threadOf(to);
    if (!thread) return Promise.reject(new DaosError('SHUTDOWN', `xstream ${to} is not running`));
    return thread.link.call(to, name, args, timeoutMs);
  }

  private threadOf(to: number): EngineThread | undefined {
    if (to === SWIM) return this.swim;
    return to < SWIM ? this.helpers[helperXstream(to)] : this.threads[to];
  }

  /** Runs an operation on all helper threads. */
  onHelpers<A, R>(name: string, args: A): Promise<R[]> {
    return Promise.all(this.helpers.map((_, index) => this.runOn(helperXstream(index), name, args) as Promise<R>));
  }

  /** Runs an operation on xstream 1. */
  onSwim<A, R>(name: string, args: A): Promise<R> {
    return this.runOn(SWIM, name, args) as Promise<R>;
  }

  /** A lifecycle step of all other threads at once; the first failing target's error is thrown when all have answered. */
  async onAll(name: string, args: unknown, timeoutMs?: number): Promise<void> {
    const others = [...this.threads.keys(), ...(this.swim ? [SWIM] : []), ...this.helpers.map((_, index) => helperXstream(index))];
    const results = await Promise.allSettled(others.map((to) => this.runOn(to, name, args, timeoutMs)));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  leave(): Promise<void> {
    return (this.leaving ??= this.modules.leave());
  }

  handleDrpc(module: number, handler: DrpcMethodHandler): void {
    if (this.drpcHandlers.has(module)) throw new DaosError('EXIST', `dRPC module ${module} already has a handler`);
    this.drpcHandlers.set(module, handler);
  }

  /** Modules that have a handler. */
  drpcModules(): readonly number[] {
    return [...this.drpcHandlers.keys()];
  }

  /** Serves a dRPC. DER_UNREG for an unknown module. */
  async dispatchDrpc(module: number, method: number, body: Uint8Array): Promise<Uint8Array> {
    const handler = this.drpcHandlers.get(module);
    if (!handler) throw new DaosError('UNREG', `no dRPC module ${module}`);
    return handler(method, body);
  }

  callServer(module: number, method: number, body: Uint8Array): Promise<Uint8Array> {
    return this.options.callServer(module, method, body);
  }

  groupRanks(): readonly GroupMember[] {
    return this.cart.groupMembers();
  }

  groupVersion(): number {
    return this.cart.groupVersion;
  }

  selfUri(): string {
    return this.cart.uri;
  }

  async setRank(rank: number, groupVersionMin: number, secret?: Uint8Array, isProofOptional = false): Promise<void> {
    if (this.engine.hasRank) {
      if (this.engine.rank === rank) return this.setSecret(secret, isProofOptional);
      throw new DaosError('ALREADY', `this engine already has rank ${this.engine.rank} and cannot become rank ${rank}`);
    }
    // The main thread renames the log file; the others go on in it.
    setLogRank(rank);
    // whoever calls this engine by its rank is to be judged
    await this.setSecret(secret, isProofOptional);
    const args: RankSet = { rank, groupVersionMin };
    await this.onAll(LIFECYCLE.setRank, args);
    await this.runHere(LIFECYCLE.setRank, args);
    log.info(`rank set to ${rank}`);
    if (!secret)
      log.warn(
        'engine authentication is disabled because this system has no shared secret: any caller that claims to be an engine is trusted',
      );
  }

  private async setSecret(secret: Uint8Array | undefined, isProofOptional: boolean): Promise<void> {
    if (!secret) return;
    const args: SecretSet = { secret, isProofOptional };
    await this.onAll(LIFECYCLE.setSecret, args);
    await this.runHere(LIFECYCLE.setSecret, args);
    if (isProofOptional) log.warn('unauthenticated engines are accepted until all servers of the system support engine authentication');
    else log.info('engine authentication is required');
  }

  updateGroup(version: number, members: readonly GroupMember[]): Promise<boolean> {
    const change = this.groupChanges.then(async () => {
      if (version <= this.groupVersion()) return false;
      const args: GroupSet = { version, members: members.map(({ rank, uri, incarnation = 0n }) => ({ rank, uri, incarnation })) };
      await this.onAll(LIFECYCLE.setGroup, args);
      await this.runHere(LIFECYCLE.setGroup, args);
      log.info(`group version ${version}: ${members.length} members`);
      return true;
    });
    this.groupChanges = change.catch(() => undefined);
    return change;
  }

  setUp(): Promise<void> {
    this.setUpOnce ??= this.runSetUp();
    return this.setUpOnce;
  }

  async setLogMasks(masks: LogMasks): Promise<string[]> {
    const complaints = applyLogMasks(masks);
    await this.onAll(LIFECYCLE.logMasks, masks);
    return complaints;
  }

  async changeFaults(change: FaultChange): Promise<void> {
    // What is refused here changes no other thread.
    applyFaultChange(change);
    await this.onAll(LIFECYCLE.changeFaults, change);
  }

  private async runSetUp(): Promise<void> {
    assert(this.threads.length === this.engine.targetCount, 'all targets are started before SET_UP');
    const rank = this.engine.rank;
    await this.onAll(LIFECYCLE.setup, undefined, SETUP_TIMEOUT_MS);
    await this.runHere(LIFECYCLE.setup, undefined);
    await this.beginClock();
    await this.onAll(LIFECYCLE.open, undefined);
    await this.runHere(LIFECYCLE.open, undefined);
    const { targetCount } = this.engine;
    log.info(`engine ready: rank ${rank}, ${targetCount} target${targetCount === 1 ? '' : 's'}, ${this.selfUri()}`);
    this.onReady?.();
  }

  private beginClock(): Promise<void> {
    return this.options.clock.begin({
      spread: async (reading) => {
        await Promise.all([...this.threads.keys(), ...(this.swim ? [SWIM] : [])].map((to) => this.runOn(to, LIFECYCLE.clock, reading)));
      },
      storedEpoch: async () => {
        const epochs = await Promise.all(
          [SYSTEM, ...this.threads.keys()].map(
            (to) => this.runOn(to, LIFECYCLE.storedEpoch, undefined, SETUP_TIMEOUT_MS) as Promise<Epoch>,
          ),
        );
        return epochs.reduce((highest, epoch) => (epoch > highest ? epoch : highest));
      },
      wasSetBack: (aheadMs) =>
        raiseRas(this, {
          id: RasId.ENGINE_CLOCK_DRIFT,
          type: RasType.INFO,
          severity: RasSeverity.WARNING,
          msg: clockSetBack(aheadMs),
        }),
    });
  }
}

function clockSetBack(aheadMs: number): string {
  const seconds = Math.ceil(aheadMs / 1000);
  return (
    `this host's clock was set back by ${seconds} s: timestamps continue from the previous clock value until the host clock catches ` +
    `up in about ${Math.ceil(seconds / (1 - CATCH_UP_RATE))} s`
  );
}
