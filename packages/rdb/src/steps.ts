import { isDaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

/** What the service on top is told. */
export interface RdbCallbacks {
  /**
   * This replica leads in `term` and sees all that was committed before. A rejection makes it resign, without
   * `stepDown`; with DER_SHUTDOWN it also stops.
   */
  stepUp(term: number): Promise<void>;
  stepDown(term: number): Promise<void>;
  /** The replica cannot go on and asks to be stopped. Not called from inside another callback. */
  stop(error: Error): void;
}

const log = getLogger('rdb');

/** Calls step-up and step-down one after another, in the order in which leadership came and went. */
export class Steps {
  callbacks: RdbCallbacks | undefined;
  /** Resolves when nothing is left to be called. */
  idle: Promise<void> = Promise.resolve();
  /** Term in which step-up has begun and step-down has not. */
  private upTerm: number | undefined;
  /** True between a successful `stepUp` and the `stepDown` that follows it. */
  private isUp = false;

  constructor(
    private readonly subject: string,
    private readonly resign: (term: number) => void,
    /** Runs something after what runs now. */
    private readonly schedule: (run: () => void) => void,
  ) {}

  up(term: number): void {
    this.upTerm = term;
    this.idle = this.idle.then(() => this.stepUp(term));
  }

  down(term: number): void {
    if (this.upTerm === undefined) return;
    this.upTerm = undefined;
    this.idle = this.idle.then(() => this.stepDown(term));
  }

  fail(error: Error): void {
    log.error(`${this.subject} stopped after a fatal error: ${error.message}`);
    this.schedule(() => this.callbacks?.stop(error));
  }

  private async stepUp(term: number): Promise<void> {
    if (this.upTerm !== term) return;
    try {
      await this.callbacks?.stepUp(term);
      this.isUp = true;
    } catch (error) {
      if (this.upTerm === term) this.upTerm = undefined;
      log.error(`${this.subject} cannot step up in term ${term}: ${String(error)}`);
      if (isDaosError(error, 'SHUTDOWN')) this.schedule(() => this.callbacks?.stop(error));
      else this.resign(term);
    }
  }

  private async stepDown(term: number): Promise<void> {
    if (!this.isUp) return;
    this.isUp = false;
    try {
      await this.callbacks?.stepDown(term);
    } catch (error) {
      log.error(`${this.subject}: step-down in term ${term} failed: ${String(error)}`);
    }
  }
}
