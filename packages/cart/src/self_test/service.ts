import { setMaxListeners } from 'node:events';

import { DaosError } from '@daos/common';
import { systemClock, type Clock, type Timer } from '@daos/gurt';

import type { CartContext } from '../context.js';
import { DATA_BYTES_MAX } from '../limits.js';
import {
  SELF_TEST_CLOSE_SESSION,
  SELF_TEST_DATA,
  SELF_TEST_EMPTY,
  SELF_TEST_OPEN_SESSION,
  SELF_TEST_START,
  SELF_TEST_STATUS,
} from './rpc.js';
import { selfTestCheck, selfTestRun, type SelfTestPlan, type SelfTestResult } from './run.js';

/** Sessions of testers that went away without closing theirs make room for new ones. */
const SESSIONS_MAX = 4096;
const RUNS_MAX = 4;
/** Results that nobody has asked for yet. */
const RESULTS_MAX = 64;
/** A test ends when nobody has asked for so long how it stands: who started it has gone away. */
const UNASKED_MS_MAX = 10_000;

interface Session {
  readonly sendBytes: number;
  readonly replyBytes: number;
}

/** Lets a context answer self-tests, and run them as master until nobody asks for the result for `unaskedMsMax`. */
export function serveSelfTest(context: CartContext, unaskedMsMax = UNASKED_MS_MAX, clock: Clock = systemClock): void {
  new SelfTestService(context, unaskedMsMax, clock).register();
}

class SelfTestService {
  private readonly sessions = new Map<number, Session>();
  /** Undefined while the test runs. */
  private readonly runs = new Map<number, SelfTestResult | DaosError | undefined>();
  /** What ends those that are running. */
  private readonly ends = new Map<number, { readonly stop: AbortController; timer: Timer }>();
  private lastNumber = 0;
  /** What replies carry; as long as the longest that was asked for while there is a session. */
  private content = Buffer.alloc(0);

  constructor(
    private readonly context: CartContext,
    private readonly unaskedMsMax: number,
    private readonly clock: Clock,
  ) {}

  register(): void {
    const { context } = this;
    context.handle(SELF_TEST_EMPTY, () => ({ output: {} }));
    context.handle(SELF_TEST_DATA, (request) => {
      const { sendBytes, replyBytes } = this.session(request.input.session);
      if (request.dataLength !== sendBytes) {
        throw new DaosError('PROTO', `self-test: ${request.dataLength} bytes received, but the session expects ${sendBytes}`);
      }
      const reply = { output: {}, ...(replyBytes > 0 && { data: [this.content.subarray(0, replyBytes)] }) };
      const data = request.data();
      return data instanceof Promise ? data.then(() => reply) : reply;
    });
    context.handle(SELF_TEST_OPEN_SESSION, ({ input }) => ({ output: { session: this.open(input) } }));
    context.handle(SELF_TEST_CLOSE_SESSION, ({ input }) => {
      this.session(input.session);
      this.sessions.delete(input.session);
      if (this.sessions.size === 0) this.content = Buffer.alloc(0);
      return { output: {} };
    });
    context.handle(SELF_TEST_START, ({ input }) => ({ output: { run: this.start(input) } }));
    context.handle(SELF_TEST_STATUS, ({ input }) => ({ output: { result: this.status(input.run) } }));
  }

  private session(number: number): Session {
    const session = this.sessions.get(number);
    if (!session) throw new DaosError('NONEXIST', `self-test: session ${number} is not open`);
    return session;
  }

  private open({ sendBytes, replyBytes }: Session): number {
    if (Math.max(sendBytes, replyBytes) > DATA_BYTES_MAX) {
      throw new DaosError('INVAL', `self-test: messages carry at most ${DATA_BYTES_MAX} bytes`);
    }
    const [oldest] = this.sessions.keys();
    if (this.sessions.size === SESSIONS_MAX && oldest !== undefined) this.sessions.delete(oldest);
    if (this.content.length < replyBytes) this.content = Buffer.alloc(replyBytes, 1);
    this.sessions.set(++this.lastNumber, { sendBytes, replyBytes });
    return this.lastNumber;
  }

  private start(plan: SelfTestPlan): number {
    selfTestCheck(plan);
    if (this.ends.size === RUNS_MAX) throw new DaosError('BUSY', `too many self-tests (${RUNS_MAX}) are running on this rank`);
    const number = ++this.lastNumber;
    const stop = new AbortController();
    // every call on the way listens to it
    setMaxListeners(0, stop.signal);
    this.ends.set(number, { stop, timer: this.endLater(stop) });
    this.runs.set(number, undefined);
    void selfTestRun(this.context, plan, { signal: stop.signal })
      .catch((error: unknown) => (error instanceof DaosError ? error : new DaosError('MISC', String(error))))
      .then((result) => {
        this.ends.get(number)?.timer.cancel();
        this.ends.delete(number);
        this.runs.set(number, result);
        this.forgetOld();
      });
    return number;
  }

  /** Undefined: it is still running. A result is told once. */
  private status(number: number): SelfTestResult | undefined {
    if (!this.runs.has(number)) throw new DaosError('NONEXIST', `self-test ${number} does not exist on this rank`);
    const result = this.runs.get(number);
    const end = this.ends.get(number);
    if (end) {
      end.timer.cancel();
      end.timer = this.endLater(end.stop);
    }
    if (result === undefined) return undefined;
    this.runs.delete(number);
    if (result instanceof DaosError) throw result;
    return result;
  }

  private endLater(stop: AbortController): Timer {
    return this.clock.setTimer(this.unaskedMsMax, () => stop.abort());
  }

  private forgetOld(): void {
    for (const [number, result] of this.runs) {
      if (this.runs.size <= RESULTS_MAX) return;
      if (result !== undefined) this.runs.delete(number);
    }
  }
}
