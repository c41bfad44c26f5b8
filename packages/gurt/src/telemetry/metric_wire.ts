import { GurtError } from '../error.js';
import { METRIC_TYPE_CODES, type MetricBucket, type MetricSnapshot, type MetricStats, type MetricType } from './metric.js';

/** What a process asks another one about its metrics. */
export interface MetricsRequest {
  /** Metrics at and below this path; all when it is empty. */
  readonly path: string;
  /** Metrics begin anew, after they were read. */
  readonly reset: boolean;
}

export interface MetricsReply {
  /** Index of the engine on its host. */
  readonly index: number;
  readonly metrics: readonly MetricSnapshot[];
}

type Fields = Readonly<Record<string, unknown>>;

/** JSON has no infinity: the bound of a histogram's last bucket is null. */
export function encodeMetrics(message: MetricsRequest | MetricsReply): Uint8Array {
  return Buffer.from(JSON.stringify(message));
}

/** Throws INVAL when the bytes are no request. */
export function decodeMetricsRequest(bytes: Uint8Array): MetricsRequest {
  const fields = fieldsOf(parse(bytes), 'request');
  const { reset } = fields;
  if (typeof reset !== 'boolean') throw wrong('request.reset');
  return { path: text(fields, 'path', 'request'), reset };
}

/** Throws INVAL when the bytes are no reply. */
export function decodeMetricsReply(bytes: Uint8Array): MetricsReply {
  const fields = fieldsOf(parse(bytes), 'reply');
  const metrics = list(fields['metrics'], 'reply.metrics').map((metric, i) => snapshotOf(metric, `reply.metrics[${i}]`));
  return { index: number(fields, 'index', 'reply'), metrics };
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(bytes).toString());
  } catch (error) {
    throw new GurtError('INVAL', 'metrics: not JSON', { cause: error });
  }
}

function snapshotOf(value: unknown, where: string): MetricSnapshot {
  const fields = fieldsOf(value, where);
  const { stats, buckets, parts, type } = fields;
  if (!isMetricType(type)) throw wrong(`${where}.type`);
  return {
    path: text(fields, 'path', where),
    type,
    description: text(fields, 'description', where),
    unit: text(fields, 'unit', where),
    value: number(fields, 'value', where),
    ...(stats !== undefined && { stats: statsOf(stats, `${where}.stats`) }),
    ...(buckets !== undefined && { buckets: list(buckets, where).map((bucket) => bucketOf(bucket, `${where}.buckets`)) }),
    ...(parts !== undefined && { parts: partsOf(parts, `${where}.parts`) }),
  };
}

function isMetricType(type: unknown): type is MetricType {
  return typeof type === 'string' && Object.hasOwn(METRIC_TYPE_CODES, type) && type !== 'directory' && type !== 'link';
}

function statsOf(value: unknown, where: string): MetricStats {
  const fields = fieldsOf(value, where);
  const of = (name: keyof MetricStats): number => number(fields, name, where);
  return {
    min: of('min'),
    max: of('max'),
    sum: of('sum'),
    mean: of('mean'),
    stddev: of('stddev'),
    sumOfSquares: of('sumOfSquares'),
    sampleSize: of('sampleSize'),
  };
}

function bucketOf(value: unknown, where: string): MetricBucket {
  const fields = fieldsOf(value, where);
  const below = fields['below'] === null ? Number.POSITIVE_INFINITY : number(fields, 'below', where);
  return { below, count: number(fields, 'count', where) };
}

function partsOf(value: unknown, where: string): Record<string, number> {
  const fields = fieldsOf(value, where);
  return Object.fromEntries(Object.keys(fields).map((name) => [name, number(fields, name, where)]));
}

function fieldsOf(value: unknown, where: string): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw wrong(where);
  return { ...value };
}

function list(value: unknown, where: string): readonly unknown[] {
  if (!Array.isArray(value)) throw wrong(where);
  return value;
}

function text(fields: Fields, name: string, where: string): string {
  const value = fields[name];
  if (typeof value !== 'string') throw wrong(`${where}.${name}`);
  return value;
}

function number(fields: Fields, name: string, where: string): number {
  const value = fields[name];
  if (typeof value !== 'number') throw wrong(`${where}.${name}`);
  return value;
}

function wrong(where: string): GurtError {
  return new GurtError('INVAL', `metrics: ${where} is missing or has the wrong type`);
}
