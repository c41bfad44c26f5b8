import type { Timer } from '@daos/gurt';

import type { SimProcess } from '../process.js';

const DELAY_MS_MAX = 2 ** 31 - 1;
/** An iteration of the event loop takes up to this long. */
const TURN_MS = 0.04;
/** Keeps timers of the same instant in the order in which they were set. */
const ORDER_MS = 1e-7;
const ORDER_PERIOD = 100_000;

type Callback = (...args: unknown[]) => void;
type WaitOptions = { readonly signal?: AbortSignal } | undefined;

/** What `setTimeout` and its relatives return. Nothing keeps a simulated process alive. */
class Handle {
  timer: Timer | undefined;

  constructor(readonly refresh: () => void = () => undefined) {}

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

/** The timers of one thread, in virtual time. */
export class SimTimers {
  private readonly queue: (() => void)[] = [];
  private count = 0;
  private isEnded = false;

  /** `enter` is called at the start of each event. */
  constructor(
    private readonly process: SimProcess<never>,
    private readonly enter: () => void,
  ) {}

  readonly setTimeout = (run: Callback, ms?: number, ...args: unknown[]): Handle => this.arm(() => run(...args), ms, false);
  readonly setInterval = (run: Callback, ms?: number, ...args: unknown[]): Handle => this.arm(() => run(...args), ms, true);
  readonly clear = (handle: Handle | undefined | null): void => handle?.timer?.cancel();

  readonly setImmediate = (run: Callback, ...args: unknown[]): Handle => {
    const handle = new Handle();
    let isCancelled = false;
    handle.timer = { cancel: () => void (isCancelled = true) };
    this.enqueue(() => isCancelled || run(...args));
    return handle;
  };

  /** The module `node:timers/promises`. */
  readonly promises = {
    setTimeout: (ms?: number, value?: unknown, options?: WaitOptions) => this.wait((done) => this.setTimeout(done, ms), value, options),
    setImmediate: (value?: unknown, options?: WaitOptions) => this.wait(this.setImmediate, value, options),
  };

  /** Runs `run` soon, as an event of its own, and after all that were enqueued before. */
  enqueue(run: () => void): void {
    if (this.queue.push(run) === 1) this.turn();
  }

  end(): void {
    this.isEnded = true;
  }

  private turn(): void {
    this.process.clock.setTimer(TURN_MS * this.process.random.next(), () => {
      const run = this.queue.shift();
      if (this.isEnded) return;
      if (this.queue.length > 0) this.turn();
      this.enter();
      run?.();
    });
  }

  private arm(run: () => void, ms: number | undefined, repeats: boolean): Handle {
    const delayMs = ms !== undefined && ms >= 1 && ms <= DELAY_MS_MAX ? Math.trunc(ms) : 1;
    const fire = (): void => {
      if (this.isEnded) return;
      if (repeats) handle.refresh();
      this.enter();
      run();
    };
    const handle: Handle = new Handle(() => {
      handle.timer?.cancel();
      handle.timer = this.process.clock.setTimer(delayMs + (++this.count % ORDER_PERIOD) * ORDER_MS, fire);
    });
    handle.refresh();
    return handle;
  }

  private wait(start: (done: () => void) => Handle, value: unknown, { signal }: WaitOptions = {}): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        this.clear(handle);
        reject(Object.assign(new Error('The operation was aborted', { cause: signal?.reason }), { name: 'AbortError', code: 'ABORT_ERR' }));
      };
      const handle = start(() => {
        signal?.removeEventListener('abort', abort);
        resolve(value);
      });
      if (signal?.aborted) abort();
      else signal?.addEventListener('abort', abort, { once: true });
    });
  }
}
