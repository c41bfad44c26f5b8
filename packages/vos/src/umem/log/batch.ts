import type { LogBuffer } from './log_buffer.js';

/** Modifications that become durable together. */
export class Batch {
  private readonly outcome = new Outcome();
  private readonly waited = new Outcome();
  /** Settles when it is known whether it counts. */
  readonly promise = this.outcome.promise;
  /** As `promise`, but those who wait are not kept waiting while there is no room: see `refuseWaiters`. */
  readonly answer = this.waited.promise;
  /** Data writes that it depends on. */
  readonly data: Promise<void>[] = [];
  /** Some of them end with a flush of their own. */
  hasDataFlush = false;
  /** Callers that wait for the batch to be durable. */
  waiters = 0;
  /** It has waited long enough for one. */
  isOverdue = false;

  constructor(readonly buffer: LogBuffer) {}

  resolve(): void {
    this.outcome.resolve();
    this.waited.resolve();
  }

  reject(error: Error): void {
    this.outcome.reject(error);
    this.waited.reject(error);
  }

  /** Tells all who wait that there is no room. The batch goes on: what is in it may still count. */
  refuseWaiters(error: Error): void {
    this.waited.reject(error);
  }

  /** It is durable only when this has happened, too. */
  await(done: Promise<void>): void {
    if (done === this.data.at(-1)) return;
    // it may fail before the batch is closed; what follows from that is found out then
    done.catch(() => undefined);
    this.data.push(done);
  }
}

/** A promise whose rejection nobody has to handle. */
class Outcome {
  readonly promise: Promise<void>;
  resolve!: () => void;
  private fail!: (error: Error) => void;

  constructor() {
    this.promise = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.fail = reject;
    });
  }

  reject(error: Error): void {
    this.promise.catch(() => undefined);
    this.fail(error);
  }
}
