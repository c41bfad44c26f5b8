import { DaosError } from '@daos/common';
import { assert, AssertionError, seededRandom, type Random } from '@daos/gurt';

import { EventKind } from './event_queue.js';
import { applyFault, type Fault } from './fault.js';
import { LINK_DEFAULT, SimNetwork, type LinkShape } from './network.js';
import { SimProcess, type Boot } from './process.js';
import { Scheduler } from './scheduler.js';
import { Trace } from './trace.js';

const EVENTS_MAX = 100_000_000;
/** So many events share a turn of the runtime's event loop: it notices rejections that nobody handles, and signals. */
const EVENTS_PER_TURN = 256;

export interface SimulationOptions<M> {
  /** All chance follows from it. */
  readonly seed: number;
  readonly faults?: readonly Fault[];
  /** Shape of all links that are not shaped on their own. */
  readonly link?: Partial<LinkShape>;
  /** Makes the receiver's copy of a message. Default `structuredClone`; identity will do for messages that never change. */
  readonly copyMessage?: (message: M) => M;
  /** Keeps the trace as text. */
  readonly keepTrace?: boolean;
  /** Default 100 million. */
  readonly eventsMax?: number;
}

/** A broken invariant of the system under test. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/**
 * A whole distributed system in one thread and in virtual time. Life cycle: make processes, state invariants, `run` (or
 * `runAsync`) to a moment, look, run on. The first error of any callback ends the run.
 */
export class Simulation<M = unknown> {
  readonly seed: number;
  readonly trace: Trace;
  readonly network: SimNetwork<M>;
  /** Chance for the scenario. */
  readonly random: Random;
  private readonly scheduler: Scheduler;
  private readonly all: SimProcess<M>[] = [];
  private readonly byName = new Map<string, SimProcess<M>>();
  /** Who plays a part at present. */
  private readonly roles = new Map<string, () => string>();
  readonly faults: readonly Fault[];
  private readonly customFaults = new Map<string, (process: SimProcess<M>, forMs: number) => void>();
  /** How often moments came that faults may wait for. */
  private readonly moments = new Map<string, number>();
  private readonly invariants: { readonly name: string; readonly check: () => string | undefined }[] = [];
  private failure: { readonly error: unknown } | undefined;
  private isSynchronous = false;
  private hasPromises = false;

  constructor(options: SimulationOptions<M>) {
    this.seed = options.seed;
    this.trace = new Trace(options.keepTrace ?? false, (id) => this.all[id]?.name ?? '?');
    this.scheduler = new Scheduler(this.randomOf('order'), this.trace, options.eventsMax ?? EVENTS_MAX);
    this.random = this.randomOf('scenario');
    this.network = new SimNetwork(
      this.scheduler,
      this.randomOf('network'),
      { ...LINK_DEFAULT, ...options.link },
      options.copyMessage ?? structuredClone,
    );
    this.faults = options.faults ?? [];
    for (const fault of this.faults) if (!fault.after) this.scheduleFault(fault);
  }

  /** Virtual time. */
  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  get processes(): readonly SimProcess<M>[] {
    return this.all;
  }

  /** Makes a process and boots it. Throws DER_EXIST when the name is taken. */
  process(name: string, boot: Boot<M>): SimProcess<M> {
    if (this.byName.has(name)) throw new DaosError('EXIST', `process "${name}" exists`);
    const process = new SimProcess<M>(this.all.length, name, boot, {
      scheduler: this.scheduler,
      network: this.network,
      randomOf: (purpose) => this.randomOf(purpose),
      fail: (error) => this.fail(error),
      usePromises: () => {
        assert(!this.isSynchronous, `process "${name}" uses promises: run it with runAsync`);
        this.hasPromises = true;
      },
    });
    this.all.push(process);
    this.byName.set(name, process);
    process.restart();
    return process;
  }

  /** Lets faults hit whoever plays a part when they strike, such as the leader. `find` gives the name of a process. */
  role(name: string, find: () => string): void {
    this.roles.set(name, find);
  }

  /** Defines what a fault of the kind `custom` with this name does. */
  defineFault(name: string, strike: (process: SimProcess<M>, forMs: number) => void): void {
    this.customFaults.set(name, strike);
  }

  /** Ends the run after the present event. */
  fail(error: unknown): void {
    this.failure ??= { error };
  }

  /** Says that something has come which faults may wait for, such as an election. */
  reach(moment: string): void {
    const count = 1 + (this.moments.get(moment) ?? 0);
    this.moments.set(moment, count);
    for (const fault of this.faults) if (fault.after?.moment === moment && fault.after.count === count) this.scheduleFault(fault);
  }

  /** The process of a name, or who plays that role. Throws DER_INVAL when there is none. */
  processNamed(name: string): SimProcess<M> {
    const process = this.byName.get(this.roles.get(name)?.() ?? name);
    if (!process) throw new DaosError('INVAL', `no process is named "${name}"`);
    return process;
  }

  /** Runs something of the scenario after `delayMs`. */
  after(delayMs: number, run: () => void): void {
    this.scheduler.schedule(delayMs, EventKind.SCENARIO, undefined, 0, run);
  }

  /** Makes a fault happen now. Throws DER_INVAL for one that does not fit the system. */
  strike(fault: Fault): void {
    this.note(`fault ${fault.kind} ${JSON.stringify(fault.args)}`);
    applyFault(
      {
        processNamed: (name) => this.processNamed(name),
        impose: (condition) => this.network.impose(condition),
        after: (delayMs, run) => this.scheduler.schedule(delayMs, EventKind.FAULT, undefined, 0, run),
        strikeCustom: ({ name, process, forMs }) => {
          const strike = this.customFaults.get(name);
          if (!strike) throw new DaosError('INVAL', `the scenario defines no fault "${name}"`);
          strike(this.processNamed(process), forMs);
        },
      },
      fault,
    );
  }

  /** Checked after every event; `check` returns what is wrong. The run then ends with an `InvariantError`. */
  invariant(name: string, check: () => string | undefined): void {
    this.invariants.push({ name, check });
  }

  /** Puts a line into the trace, and so into the hash. */
  note(text: string): void {
    this.trace.note(this.nowMs, text);
  }

  /** Runs all events up to a moment. For systems without promises: no microtask runs in between. */
  run(untilMs: number): void {
    assert(!this.hasPromises, 'a process uses promises: run it with runAsync');
    this.isSynchronous = true;
    try {
      while (this.scheduler.step(untilMs)) this.checkAfterEvent();
    } finally {
      this.isSynchronous = false;
    }
  }

  /** Runs all events up to a moment; after each, everything that its promises set off. */
  runAsync(untilMs: number): Promise<void> {
    return this.runUntil(untilMs, () => false);
  }

  /** Runs events until `work` has settled. Throws an `InvariantError` that names `what` if it takes longer than `limitMs`. */
  async complete<T>(what: string, limitMs: number, work: Promise<T>): Promise<T> {
    const untilMs = this.nowMs + limitMs;
    let isSettled = false;
    const settled = (): void => void (isSettled = true);
    work.then(settled, settled);
    await this.runUntil(untilMs, () => isSettled);
    if (!isSettled) throw new InvariantError(`${what} has not completed within ${limitMs} ms`);
    return work;
  }

  private async runUntil(untilMs: number, isDone: () => boolean): Promise<void> {
    await breathe();
    this.checkAfterEvent();
    for (let events = 1; !isDone() && this.scheduler.step(untilMs); events++) {
      await (events % EVENTS_PER_TURN === 0 ? breathe() : settle());
      this.checkAfterEvent();
    }
  }

  private scheduleFault(fault: Fault): void {
    this.scheduler.schedule(fault.at, EventKind.FAULT, undefined, 0, () => this.strike(fault));
  }

  private checkAfterEvent(): void {
    if (this.failure) throw asError(this.failure.error);
    for (const { name, check } of this.invariants) {
      const wrong = check();
      if (wrong !== undefined) throw new InvariantError(`${name} at ${this.nowMs.toFixed(3)} ms: ${wrong}`);
    }
  }

  /** A stream of its own per purpose, so that one more number drawn here changes nothing there. */
  private randomOf(purpose: string): Random {
    let hash = this.seed | 0;
    for (let i = 0; i < purpose.length; i++) hash = Math.imul(hash ^ purpose.charCodeAt(i), 0x01000193);
    return seededRandom(hash ^ (hash >>> 15));
  }
}

/** Resolves when no microtask waits any more: the runtime comes to what waits for the next tick after all of them. */
function settle(): Promise<void> {
  return new Promise((resolve) => {
    process.nextTick(resolve);
  });
}

/** Resolves after a turn of the event loop. */
function breathe(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new AssertionError(String(error));
}
