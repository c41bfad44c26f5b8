import { DaosError, isDaosError, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { RateLimit, errorMessage, getLogger } from '@daos/gurt';
import { POOL_CHILDREN } from '@daos/pool/ds';
import type { VosContainer, VosUsage } from '@daos/vos';

import { UsageEffort } from '../../types.js';
import { ContTargetOp, type ContUuids } from '../target_op.js';
import { Allowance } from './allowance.js';
import { NO_USAGE, type QuotaState, type UsageBounds, type UsageRequest } from './bounds.js';
import { UsageCounter } from './usage_counter.js';

const LOG_INTERVAL_MS = 60_000;
const log = getLogger('cont');

type WithShard = <T>(pool: Uuid, container: Uuid, work: (vos: VosContainer) => Promise<T>) => Promise<T>;

interface Account {
  readonly counter: UsageCounter;
  readonly allowance: Allowance;
}

/** The use and the allowances of the containers on one target. They last as long as the pool's shard is open, with or without handles. */
export class TargetQuotas {
  /** By pool and container. */
  private readonly accounts = new Map<Uuid, Map<Uuid, Account>>();
  /** The pools whose containers are being counted in the background, one after the other. */
  private readonly sweeping = new Set<Uuid>();
  private readonly failures = new RateLimit(LOG_INTERVAL_MS);

  constructor(
    private readonly xs: TargetXstream,
    private readonly withShard: WithShard,
  ) {}

  allowanceOf(pool: Uuid, vos: VosContainer): Allowance {
    return this.accountOf(pool, vos.uuid, vos.usage).allowance;
  }

  /** Serves CONT_TGT_USAGE. */
  async report({ pool, targets, effort, containers }: UsageRequest): Promise<UsageBounds[]> {
    const accounts = containers.map(({ uuid, quotaBytes }) => {
      const account = this.find(pool, uuid);
      account?.allowance.notified(quotaBytes);
      return account;
    });
    if (!targets.includes(this.xs.target)) return [];
    if (effort !== UsageEffort.BACKGROUND) return Promise.all(accounts.map(async (one) => one?.counter.measure(effort) ?? NO_USAGE));
    void this.sweep(pool);
    return accounts.map((one) => one?.counter.bounds ?? NO_USAGE);
  }

  /** Stops the counts of a container that is about to be destroyed, or without one, of a shard that is about to be closed. */
  leave(pool: Uuid, container?: Uuid): void {
    const accounts = this.accounts.get(pool);
    for (const uuid of container === undefined ? (accounts?.keys() ?? []) : [container]) {
      accounts?.get(uuid)?.counter.stop();
      accounts?.delete(uuid);
    }
    if (container === undefined) this.accounts.delete(pool);
  }

  private async sweep(pool: Uuid): Promise<void> {
    if (this.sweeping.has(pool)) return;
    this.sweeping.add(pool);
    for (const { counter } of this.accounts.get(pool)?.values() ?? []) {
      await counter.measure(UsageEffort.BACKGROUND);
      await counter.idle();
    }
    this.sweeping.delete(pool);
  }

  /** Undefined where the container has no shard, or the pool's shard is not open: a rebuild then replaces what it holds. */
  private find(pool: Uuid, container: Uuid): Account | undefined {
    try {
      const usage = this.xs.tls(POOL_CHILDREN).lookup(pool).vos.containerUsage(container);
      return usage && this.accountOf(pool, container, usage);
    } catch (error) {
      if (error instanceof DaosError) return undefined;
      throw error;
    }
  }

  private accountOf(pool: Uuid, container: Uuid, usage: VosUsage): Account {
    const accounts = this.accounts.get(pool) ?? new Map<Uuid, Account>();
    this.accounts.set(pool, accounts);
    const known = accounts.get(container);
    if (known?.counter.usage === usage) return known;
    const counter = new UsageCounter(usage, (signal) => this.scan(pool, container, signal));
    const allowance = new Allowance(container, {
      usage,
      fetchState: () => this.fetchState({ pool, container }),
      count: () => counter.measure(UsageEffort.EXACT).then(({ isCounted, highBytes }) => (isCounted ? highBytes : undefined)),
    });
    accounts.set(container, { counter, allowance });
    return { counter, allowance };
  }

  private fetchState(uuids: ContUuids): Promise<QuotaState> {
    return this.xs.onSystem<ContUuids, QuotaState>(ContTargetOp.QUOTA, uuids).catch((error: unknown) => {
      this.failures.run(uuids.pool, () => log.warn(`writes to container ${uuids.container} wait for its quota: ${errorMessage(error)}`));
      throw error;
    });
  }

  private async scan(pool: Uuid, container: Uuid, signal: AbortSignal): Promise<number> {
    try {
      if (signal.aborted) throw new DaosError('OP_CANCELED', `container ${container} is no longer counted`);
      return await this.withShard(pool, container, (vos) => vos.countUsage({ signal }));
    } catch (error) {
      if (!isDaosError(error, 'OP_CANCELED', 'NO_HDL', 'NONEXIST', 'AGAIN'))
        log.warn(`target ${this.xs.target} cannot count the use of container ${container}: ${errorMessage(error)}`);
      throw error;
    }
  }
}
