import { usableCpus } from '@daos/gurt';

import { addon, type BusyPollHandle } from './addon.js';
import { isThreadPinned } from './affinity.js';
import { PollPolicy } from './poll_policy.js';

/** What the addon tells of a thread's polling, by place. */
const IS_POLLING = 0;
const WALL_US = 1;
const PROCESSOR_US = 2;

/**
 * Keeps this thread's event loop awake for a moment when the next event may come soon: to fall asleep and be woken takes longer than a
 * short message. Stops by itself where it does not pay (`PollPolicy`).
 */
export class BusyPoll {
  private readonly state = new Float64Array(3);
  private readonly handle: BusyPollHandle;
  private readonly policy = new PollPolicy();
  private hasPolled = false;
  private hasEvents = false;

  private constructor(private readonly windowUs: number) {
    this.handle = addon().busyPollOpen(this.state);
  }

  /** One for each thread, which waits for events so long without sleeping. Undefined with less than two CPUs. */
  static open(windowUs: number): BusyPoll | undefined {
    return usableCpus() > 1 || isThreadPinned() ? new BusyPoll(windowUs) : undefined;
  }

  /** True while the loop does not sleep. */
  get isPolling(): boolean {
    return this.state[IS_POLLING] === 1;
  }

  /** Something was sent whose answer may come soon. */
  expect(): void {
    if (this.isPolling) this.hasEvents = true;
    else if (!this.begins()) return;
    addon().busyPollFor(this.handle, this.windowUs);
  }

  private begins(): boolean {
    const { state, policy, hasEvents } = this;
    const nowMs = performance.now();
    if (this.hasPolled) policy.ended({ hasEvents, wallUs: state[WALL_US] as number, processorUs: state[PROCESSOR_US] as number }, nowMs);
    this.hasEvents = false;
    this.hasPolled = policy.mayPoll(nowMs);
    return this.hasPolled;
  }
}
