import { checkProvider } from '@daos/cart/internal';
import { networkInterfaces } from 'node:os';

import type { RankSet } from '@daos/control';

import type { EngineConfig } from '../config/engine_config.js';
import { faultInsufficient } from '../config/config_faults.js';
import { faultDataPlaneNotStarted, faultHarnessNotStarted, faultNoEngineRuns } from '../faults.js';
import type { EngineClient } from './engine_client.js';
import { EngineInstance, type InstanceOptions } from './instance.js';
import { MountWatch } from './mounts/mount_watch.js';

/** Time that engines get to finish in order before they are killed. */
export const STOP_TIMEOUT_MS = 20_000;
export const START_WAIT_MS = 10_000;

export interface HarnessOptions extends Omit<InstanceOptions, 'fabricHost'> {
  /** No engine runs here. True when another server is going to answer in place of this one. */
  readonly yieldToOthers: (reason: string) => boolean;
}

/** All engines of this host. */
export class Harness {
  readonly instances: readonly EngineInstance[];
  private readonly mountWatches: readonly MountWatch[];
  private isStarted = false;
  private storageTurn: Promise<unknown> = Promise.resolve();

  constructor(
    engines: readonly EngineConfig[],
    private readonly options: HarnessOptions,
  ) {
    this.instances = engines.map(
      (config) => new EngineInstance(config, { ...options, fabricHost: interfaceAddress(config.fabricInterface) }),
    );
    const isSecure = options.certificates.secure_fabric;
    for (const { config, fabricHost } of this.instances) checkProvider(config.provider, { isSecure, host: fabricHost });
    const exclusively = (run: () => Promise<void>) => this.changeStorage(run);
    this.mountWatches = this.instances.map(
      (instance) => new MountWatch(instance, { log: options.log, exclusively, stopTimeoutMs: STOP_TIMEOUT_MS }),
    );
  }

  /** Starts every instance; they go on by themselves. */
  start(): void {
    this.isStarted = true;
    for (const instance of this.instances) instance.start();
    for (const watch of this.mountWatches) watch.start();
  }

  /** Lets instances that wait for a format take over storage that has appeared meanwhile. */
  async findStorage(instances: readonly EngineInstance[]): Promise<void> {
    for (const { index, state } of instances) if (state === 'AwaitFormat') await this.mountWatches[index]?.look(true);
  }

  /** Fault 610 before `start`. */
  requireStarted(): void {
    if (!this.isStarted) throw faultHarnessNotStarted();
  }

  /** Stops all engines at once; those that do not end in time are killed. */
  async stop(): Promise<void> {
    for (const watch of this.mountWatches) void watch.stop();
    await Promise.all(this.instances.map((instance) => instance.stop('SIGINT', STOP_TIMEOUT_MS)));
    this.isStarted = false;
  }

  instance(index: number): EngineInstance | undefined {
    return this.instances[index];
  }

  /** Instances whose rank is in the set. */
  withRanks(ranks: RankSet): EngineInstance[] {
    return this.instances.filter((instance) => instance.rank !== undefined && ranks.has(instance.rank));
  }

  /**
   * A local engine that is ready and, if there is a choice, does not hang, for calls that any engine can serve. Fault 611, which clients try again, while one is
   * starting; another one when none is going to be there by itself.
   */
  async readyClient(): Promise<EngineClient> {
    this.requireStarted();
    const ready = this.instances.flatMap((instance) =>
      instance.state === 'Ready' ? { rank: instance.rank, client: instance.requireClient() } : [],
    );
    for (const [i, { rank, client }] of ready.entries()) if (i === ready.length - 1 || (await client.responds(rank))) return client;
    if (this.instances.some((instance) => instance.state === 'Starting')) throw faultDataPlaneNotStarted();
    const states = this.instances
      .map(({ index, state, lastError }) => `engine ${index}: ${state}${lastError === '' ? '' : ` (${lastError})`}`)
      .join(', ');
    if (this.options.yieldToOthers(`no engine is running (${states})`)) throw faultDataPlaneNotStarted();
    throw faultNoEngineRuns(states);
  }

  /**
   * As `readyClient`, but waits a while for an engine that is starting: an administrator's call that comes right behind
   * a start should not have to be tried again.
   */
  async waitReadyClient(timeoutMs = START_WAIT_MS): Promise<EngineClient> {
    this.requireStarted();
    const starting = this.instances.filter((instance) => instance.state === 'Starting');
    const isReady = this.instances.some((instance) => instance.state === 'Ready');
    if (!isReady && starting.length > 0) {
      const leftStarting = (instance: EngineInstance) => instance.waitState(['Ready', 'Stopped', 'AwaitFormat'], timeoutMs);
      await Promise.race(starting.map(leftStarting));
    }
    return this.readyClient();
  }

  /** Formats storage, or gives it up: one after another, as each takes from the other what it works on. */
  changeStorage<T>(run: () => Promise<T>): Promise<T> {
    const turn = this.storageTurn.then(run);
    this.storageTurn = turn.catch(() => undefined);
    return turn;
  }

  /** True when all instances wait for a format. */
  get awaitsFormat(): boolean {
    return this.instances.every((instance) => instance.state === 'AwaitFormat');
  }
}

/** First IPv4 address of an interface. */
function interfaceAddress(name: string): string {
  const found = (networkInterfaces()[name] ?? []).find((address) => address.family === 'IPv4');
  if (!found) {
    const known = Object.keys(networkInterfaces()).join(', ');
    throw faultInsufficient(`fabric_iface "${name}" does not exist or has no IPv4 address (this host has: ${known})`);
  }
  return found.address;
}
