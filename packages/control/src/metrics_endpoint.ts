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

/** The HTTP endpoint that Prometheus scrapes: `/metrics`, and a page at `/` that links to it. */
export class MetricsEndpoint {
  private constructor(private readonly server: Server) {}

  /** Listens on a port, 0 for any that is free. Throws an error of one line when it cannot. */
  static async listen(host: string, port: number, source: MetricsSource): Promise<MetricsEndpoint> {
    const server = createServer(
      { maxHeaderSize: HEADER_BYTES_MAX, requestTimeout: REQUEST_TIMEOUT_MS, headersTimeout: REQUEST_TIMEOUT_MS },
      (request, response) => void answer(source, request, response),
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

async function answer(source: MetricsSource, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { status, type, text } = await pageFor(source, request);
  const head = { 'Content-Type': type, 'Content-Length': Buffer.byteLength(text), ...(status === 405 && { Allow: 'GET, HEAD' }) };
  response.writeHead(status, head).end(request.method === 'HEAD' ? undefined : text);
}

async function pageFor(source: MetricsSource, request: IncomingMessage): Promise<Page> {
  if (request.method !== 'GET' && request.method !== 'HEAD') return failure(405, 'only GET and HEAD are served');
  const path = request.url?.split('?', 1)[0];
  if (path === '/') return { status: 200, type: HTML_TYPE, text: FRONT_PAGE };
  if (path !== '/metrics') return failure(404, 'not found; see /metrics');
  try {
    return { status: 200, type: PROMETHEUS_TYPE, text: await source() };
  } catch (error) {
    return failure(500, errorMessage(error));
  }
}

function failure(status: number, text: string): Page {
  return { status, type: 'text/plain; charset=utf-8', text: `${text}\n` };
}
