/** After this long, a pass makes way for other containers. */
export const TURN_MS = 250;

/** How a pass continues after a slice. */
export type Pace = 'tight' | 'slack' | 'stop';

/**
 * The aggregation of one container, as a coroutine: it runs only within `turn`, and keeps its place in between. Once stopped, it needs
 * no turn to end.
 */
export class Pass {
  /** It does not wait for an idle target. */
  isUrgent = false;
  isDone = false;
  private readonly stopped = new AbortController();
  private done: Promise<void> | undefined;
  private turnEndsMs = 0;
  private endTurn: (() => void) | undefined;
  private resume: (() => void) | undefined;

  /** `run` must not reject. */
  constructor(
    readonly lostSnapshot: boolean,
    private readonly run: (pass: Pass) => Promise<void>,
  ) {}

  get signal(): AbortSignal {
    return this.stopped.signal;
  }

  /** Resolves when the pass has ended or made way. */
  async turn(): Promise<void> {
    if (this.isDone) return;
    this.turnEndsMs = performance.now() + TURN_MS;
    const ended = new Promise<void>((resolve) => (this.endTurn = resolve));
    this.resume?.();
    this.done ??= this.run(this).finally(() => {
      this.isDone = true;
      this.endTurn?.();
    });
    await ended;
  }

  /** Called between slices: waits for the next turn when this one is over. */
  async makeWay(): Promise<void> {
    if (this.signal.aborted || performance.now() < this.turnEndsMs) return;
    this.endTurn?.();
    await new Promise<void>((resolve) => (this.resume = resolve));
  }

  /** Resolves when the pass has ended. */
  async stop(): Promise<void> {
    this.stopped.abort();
    this.resume?.();
    await this.done;
  }
}
