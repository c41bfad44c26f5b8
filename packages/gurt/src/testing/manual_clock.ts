import type { Clock, Timer } from '../clock.js';

/** Time that stands still until a test moves it; timers run at their own times, in order. */
export class ManualClock implements Clock {
  private nowMs = 0;
  private timers: { atMs: number; callback: () => void }[] = [];

  wallMs(): number {
    return this.nowMs;
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { atMs: this.nowMs + delayMs, callback };
    this.timers.push(timer);
    return { cancel: () => (this.timers = this.timers.filter((other) => other !== timer)) };
  }

  /** Delays of the timers that are set, in ms from now. */
  get pendingMs(): number[] {
    return this.timers.map(({ atMs }) => atMs - this.nowMs);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.setTimer(ms, resolve));
  }

  /** Moves from timer to timer until work has ended that waits for nothing else. */
  async runUntil<T>(work: Promise<T>): Promise<T> {
    const state = { isOver: false };
    const end = (): boolean => (state.isOver = true);
    work.then(end, end);
    while (!state.isOver) {
      if (this.timers.length > 0) this.advance(Math.min(...this.pendingMs));
      await new Promise(setImmediate);
    }
    return work;
  }

  advance(ms: number): void {
    const end = this.nowMs + ms;
    for (;;) {
      const due = this.timers.filter(({ atMs }) => atMs <= end).sort((a, b) => a.atMs - b.atMs)[0];
      if (!due) break;
      this.timers = this.timers.filter((timer) => timer !== due);
      this.nowMs = due.atMs;
      due.callback();
    }
    this.nowMs = end;
  }
}
