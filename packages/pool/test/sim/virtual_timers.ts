import type { Simulation } from '@daos/simulation';

/**
 * Runs something while `setTimeout` counts the simulation's time: the pool service waits by the runtime's timers. They are no
 * process's own, as those of a clock are: a node that has crashed when one ends must not mind.
 */
export async function withVirtualTimers<M>(simulation: Simulation<M>, run: () => Promise<void>): Promise<void> {
  const real = { setTimeout: globalThis.setTimeout, clearTimeout: globalThis.clearTimeout };
  const cleared = new WeakSet<object>();
  const setVirtual = (callback: (...args: unknown[]) => void, ms = 0, ...args: unknown[]): object => {
    const timer = { ref: () => timer, unref: () => timer, hasRef: () => true };
    simulation.after(ms, () => {
      if (!cleared.has(timer)) callback(...args);
    });
    return timer;
  };
  const clear = (timer: unknown): void => {
    if (typeof timer === 'object' && timer !== null) cleared.add(timer);
  };
  Object.assign(globalThis, { setTimeout: setVirtual, clearTimeout: clear });
  try {
    await run();
  } finally {
    Object.assign(globalThis, real);
  }
}
