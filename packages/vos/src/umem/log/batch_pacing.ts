/** Below this a second flush costs more than it hides. */
const HALF_MIN = 8;
/** A larger crowd counts at once, a smaller one after some dozens of batches. */
const FORGET = 1 / 64;

/**
 * How many callers wait for the log at a time. A large crowd is served in halves: while the record of one is flushed, the updates
 * of the other are executed.
 */
export class BatchPacing {
  private size = 0;
  private hasClosedEarly = false;

  /** A batch was closed before the end of this event-loop iteration. */
  closedEarly(): void {
    this.hasClosedEarly = true;
  }

  turnEnded(): void {
    this.hasClosedEarly = false;
  }

  /** So many callers wait in all, now that a batch is closed. */
  note(waiters: number): void {
    this.size = Math.max(waiters, this.size + (waiters - this.size) * FORGET);
  }

  /**
   * The first half is together: it can go ahead while others are still to come. At most once per iteration: where writes complete
   * synchronously, callers would continue in microtasks and starve the event loop.
   */
  isHalf(waiters: number): boolean {
    return !this.hasClosedEarly && waiters >= HALF_MIN && waiters * 2 >= this.size;
  }

  /** Nobody else comes soon, and this many are enough for a half. */
  isOtherHalf(waiters: number): boolean {
    return waiters >= HALF_MIN && waiters * 3 >= this.size;
  }
}
