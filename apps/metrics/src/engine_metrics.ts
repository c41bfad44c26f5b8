import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

import { DaosError, daosErrorFrom, isDaosError } from '@daos/common';
import { DrpcModule, drpcCall, TelemetryMethod } from '@daos/drpc';
import { decodeMetricsReply, encodeMetrics, type MetricSnapshot, type MetricsReply, type MetricsRequest } from '@daos/gurt';

const SOCKET_RE = /^daos_engine_\d+\.sock$/;
const CALL_TIMEOUT_MS = 10_000;

/**
 * Metrics of the engine with an index on this host, found by the sockets in a folder. Throws NONEXIST when no engine
 * has the index, METRIC_NOT_FOUND when there is nothing at the path, or why the folder or an engine cannot be read.
 */
export async function readEngineMetrics(socketDir: string, index: number, request: MetricsRequest): Promise<readonly MetricSnapshot[]> {
  const socket = await findEngine(socketDir, index);
  const { metrics } = await readSocket(socket, request);
  if (metrics.length === 0) throw new DaosError('METRIC_NOT_FOUND', `engine ${index} has no metric ${request.path}`);
  return metrics;
}

/** Metrics of all engines whose sockets are in a folder: of each path as many as engines have it. NONEXIST when no engine answers. */
export async function readAllEngines(socketDir: string, path: string): Promise<readonly MetricSnapshot[]> {
  const replies = await Promise.allSettled((await engineSockets(socketDir)).map((socket) => readSocket(socket, { path, reset: false })));
  const answered = replies.flatMap((reply) => (reply.status === 'fulfilled' ? [reply.value.metrics] : []));
  if (answered.length === 0) throw new DaosError('NONEXIST', `no engine on this host responds at ${socketDir}`);
  return answered.flat();
}

/** Asks each for a metric that all have, so that nothing is reset in another engine. */
async function findEngine(socketDir: string, index: number): Promise<string> {
  const others: number[] = [];
  for (const socket of await engineSockets(socketDir)) {
    const found = await indexAt(socket);
    if (found === index) return socket;
    if (found !== undefined) others.push(found);
  }
  const there = others.length === 0 ? 'no engines are running' : `the running engines are ${others.sort((a, b) => a - b).join(', ')}`;
  throw new DaosError('NONEXIST', `there is no engine ${index} at ${socketDir}: ${there}`);
}

async function engineSockets(socketDir: string): Promise<string[]> {
  try {
    return (await readdir(socketDir))
      .filter((name) => SOCKET_RE.test(name))
      .sort()
      .map((name) => join(socketDir, name));
  } catch (error) {
    throw new DaosError('NONEXIST', `cannot read ${socketDir}: ${(error as Error).message}`, { cause: error });
  }
}

/** Undefined when the engine is gone and has left its socket. */
async function indexAt(socket: string): Promise<number | undefined> {
  try {
    return (await readSocket(socket, { path: 'started_at', reset: false })).index;
  } catch (error) {
    if (isDaosError(error, 'UNREACH')) return undefined;
    throw error;
  }
}

async function readSocket(socket: string, request: MetricsRequest): Promise<MetricsReply> {
  const body = await drpcCall(socket, DrpcModule.TELEMETRY, TelemetryMethod.READ, encodeMetrics(request), { timeoutMs: CALL_TIMEOUT_MS });
  try {
    return decodeMetricsReply(body);
  } catch (error) {
    throw new DaosError('PROTO', `malformed response from ${socket}`, { cause: daosErrorFrom(error) });
  }
}
