import type { ClientMessages } from '@daos/cart';
import { UUID_NIL, uuidFromBytes, uuidToBytes, type Uuid } from '@daos/common';
import { getLogger, Telemetry, type MetricSnapshot, type StatsGauge } from '@daos/gurt';
import {
  IO_OPS,
  KEY_OPS,
  OBJ_OPS,
  OP_OF_RPC,
  activeOf,
  countFailedUpdate,
  latenciesOf,
  latencyOf,
  poolCountersOf,
  recordOf,
  sizeClass,
  type IoOp,
  type KeyOp,
  type ObjOp,
  type PoolCounters,
} from '@daos/object/metrics';
import type { RequestMeter } from '@daos/pool/dc';

import { FileMetrics } from './file_metrics.js';
import { MetricCells } from './metric_cells.js';

const log = getLogger('telem');

/** What a block of cells tells about. Behind the last block lies a zero. */
const Block = { THREAD: 1, POOL: 2, CONTAINER: 3 } as const;
type BlockKind = (typeof Block)[keyof typeof Block];
/** A block begins with its kind and the UUIDs of pool and container. */
const HEAD_CELLS = 5;
/** No block is longer. */
const BLOCK_CELLS_MAX = 384;
const UUID_BYTES = 16;
const CELL_BYTES = Float64Array.BYTES_PER_ELEMENT;

/** Requests of one thread for objects, whatever the pool. */
interface RequestGauges {
  readonly active: Readonly<Record<ObjOp, StatsGauge>>;
  /** One for each class of sizes. */
  readonly transfers: Readonly<Record<IoOp, readonly StatsGauge[]>>;
  readonly others: Readonly<Record<KeyOp, StatsGauge>>;
}

/** Where the counters of messages have their number. */
type MessageCells = Readonly<Record<keyof ClientMessages, Float64Array>>;

/**
 * Metrics of a thread that uses DAOS, under DAOS's names. Their numbers lie in `cells`: a block for the thread, one for
 * each pool and one for each container, in the order in which they were first used. Made anew over the same cells, by
 * another process too, they have the same values: so the daos_agent reads those of a client that is gone.
 */
export class ClientMetrics implements RequestMeter {
  private readonly telemetry = new Telemetry();
  private readonly pools = new Map<Uuid, PoolCounters>();
  private readonly containers = new Map<string, FileMetrics>();
  private requests: RequestGauges | undefined;
  private messages: MessageCells | undefined;
  private used = 0;
  private isFull = false;

  constructor(private readonly cells: Float64Array) {
    while (this.hasRoom() && this.readBlock());
  }

  /** The first metrics of this thread in cells that are all zero. */
  static start(cells: Float64Array): ClientMetrics {
    const metrics = new ClientMetrics(cells);
    metrics.addBlock(Block.THREAD);
    metrics.telemetry.timestamp('started_at').record();
    return metrics;
  }

  /** From now on these count here, beginning with what they have. */
  adopt(messages: ClientMessages): void {
    for (const name of ['requests', 'responses'] as const) {
      const cells = this.messages?.[name];
      if (!cells) continue;
      cells[0] = messages[name].total;
      messages[name].keepIn(cells);
    }
  }

  snapshot(): MetricSnapshot[] {
    return this.telemetry.snapshot();
  }

  began(rpc: string, pool: Uuid, isResent: boolean): void {
    const op = OP_OF_RPC[rpc];
    if (!op) return;
    this.requests?.active[op].add(1);
    if (isResent && op === 'update') this.pool(pool)?.resent.increment();
  }

  succeeded(rpc: string, pool: Uuid, us: number, bytes: number): void {
    const op = OP_OF_RPC[rpc];
    if (!op) return;
    const counters = this.ended(op, pool);
    if (op !== 'update' && op !== 'fetch') {
      this.requests?.others[op].set(us);
      return;
    }
    this.requests?.transfers[op][sizeClass(bytes)]?.set(us);
    counters?.bytes[op].increment(bytes);
  }

  failed(rpc: string, pool: Uuid, error: unknown): void {
    const op = OP_OF_RPC[rpc];
    if (!op) return;
    const counters = this.ended(op, pool);
    if (counters && op === 'update') countFailedUpdate(counters, error);
  }

  /** Those of a container's file system; undefined when there is no room for them. */
  files(pool: Uuid, container: Uuid): FileMetrics | undefined {
    const key = containerKey(pool, container);
    if (!this.containers.has(key)) this.addBlock(Block.CONTAINER, pool, container);
    return this.containers.get(key);
  }

  private ended(op: ObjOp, pool: Uuid): PoolCounters | undefined {
    this.requests?.active[op].add(-1);
    const counters = this.pool(pool);
    counters?.ops[op].increment();
    return counters;
  }

  private pool(pool: Uuid): PoolCounters | undefined {
    const counters = this.pools.get(pool);
    if (counters || this.isFull) return counters;
    this.addBlock(Block.POOL, pool);
    return this.pools.get(pool);
  }

  private hasRoom(): boolean {
    return this.used + BLOCK_CELLS_MAX < this.cells.length;
  }

  private addBlock(kind: BlockKind, pool: Uuid = UUID_NIL, container: Uuid = UUID_NIL): void {
    if (!this.hasRoom()) {
      if (!this.isFull) log.warn('client metrics limit reached: additional pools and containers will have no metrics', { pool, container });
      this.isFull = true;
      return;
    }
    const head = this.used;
    this.uuidsAt(head).set([...uuidToBytes(pool), ...uuidToBytes(container)]);
    this.makeBlock(kind, pool, container);
    // last: a reader meanwhile finds a whole block, or none
    this.cells[head] = kind;
  }

  /** Makes the metrics of the next block that is there; false when there is none. */
  private readBlock(): boolean {
    const kind = this.cells[this.used];
    if (kind !== Block.THREAD && kind !== Block.POOL && kind !== Block.CONTAINER) return false;
    const uuids = this.uuidsAt(this.used);
    this.makeBlock(kind, uuidFromBytes(uuids.subarray(0, UUID_BYTES)), uuidFromBytes(uuids.subarray(UUID_BYTES)));
    return true;
  }

  private uuidsAt(head: number): Uint8Array {
    return new Uint8Array(this.cells.buffer, this.cells.byteOffset + (head + 1) * CELL_BYTES, 2 * UUID_BYTES);
  }

  private makeBlock(kind: BlockKind, pool: Uuid, container: Uuid): void {
    const from = this.used + HEAD_CELLS;
    const cellsBelow = (directory: string): MetricCells => new MetricCells(this.telemetry, this.cells.subarray(from), directory);
    let cells: MetricCells;
    switch (kind) {
      case Block.THREAD:
        cells = cellsBelow('');
        cells.timestamp('started_at', 'Timestamp of client startup');
        this.requests = requestGaugesOf(cells);
        this.messages = messageCellsOf(cells);
        break;
      case Block.POOL:
        cells = cellsBelow(`pool/${pool}/`);
        this.pools.set(pool, poolCountersOf(cells.counter));
        break;
      case Block.CONTAINER:
        cells = cellsBelow(`pool/${pool}/container/${container}/`);
        this.containers.set(containerKey(pool, container), new FileMetrics(cells));
        break;
    }
    this.used = from + cells.used;
  }
}

function containerKey(pool: Uuid, container: Uuid): string {
  return `${pool}/${container}`;
}

function requestGaugesOf({ statsGauge }: MetricCells): RequestGauges {
  return {
    active: recordOf(OBJ_OPS, (op) => activeOf(op, statsGauge)),
    transfers: recordOf(IO_OPS, (op) => latenciesOf(op, `${op} RPC processing time`, statsGauge)),
    others: recordOf(KEY_OPS, (op) => latencyOf(op, statsGauge)),
  };
}

function messageCellsOf(cells: MetricCells): MessageCells {
  const cellOf = (name: string, description: string, unit: string): Float64Array => {
    const cell = cells.next;
    cells.counter(`net/ofi+tcp/hg/${name}/ctx_0`, description, unit);
    return cell;
  };
  return {
    requests: cellOf('req_sent', 'Mercury-layer count of RPC requests sent', 'requests'),
    responses: cellOf('resp_recv', 'Mercury-layer count of RPC responses received', 'responses'),
  };
}
