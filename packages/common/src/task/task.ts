import type { Clock, Timer } from '@daos/gurt';

import { DaosError } from '../error.js';

/** What a task does. It is done when the function has returned, or the promise that it returned is settled. */
export type TaskBody = (task: Task) => void | Promise<void>;

/** Sees the task before its body runs, or when it completes. An error returned or thrown becomes the task's result. */
export type TaskCallback = (task: Task) => Error | undefined | void;

export interface TaskOptions {
  /** Names the task in errors. Default `task`. */
  readonly name?: string;
  /** Whether the task fails, without running, when one that it depends on failed. Default true. */
  readonly propagate?: boolean;
}

/** What a task needs of its scheduler. */
export interface TaskHost {
  readonly clock: Clock;
  readonly cancelling: boolean;
  /** From now on the scheduler waits for the task. Throws when it takes no more. */
  admit(task: Task): void;
  /** The task is to run soon. */
  enqueue(task: Task): void;
  /** The task is complete. */
  release(task: Task): void;
}

type TaskState = 'new' | 'waiting' | 'ready' | 'running' | 'completing' | 'completed';

/**
 * A piece of work that waits for others. Its life:
 *
 * 1. new: dependencies and callbacks are added to it;
 * 2. waiting: it is scheduled, and waits for its delay and its dependencies;
 * 3. running: prepare callbacks run in the order of their registration, then the body. A prepare callback may add
 *    dependencies, which sends the task back to waiting;
 * 4. completing: completion callbacks run, the last registered first. Body or callback may put the task back (`reinit`):
 *    its result is forgotten, it waits and runs again, and callbacks that did not run yet stay for the next time;
 * 5. completed: tasks that depend on it go on.
 *
 * The first error of a dependency, a callback or the body is the task's result. Each callback runs once.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export class Task {
  readonly name: string;
  private readonly propagate: boolean;
  private state: TaskState = 'new';
  /** Changes when the task is put back, so that a body that ends late is not taken for the next one. */
  private generation = 0;
  private failure: Error | undefined;
  private timer: Timer | undefined;
  private readonly blockers = new Set<Task>();
  private readonly dependents: Task[] = [];
  private readonly prepareCallbacks: TaskCallback[] = [];
  private readonly completionCallbacks: TaskCallback[] = [];
  private readonly watchers: (() => void)[] = [];

  /** Made by `TaskScheduler.create`. */
  constructor(
    private readonly host: TaskHost,
    private readonly body: TaskBody,
    { name = 'task', propagate = true }: TaskOptions,
  ) {
    this.name = name;
    this.propagate = propagate;
  }

  /** The first error so far; undefined while there is none. */
  get error(): Error | undefined {
    return this.failure;
  }

  get isCompleted(): boolean {
    return this.state === 'completed';
  }

  /**
   * The task does not run before these are complete; a task that failed already passes its error on at once. Throws
   * NO_PERM when this task is complete, INVAL when one of the others waits for it.
   */
  dependOn(...others: readonly Task[]): this {
    this.requireIncomplete('depend on another');
    for (const other of others) {
      if (this.isNeededBy(other)) throw new DaosError('INVAL', `${this.name} cannot depend on ${other.name}, which waits for it`);
      if (other.isCompleted) {
        this.inherit(other.failure);
      } else if (!this.blockers.has(other)) {
        this.blockers.add(other);
        other.dependents.push(this);
      }
    }
    return this;
  }

  /** Adds a callback that runs before the body, once. Throws NO_PERM when the task is complete. */
  onPrepare(callback: TaskCallback): this {
    this.requireIncomplete('be prepared');
    this.prepareCallbacks.push(callback);
    return this;
  }

  /** Adds a callback that runs when the task completes, once. Throws NO_PERM when the task is complete. */
  onComplete(callback: TaskCallback): this {
    this.requireIncomplete('have another callback');
    this.completionCallbacks.push(callback);
    return this;
  }

  /**
   * Lets the task run, not before `delayMs` have passed: soon, or with `instant` before this returns if it need not
   * wait. Throws INVAL when it is scheduled already, CANCELED when the scheduler takes no more tasks.
   */
  schedule({ delayMs = 0, instant = false }: { readonly delayMs?: number; readonly instant?: boolean } = {}): this {
    if (this.state !== 'new') throw new DaosError('INVAL', `${this.name} is already scheduled`);
    this.host.admit(this);
    this.wait(delayMs);
    if (instant && this.isIn('waiting') && !this.mustWait()) {
      this.state = 'ready';
      this.run();
    } else {
      this.proceed();
    }
    return this;
  }

  /**
   * Puts the task back, to be run again not before `delayMs` have passed. Only its body and its completion callbacks
   * may do so: INVAL otherwise. Throws CANCELED when the scheduler is being cancelled.
   */
  reinit({ delayMs = 0 }: { readonly delayMs?: number } = {}): void {
    if (this.state !== 'running' && this.state !== 'completing') throw new DaosError('INVAL', `${this.name} is not running`);
    if (this.host.cancelling) throw canceled(this);
    this.generation++;
    this.failure = undefined;
    this.wait(delayMs);
    this.proceed();
  }

  /** Puts the task back and adds a completion callback for the time after. Throws as `reinit`. */
  reinitWith(callback: TaskCallback, options: { readonly delayMs?: number } = {}): void {
    this.reinit(options);
    this.onComplete(callback);
  }

  /** Completes a running task before its body ends. Throws INVAL when it is not running. */
  complete(error?: Error): void {
    if (this.state !== 'running') throw new DaosError('INVAL', `${this.name} is not running`);
    this.finish(error);
  }

  /** Settles when the task is complete; rejects with its error. */
  finished(): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (): void => (this.failure ? reject(this.failure) : resolve());
      if (this.isCompleted) settle();
      else this.watchers.push(settle);
    });
  }

  /** For the scheduler: runs a task whose turn it is. */
  run(): void {
    if (this.state !== 'ready') return;
    if (this.host.cancelling) this.failure ??= canceled(this);
    this.state = 'running';
    if (!this.failure && !this.prepare()) return;
    if (this.failure) this.finish();
    else this.runBody();
  }

  /** For the scheduler: a task that waits does so no longer; it is to fail when its turn comes. */
  stopWaiting(): void {
    if (this.state !== 'waiting') return;
    this.clearTimer();
    this.blockers.clear();
    this.proceed();
  }

  /** Runs prepare callbacks; false when one of them sent the task back or completed it. */
  private prepare(): boolean {
    for (;;) {
      const callback = this.prepareCallbacks.shift();
      if (!callback) return true;
      this.call(callback);
      if (!this.isIn('running')) return false;
      if (this.failure) return true;
      if (this.blockers.size > 0) {
        this.state = 'waiting';
        return false;
      }
    }
  }

  private runBody(): void {
    const { generation } = this;
    const settle = (error?: Error): void => {
      if (this.generation === generation && this.isIn('running')) this.finish(error);
    };
    try {
      const running = this.body(this);
      if (running)
        running.then(
          () => settle(),
          (error: unknown) => settle(errorOf(error)),
        );
      else settle();
    } catch (error) {
      settle(errorOf(error));
    }
  }

  private finish(error?: Error): void {
    this.failure ??= error;
    this.state = 'completing';
    for (;;) {
      const callback = this.completionCallbacks.pop();
      if (!callback) break;
      this.call(callback);
      if (!this.isIn('completing')) return;
    }
    this.state = 'completed';
    for (const dependent of this.dependents) dependent.unblock(this);
    for (const settle of this.watchers) settle();
    this.host.release(this);
  }

  /** The error of a callback counts, unless it has put the task back. */
  private call(callback: TaskCallback): void {
    const { generation } = this;
    let error: Error | undefined | void;
    try {
      error = callback(this);
    } catch (thrown) {
      error = errorOf(thrown);
    }
    if (error && this.generation === generation) this.failure ??= error;
  }

  private unblock(other: Task): void {
    if (!this.blockers.delete(other)) return;
    this.inherit(other.failure);
    this.proceed();
  }

  private inherit(failure: Error | undefined): void {
    if (this.propagate) this.failure ??= failure;
  }

  private wait(delayMs: number): void {
    this.state = 'waiting';
    if (delayMs <= 0) return;
    this.timer = this.host.clock.setTimer(delayMs, () => {
      this.timer = undefined;
      this.proceed();
    });
  }

  private proceed(): void {
    if (this.state !== 'waiting' || this.mustWait()) return;
    this.state = 'ready';
    this.host.enqueue(this);
  }

  private mustWait(): boolean {
    return this.timer !== undefined || this.blockers.size > 0;
  }

  private clearTimer(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  /** True when the other is this task, or waits for it. */
  private isNeededBy(other: Task): boolean {
    if (other === this) return true;
    // The common case, a new task that comes after others, costs nothing.
    if (this.dependents.length === 0) return false;
    const seen = new Set<Task>(other.blockers);
    // A set is walked on over what is added to it meanwhile.
    for (const task of seen) {
      if (task === this) return true;
      for (const blocker of task.blockers) seen.add(blocker);
    }
    return false;
  }

  private isIn(state: TaskState): boolean {
    return this.state === state;
  }

  private requireIncomplete(what: string): void {
    if (this.state === 'completed') throw new DaosError('NO_PERM', `${this.name} is complete and cannot ${what} any more`);
  }
}

function canceled(task: Task): DaosError {
  return new DaosError('CANCELED', `${task.name} was canceled`);
}

function errorOf(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new DaosError('MISC', String(thrown), { cause: thrown });
}
