import { DaosError, isDaosError, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { RateLimit, errorMessage, getLogger } from '@daos/gurt';
import { POOL_CHILDREN, clientTiers } from '@daos/pool/ds';
import type { VosContainer, VosPool, VosUsage } from '@daos/vos';

import { UsageEffort } from '../../types.js';
import type { TargetAggregation } from '../aggregate/target_aggregation.js';
import { ContTargetOp, type ContUuids } from '../target_op.js';
import { Allowance } from './allowance.js';
import { ReclaimLag } from './reclaim_lag.js';
import { NO_USAGE, type ContQuota, type Figures, type QuotaState, type UsageReport, type UsageRequest } from './reports.js';
import { waitAtMost } from './wait_at_most.js';

const LOG_INTERVAL_MS = 60_000;
/** After a count, no other of that container starts for so many times its duration. That bounds its share of the target's time. */
const REST_FACTOR = 10;
/** A write that would be refused gives a count this long to find what a large deletion has freed. */
const SETTLE_WAIT_MS = 500;
const log = getLogger('cont');

type WithShard = <T>(pool: Uuid, container: Uuid, work: (vos: VosContainer) => Promise<T>) => Promise<T>;

interface Account {
  readonly usage: VosUsage;
  readonly allowance: Allowance;
  readonly stopping: AbortController;
  /** The count that is queued or under way. */
  settling?: Promise<void> | undefined;
  restUntilMs: number;
}

/** The use and the allowances of the containers on one target. They last as long as the pool's shard is open, with or without handles. */
export class TargetQuotas {
  /** By pool and container. */
  private readonly accounts = new Map<Uuid, Map<Uuid, Account>>();
  /** The last of the counts, which run one after the other. */
  private counting = Promise.resolve();
  private readonly failures = new RateLimit(LOG_INTERVAL_MS);

  constructor(
    private readonly xs: TargetXstream,
    private readonly withShard: WithShard,
    private readonly aggregation: Pick<TargetAggregation, 'reclaimOf' | 'reclaimedTo'>,
  ) {}

  allowanceOf(pool: Uuid, shard: VosPool, vos: VosContainer): Allowance {
    return this.accountOf(pool, shard, vos.uuid, vos.usage).allowance;
  }

  /** Serves CONT_TGT_SPACE. */
  async report({ pool, targets, effort, wantsReclaim, containers }: UsageRequest): Promise<UsageReport[]> {
    const reportOf = async ({ uuid, ...figures }: ContQuota & Figures): Promise<UsageReport> => {
      const account = this.find(pool, uuid);
      if (!account) return NO_USAGE;
      account.allowance.notified(figures.quotaBytes, figures.totalQuotaBytes);
      account.allowance.observed(figures);
      this.settle(pool, uuid, account);
      if (!targets.includes(this.xs.target)) return NO_USAGE;
      if (account.settling && effort === UsageEffort.EXACT) await waitAtMost(account.settling, SETTLE_WAIT_MS);
      const { usedBytes, retainedBytes, isCounted, isExact } = account.usage;
      return { usedBytes, retainedBytes, isCounted, isExact, isReclaiming: wantsReclaim && this.aggregation.reclaimOf(pool, uuid) };
    };
    return Promise.all(containers.map(reportOf));
  }

  /** Stops the counts of a container that is about to be destroyed, or without one, of a shard that is about to be closed. */
  leave(pool: Uuid, container?: Uuid): void {
    const accounts = this.accounts.get(pool);
    for (const uuid of container === undefined ? (accounts?.keys() ?? []) : [container]) {
      accounts?.get(uuid)?.stopping.abort();
      accounts?.delete(uuid);
    }
    if (container === undefined) this.accounts.delete(pool);
  }

  private settle(pool: Uuid, container: Uuid, account: Account): void {
    if (account.usage.isExact || account.settling || performance.now() < account.restUntilMs) return;
    account.settling = this.counting = this.counting.then(async () => {
      const startedMs = performance.now();
      await this.count(pool, container, account.stopping.signal);
      account.restUntilMs = performance.now() + REST_FACTOR * (performance.now() - startedMs);
      account.settling = undefined;
    });
  }

  /** Undefined where the container has no shard, or the pool's shard is not open: a rebuild then replaces what it holds. */
  private find(pool: Uuid, container: Uuid): Account | undefined {
    try {
      const shard = this.xs.tls(POOL_CHILDREN).lookup(pool).vos;
      const usage = shard.containerUsage(container);
      return usage && this.accountOf(pool, shard, container, usage);
    } catch (error) {
      if (error instanceof DaosError) return undefined;
      throw error;
    }
  }

  private accountOf(pool: Uuid, shard: VosPool, container: Uuid, usage: VosUsage): Account {
    const accounts = this.accounts.get(pool) ?? new Map<Uuid, Account>();
    this.accounts.set(pool, accounts);
    const known = accounts.get(container);
    if (known?.usage === usage) return known;
    const lag = new ReclaimLag({
      usage,
      tiers: () => clientTiers(shard.query()),
      reclaimedTo: () => this.aggregation.reclaimedTo(pool, container),
      reclaim: () => this.aggregation.reclaimOf(pool, container),
    });
    const allowance = new Allowance(container, { usage, lag, fetchState: () => this.fetchState({ pool, container }) });
    const account = { usage, allowance, stopping: new AbortController(), restUntilMs: 0 };
    accounts.set(container, account);
    return account;
  }

  private fetchState(uuids: ContUuids): Promise<QuotaState> {
    return this.xs.onSystem<ContUuids, QuotaState>(ContTargetOp.QUOTA, uuids).catch((error: unknown) => {
      this.failures.run(uuids.pool, () => log.warn(`writes to container ${uuids.container} wait for its quota: ${errorMessage(error)}`));
      throw error;
    });
  }

  /** Never rejects: a later report tries again. */
  private async count(pool: Uuid, container: Uuid, signal: AbortSignal): Promise<void> {
    try {
      if (!signal.aborted) await this.withShard(pool, container, (vos) => vos.settleUsage({ signal }));
    } catch (error) {
      if (!isDaosError(error, 'OP_CANCELED', 'NO_HDL', 'NONEXIST', 'AGAIN'))
        this.failures.run(container, () =>
          log.warn(`target ${this.xs.target} cannot count the use of container ${container}: ${errorMessage(error)}`),
        );
    }
  }
}
