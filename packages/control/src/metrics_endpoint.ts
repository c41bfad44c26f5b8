import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

import { errorMessage } from '@daos/gurt';

const CONNECTIONS_MAX = 64;
/** A request has no body and few headers. */
const REQUEST_TIMEOUT_MS = 10_000;
const HEADER_BYTES_MAX = 16 * 1024;
const PROMETHEUS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
const HTML_TYPE = 'text/html; charset=utf-8';
const FRONT_PAGE =
  '<html><head><title>DAOS Exporter</title></head><body><h1>DAOS Exporter</h1><p><a href="/metrics">Metrics</a></p></body></html>\n';

interface Page {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

/** Makes the page `/metrics`. */
export type MetricsSource = () => Promise<string>;

/** Lists why a service is not ready. */
export type ReadinessSource = () => Promise<readonly string[]>;

/** The HTTP endpoint for Prometheus and for probes: `/metrics`, `/livez`, `/readyz`, and a page at `/` that links to the metrics. */
export class MetricsEndpoint {
  private constructor(private readonly server: Server) {}

  /** Listens on a port, 0 for any that is free. Throws an error of one line when it cannot. */
  static async listen(host: string, port: number, source: MetricsSource, readiness?: ReadinessSource): Promise<MetricsEndpoint> {
    const server = createServer(
      { maxHeaderSize: HEADER_BYTES_MAX, requestTimeout: REQUEST_TIMEOUT_MS, headersTimeout: REQUEST_TIMEOUT_MS },
      (request, response) => void answer(request, response, source, readiness),
    );
    server.maxConnections = CONNECTIONS_MAX;
    await new Promise<void>((resolve, reject) => {
      server.once('error', (cause) =>
        reject(new Error(`telemetry exporter: cannot listen on ${host}:${port}: ${cause.message}`, { cause })),
      );
      server.listen(port, host, resolve);
    });
    return new MetricsEndpoint(server);
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  /** Ends at once, answers under way included. */
  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.server.close(() => resolve());
      this.server.closeAllConnections();
    });
  }
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  source: MetricsSource,
  readiness?: ReadinessSource,
): Promise<void> {
  const { status, type, text } = await pageFor(request, source, readiness).catch((error: unknown) => plain(500, errorMessage(error)));
  const head = { 'Content-Type': type, 'Content-Length': Buffer.byteLength(text), ...(status === 405 && { Allow: 'GET, HEAD' }) };
  response.writeHead(status, head).end(request.method === 'HEAD' ? undefined : text);
}

async function pageFor(request: IncomingMessage, source: MetricsSource, readiness?: ReadinessSource): Promise<Page> {
  if (request.method !== 'GET' && request.method !== 'HEAD') return plain(405, 'only GET and HEAD are served');
  const path = request.url?.split('?', 1)[0];
  if (path === '/') return { status: 200, type: HTML_TYPE, text: FRONT_PAGE };
  if (path === '/metrics') return { status: 200, type: PROMETHEUS_TYPE, text: await source() };
  if (path === '/livez') return plain(200, 'ok');
  if (path !== '/readyz' || !readiness) return plain(404, 'not found; see /metrics');
  const problems = await readiness();
  return problems.length === 0 ? plain(200, 'ok') : plain(503, problems.join('\n'));
}

function plain(status: number, text: string): Page {
  return { status, type: 'text/plain; charset=utf-8', text: `${text}\n` };
}
