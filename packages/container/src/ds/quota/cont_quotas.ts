import { ContProp, isDaosError, type Uuid } from '@daos/common';
import { Upkeep, getLogger, telemetry } from '@daos/gurt';
import type { PoolContainer } from '@daos/pool/rpc';
import type { RdbTx } from '@daos/rdb';

import { UsageEffort, type ContUsage } from '../../types.js';
import { contNumber } from '../cont_props.js';
import type { ContService } from '../cont_service.js';
import { NO_USAGE, freeOfQuota, freeOfTotalQuota, hasLimits, type ContQuota, type QuotaState, type UsageReport } from './reports.js';

/** The metrics are at most this old. It also repairs what a target has missed of a changed quota. */
const REFRESH_MS = 60_000;
const CONTAINERS_PER_RPC = 1024;
const log = getLogger('cont');

/** The leader's part of quotas. Every reply rests on figures that it has collected after the request arrived. */
export class ContQuotas {
  /** By container: the decision that is under way, and the one for the requests that have arrived since it began. */
  private readonly deciding = new Map<Uuid, { readonly running: Promise<QuotaState>; next?: Promise<QuotaState> }>();
  private readonly upkeep = new Upkeep(() => this.list(), { retryMs: REFRESH_MS, onFailure: (error) => this.complain(error) });
  private timer: NodeJS.Timeout | undefined;
  /** The last sums, which the metrics show. */
  private readonly published = new Map<Uuid, Pick<UsageReport, 'usedBytes' | 'retainedBytes'>>();

  constructor(private readonly service: ContService) {}

  start(): void {
    this.timer ??= setInterval(() => this.upkeep.start(), REFRESH_MS).unref();
  }

  stop(): void {
    clearInterval(this.timer);
    this.timer = undefined;
    void this.upkeep.stop();
    for (const container of this.published.keys()) this.forget(container);
  }

  /** Whether targets may go on writing. Concurrent requests share one round of RPCs. DER_NONEXIST. */
  decide(container: Uuid): Promise<QuotaState> {
    const known = this.deciding.get(container);
    if (known) return (known.next ??= Promise.allSettled([known.running]).then(() => this.decide(container)));
    const running = this.judge(container).finally(() => this.deciding.delete(container));
    this.deciding.set(container, { running });
    return running;
  }

  /** Also tells the targets of the quota. */
  async query(quota: ContQuota, effort: number): Promise<ContUsage> {
    const [report = NO_USAGE] = await this.collect([quota], effort);
    return { ...usageOf(quota, report), isComplete: report.isExact };
  }

  /** All containers. It also makes the targets settle their figures. */
  async list(): Promise<(PoolContainer & ContUsage)[]> {
    const { service } = this;
    const containers = await service.pool.readCommitted((tx) =>
      service.listContainers(tx).map((one) => ({ ...one, ...contQuota(tx, one.uuid) })),
    );
    const listed: (PoolContainer & ContUsage)[] = [];
    for (let at = 0; at < containers.length; at += CONTAINERS_PER_RPC) {
      const some = containers.slice(at, at + CONTAINERS_PER_RPC);
      const reports = await this.collect(some, UsageEffort.BACKGROUND);
      listed.push(...some.map((one, i) => ({ ...one, ...usageOf(one, reports[i] ?? NO_USAGE) })));
    }
    const living = new Set(containers.map(({ uuid }) => uuid));
    for (const container of this.published.keys()) if (!living.has(container)) this.forget(container);
    return listed;
  }

  /** Removes the metrics of a container. */
  forget(container: Uuid): void {
    if (this.published.delete(container)) telemetry.remove(this.metricsOf(container));
  }

  private async judge(container: Uuid): Promise<QuotaState> {
    const { service } = this;
    // a snapshot or an open may hold the service's lock while it waits for the very write that asks
    const { cellRecords, ...quota } = await service.pool.readCommitted((tx) => {
      service.checkExists(tx, container);
      return { ...contQuota(tx, container), cellRecords: Number(contNumber(tx, container, ContProp.EC_CELL_SZ)) };
    });
    const targetCount = Math.max(1, service.pool.map.servingTargets().length);
    const stateOf = ([report = NO_USAGE]: UsageReport[]): QuotaState => ({ ...quota, ...report, targetCount, cellRecords });
    const state = stateOf(hasLimits(quota) ? await this.collect([quota], UsageEffort.ESTIMATE) : []);
    const isAtTotal = freeOfTotalQuota(state) <= 0;
    return isAtTotal || freeOfQuota(state) <= 0 ? stateOf(await this.collect([quota], UsageEffort.EXACT, isAtTotal)) : state;
  }

  private async collect(quotas: readonly ContQuota[], effort: number, wantsReclaim = false): Promise<UsageReport[]> {
    const { pool, host } = this.service;
    const targets = new Map(this.service.ranks().map((rank): [number, number[]] => [rank, []]));
    for (const { rank, index } of pool.map.targetsInService()) targets.get(rank)?.push(index);
    const containers = quotas.map((quota) => ({ usedBytes: 0, retainedBytes: 0, ...this.published.get(quota.uuid), ...quota }));
    const all = await host.usage(targets, { pool: pool.uuid, effort, wantsReclaim, containers });
    for (const [at, quota] of containers.entries()) this.publish(quota, all[at] ?? NO_USAGE);
    return all;
  }

  private publish({ uuid, quotaBytes, totalQuotaBytes }: ContQuota, { isCounted, usedBytes, retainedBytes }: UsageReport): void {
    if (!this.timer || !isCounted) return;
    this.published.set(uuid, { usedBytes, retainedBytes });
    const gauge = (name: string, description: string, bytes: number): void =>
      telemetry.gauge(`${this.metricsOf(uuid)}/${name}`, { description, unit: 'bytes' }).set(bytes);
    gauge('container_used_bytes', 'Current keys and values of a container, without redundancy', usedBytes);
    gauge('container_retained_bytes', 'Snapshots and old versions of a container, without redundancy', retainedBytes);
    gauge('container_quota_bytes', 'Quota of a container; 0 for none', quotaBytes);
    gauge('container_total_quota_bytes', 'Limit of the used and retained bytes of a container; 0 for none', totalQuotaBytes);
  }

  private metricsOf(container: Uuid): string {
    return `pool/${this.service.pool.uuid}/container/${container}`;
  }

  private complain(error: unknown): void {
    if (isDaosError(error, 'NOTLEADER', 'SHUTDOWN', 'CANCELED', 'UNINIT', 'NOTSUPPORTED')) return;
    log.info(`pool ${this.service.pool.uuid}: cannot collect the use of containers: ${String(error)}`);
  }
}

export function contQuota(tx: RdbTx, uuid: Uuid): ContQuota {
  return {
    uuid,
    quotaBytes: Number(contNumber(tx, uuid, ContProp.QUOTA)),
    totalQuotaBytes: Number(contNumber(tx, uuid, ContProp.TOTAL_QUOTA)),
  };
}

function usageOf({ quotaBytes, totalQuotaBytes }: ContQuota, { isCounted, usedBytes, retainedBytes }: UsageReport): ContUsage {
  return { usedBytes, retainedBytes, quotaBytes, totalQuotaBytes, isComplete: isCounted };
}
