import { isDaosError } from '@daos/common';
import type { Counter, StatsGauge } from '@daos/gurt';

/** Operations whose latency depends on the size of the data. */
export const IO_OPS = ['update', 'fetch'] as const;
export const KEY_OPS = [
  'obj_punch',
  'dkey_punch',
  'akey_punch',
  'obj_enum',
  'dkey_enum',
  'akey_enum',
  'recx_enum',
  'key_query',
  'key2anchor',
  'compound',
] as const;
export const OBJ_OPS = [...IO_OPS, ...KEY_OPS];

export type IoOp = (typeof IO_OPS)[number];
export type KeyOp = (typeof KEY_OPS)[number];
/** What a request asks for, as DAOS's metrics call it. */
export type ObjOp = IoOp | KeyOp;

/** What each RPC asks for, by its name. */
export const OP_OF_RPC: Readonly<Record<string, ObjOp>> = {
  OBJ_UPDATE: 'update',
  OBJ_FETCH: 'fetch',
  OBJ_FETCH_LINKED: 'fetch',
  OBJ_FETCH_LEASED: 'fetch',
  OBJ_DUMP: 'fetch',
  OBJ_MAX_EPOCHS: 'key_query',
  OBJ_PUNCH: 'obj_punch',
  OBJ_PUNCH_DKEYS: 'dkey_punch',
  OBJ_PUNCH_AKEYS: 'akey_punch',
  OBJ_OID_LIST: 'obj_enum',
  OBJ_DKEY_ENUMERATE: 'dkey_enum',
  OBJ_AKEY_ENUMERATE: 'akey_enum',
  OBJ_RECX_ENUMERATE: 'recx_enum',
  OBJ_QUERY_KEY: 'key_query',
  OBJ_KEY2ANCHOR: 'key2anchor',
  OBJ_CPD: 'compound',
  OBJ_ACQUIRE: 'key_query',
  OBJ_FETCH_MANY: 'akey_enum',
};

/** Upper bounds of the sizes by which latency is told apart: `256B`, `512B`, `1KB` ... `4MB`, and `GT4MB` above. */
const SIZE_NAMES = ['256B', '512B', ...[1, 2, 4, 8, 16, 32, 64, 128, 256, 512].map((n) => `${n}KB`), '1MB', '2MB', '4MB', 'GT4MB'];
const SMALLEST_SIZE_LOG2 = 8;

/** Index of a length in what `latenciesOf` makes. */
export function sizeClass(bytes: number): number {
  if (bytes <= 1 << SMALLEST_SIZE_LOG2) return 0;
  return Math.min(32 - Math.clz32(bytes - 1) - SMALLEST_SIZE_LOG2, SIZE_NAMES.length - 1);
}

/** Makes the metric of a path in somebody's registry. */
export type MakeMetric<M> = (path: string, description: string, unit: string) => M;

/** What is counted of the requests to one pool, by who sends and by who serves them. */
export interface PoolCounters {
  readonly ops: Readonly<Record<ObjOp, Counter>>;
  readonly bytes: Readonly<Record<IoOp, Counter>>;
  readonly resent: Counter;
  readonly retry: Counter;
  readonly restarted: Counter;
}

export function poolCountersOf(counter: MakeMetric<Counter>): PoolCounters {
  return {
    ops: recordOf(OBJ_OPS, (op) => counter(`ops/${op}`, 'total number of processed object RPCs', 'ops')),
    bytes: {
      update: counter('xferred/update', 'total number of bytes updated/written', 'bytes'),
      fetch: counter('xferred/fetch', 'total number of bytes fetched/read', 'bytes'),
    },
    resent: counter('resent', 'total number of resent update RPCs', 'updates'),
    retry: counter('retry', 'total number of retried update RPCs', 'updates'),
    restarted: counter('restarted', 'total number of restarted update ops', 'updates'),
  };
}

/** Counts an update that failed, and that its sender will try again: with another epoch, or later. */
export function countFailedUpdate(pool: PoolCounters, error: unknown): void {
  if (isDaosError(error, 'TX_RESTART')) pool.restarted.increment();
  else if (isDaosError(error, 'INPROGRESS', 'UPDATE_AGAIN', 'OVERLOAD_RETRY')) pool.retry.increment();
}

/** How many requests for an operation are under way. */
export function activeOf(op: ObjOp, gauge: MakeMetric<StatsGauge>): StatsGauge {
  return gauge(`io/ops/${op}/active`, 'number of active object RPCs', 'ops');
}

/** How long an operation takes whose latency does not depend on data, in microseconds. */
export function latencyOf(op: KeyOp, gauge: MakeMetric<StatsGauge>): StatsGauge {
  return gauge(`io/ops/${op}/latency`, 'object RPC processing time', 'us');
}

/** How long a transfer takes, or a part of one, in microseconds: one metric for each class of sizes. */
export function latenciesOf(name: string, description: string, gauge: MakeMetric<StatsGauge>): readonly StatsGauge[] {
  return SIZE_NAMES.map((size) => gauge(`io/latency/${name}/${size}`, description, 'us'));
}

export function recordOf<K extends string, V>(keys: readonly K[], valueOf: (key: K) => V): Record<K, V> {
  return Object.fromEntries(keys.map((key) => [key, valueOf(key)])) as Record<K, V>;
}
