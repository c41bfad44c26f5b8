import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Duplex, Writable } from 'node:stream';
import { inspect } from 'node:util';

import type { Pool } from '@daos/client';
import { DaosError } from '@daos/common';
import { CacheBudget } from '@daos/dfs/keyspace';
import { RateLimit, Reloading, errorMessage, getLogger, pollUntil } from '@daos/gurt';

import { mayUsePool } from './access/access.js';
import { Authenticator, claimOf } from './access/authenticator.js';
import { formClaim } from './access/form_policy.js';
import { Grants } from './access/grants.js';
import { AccessKeys } from './access/keys.js';
import { Admission, slotsOf } from './admission.js';
import { Form } from './body/form.js';
import { LIFECYCLE_HEADER } from './buckets/backlog.js';
import { Buckets } from './buckets/buckets.js';
import { Expirer } from './buckets/expirer.js';
import { DAY_MS } from './buckets/lifecycle.js';
import { S3Error, notImplemented, toS3Error } from './errors.js';
import { Expiring } from './expiring.js';
import { ConnectionTurns } from './http/connection_turns.js';
import { Exchange } from './http/exchange.js';
import { servePage, type WebOptions } from './http/web_origin.js';
import { XML_DECLARATION, formatXml } from './http/xml.js';
import { Observer, asciiJson, type MetricValues } from './observer.js';
import type { Services } from './operations/call.js';
import { Cors } from './operations/cors.js';
import { adoptForm } from './operations/post_object.js';
import { checkHeaders, dropUnknownParameters, routeOf } from './routes.js';

const log = getLogger('s3');

/** For probes. It needs no signature, and no bucket name starts with an underscore. */
export const HEALTH_PATH = '/_health';
/** MinIO's probes. A signed request for such a path is one for an object. */
const MINIO_HEALTH = /^\/minio\/health\/(live|ready|cluster|cluster\/read)(\?maintenance=false)?$/;
const MINIO_ADMIN = /^\/minio\/admin\/v\d+\//;
const PROBE_TIMEOUT_MS = 5000;
export const IDLE_TIMEOUT_MS_DEFAULT = 60_000;
export const CACHE_BYTES_DEFAULT = 128 << 20;
/** With the request line. */
const HEADER_BYTES_MAX = 16 * 1024;
const CONNECTIONS_MAX = 4096;
/** For the requests that were cut off at the end of a drain to free their data. */
const CLEANUP_MS = 3000;
const POLL_MS = 20;

interface Pems {
  readonly cert: Buffer;
  readonly key: Buffer;
}

export interface GatewayOptions {
  /** Connected with `reconnect`. It stays the caller's. */
  readonly pool: Pool;
  readonly host: string;
  /** 0: any free one. */
  readonly port: number;
  /** With `Reloading`, new connections follow the files. */
  readonly tls?: Pems | Reloading<Pems> | undefined;
  /** `BUCKET.DOMAIN` addresses a bucket. */
  readonly domains: readonly string[];
  readonly idleTimeoutMs: number;
  /** Receives one line of JSON per request, and per expired key. Without it, the latter go to standard error. */
  readonly accessLog?: Writable | undefined;
  /** Policies and ACLs can let requests read without a signature. */
  readonly allowsAnonymous?: boolean | undefined;
  /** As in MinIO, only policies grant access: any ACL of S3 but `private` is accepted and dropped, and stored ones have no effect. */
  readonly ignoresPublicAcls?: boolean | undefined;
  /** Origins whose pages may use the buckets that have no CORS rules. */
  readonly corsOrigins?: readonly string[] | undefined;
  /** Also serves the web page, at an address of its own. */
  readonly web?: WebOptions | undefined;
  /** The length of a day in lifecycle rules, for trying them out. */
  readonly lifecycleDayMs?: number | undefined;
  /** For the keys that are read repeatedly, in all buckets together: 0, or at least `CACHE_BYTES_MIN`. */
  readonly cacheBytes?: number | undefined;
}

/** What a request holds until its response has ended. */
interface Holdings {
  form?: Form;
  admission?: (() => void) | undefined;
}

/** An S3 endpoint for the POSIX containers of a pool. All of its state is in the pool, so any number of gateways can serve one. */
export class Gateway {
  private readonly authenticator: Authenticator;
  private readonly services: Services;
  private readonly cors: Cors;
  private readonly admission = new Admission();
  private readonly observer: Observer;
  private readonly domains: readonly string[];
  private readonly failures = new RateLimit(10_000);
  private readonly reachesPool = new Expiring(() =>
    this.services.buckets.pool.getProps(['label'], { timeoutMs: PROBE_TIMEOUT_MS }).then(
      () => true,
      () => false,
    ),
  );
  private readonly server: Server;
  private readonly webServer: Server | undefined;
  private readonly turns = new ConnectionTurns();
  private activeRequests = 0;
  private isDraining = false;

  private constructor(
    private readonly keys: AccessKeys,
    options: GatewayOptions,
  ) {
    this.authenticator = new Authenticator(keys);
    const grants = new Grants(keys, this.authenticator);
    const { cacheBytes = CACHE_BYTES_DEFAULT } = options;
    const cache = cacheBytes === 0 ? undefined : new CacheBudget(cacheBytes);
    const buckets = new Buckets(options.pool, grants, cache);
    const expirer = new Expirer(buckets, options.lifecycleDayMs ?? DAY_MS, (event) => this.observer.recordEvent(event));
    this.cors = new Cors(buckets, options.corsOrigins ?? []);
    const { allowsAnonymous = false, ignoresPublicAcls = false } = options;
    this.services = { buckets, grants, expirer, allowsAnonymous, ignoresPublicAcls };
    this.observer = new Observer(options.accessLog, expirer.backlogs, cache);
    this.domains = options.domains.map((domain) => domain.toLowerCase()).sort((a, b) => b.length - a.length);
    this.server = newServer(options, (exchange) => void this.serve(exchange, undefined));
    this.webServer = options.web && newServer(options, (exchange) => void this.serve(exchange, options.web));
  }

  static async start(options: GatewayOptions): Promise<Gateway> {
    const { pool, web } = options;
    const gateway = new Gateway(await AccessKeys.open(pool, { create: true }), options);
    try {
      if (web && gateway.webServer) await listen(gateway.webServer, web);
      await listen(gateway.server, options);
    } catch (error) {
      gateway.webServer?.close();
      await gateway.close();
      throw error;
    }
    void gateway.services.buckets.sweep().then(() => gateway.services.expirer.visitAll());
    gateway.authenticator.recordAccounts().catch((error: unknown) => log.warn(`recording the accounts of keys: ${errorMessage(error)}`));
    return gateway;
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  get webPort(): number | undefined {
    return (this.webServer?.address() as AddressInfo | undefined)?.port;
  }

  metrics(): Promise<string> {
    return this.observer.metrics(this.activeRequests);
  }

  /** For `sumOfMetrics`. */
  metricValues(): Promise<MetricValues> {
    return this.observer.metricValues(this.activeRequests);
  }

  /** Stops listening, and lets the requests in progress finish for at most `drainMs`. Those that do not have no effect. */
  async drain(drainMs: number): Promise<void> {
    const isIdle = (): boolean => this.activeRequests === 0;
    this.isDraining = true;
    this.server.close();
    this.webServer?.close();
    await pollUntil(isIdle, { everyMs: POLL_MS, timeoutMs: drainMs });
    if (!isIdle()) log.warn(`closing the connections of ${this.activeRequests} requests that are still in progress`);
    this.server.closeAllConnections();
    this.webServer?.closeAllConnections();
    await pollUntil(isIdle, { everyMs: POLL_MS, timeoutMs: CLEANUP_MS });
  }

  /** After `drain`. It waits for the system if that is down. */
  async close(): Promise<void> {
    await this.services.expirer.close();
    await this.services.buckets.close();
    await this.keys[Symbol.asyncDispose]();
  }

  /** `web`: the request has arrived at the address of the page. */
  private async serve(exchange: Exchange, web: WebOptions | undefined): Promise<void> {
    const { request, response } = exchange;
    if (this.isDraining) response.shouldKeepAlive = false;
    const probe = probeOf(request);
    if (probe !== undefined) {
      const isServing = !this.isDraining && (probe === 'live' || (await this.reachesPool.get()));
      return exchange.send(isServing ? 200 : 503, { [LIFECYCLE_HEADER]: this.services.expirer.backlogs.size });
    }
    const closed = new Promise((resolve) => response.once('close', resolve));
    const holdings: Holdings = {};
    const turn = this.turns.next(request.socket);
    try {
      // Only pipelining gets here.
      if (++this.activeRequests > CONNECTIONS_MAX) throw new S3Error('SlowDown', 'The gateway has too many requests.');
      if (turn.earlier) await turn.earlier;
      if (!web || !(await servePage(exchange, web))) await this.dispatch(exchange, holdings, web !== undefined);
    } catch (error) {
      const refusal = toS3Error(error);
      if (refusal.status >= 500 && !(error instanceof S3Error)) this.logFailure(exchange, error);
      const isForMinio = refusal.code === 'NoSuchBucket' && MINIO_ADMIN.test(exchange.target.path);
      exchange.fail(isForMinio ? notImplemented('The administration API of MinIO') : refusal);
    }
    turn.end();
    await holdings.form?.close();
    exchange.discardBody();
    // A pipelined response that has not got the socket yet gets no event when that closes.
    if (response.socket && !response.socket.destroyed) await closed;
    holdings.admission?.();
    this.activeRequests--;
    this.observer.record(exchange, exchange.client);
  }

  private async dispatch(exchange: Exchange, holdings: Holdings, isAtPage: boolean): Promise<void> {
    const { buckets, allowsAnonymous } = this.services;
    exchange.parse(isAtPage ? [] : this.domains);
    if (exchange.method === 'OPTIONS') {
      exchange.operation = 'Preflight';
      return this.cors.preflight(exchange);
    }
    const origin = exchange.header('origin');
    if (origin !== undefined && !isAtPage) await this.cors.addHeaders(exchange, origin);
    const route = routeOf(exchange, this.services);
    exchange.operation = route.name;
    const admit = (holder: string): void => {
      holdings.admission?.();
      holdings.admission = undefined;
      holdings.admission = this.admission.admit(holder, slotsOf(exchange));
    };
    const address = `@${exchange.client ?? ''}`;
    if (route.name === 'PostObject') {
      admit(address);
      holdings.form = await Form.read(exchange.header('content-type') ?? '', exchange.body());
    }
    const { form } = holdings;
    const caller = await this.authenticator.authenticate(form ? formClaim(form.fields) : claimOf(exchange));
    dropUnknownParameters(exchange, route);
    const { keyId, identity, chain } = caller;
    if (keyId === undefined || !identity) {
      if (!allowsAnonymous || form || isAtPage)
        throw new S3Error('AccessDenied', 'The request is not signed, and anonymous access is not allowed.');
    } else {
      exchange.caller = { keyId, user: identity.user };
      const policy = await buckets.policy.get();
      if (!mayUsePool(policy, identity)) throw policy.denial(identity, 'r');
    }
    admit(identity?.user ?? address);
    if (form) {
      adoptForm(exchange, form);
      checkHeaders(exchange, this.services);
    }
    await route.run({ exchange, caller, chain, ...this.services });
  }

  private logFailure({ id, operation, target }: Exchange, error: unknown): void {
    const text = error instanceof DaosError ? error.message : inspect(error);
    this.failures.run(operation, (suppressed) => log.error(`${operation} ${target.rawPath} (${id}): ${asciiJson(text)}`, { suppressed }));
  }
}

function probeOf({ method, url = '', headers }: IncomingMessage): string | undefined {
  if (url === HEALTH_PATH) return 'live';
  return headers.authorization === undefined && (method === 'GET' || method === 'HEAD') ? MINIO_HEALTH.exec(url)?.[1] : undefined;
}

async function listen(server: Server, { host, port }: Pick<GatewayOptions, 'host' | 'port'>): Promise<void> {
  await once(server.listen(port, host), 'listening').catch((error: unknown) => {
    throw new Error(`cannot listen on ${host}:${port}: ${errorMessage(error)}`, { cause: error });
  });
  server.on('error', (error) => log.error(`accepting a connection: ${error.message}`));
}

function newServer({ tls, idleTimeoutMs }: GatewayOptions, serve: (exchange: Exchange) => void): Server {
  const settings = {
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: idleTimeoutMs,
    keepAliveTimeout: idleTimeoutMs,
    // An upload may take any time as long as it makes progress.
    requestTimeout: 0,
    connectionsCheckingInterval: Math.min(idleTimeoutMs / 4, 5000),
  };
  const secure =
    tls && createTlsServer({ ...settings, ...(tls instanceof Reloading ? tls.current : tls), handshakeTimeout: idleTimeoutMs });
  if (secure && tls instanceof Reloading)
    secure.prependListener(
      'connection',
      tls.follow((pems) => secure.setSecureContext(pems)),
    );
  const server = secure ?? createServer(settings);
  server.maxConnections = CONNECTIONS_MAX;
  // Node.js would silently drop the headers beyond its default count.
  server.maxHeadersCount = 0;
  // Later than the timeout of the headers, which has an error to send.
  server.setTimeout(idleTimeoutMs * 1.5);
  server.on('request', (request: IncomingMessage, response: ServerResponse) => serve(new Exchange(request, response, false)));
  server.on('checkContinue', (request, response) => serve(new Exchange(request, response, true)));
  server.on('checkExpectation', (request, response) => serve(new Exchange(request, response, false)));
  server.on('clientError', refuseConnection);
  return server;
}

/** For a request that Node.js could not parse, or whose headers did not arrive. */
function refuseConnection(cause: NodeJS.ErrnoException, socket: Duplex): void {
  const isResponding = (socket as { _httpMessage?: ServerResponse | null })._httpMessage?.headersSent === true;
  if (!socket.writable || isResponding) return void socket.destroy();
  const { status, code, message } =
    cause.code === 'HPE_HEADER_OVERFLOW'
      ? new S3Error('RequestHeaderSectionTooLarge', `The request line and headers can have at most ${HEADER_BYTES_MAX} bytes.`)
      : cause.code === 'ERR_HTTP_REQUEST_TIMEOUT'
        ? new S3Error('RequestTimeout', 'The headers of the request did not arrive in time.')
        : new S3Error('BadRequest', 'The request is not valid HTTP.');
  const body = XML_DECLARATION + formatXml('Error', { Code: code, Message: message });
  const head = `HTTP/1.1 ${status} Bad Request\r\nConnection: close\r\nContent-Type: application/xml\r\nContent-Length: ${body.length}`;
  socket.end(`${head}\r\n\r\n${body}`, () => socket.destroy());
}
