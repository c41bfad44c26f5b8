import { memoryBudget, type Environment } from '@daos/gurt';

import { SHARED_BUDGET_BYTES, SHARED_REGION_BYTES } from '../limits.js';
import { numberEnv } from '../number_env.js';

const MIB = 1024 * 1024;

/** How many more connections of a context, in both directions together, may have shared memory. D_SHARED_MEMORY sets the total in MiB. */
export class RegionQuota {
  readonly isEnabled: boolean;
  private left: number;

  constructor(environment?: Environment) {
    const mib = numberEnv('D_SHARED_MEMORY', environment);
    this.left = Math.floor((mib === undefined ? memoryBudget(SHARED_BUDGET_BYTES) : mib * MIB) / SHARED_REGION_BYTES);
    this.isEnabled = this.left > 0;
  }

  /** False when none is left. */
  take(): boolean {
    if (this.left === 0) return false;
    this.left--;
    return true;
  }

  give(): void {
    this.left++;
  }
}
