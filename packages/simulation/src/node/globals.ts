import type { SimThread } from './thread.js';
import type { SimTimers } from './timers.js';

type Current = () => SimThread;

/** The globals that a program gets: time and randomness are those of the running thread, and the garbage collector is not observable. */
export function globalsOf(current: Current): Record<string, unknown> {
  const clear: SimTimers['clear'] = (handle) => current().timers.clear(handle);
  const globals = {
    setTimeout: (...args: Parameters<SimTimers['setTimeout']>) => current().timers.setTimeout(...args),
    setInterval: (...args: Parameters<SimTimers['setInterval']>) => current().timers.setInterval(...args),
    setImmediate: (...args: Parameters<SimTimers['setImmediate']>) => current().timers.setImmediate(...args),
    ...{ clearTimeout: clear, clearInterval: clear, clearImmediate: clear },
    Date: dateOf(current),
    performance: performanceOf(current),
    process: processOf(current),
    AbortSignal: {
      any: (signals: AbortSignal[]) => AbortSignal.any(signals),
      timeout: (ms: number) => {
        const controller = new AbortController();
        current().timers.setTimeout(() => controller.abort(new DOMException('The operation has timed out', 'TimeoutError')), ms);
        return controller.signal;
      },
    },
    FinalizationRegistry: class {
      readonly register = nothing;
      readonly unregister = nothing;
    },
    simulatedRandom: () => current().host.process.random.next(),
  };
  return { ...globals, globalThis: Object.create(globalThis, Object.getOwnPropertyDescriptors(globals)) };
}

/** It counts from the same origin as `process.hrtime`. */
export function performanceOf(current: Current): object {
  return {
    now: () => microsecondsOf(current()) / 1000,
    get timeOrigin(): number {
      return current().timeOriginMs;
    },
    /** Simulated code takes no time, so the event loop is idle throughout. */
    get nodeTiming(): { idleTime: number } {
      return { idleTime: microsecondsOf(current()) / 1000 };
    },
  };
}

function microsecondsOf({ host }: SimThread): number {
  return Math.floor(1000 * host.process.clock.monotonicMs());
}

function nothing(): void {
  // The simulated environment has no use for the call.
}

function dateOf(current: Current): unknown {
  const now = (): number => Math.floor(current().host.process.clock.wallMs());
  return class extends Date {
    static override readonly now = now;

    constructor(value: number | string = now()) {
      super(value);
    }
  };
}

function processOf(current: Current): object {
  const output = { write: (text: string) => current().host.options.print(text) };
  const exit = (): void => current().host.exitSoon();
  const root = (): number => 0;
  const constant = {
    ...{ platform: 'linux', version: process.version, versions: process.versions },
    ...{ stdout: output, stderr: output, exit, kill: exit, once: nothing, removeListener: nothing },
    ...{ getuid: root, geteuid: root, getgid: root, getegid: root, getgroups: () => [], umask: () => 0o022, cwd: () => '/' },
    hrtime: { bigint: () => BigInt(microsecondsOf(current())) * 1000n },
    uptime: () => microsecondsOf(current()) / 1e6,
    nextTick: (run: (...args: unknown[]) => void, ...args: unknown[]) => queueMicrotask(() => run(...args)),
    cpuUsage: () => ({ user: 0, system: 0 }),
    memoryUsage: () => ({ rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 }),
  };
  return Object.defineProperties(constant, { env: { get: () => current().host.options.env }, pid: { get: () => current().host.pid } });
}
