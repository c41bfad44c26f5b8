import type { Writable } from 'node:stream';

import { AggregatorRegistry, Counter, Gauge, Histogram, Registry } from 'prom-client';

import type { Exchange } from './http/exchange.js';

/** A log that cannot be written loses lines rather than hold up requests. */
const LOG_BUFFER_BYTES_MAX = 8 * 1024 * 1024;
const DURATION_BUCKETS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 2.5, 10, 60];

/** The metrics of one gateway, as JSON. */
export type MetricValues = object;

/** The metrics of several gateways, in Prometheus's text format. */
export function sumOfMetrics(all: readonly MetricValues[]): Promise<string> {
  return AggregatorRegistry.aggregate([...all]).metrics();
}

/** The metrics and the access log. */
export class Observer {
  private readonly registry = new Registry();
  private readonly requests = this.counter('s3_requests_total', 'Requests that have ended', ['operation', 'status']);
  private readonly received = this.counter('s3_received_bytes_total', 'Bytes of request bodies');
  private readonly sent = this.counter('s3_sent_bytes_total', 'Bytes of response bodies');
  private readonly dropped = this.counter('s3_access_log_dropped_total', 'Lines that the access log could not take');
  private readonly duration = new Histogram({
    name: 's3_request_duration_seconds',
    help: 'Time from the headers of a request to the end of its response',
    labelNames: ['operation'],
    buckets: DURATION_BUCKETS,
    registers: [this.registry],
  });
  private readonly active = new Gauge({ name: 's3_active_requests', help: 'Requests in progress', registers: [this.registry] });
  private readonly cached = new Gauge({ name: 's3_cache_bytes', help: 'Memory that cached objects take', registers: [this.registry] });
  private readonly blocked = new Gauge({
    name: 's3_lifecycle_blocked',
    help: 'Expired keys that the last pass of the lifecycle rules has left; 1 for rules that could not be applied at all',
    labelNames: ['bucket', 'reason'],
    // Every worker applies the rules.
    aggregator: 'max',
    registers: [this.registry],
  });

  constructor(
    private readonly accessLog: Writable | undefined,
    private readonly backlogs: ReadonlyMap<string, { readonly counts: Readonly<Record<string, number>> }> = new Map(),
    private readonly cache?: { readonly usedBytes: number },
  ) {}

  record(exchange: Exchange, client: string | undefined): void {
    const { operation, error, receivedBytes, sentBytes } = exchange;
    const status = error?.status ?? exchange.response.statusCode;
    const durationMs = performance.now() - exchange.startedMs;
    this.requests.inc({ operation, status });
    this.duration.observe({ operation }, durationMs / 1000);
    if (receivedBytes > 0) this.received.inc(receivedBytes);
    if (sentBytes > 0) this.sent.inc(sentBytes);
    if (!this.accessLog) return;
    if (!this.accessLog.writable || this.accessLog.writableLength > LOG_BUFFER_BYTES_MAX) return this.dropped.inc();
    // The query is left out: that of a presigned URL is a credential.
    const { bucket, key, query } = exchange.target;
    const versionId = query.get('versionId');
    const line = {
      ...{ time: new Date().toISOString(), requestId: exchange.id, client, ...exchange.caller, operation, bucket, key, versionId },
      ...{ status, error: error?.code, receivedBytes, sentBytes, durationMs: Math.round(durationMs * 10) / 10 },
    };
    this.accessLog.write(`${asciiJson(line)}\n`);
  }

  /** Resolves when the access log has the line, or else standard error. Unlike those of requests, it is never dropped. */
  async recordEvent(event: object): Promise<void> {
    const output = this.accessLog?.writable ? this.accessLog : process.stderr;
    const line = `${asciiJson({ time: new Date().toISOString(), ...event })}\n`;
    await new Promise<void>((resolve, reject) => output.write(line, (error) => (error ? reject(error) : resolve())));
  }

  /** In Prometheus's text format. */
  metrics(activeRequests: number): Promise<string> {
    this.setGauges(activeRequests);
    return this.registry.metrics();
  }

  /** For `sumOfMetrics`. */
  metricValues(activeRequests: number): Promise<MetricValues> {
    this.setGauges(activeRequests);
    return this.registry.getMetricsAsJSON();
  }

  private setGauges(activeRequests: number): void {
    this.active.set(activeRequests);
    this.cached.set(this.cache?.usedBytes ?? 0);
    this.blocked.reset();
    for (const [bucket, { counts }] of this.backlogs)
      for (const [reason, count] of Object.entries(counts)) if (count > 0) this.blocked.set({ bucket, reason }, count);
  }

  private counter(name: string, help: string, labelNames: string[] = []): Counter {
    return new Counter({ name, help, labelNames, registers: [this.registry] });
  }
}

/** Escapes every character that a terminal or a line-based tool might interpret. */
export function asciiJson(value: unknown): string {
  return JSON.stringify(value).replace(/[^ -~]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
