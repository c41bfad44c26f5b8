import { pause } from '@daos/common';
import { errorMessage } from '@daos/gurt';

import type { ManagedProcess } from '../process.js';

const PAUSE_MS_FIRST = 250;
/** A process that has lived this long is restarted without a pause. */
const PAUSE_MS_MAX = 30_000;

export interface Restartable {
  /** The latest one. */
  readonly process: ManagedProcess;
  /** The exit status 0 means that a user has ended it. */
  readonly mayExit?: boolean;
  /** Resolves when the new process serves. If it rejects, none is running. */
  restart(signal: AbortSignal): Promise<void>;
}

/** Restarts processes that die. It never gives up: the pauses grow while one keeps failing. */
export class Supervisor {
  private readonly controller = new AbortController();
  private readonly watches = new Map<Restartable, Promise<void>>();

  constructor(private readonly onStep?: (step: string) => void) {}

  watch(part: Restartable): void {
    if (!this.watches.has(part)) this.watches.set(part, this.keepRunning(part, this.controller.signal));
  }

  /** Cancels the restarts in progress. Processes that serve keep running. */
  async close(): Promise<void> {
    this.controller.abort();
    await Promise.all(this.watches.values());
  }

  private async keepRunning(part: Restartable, signal: AbortSignal): Promise<void> {
    const closed = new Promise<undefined>((resolve) => signal.addEventListener('abort', () => resolve(undefined)));
    for (let pauseMs = 0; !signal.aborted;) {
      const { process } = part;
      const startedMs = performance.now();
      const exit = await Promise.race([closed, process.exited]);
      if (!exit) return;
      if (exit.code === 0 && part.mayExit) return this.onStep?.(`${process.name} was stopped, and is not restarted`);
      this.onStep?.(await process.describeEnd());
      if (performance.now() - startedMs > PAUSE_MS_MAX) pauseMs = 0;
      do {
        await pause(pauseMs, signal);
        pauseMs = Math.min(2 * pauseMs + PAUSE_MS_FIRST, PAUSE_MS_MAX);
      } while (!signal.aborted && !(await this.tryRestart(part, signal)));
    }
  }

  private async tryRestart(part: Restartable, signal: AbortSignal): Promise<boolean> {
    try {
      await part.restart(signal);
      this.onStep?.(`restarted ${part.process.name}`);
      return true;
    } catch (error) {
      if (!signal.aborted) this.onStep?.(`WARNING: ${errorMessage(error)}; trying again`);
      return false;
    }
  }
}
