import { assert, AssertionError, type Random } from '@daos/gurt';

import { SimClock } from './clock.js';
import { SimDisk } from './disk/disk.js';
import type { EventOwner } from './event_queue.js';
import type { SendOptions, SimNetwork } from './network.js';
import type { Scheduler } from './scheduler.js';

/** What a process gets from its simulation. */
export interface ProcessWorld<M> {
  readonly scheduler: Scheduler;
  readonly network: SimNetwork<M>;
  /** Reproducible numbers for `purpose`. */
  randomOf(purpose: string): Random;
  /** Ends the run with an error that no callback could throw. */
  fail(error: unknown): void;
  /** Promises are about to be used: asserts that microtasks run between events. */
  usePromises(): void;
}

/** Starts the program of a process, at first and after each crash. All it may keep is on `process.disk`. */
export type Boot<M> = (process: SimProcess<M>) => void;

/**
 * A simulated process. Life cycle: `boot` runs → messages and timers come in → `crash` ends the incarnation, with its
 * timers, the messages on their way to it and the writes that its disk had not synced → `restart` boots the next one.
 */
export class SimProcess<M> implements EventOwner {
  readonly clock: SimClock;
  readonly disk: SimDisk;
  /** Further disks, by the absolute path at which each appears. Open files stay on a disk that is removed. */
  readonly mounts = new Map<string, SimDisk>();
  /** Chance for the program under test. */
  readonly random: Random;
  isUp = false;
  incarnation = 0;
  stalledUntilMs = 0;
  /** Set by `boot`; messages that come without it are lost. */
  onMessage: ((from: SimProcess<M>, message: M) => void) | undefined;
  /** Set by `boot`; told when the incarnation has ended. */
  onEnd: ((isPowerLoss: boolean) => void) | undefined;
  /** Faults that keep it down. */
  private holds = 0;

  constructor(
    readonly id: number,
    readonly name: string,
    private readonly boot: Boot<M>,
    private readonly world: ProcessWorld<M>,
  ) {
    this.clock = new SimClock(world.scheduler, this);
    this.random = world.randomOf(`process ${name}`);
    this.disk = this.newDisk(name);
  }

  /** Its own, and the mounted ones. */
  get disks(): SimDisk[] {
    return [this.disk, ...this.mounts.values()];
  }

  /** An empty disk for `mounts`. */
  newDisk(name: string): SimDisk {
    const { world } = this;
    return new SimDisk(name, world.scheduler, this, world.randomOf(`disk ${name}`), () => world.usePromises());
  }

  /** Sends to a process; fire and forget. */
  send(to: SimProcess<M>, message: M, options?: SendOptions): void {
    if (!this.isUp) throw new AssertionError(`${this.name} sends while it is down`);
    this.world.network.send(this, to, message, options);
  }

  /** Runs a program that awaits. A rejection ends the run, unless the process has crashed meanwhile. */
  task(program: () => Promise<void>): void {
    this.world.usePromises();
    const { incarnation } = this;
    program().catch((error: unknown) => {
      if (this.isUp && this.incarnation === incarnation) this.world.fail(error);
    });
  }

  /** Resolves after `delayMs` of its own clock; never, when it crashes before. */
  sleep(delayMs: number): Promise<void> {
    this.world.usePromises();
    return new Promise((resolve) => this.clock.setTimer(delayMs, resolve));
  }

  /** Ends the process as SIGKILL with a power failure does. Nothing happens when it is down. */
  crash(): void {
    this.end(true);
  }

  /** Ends the process, but not its host: the disk keeps what was written. It stays down until `release`. */
  kill(): void {
    this.holds++;
    this.end(false);
  }

  private end(isPowerLoss: boolean): void {
    if (!this.isUp) return;
    this.isUp = false;
    this.onMessage = undefined;
    this.stalledUntilMs = 0;
    if (isPowerLoss) for (const disk of this.disks) disk.crash();
    this.world.scheduler.trace.note(this.world.scheduler.nowMs, `${isPowerLoss ? 'crash' : 'kill'} ${this.name}`);
    this.onEnd?.(isPowerLoss);
  }

  /** Boots it again with what its disk kept. Nothing happens when it is up. */
  restart(): void {
    if (this.isUp) return;
    this.isUp = true;
    this.incarnation++;
    this.world.scheduler.trace.note(this.world.scheduler.nowMs, `boot ${this.name}`);
    this.boot(this);
  }

  /** Crashes it and keeps it down until `release` was called as often. */
  hold(): void {
    this.holds++;
    this.crash();
  }

  release(): void {
    assert(this.holds > 0, `${this.name} was not held`);
    if (--this.holds === 0) this.restart();
  }

  /** It stands still for `ms`: timers and messages wait, nothing is lost. */
  stall(ms: number): void {
    this.stalledUntilMs = Math.max(this.stalledUntilMs, this.world.scheduler.nowMs + ms);
  }
}
