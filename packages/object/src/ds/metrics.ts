import type { RpcHandler, RpcReply, RpcRequest } from '@daos/cart';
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
import { ObjFlag, TxOpKind, type ObjCpdIn, type ObjHead, type ObjIod } from '../rpc.js';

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

type ObjRequest = RpcRequest<{ readonly head: ObjHead }>;
type Failed = (request: ObjRequest, error: unknown) => void;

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

  /** A handler of updates: with the data that the request brings. */
  update<Req extends { readonly head: ObjHead }, Rep>(handler: RpcHandler<Req, Rep>): RpcHandler<Req, Rep> {
    const noted: RpcHandler<Req, Rep> = (request) => {
      const { flags, pool } = request.input.head;
      if ((flags & ObjFlag.RESEND) !== 0) this.pools.get(pool)?.resent.increment();
      return handler(request);
    };
    return this.io(
      'update',
      noted,
      ({ dataLength }) => dataLength,
      (request, error) => {
        const pool = this.pools.get(request.input.head.pool);
        if (pool) countFailedUpdate(pool, error);
      },
    );
  }

  /** A handler of fetches: with the data that the reply takes along. */
  fetch<Req extends { readonly head: ObjHead }, Rep>(handler: RpcHandler<Req, Rep>): RpcHandler<Req, Rep> {
    return this.io('fetch', handler, (_request, { data }) => {
      let bytes = 0;
      if (data) for (const piece of data) bytes += piece.length;
      return bytes;
    });
  }

  /** A handler of transactions, which include all updates of erasure-coded objects. The leader counts the bytes of all participants. */
  transaction<Req extends ObjCpdIn, Rep>(handler: RpcHandler<Req, Rep>): RpcHandler<Req, Rep> {
    const latency = latencyOf('compound', this.statsGauge);
    return this.counted('compound', handler, ({ input }, _reply, us) => {
      latency.set(us);
      const pool = this.pools.get(input.head.pool);
      if (pool) countWrites(pool, input);
    });
  }

  /** A handler of any other operation. */
  keys<Req extends { readonly head: ObjHead }, Rep>(op: KeyOp, handler: RpcHandler<Req, Rep>): RpcHandler<Req, Rep> {
    const latency = latencyOf(op, this.statsGauge);
    return this.counted(op, handler, (_request, _reply, us) => {
      latency.set(us);
    });
  }

  private io<Req extends { readonly head: ObjHead }, Rep>(
    op: IoOp,
    handler: RpcHandler<Req, Rep>,
    bytesOf: (request: ObjRequest, reply: RpcReply<unknown>) => number,
    failed?: Failed,
  ): RpcHandler<Req, Rep> {
    const latencies = latenciesOf(op, `${op} RPC processing time`, this.statsGauge);
    return this.counted(
      op,
      handler,
      (request, reply, us) => {
        const bytes = bytesOf(request, reply);
        latencies[sizeClass(bytes)]?.set(us);
        this.pools.get(request.input.head.pool)?.bytes[op].increment(bytes);
      },
      failed,
    );
  }

  /** Counts every request, and has the time noted that successful ones take. */
  private counted<Req extends { readonly head: ObjHead }, Rep>(
    op: ObjOp,
    handler: RpcHandler<Req, Rep>,
    succeeded: (request: RpcRequest<Req>, reply: RpcReply<unknown>, us: number) => void,
    failed?: Failed,
  ): RpcHandler<Req, Rep> {
    const active = activeOf(op, this.statsGauge);
    const ended = (request: ObjRequest): void => {
      active.add(-1);
      this.pools.get(request.input.head.pool)?.ops[op].increment();
    };
    const failedWith = (request: ObjRequest, error: unknown): void => {
      ended(request);
      failed?.(request, error);
    };
    return (request) => {
      const startMs = performance.now();
      const done = (reply: RpcReply<Rep>): void => {
        ended(request);
        succeeded(request, reply, Math.round((performance.now() - startMs) * 1000));
      };
      active.add(1);
      let reply: RpcReply<Rep> | Promise<RpcReply<Rep>>;
      try {
        reply = handler(request);
      } catch (error) {
        failedWith(request, error);
        throw error;
      }
      // on the side: the answer does not wait for it
      if (reply instanceof Promise)
        reply.then(done, (error: unknown) => {
          failedWith(request, error);
        });
      else done(reply);
      return reply;
    };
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
