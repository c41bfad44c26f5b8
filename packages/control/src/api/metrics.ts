import { get, type IncomingMessage } from 'node:http';

import { parsePrometheusText, type MetricSet } from '../text/prometheus_text.js';

const TIMEOUT_MS = 30_000;
/** Larger than what a host with many engines and pools tells. */
const TEXT_BYTES_MAX = 256 * 1024 * 1024;

export interface MetricsHost {
  readonly host: string;
  /** `telemetry_port` of the server there. */
  readonly port: number;
}

export interface MetricsOptions {
  /** Of the whole scrape. Default 30 s. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * The metrics that a server tells at its telemetry port, in the order of their names. Throws an error of one line when
 * it cannot be reached, takes too long, or answers something else.
 */
export async function metricsList(at: MetricsHost, options: MetricsOptions = {}): Promise<MetricSet[]> {
  const text = await scrape(at, options);
  return parsePrometheusText(text);
}

/** The metrics of these names, in the order in which they are named; all when there is no name. Throws for one that is not there. */
export async function metricsQuery(at: MetricsHost, names: readonly string[], options: MetricsOptions = {}): Promise<MetricSet[]> {
  const sets = await metricsList(at, options);
  if (names.length === 0) return sets;
  const byName = new Map(sets.map((set) => [set.name, set]));
  return names.map((name) => {
    const set = byName.get(name);
    if (!set) throw new MetricNotFoundError(name);
    return set;
  });
}

/** The host does not tell a metric of that name. */
export class MetricNotFoundError extends Error {
  override readonly name = 'MetricNotFoundError';
  constructor(metric: string) {
    super(`metric "${metric}" not found on host`);
  }
}

function scrape({ host, port }: MetricsHost, { timeoutMs = TIMEOUT_MS, signal }: MetricsOptions): Promise<string> {
  const url = `http://${host}:${port}/metrics`;
  const timeout = AbortSignal.timeout(timeoutMs);
  const ends = AbortSignal.any([timeout, ...(signal ? [signal] : [])]);
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      const why = timeout.aborted ? `no complete response within ${timeoutMs} ms` : reasonOf(error, host, port);
      reject(new Error(`Get "${url}": ${why}`, { cause: error }));
    };
    try {
      get({ host, port, path: '/metrics', signal: ends, agent: false }, (response) => {
        textOf(response).then(resolve, fail);
      }).once('error', fail);
    } catch (error) {
      fail(error instanceof Error ? error : new Error(String(error)));
    }
  });
}

async function textOf(response: IncomingMessage): Promise<string> {
  if (response.statusCode !== 200) {
    response.destroy();
    throw new Error(`HTTP status ${response.statusCode ?? '?'} ${response.statusMessage ?? ''}`);
  }
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of response as AsyncIterable<Buffer>) {
    bytes += piece.length;
    if (bytes > TEXT_BYTES_MAX) throw new Error(`the response exceeds ${TEXT_BYTES_MAX} bytes`);
    pieces.push(piece);
  }
  return Buffer.concat(pieces).toString();
}

/** In the words in which DAOS's tools tell it. */
function reasonOf(error: Error, host: string, port: number): string {
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'ECONNREFUSED') return `dial tcp ${host}:${port}: connect: connection refused`;
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `dial tcp: lookup ${host}: no such host`;
  return error.message;
}
