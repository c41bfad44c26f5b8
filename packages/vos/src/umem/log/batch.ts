import type { LogBuffer } from './log_buffer.js';

/** Modifications that become durable together. */
export class Batch {
  /** Settles when it is known whether it counts. */
  readonly promise: Promise<void>;
  /** As `promise`, but those who wait are not kept waiting while there is no room: see `refuseWaiters`. */
  readonly answer: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  /** Tells all who wait that there is no room. The batch goes on: what is in it may still count. */
  readonly refuseWaiters: (error: Error) => void;
  /** Data writes that it depends on. */
  readonly data: Promise<void>[] = [];
  /** Some of them end with a flush of their own. */
  hasDataFlush = false;
  /** Callers that wait for the batch to be durable. */
  waiters = 0;
  /** It has waited long enough for one. */
  isOverdue = false;

  constructor(readonly buffer: LogBuffer) {
    const outcome = settled();
    const answer = settled();
    this.promise = outcome.promise;
    this.answer = answer.promise;
    this.resolve = () => {
      outcome.resolve();
      answer.resolve();
    };
    this.reject = (error) => {
      outcome.reject(error);
      answer.reject(error);
    };
    this.refuseWaiters = answer.reject;
  }

  /** It is durable only when this has happened, too. */
  await(done: Promise<void>): void {
    if (done === this.data.at(-1)) return;
    // it may fail before the batch is closed; what follows from that is found out then
    done.catch(() => undefined);
    this.data.push(done);
  }
}

interface Settled {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

function settled(): Settled {
  let settle: Omit<Settled, 'promise'> = { resolve: () => undefined, reject: () => undefined };
  const promise = new Promise<void>((resolve, reject) => (settle = { resolve, reject }));
  // whoever needs the outcome holds the promise
  promise.catch(() => undefined);
  return { promise, ...settle };
}
