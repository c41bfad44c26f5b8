import { isDaosError, type Uuid } from '@daos/common';
import { errnoNameOf } from '@daos/common/internal';
import type { TargetReport } from '@daos/pool/ds';
import { DISK_FULL } from '@daos/pool/internal';

import type { WriteFence } from '../write_fence.js';

/** Notices writes that fail or hang on a target, at no cost to those that succeed. */
export class WriteTrouble {
  private readonly errors = new Map<Uuid, string>();
  /** When the writes that are still waited for were first seen. */
  private waitingSinceMs: number | undefined;

  failed(pool: Uuid, error: unknown): void {
    if (isDaosError(error, 'NOSPACE', 'NVME_IO', 'IO')) this.errors.set(pool, errnoNameOf(error) === 'ENOSPC' ? DISK_FULL : error.der);
  }

  /** The wait is that of the target, in whichever pool. */
  report(pool: Uuid, writes: WriteFence): TargetReport {
    const writeError = this.errors.get(pool);
    this.errors.delete(pool);
    if (this.waitingSinceMs !== undefined) return { writeError, writeWaitMs: performance.now() - this.waitingSinceMs };
    this.waitingSinceMs = performance.now();
    void writes.settled().then(() => (this.waitingSinceMs = undefined));
    return { writeError };
  }
}
