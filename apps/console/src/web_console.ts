import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';

import type { ControlClient } from '@daos/control';
import { errorMessage } from '@daos/gurt';

import { hasToken, isAllowedHost } from './access.js';
import { Monitor, type HostQuery } from './monitor.js';
import { PAGE_HEADERS, pageFile } from './page_files.js';
import { loadSettings, type ConsoleOptions, type Settings } from './settings.js';

const CONNECTIONS_MAX = 256;
/** A request has no body. */
const LIMITS = { requestTimeout: 10_000, headersTimeout: 10_000 };

interface Reply {
  readonly status: number;
  readonly body: string;
  /** Default: plain text. */
  readonly type?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The console's HTTP server: the page, which holds no data, and below `/api/` the reports, which require the token. */
export class WebConsole {
  private readonly server: Server;
  private readonly sockets = new Set<Socket>();

  private constructor(
    private readonly settings: Settings,
    private readonly monitor: Monitor,
  ) {
    const listener: RequestListener = (request, response) => {
      void this.reply(request)
        .catch((error: unknown): Reply => ({ status: 500, body: errorMessage(error) }))
        .then(({ status, body, type = 'text/plain', headers }) => {
          response.writeHead(status, { ...PAGE_HEADERS, 'content-type': `${type}; charset=utf-8`, ...headers }).end(body);
        });
    };
    const { tls } = settings;
    const secure = tls && createTlsServer({ ...LIMITS, cert: tls.current.cert, key: tls.current.key }, listener);
    if (secure)
      secure.prependListener(
        'connection',
        tls.follow(({ cert, key }) => secure.setSecureContext({ cert, key })),
      );
    this.server = secure ?? createServer(LIMITS, listener);
    this.server.maxConnections = CONNECTIONS_MAX;
    // `closeAllConnections` misses those that have not finished the TLS handshake.
    this.server.on('connection', (socket: Socket) => this.sockets.add(socket.once('close', () => this.sockets.delete(socket))));
  }

  /** Listens. The system need not be running. */
  static async start(client: ControlClient, options: ConsoleOptions, queryHost?: HostQuery): Promise<WebConsole> {
    const settings = await loadSettings(options);
    const webConsole = new WebConsole(settings, new Monitor(client, queryHost));
    await once(webConsole.server.listen(settings.port, settings.host), 'listening').catch((cause: unknown) => {
      throw new Error(`cannot listen on ${options.listen}: ${errorMessage(cause)}; choose another address with --listen`, { cause });
    });
    return webConsole;
  }

  get url(): string {
    const { host, tls } = this.settings;
    const { port } = this.server.address() as AddressInfo;
    return `${tls ? 'https' : 'http'}://${host.includes(':') ? `[${host}]` : host}:${port}/`;
  }

  /** The token is in the fragment, which a browser sends to no server or proxy. */
  get loginUrl(): string {
    return `${this.url}#token=${encodeURIComponent(this.settings.token)}`;
  }

  /** Drops all connections and cancels the queries in progress. */
  async close(): Promise<void> {
    this.monitor.close();
    const closed = once(this.server.close(), 'close');
    for (const socket of this.sockets) socket.destroy();
    await closed;
  }

  private async reply({ method, url = '', headers }: IncomingMessage): Promise<Reply> {
    if (!isAllowedHost(this.settings, headers.host)) {
      return { status: 421, body: 'The console is not served under this host name. Add it with: dmg console --allow-host NAME' };
    }
    if (method !== 'GET' && method !== 'HEAD') return { status: 405, body: 'The console is read-only.', headers: { Allow: 'GET, HEAD' } };
    const [path = ''] = url.split('?', 1);
    if (!path.startsWith('/api/')) return asset(path);
    if (!hasToken(this.settings, headers.authorization)) {
      return { status: 401, body: 'The token is missing or wrong.', headers: { 'WWW-Authenticate': 'Bearer' } };
    }
    const report = this.monitor.report(path.slice('/api/'.length));
    return report ? { status: 200, body: JSON.stringify(await report), type: 'application/json' } : NOT_FOUND;
  }
}

const NOT_FOUND: Reply = { status: 404, body: 'Not found.' };

async function asset(path: string): Promise<Reply> {
  const file = pageFile((await import('#assets')).ASSETS, path);
  return file ? { status: 200, ...file } : NOT_FOUND;
}
