import { pause } from '@daos/common';
import { errorMessage } from '@daos/gurt';

import type { ManagedProcess } from '../process.js';

const HEARTBEAT_MS = 1000;
const PAUSE_MS_FIRST = 250;
/** A process that has lived this long is restarted without a pause. */
const PAUSE_MS_MAX = 30_000;

export interface Restartable {
  /** The latest one. */
  readonly process: ManagedProcess;
  /** The exit status 0 means that a user has ended it. */
  readonly mayExit?: boolean;
  /** It may hold acknowledged writes, so a hung one gets a chance to store them before it is killed. */
  readonly buffersWrites?: boolean;
  /** What the last `check` has found wrong although it serves. Its log has the details. */
  readonly warning?: string | undefined;
  /** Uses it as a client does, and rejects with the reason if it does not serve. */
  check?(signal: AbortSignal): Promise<void>;
  /** Resolves when the new process serves. If it rejects, none is running. */
  restart(signal: AbortSignal): Promise<void>;
}

/** Restarts processes that die or hang. It never gives up: the pauses grow while one keeps failing. */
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
      let hangs = 0;
      const timer = setInterval(() => process.heartbeat?.sample() && this.endHung(part, ++hangs), HEARTBEAT_MS);
      const exit = await Promise.race([closed, process.exited]);
      clearInterval(timer);
      if (!exit) return;
      if (exit.code === 0 && part.mayExit && hangs === 0) return this.onStep?.(`${process.name} was stopped, and is not restarted`);
      this.onStep?.(await process.describeEnd());
      if (performance.now() - startedMs > PAUSE_MS_MAX) pauseMs = 0;
      do {
        await pause(pauseMs, signal);
        pauseMs = Math.min(2 * pauseMs + PAUSE_MS_FIRST, PAUSE_MS_MAX);
      } while (!signal.aborted && !(await this.tryRestart(part, signal)));
    }
  }

  private endHung({ process, buffersWrites }: Restartable, hangs: number): void {
    const isAsked = buffersWrites && hangs === 1;
    this.onStep?.(`WARNING: ${process.name} is hung; ${isAsked ? 'asking it to store its writes and exit' : 'killing it'}`);
    if (isAsked) process.terminate();
    else process.kill('SIGKILL');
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
