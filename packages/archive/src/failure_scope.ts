import { setMaxListeners } from 'node:events';

/** Concurrent work that stops at its first failure. That failure is reported, not the cancellations that follow from it. */
export class FailureScope {
  readonly signal: AbortSignal;
  private readonly controller = new AbortController();

  constructor(parent: AbortSignal) {
    this.signal = AbortSignal.any([parent, this.controller.signal]);
    // Every request in flight listens; the callers bound their number.
    setMaxListeners(0, this.signal);
  }

  fail(error: unknown): void {
    this.controller.abort(error);
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    try {
      this.signal.throwIfAborted();
      return await work();
    } catch (error) {
      this.fail(error);
      throw this.signal.reason;
    }
  }
}
