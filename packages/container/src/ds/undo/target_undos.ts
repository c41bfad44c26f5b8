import { isDaosError, type EpochRange, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { dsPoolChildLookup } from '@daos/pool/ds';
import { checkAttached } from '@daos/pool/internal';
import type { VosContainer } from '@daos/vos';
import { vosUndo } from '@daos/vos/internal';

import { waitAtMost } from '../quota/wait_at_most.js';
import type { ContUuids } from '../target_op.js';

/** Well below the timeout of the leader's RPC. */
const REPLY_WAIT_MS = 5000;

export interface DiscardRequest extends ContUuids, EpochRange {}

interface Job extends DiscardRequest {
  readonly stopped: AbortController;
  readonly done: Promise<void>;
}

type WithShard = (pool: Uuid, container: Uuid, work: (vos: VosContainer) => Promise<void>) => Promise<void>;

/** The discards of aborted rewrites on one target. Each may take longer than an RPC, so the leader repeats its request until it is done. */
export class TargetUndos {
  private readonly jobs = new Set<Job>();

  constructor(
    private readonly xs: TargetXstream,
    private readonly withShard: WithShard,
  ) {}

  /** True when nothing of the range is left, durably. A detached index discards it too, and then fails with DER_NVME_IO. */
  async discard(request: DiscardRequest): Promise<boolean> {
    // A container that was never opened here has nothing to discard, but a pool that has not started may.
    const child = dsPoolChildLookup(this.xs, request.pool);
    this.xs.hlc.receive(request.hi);
    const job =
      [...this.jobs].find(({ pool, container }) => pool === request.pool && container === request.container) ?? this.start(request);
    await waitAtMost(job.done, REPLY_WAIT_MS);
    if (this.jobs.has(job)) return false;
    await job.done;
    if (job.lo !== request.lo || job.hi !== request.hi) return false;
    checkAttached(child, this.xs.target);
    return true;
  }

  /** The shard is about to be closed, or the container to be destroyed. */
  leave(pool: Uuid, container?: Uuid): void {
    for (const job of this.jobs) if (job.pool === pool && job.container === (container ?? job.container)) job.stopped.abort();
  }

  private start(request: DiscardRequest): Job {
    const { pool, container, lo, hi } = request;
    const stopped = new AbortController();
    const done = this.withShard(pool, container, (vos) => vosUndo(vos, { lo, hi }, { signal: stopped.signal }))
      .catch((error: unknown) => {
        if (!isDaosError(error, 'NONEXIST')) throw error;
      })
      .finally(() => this.jobs.delete(job));
    const job: Job = { ...request, stopped, done };
    this.jobs.add(job);
    return job;
  }
}
