import { performance } from 'node:perf_hooks';

import type { RpcReply, RpcRequest } from '@daos/cart';
import { IodType, objectIdIsErasureCoded, type Uuid } from '@daos/common';
import { telemetry, type Counter, type StatsGauge } from '@daos/gurt';
import type { FileIoListener } from '@daos/vos';

import { PARITY_INDEX } from '../ec/stripes.js';
import {
  activeOf,
  countFailedUpdate,
  latenciesOf,
  latencyOf,
  poolCountersOf,
  recordOf,
  sizeClass,
  type IoOp,
  type KeyOp,
  type MakeMetric,
  type ObjOp,
  type PoolCounters,
} from '../op_metrics.js';
import { ObjFlag, TxOpKind, type ObjCpdIn, type ObjIod, type HeadIn } from '../rpc.js';

/** Parts of an operation whose time is told apart, too. */
const STAGES = {
  bulk_update: 'Bulk update',
  vos_update: 'VOS update',
  vos_fetch: 'VOS fetch',
  bio_update: 'BIO update',
  bio_fetch: 'BIO fetch',
} as const;
export type ObjStage = keyof typeof STAGES;

interface TargetPoolCounters extends PoolCounters {
  readonly ecFullStripe: Counter;
  readonly ecPartial: Counter;
  readonly ecEncoded: Counter;
  readonly ecDeferred: Counter;
}

/** Records the latency and the bytes of a request that has succeeded. */
type Recorder<Req> = (us: number, pool: TargetPoolCounters | undefined, request: RpcRequest<Req>, reply: RpcReply<unknown>) => void;

/** Counts the requests of one operation. */
export class OpMeter<Req extends HeadIn = HeadIn> {
  constructor(
    private readonly op: ObjOp,
    private readonly pools: ReadonlyMap<Uuid, TargetPoolCounters>,
    private readonly active: StatsGauge,
    private readonly record: Recorder<Req>,
  ) {}

  /** Returns the time, for `succeeded`. */
  began({ input: { head } }: RpcRequest<Req>): number {
    this.active.add(1);
    if (this.op === 'update' && (head.flags & ObjFlag.RESEND) !== 0) this.pools.get(head.pool)?.resent.increment();
    return performance.now();
  }

  succeeded(request: RpcRequest<Req>, reply: RpcReply<unknown>, startMs: number): void {
    this.record(Math.round((performance.now() - startMs) * 1000), this.ended(request), request, reply);
  }

  failed(request: RpcRequest<Req>, error: unknown): void {
    const pool = this.ended(request);
    if (pool && this.op === 'update') countFailedUpdate(pool, error);
  }

  private ended({ input }: RpcRequest<Req>): TargetPoolCounters | undefined {
    this.active.add(-1);
    const pool = this.pools.get(input.head.pool);
    pool?.ops[this.op].increment();
    return pool;
  }
}

/**
 * Metrics of the object service on one target, under DAOS's names. They are looked up when the target starts and when
 * a pool does: a request only counts.
 */
export class ObjMetrics {
  private readonly pools = new Map<Uuid, TargetPoolCounters>();
  private readonly stages: Readonly<Record<ObjStage, readonly StatsGauge[]>>;
  private readonly statsGauge: MakeMetric<StatsGauge>;

  constructor(private readonly target: number) {
    this.statsGauge = (path, description, unit) => telemetry.statsGauge(`${path}/tgt_${target}`, { description, unit });
    this.stages = recordOf(Object.keys(STAGES) as ObjStage[], (stage) =>
      latenciesOf(stage, `${STAGES[stage]} processing time`, this.statsGauge),
    );
  }

  /** A part of an operation on so many bytes, which began at `startMs`, is done. */
  stage(stage: ObjStage, bytes: number, startMs: number): void {
    this.stages[stage][sizeClass(bytes)]?.set(Math.round((performance.now() - startMs) * 1000));
  }

  /** The data file has taken what an update has for it. */
  readonly fileWritten: FileIoListener = (bytes, startMs) => {
    this.stage('bio_update', bytes, startMs);
  };

  /** The data file has given what a fetch wants of it. */
  readonly fileRead: FileIoListener = (bytes, startMs) => {
    this.stage('bio_fetch', bytes, startMs);
  };

  /** From now on what is done in the pool is counted; requests for pools that are not here leave no trace there. */
  addPool(pool: Uuid): void {
    const counter: MakeMetric<Counter> = (path, description, unit) =>
      telemetry.counter(`pool/${pool}/${path}/tgt_${this.target}`, { description, unit });
    this.pools.set(pool, {
      ...poolCountersOf(counter),
      ecFullStripe: counter('EC_update/full_stripe', 'Erasure-coded updates that wrote parity', 'updates'),
      ecPartial: counter('EC_update/partial', 'Erasure-coded updates that wrote only copies instead of parity', 'updates'),
      ecEncoded: counter('EC_agg/stripes', 'Stripes of small writes that were encoded into parity', ''),
      ecDeferred: counter('EC_agg/blocked', 'Stripe encoding attempts that were deferred', ''),
    });
  }

  /** The metrics themselves go with all others of the pool. */
  removePool(pool: Uuid): void {
    this.pools.delete(pool);
  }

  /** A modification is tried again at a later epoch. */
  restarted(pool: Uuid): void {
    this.pools.get(pool)?.restarted.increment();
  }

  stripesEncoded(pool: Uuid, stripes: number): void {
    this.pools.get(pool)?.ecEncoded.increment(stripes);
  }

  encodingDeferred(pool: Uuid): void {
    this.pools.get(pool)?.ecDeferred.increment();
  }

  /** Of updates, by the data that the request brings, or of fetches, by the data of the reply. */
  io(op: IoOp): OpMeter {
    const latencies = latenciesOf(op, `${op} RPC processing time`, this.statsGauge);
    return this.meter(op, (us, pool, { dataLength }, { data }) => {
      let bytes = op === 'update' ? dataLength : 0;
      if (data) for (const piece of data) bytes += piece.length;
      latencies[sizeClass(bytes)]?.set(us);
      pool?.bytes[op].increment(bytes);
    });
  }

  /** Of transactions, which include all updates of erasure-coded objects. The leader counts the bytes of all participants. */
  transactions(): OpMeter<ObjCpdIn> {
    const latency = latencyOf('compound', this.statsGauge);
    return this.meter<ObjCpdIn>('compound', (us, pool, { input }) => {
      latency.set(us);
      if (pool) countWrites(pool, input);
    });
  }

  /** Of any other operation. */
  keys(op: KeyOp): OpMeter {
    const latency = latencyOf(op, this.statsGauge);
    return this.meter(op, (us) => latency.set(us));
  }

  private meter<Req extends HeadIn>(op: ObjOp, record: Recorder<Req>): OpMeter<Req> {
    return new OpMeter(op, this.pools, activeOf(op, this.statsGauge), record);
  }
}

function countWrites(pool: TargetPoolCounters, { ops }: ObjCpdIn): void {
  let ecUpdates: Counter | undefined;
  for (const { kind, oid, iods, dataBytes } of ops) {
    if (dataBytes === 0 || kind === TxOpKind.EXPECT) continue;
    pool.bytes.update.increment(dataBytes);
    if (objectIdIsErasureCoded(oid)) ecUpdates = iods.some(isEncoded) ? pool.ecFullStripe : (ecUpdates ?? pool.ecPartial);
  }
  ecUpdates?.increment();
}

/** Parity of an array, or a part of a single value that was split. */
function isEncoded({ type, size, recxs: [first] }: ObjIod): boolean {
  return size > 0 && first !== undefined && (type === IodType.SINGLE || first >= PARITY_INDEX);
}
