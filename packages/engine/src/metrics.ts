import { DaosError, daosErrorFrom } from '@daos/common';
import { DrpcModule, TelemetryMethod } from '@daos/drpc';
import { decodeMetricsRequest, encodeMetrics, telemetry, type MetricSnapshot, type MetricsRequest } from '@daos/gurt';

import type { SystemXstream } from './xstream/system_xstream.js';
import { SYSTEM, type XstreamBase } from './xstream/xstream_base.js';

/** Operation of every thread. */
export const READ_METRICS = 'engine.readMetrics';
/** A level of a path that names the thread already. */
const PART_RE = /(^|\/)(tgt|xs|ctx)_\d+(\/|$)/;
const POOL_RE = /^(pool\/[^/]{36})\/(.+)$/;
const BUCKET_RE = /^(.+)(\/bucket_\d+)$/;

/** Lets the metrics of an xstream be read, among them its memory. `threadId`: as in the log. */
export function serveMetrics(xs: XstreamBase, threadId: number): void {
  if (xs.target !== SYSTEM) showBuffers(xs);
  xs.operation(
    READ_METRICS,
    metricsReader(threadId, (path) => (xs.target === SYSTEM ? path : targetMetricPath(path, xs.target))),
  );
}

/** Reads the metrics of this thread, its memory among them. `nameOf` says where each stands among those of the engine. */
export function metricsReader(threadId: number, nameOf = (path: string): string => path): (request: MetricsRequest) => MetricSnapshot[] {
  const memory = telemetry.gauge(`mem/total_mem/xs_${threadId}`, { description: 'Total memory usage', unit: 'byte' });
  return (request) => {
    const { heapTotal, external } = process.memoryUsage();
    memory.set(heapTotal + external);
    return readThread(request, nameOf);
  };
}

/** Requests of a target whose data has memory to arrive in, and those that wait for some. They are counted when somebody looks. */
function showBuffers({ cart, target }: XstreamBase): void {
  const active = telemetry.gauge(`dmabuff/active_reqs/tgt_${target}`, { description: 'Active requests', unit: 'req' });
  const queued = telemetry.gauge(`dmabuff/queued_reqs/tgt_${target}`, { description: 'Queued requests', unit: 'req' });
  telemetry.onRead(() => {
    active.set(cart.bulkRequests.active);
    queued.set(cart.bulkRequests.queued);
  });
}

/** Facts about the engine's life, for the system xstream. */
export function noteEngineStart(): void {
  telemetry.timestamp('started_at', { description: 'Timestamp of last engine startup' }).record();
}

export function noteEngineReady(rank: number): void {
  telemetry.timestamp('servicing_at', { description: 'Timestamp of last engine readiness' }).record();
  telemetry.gauge('rank', { description: 'Rank ID of this engine' }).set(rank);
}

/** Serves the dRPC module of telemetry: metrics of all xstreams, in the order of their paths. */
export function serveTelemetry(xs: SystemXstream): void {
  xs.handleDrpc(DrpcModule.TELEMETRY, (method, body) => dispatch(xs, method, body));
}

/** Throws NOSYS for an unknown method, PROTO for a body that is no request. */
async function dispatch(xs: SystemXstream, method: number, body: Uint8Array): Promise<Uint8Array> {
  if (method !== TelemetryMethod.READ) throw new DaosError('NOSYS', `telemetry has no dRPC method ${method}`);
  const request = requestOf(body);
  const [own, swim, helpers, targets] = await Promise.all([
    xs.onSystem<MetricsRequest, MetricSnapshot[]>(READ_METRICS, request),
    xs.onSwim<MetricsRequest, MetricSnapshot[]>(READ_METRICS, request),
    xs.onHelpers<MetricsRequest, MetricSnapshot[]>(READ_METRICS, request),
    xs.onTargets<MetricsRequest, MetricSnapshot[]>(READ_METRICS, request),
  ]);
  const metrics = [...own, ...swim, ...helpers.flat(), ...targets.flat()].sort((a, b) => (a.path < b.path ? -1 : 1));
  return encodeMetrics({ index: xs.engine.instanceIndex, metrics });
}

/** Where a metric of a target stands among those of the engine. */
export function targetMetricPath(path: string, target: number): string {
  if (PART_RE.test(path)) return path;
  const pool = POOL_RE.exec(path);
  if (pool) return `${pool[1]}/tgt_${target}/${pool[2]}`;
  const bucket = BUCKET_RE.exec(path);
  return bucket ? `${bucket[1]}/tgt_${target}${bucket[2]}` : `${path}/tgt_${target}`;
}

function requestOf(body: Uint8Array): MetricsRequest {
  try {
    return decodeMetricsRequest(body);
  } catch (error) {
    throw new DaosError('PROTO', 'malformed metrics request', { cause: daosErrorFrom(error) });
  }
}

function readThread({ path, reset }: MetricsRequest, nameOf: (path: string) => string): MetricSnapshot[] {
  const found: MetricSnapshot[] = [];
  for (const metric of telemetry.snapshot()) {
    const name = nameOf(metric.path);
    if (path !== '' && name !== path && !name.startsWith(`${path}/`)) continue;
    found.push({ ...metric, path: name });
    if (reset) telemetry.metric(metric.path).reset();
  }
  return found;
}
