import type { LogBuffer } from './log_buffer.js';

/** Modifications that become durable together. */
export class Batch {
  private readonly settled = new Deferred();
  private readonly answered = new Deferred();
  /** Resolves when the batch is durable, and rejects when it is lost. Settles before `answer` does. */
  readonly outcome = this.settled.promise;
  /** As `outcome`, but it also rejects while the disk is full: see `refuseWaiters`. */
  readonly answer = this.answered.promise;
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
    this.settled.resolve();
    this.answered.resolve();
  }

  reject(error: Error): void {
    this.settled.reject(error);
    this.answered.reject(error);
  }

  /** Tells all who wait that there is no room. The batch goes on: what is in it may still count. */
  refuseWaiters(error: Error): void {
    this.answered.reject(error);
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
class Deferred {
  readonly promise: Promise<void>;
  resolve!: () => void;
  reject!: (error: Error) => void;

  constructor() {
    this.promise = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.promise.catch(() => undefined);
  }
}
