/** So many runs go on at a time that an engine leads, whatever the number of pools. */
export const RUNS_MAX = 10;

/** Bounds the runs of all pools that an engine leads; they begin in the order in which they come. */
export class RunSlots {
  private readonly waiting: (() => void)[] = [];

  constructor(private free = RUNS_MAX) {}

  /** Resolves with what gives the place back; undefined when the signal aborts before there is one. */
  async take(signal: AbortSignal): Promise<(() => void) | undefined> {
    if (signal.aborted) return undefined;
    if (this.free > 0) this.free--;
    else if (!(await this.wait(signal))) return undefined;
    return () => {
      const next = this.waiting.shift();
      if (next) next();
      else this.free++;
    };
  }

  private wait(signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const leave = (): void => {
        this.waiting.splice(this.waiting.indexOf(enter), 1);
        resolve(false);
      };
      const enter = (): void => {
        signal.removeEventListener('abort', leave);
        resolve(true);
      };
      this.waiting.push(enter);
      signal.addEventListener('abort', leave, { once: true });
    });
  }
}
