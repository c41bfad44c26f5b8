import { DaosError, hlcToMs, type Epoch, type Uuid } from '@daos/common';
import { IdleWatch, RasId, RasSeverity, RasType, ReqType, raiseRas, type TargetXstream } from '@daos/engine';
import { POOL_CHILDREN, type DsPoolChild } from '@daos/pool/ds';
import type { VosTier } from '@daos/vos';

import type { ContModuleOptions } from '../options.js';
import type { ContPlacement } from '../ops/placement.js';
import { ContTargetOp, type ContUuids } from '../target_op.js';
import { aggregationHistory } from '../undo/aggregation_history.js';
import type { StripeEncoding } from './encoding.js';
import { aggregationGap, poolWideGap } from './gap.js';
import type { AggregationHold } from './holds.js';
import type { AggregatorTiming, ContHistory } from './host.js';
import { AGGREGATOR_TIMING, PoolAggregator } from './pool_aggregator.js';

type HistoryListener = (pool: Uuid, container: Uuid, history: ContHistory) => void;

/** Aggregation of all pools on one target: it begins and ends with each pool's shard. */
export class TargetAggregation {
  private readonly pools = new Map<Uuid, PoolAggregator>();
  private readonly encodings = new Map<Uuid, StripeEncoding>();
  private readonly idle: IdleWatch;
  private makeEncoding: ((pool: Uuid) => StripeEncoding) | undefined;
  private historyListener: HistoryListener | undefined;

  constructor(
    private readonly xs: TargetXstream,
    private readonly timing: AggregatorTiming,
    private readonly departing: ReadonlySet<Uuid>,
  ) {
    this.idle = new IdleWatch(xs);
  }

  /** See `dsContOnAggregation`. */
  onAggregation(make: (pool: Uuid) => StripeEncoding): void {
    this.makeEncoding = make;
  }

  /** No target of a pool aggregates epochs that are younger than this. */
  get poolWideGap(): Epoch {
    return poolWideGap(this.timing.gap);
  }

  /** The listener gets every snapshot list before anything is aggregated according to it. */
  onHistory(listener: HistoryListener): void {
    this.historyListener = listener;
  }

  begin(child: DsPoolChild): void {
    if (child.isDetached) return;
    const { xs } = this;
    const { uuid: pool, vos } = child;
    const history = async (container: Uuid): Promise<ContHistory> => {
      // Storage that has gone back in time keeps its history until it has been reconciled with the other shards.
      if (!child.lease.isCurrent) throw new DaosError('BUSY', `the storage of pool ${pool} may be outdated`);
      const fetched = await aggregationHistory(xs, { pool, container });
      this.historyListener?.(pool, container, fetched);
      return fetched;
    };
    const aggregator = new PoolAggregator(
      {
        target: xs.target,
        vos,
        history,
        cellRecords: async (container) =>
          (await xs.onSystem<ContUuids, ContPlacement>(ContTargetOp.PLACEMENT, { pool, container })).cellRecords,
        reclaim: () => child.props.reclaim,
        isIdle: () => this.idle.isIdle(),
        now: () => xs.hlc.get(),
        isDeparting: (container) => this.departing.has(container),
        alarm: (contUuid, msg) => {
          raiseRas(xs, {
            id: RasId.POOL_CORRUPTION_DETECTED,
            type: RasType.INFO,
            severity: RasSeverity.ERROR,
            msg: `target ${xs.target}: ${msg}`,
            poolUuid: pool,
            contUuid,
          });
        },
        encoding: () => this.encodingOf(pool),
        turns: xs.sched.request({ type: ReqType.GC, pool }),
      },
      this.timing,
    );
    this.pools.set(pool, aggregator);
    aggregator.start();
  }

  async end(pool: Uuid): Promise<void> {
    const aggregator = this.pools.get(pool);
    this.pools.delete(pool);
    await aggregator?.stop();
    this.encodings.delete(pool);
  }

  snapshotDeleted(pool: Uuid, container: Uuid): void {
    this.pools.get(pool)?.snapshotDeleted(container);
  }

  /** See `dsContReclaimFor`. */
  reclaimFor(pool: Uuid, tier: VosTier): boolean {
    return this.pools.get(pool)?.reclaimFor(tier) ?? false;
  }

  /** See `PoolAggregator.reclaimOf`. */
  reclaimOf(pool: Uuid, container: Uuid): boolean {
    return this.pools.get(pool)?.reclaimOf(container) ?? false;
  }

  reclaimedTo(pool: Uuid, container: Uuid): Epoch {
    return this.pools.get(pool)?.reclaimedTo(container) ?? 0n;
  }

  /** Resolves when nothing of the pool is aggregated here any more. The end of the pool's shard ends it, too. */
  async hold(pool: Uuid): Promise<AggregationHold | undefined> {
    return this.pools.get(pool)?.hold();
  }

  /** See `PoolAggregator.interrupt`. */
  async interrupt(pool: Uuid, container: Uuid): Promise<void> {
    await this.pools.get(pool)?.interrupt(container);
  }

  /** Lets go of a container that is about to be destroyed. */
  async leave(pool: Uuid, container: Uuid): Promise<void> {
    await this.pools.get(pool)?.leave(container);
  }

  private encodingOf(pool: Uuid): StripeEncoding | undefined {
    let encoding = this.encodings.get(pool);
    if (!encoding && this.makeEncoding) this.encodings.set(pool, (encoding = this.makeEncoding(pool)));
    return encoding;
  }
}

export function startAggregation(
  xs: TargetXstream,
  { gap, timing: given }: ContModuleOptions,
  departing: ReadonlySet<Uuid>,
): TargetAggregation {
  const timing = { ...AGGREGATOR_TIMING, ...given, gap: gap ?? aggregationGap() };
  xs.sched.setAggregationGap(hlcToMs(timing.gap));
  const aggregation = new TargetAggregation(xs, timing, departing);
  const children = xs.tls(POOL_CHILDREN);
  children.onStart((child) => aggregation.begin(child));
  children.onStop((pool) => aggregation.end(pool));
  return aggregation;
}
