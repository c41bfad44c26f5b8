import { hlcToMs, type Hlc, type Uuid } from '@daos/common';
import { telemetry, type Counter, type Gauge, type StatsGauge } from '@daos/gurt';
import type { VosPool } from '@daos/vos';

type DtxRpcName = 'commit' | 'abort' | 'check';

interface PoolMetrics {
  readonly vos: Pick<VosPool, 'dtxStatistics'>;
  readonly ops: Readonly<Record<DtxRpcName, Counter>>;
  readonly batchedTotal: Counter;
  readonly batchedDegree: Gauge;
  readonly active: Gauge;
  readonly oldestAge: Gauge;
}

/** The transaction metrics of one target. The tables are counted when metrics are read, so a transaction costs nothing. */
export class DtxMetrics {
  readonly stop: () => void;
  private readonly pools = new Map<Uuid, PoolMetrics>();
  private readonly committable: StatsGauge;
  private readonly committed: StatsGauge;

  constructor(
    private readonly target: number,
    private readonly hlc: Pick<Hlc, 'get'>,
  ) {
    const entries = (name: string, description: string): StatsGauge =>
      telemetry.statsGauge(`io/dtx/${name}/tgt_${target}`, { description, unit: 'entries' });
    this.committable = entries('committable', 'Decided transactions that wait for their commit');
    this.committed = entries('committed', 'Committed transactions that are still remembered');
    this.stop = telemetry.onRead(() => this.refresh());
  }

  addPool(pool: Uuid, vos: PoolMetrics['vos']): void {
    const path = (name: string): string => `pool/${pool}/${name}/tgt_${this.target}`;
    const counter = (name: string, description: string, unit: string): Counter => telemetry.counter(path(name), { description, unit });
    const gauge = (name: string, description: string, unit: string): Gauge => telemetry.gauge(path(name), { description, unit });
    const op = (name: DtxRpcName): Counter => counter(`ops/dtx_${name}`, `Received DTX ${name} RPCs`, 'ops');
    this.pools.set(pool, {
      vos,
      ops: { commit: op('commit'), abort: op('abort'), check: op('check') },
      batchedTotal: counter('entries/dtx_batched_total', 'Transactions in received DTX commit RPCs', 'entries'),
      batchedDegree: gauge('entries/dtx_batched_degree', 'Transactions in the latest DTX commit RPC', 'entries'),
      active: gauge('dtx/active', 'Transactions that are neither committed nor aborted', 'entries'),
      oldestAge: gauge('dtx/oldest_age', 'Age of the oldest active transaction', 's'),
    });
  }

  /** The metrics themselves are removed with the pool's directory. */
  removePool(pool: Uuid): void {
    this.pools.delete(pool);
  }

  received(pool: Uuid, rpc: 'abort' | 'check'): void {
    this.pools.get(pool)?.ops[rpc].increment();
  }

  receivedCommit(pool: Uuid, transactions: number): void {
    const metrics = this.pools.get(pool);
    metrics?.ops.commit.increment();
    metrics?.batchedTotal.increment(transactions);
    metrics?.batchedDegree.set(transactions);
  }

  private refresh(): void {
    let committable = 0;
    let committed = 0;
    for (const { vos, active, oldestAge } of this.pools.values()) {
      const found = vos.dtxStatistics();
      committable += found.committable;
      committed += found.committed;
      active.set(found.active);
      const ageMs = found.oldestHlc === undefined ? 0 : hlcToMs(this.hlc.get()) - hlcToMs(found.oldestHlc);
      oldestAge.set(Math.max(0, Math.floor(ageMs / 1000)));
    }
    this.committable.set(committable);
    this.committed.set(committed);
  }
}
