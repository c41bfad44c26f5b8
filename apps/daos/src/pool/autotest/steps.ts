import { describeError } from '@daos/control';
import type { CliOutput } from '@daos/control/cli';

const OPERATION_WIDTH = 26;

/** What a step returns when it does not fail: why it was skipped, or how many operations it made. */
export type StepOutcome = { readonly skipped: string } | { readonly operations: number } | undefined;

export interface StepResult {
  readonly step: number;
  readonly operation: string;
  readonly status: 'PASS' | 'SKIP' | 'FAIL';
  readonly seconds: number;
  readonly comment: string;
}

/** Runs the numbered steps of a test, and prints a row when each ends. */
export class Steps {
  readonly results: StepResult[] = [];

  constructor(private readonly io: CliOutput) {
    io.print(`Step ${'Operation'.padEnd(OPERATION_WIDTH)} Status Time(sec) Comment\n`);
  }

  /** Rethrows the failure of `work` after printing it. */
  async run(step: number, operation: string, work: () => Promise<StepOutcome | void>): Promise<void> {
    const startMs = performance.now();
    const elapsed = (): number => (performance.now() - startMs) / 1000;
    try {
      const outcome = await work();
      const seconds = elapsed();
      if (outcome && 'skipped' in outcome) this.add({ step, operation, status: 'SKIP', seconds, comment: outcome.skipped });
      else this.add({ step, operation, status: 'PASS', seconds, comment: outcome ? rateText(outcome.operations / seconds) : '' });
    } catch (error) {
      this.add({ step, operation, status: 'FAIL', seconds: elapsed(), comment: describeError(error) });
      throw error;
    }
  }

  private add(result: StepResult): void {
    const { step, operation, status, seconds, comment } = result;
    this.results.push(result);
    const row = `${String(step).padStart(3)}  ${operation.padEnd(OPERATION_WIDTH)} ${status.padEnd(6)} ${seconds.toFixed(3).padStart(9)} ${comment}`;
    this.io.print(`${row.trimEnd()}\n`);
  }
}

function rateText(perSecond: number): string {
  return `${perSecond < 1000 ? perSecond.toFixed(2) : `${(perSecond / 1000).toFixed(2)}K`} IO/sec`;
}
