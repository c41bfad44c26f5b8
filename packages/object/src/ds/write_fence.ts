import { assert } from '@daos/gurt';

interface Phase {
  running: number;
  /** Set once nothing joins the phase any more. */
  ended?: () => void;
}

/**
 * Tells when all modifications that are under way at a moment have ended, while new ones go on. Each belongs to the phase
 * in which it began; `settled` closes the phase and waits for it and those before.
 */
export class WriteFence {
  private phase: Phase = { running: 0 };
  private before: Promise<void> = Promise.resolve();

  /** Begins a modification; give what is returned to `end`. */
  begin(): Phase {
    this.phase.running++;
    return this.phase;
  }

  end(phase: Phase): void {
    assert(phase.running > 0, 'a modification ends once');
    phase.running--;
    if (phase.running === 0) phase.ended?.();
  }

  settled(): Promise<void> {
    const closed = this.phase;
    if (closed.running > 0) {
      this.phase = { running: 0 };
      const ended = new Promise<void>((resolve) => {
        closed.ended = resolve;
      });
      this.before = this.before.then(() => ended);
    }
    return this.before;
  }
}
