import { systemClock, type Clock } from '@daos/gurt';

import { DaosError } from '../error.js';
import { Task, type TaskBody, type TaskHost, type TaskOptions } from './task.js';

/** Sees the scheduler's error when no task is left; undefined when there is none. */
export type SchedulerCallback = (error: Error | undefined) => void;

/**
 * Runs tasks when what they wait for is over, those that are ready in the order in which they became so. Tasks run in a
 * microtask of their own, or when `progress` is called. One that is created and not scheduled is not waited for.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export class TaskScheduler {
  private ready: Task[] = [];
  private readonly tasks = new Set<Task>();
  private readonly callbacks: SchedulerCallback[] = [];
  private readonly watchers: (() => void)[] = [];
  private pumping = false;
  private pumpIsDue = false;
  private cancelling = false;
  private closed = false;
  private failure: Error | undefined;
  private readonly host: TaskHost;

  constructor(clock: Clock = systemClock) {
    const isCancelling = (): boolean => this.cancelling;
    this.host = {
      clock,
      get cancelling() {
        return isCancelling();
      },
      admit: (task) => this.admit(task),
      enqueue: (task) => this.enqueue(task),
      release: (task) => this.release(task),
    };
  }

  /** A new task, to be scheduled. */
  create(body: TaskBody, options: TaskOptions = {}): Task {
    return new Task(this.host, body, options);
  }

  /** True when no task waits or runs. */
  get isComplete(): boolean {
    return this.tasks.size === 0;
  }

  /** Adds a callback that runs once, when no task is left. Callbacks run in the order of their registration. */
  onComplete(callback: SchedulerCallback): void {
    this.callbacks.push(callback);
  }

  /** Runs all tasks that are ready, and those that get ready by it. True when no task is left. */
  progress(): boolean {
    if (this.pumping) return this.isComplete;
    this.pumping = true;
    try {
      while (this.ready.length > 0) {
        const batch = this.ready;
        this.ready = [];
        for (const task of batch) task.run();
      }
    } finally {
      this.pumping = false;
    }
    if (this.isComplete) this.tellComplete();
    return this.isComplete;
  }

  /**
   * Takes no more tasks, and waits for those there are; with `cancel` those that do not run yet complete with CANCELED.
   * `error` is what callbacks of the scheduler see.
   */
  async complete(error?: Error, { cancel = false }: { readonly cancel?: boolean } = {}): Promise<void> {
    this.closed = true;
    this.failure ??= error;
    if (cancel) {
      this.cancelling = true;
      for (const task of this.tasks) task.stopWaiting();
    }
    if (!this.progress()) await new Promise<void>((resolve) => this.watchers.push(resolve));
  }

  private admit(task: Task): void {
    if (this.closed) throw new DaosError('CANCELED', `${task.name} was rejected: the scheduler no longer accepts tasks`);
    this.tasks.add(task);
  }

  private enqueue(task: Task): void {
    this.ready.push(task);
    this.pumpSoon();
  }

  private release(task: Task): void {
    this.tasks.delete(task);
    if (this.isComplete) this.pumpSoon();
  }

  private pumpSoon(): void {
    if (this.pumping || this.pumpIsDue) return;
    this.pumpIsDue = true;
    queueMicrotask(() => {
      this.pumpIsDue = false;
      this.progress();
    });
  }

  private tellComplete(): void {
    for (const callback of this.callbacks.splice(0)) callback(this.failure);
    for (const resolve of this.watchers.splice(0)) resolve();
  }
}
