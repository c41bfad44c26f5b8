import type { Epoch } from '@daos/common';

const STEP_BYTES = 1024 * 1024;
const STEPS_MAX = 256;

/** How much a container has overwritten or punched, by epoch, in steps of at least 1 MiB. It is not stored. */
export class Backlog {
  private bytes = 0;
  /** Ascending: the value of `bytes` when this epoch was reached. */
  private steps = [{ epoch: 0n, bytes: 0 }];
  private last = { epoch: 0n, bytes: 0 };

  add(epoch: Epoch, bytes: number): void {
    this.bytes += bytes;
    if (this.bytes - this.last.bytes < STEP_BYTES || epoch <= this.last.epoch) return;
    if (this.steps.length === STEPS_MAX) this.steps = this.steps.filter((_, at) => at % 2 === 0);
    this.steps.push((this.last = { epoch, bytes: this.bytes }));
  }

  /** Forgets the steps below `epoch`. */
  bytesAbove(epoch: Epoch): number {
    const { steps } = this;
    while (steps[1] && steps[1].epoch <= epoch) steps.shift();
    return this.last.bytes - (steps[0]?.bytes ?? 0);
  }
}
