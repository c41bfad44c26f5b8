import { appended } from '@daos/gurt';

import type { LogBuffer } from './log_buffer.js';

type Listener = (error: Error | undefined) => void;

/** Modifications that become durable together. */
export class Batch {
  /** As `outcome`, but those who wait are not kept waiting while there is no room: see `refuseWaiters`. */
  readonly answer: Promise<void>;
  /** Data writes that it depends on. */
  readonly data: Promise<void>[] = [];
  /** Some of them end with a flush of their own. */
  hasDataFlush = false;
  /** Callers that wait for the batch to be durable. */
  waiters = 0;
  /** It has waited long enough for one. */
  isOverdue = false;

  private resolve!: () => void;
  private reject!: (error: Error) => void;
  private listeners: Listener[] | undefined;
  private isSettled = false;
  private error: Error | undefined;

  constructor(readonly buffer: LogBuffer) {
    this.answer = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Settles when it is known whether the batch counts. */
  outcome(): Promise<void> {
    return new Promise((resolve, reject) => this.whenSettled((error) => (error ? reject(error) : resolve())));
  }

  whenSettled(listener: Listener): void {
    if (this.isSettled) listener(this.error);
    else this.listeners = appended(this.listeners, listener);
  }

  /** The batch is durable, or with an error lost. Only the first call counts. */
  settle(error?: Error): void {
    if (this.isSettled) return;
    this.isSettled = true;
    this.error = error;
    if (this.listeners) for (const listener of this.listeners) listener(error);
    if (error) this.refuseWaiters(error);
    else this.resolve();
  }

  /** Tells all who wait that there is no room. The batch goes on: what is in it may still count. */
  refuseWaiters(error: Error): void {
    // nobody has to wait for it
    this.answer.catch(() => undefined);
    this.reject(error);
  }

  /** It is durable only when this has happened, too. */
  await(done: Promise<void>): void {
    if (done === this.data.at(-1)) return;
    // it may fail before the batch is closed; what follows from that is found out then
    done.catch(() => undefined);
    this.data.push(done);
  }
}
