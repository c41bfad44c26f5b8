import { isIPv4 } from 'node:net';

import type { ChannelOptions, Client, ServiceError, connectivityState } from '@grpc/grpc-js';
import { UNKNOWN_HOST } from '@daos/common/internal';
import { Reloading } from '@daos/gurt';
import type { UnaryMethod } from '@daos/proto';

import { ClientFault, faultConnectTimeout, faultInvalidCertificate, faultNoRoute } from '../client_faults.js';
import { isFault } from '../fault.js';
import { DAOS_VERSION } from '../version.js';
import { decodeWireError } from '../wire_error.js';
import { SERVER_COMMON_NAME, channelCredentials, loadClientTls, type ClientTls } from './client_credentials.js';
import { ReplyLostFault, connectionFault } from './connection_fault.js';
import { findCertificateProblem } from './handshake_probe.js';
import { loadGrpc, type Grpc } from './load_grpc.js';
import { CallTimeoutError, type CallOptions, type Component, type RpcTransport, type TransportConfig } from './transport.js';

/** For name resolution and the TCP, TLS and HTTP/2 handshakes together; grpc-js has no such limit. */
const CONNECT_MS_MAX = 20_000;
/** Among our servers a lost one is noticed after this time without an answer to a ping. */
const SERVER_KEEPALIVE_MS = 30_000;
/**
 * Everybody else may talk to a server of DAOS: gRPC for Go closes a connection at the third ping that comes within 5 minutes of the
 * one before, and the call that waits on it fails.
 */
const KEEPALIVE_MS = 5 * 60_000 + 10_000;
/** A name can move to another address while its old one still accepts calls, and only a new connection resolves it again. */
const NAMED_CONNECTION_MS_MAX = 10_000;
/** For finding out why a TLS handshake was closed. */
const PROBE_MS_MAX = 5_000;
const RECEIVE_BYTES_MAX = 64 * 1024 * 1024;
/** Of `grpc-timeout`: eight digits. */
const TIMEOUT_MS_MAX = 99_999_999;

interface Limits {
  /** As `Date.now()` counts. */
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
}

interface Connection {
  readonly client: Client;
  /** The channel uses these certificates whenever it reconnects. */
  readonly tls: ClientTls | undefined;
  /** Runs from the first call that finds the connection not established. */
  connectTimer?: NodeJS.Timeout | undefined;
  hasTimedOut: boolean;
  /** From this time on, as `performance.now()` counts, calls open a new connection. */
  expiresMs: number;
}

/**
 * gRPC to servers: one connection per address, made at the first call. A connection that could not be made is discarded, so that the next
 * call dials at once instead of failing until the library's backoff ends: callers have their own. A connection expires when a call on
 * it times out, because an address that has vanished does not reset its connections, and when the certificates have changed.
 */
export class GrpcTransport implements RpcTransport {
  private readonly connections = new Map<string, Connection>();
  private tls: Reloading<ClientTls> | undefined;

  constructor(
    private readonly config: TransportConfig,
    private readonly component: Component,
  ) {}

  async call<Req, Resp>(address: string, method: UnaryMethod<Req, Resp>, request: Req, options: CallOptions): Promise<Resp> {
    const { signal } = options;
    signal?.throwIfAborted();
    if (address.startsWith(`${UNKNOWN_HOST}:`)) throw faultNoRoute(address);
    const grpc = await loadGrpc();
    const deadline = Date.now() + Math.min(Math.max(1, Math.ceil(options.timeoutMs)), TIMEOUT_MS_MAX);
    try {
      return await this.send(grpc, address, method, request, { deadline, signal });
    } catch (error) {
      if (!this.tls || !isFault(error, ClientFault.CLOSED) || error instanceof ReplyLostFault) throw error;
      const problem = await findCertificateProblem(address, this.tls.current, Math.min(PROBE_MS_MAX, deadline - Date.now()), signal);
      signal?.throwIfAborted();
      throw problem === undefined ? error : faultInvalidCertificate(`connection to ${address}: ${problem}`, error);
    }
  }

  /** Calls that have been sent run to their end; those that wait for a connection fail. */
  close(): void {
    for (const address of this.connections.keys()) this.discard(address);
  }

  private send<Req, Resp>(
    grpc: Grpc,
    address: string,
    method: UnaryMethod<Req, Resp>,
    request: Req,
    { deadline, signal }: Limits,
  ): Promise<Resp> {
    // A listener does not fire for an abort that came while the library was loaded.
    signal?.throwIfAborted();
    // Here, so that a request that cannot be encoded fails with its own error rather than a status.
    const message = method.requestSerialize(request);
    const connection = this.connectionTo(grpc, address);
    const metadata = new grpc.Metadata();
    metadata.set('x-daos-component', this.component);
    metadata.set('x-daos-version', DAOS_VERSION);
    return new Promise((resolve, reject) => {
      const onEnd = (error: ServiceError | null, response?: Resp): void => {
        signal?.removeEventListener('abort', cancel);
        if (error?.code === grpc.status.DEADLINE_EXCEEDED) connection.expiresMs = 0;
        this.discardIfFailed(grpc, address);
        // Without an error, grpc-js has received exactly one message.
        if (!error) resolve(response as Resp);
        else if (signal?.aborted) reject(abortReason(signal));
        else reject(typedError(grpc, address, error, connection.hasTimedOut));
      };
      const { path, responseDeserialize } = method;
      const call = connection.client.makeUnaryRequest(path, () => message, responseDeserialize, request, metadata, { deadline }, onEnd);
      const cancel = (): void => call.cancel();
      signal?.addEventListener('abort', cancel, { once: true });
    });
  }

  private connectionTo(grpc: Grpc, address: string): Connection {
    this.discardIfFailed(grpc, address);
    this.discardIfExpired(grpc, address);
    const connection = this.connections.get(address) ?? this.open(grpc, address);
    // Not `waitForReady`: its watchers outlive `close`, and keep the process alive.
    if (stateOf(connection) !== grpc.connectivityState.READY) {
      connection.connectTimer ??= setTimeout(() => {
        connection.connectTimer = undefined;
        connection.hasTimedOut = stateOf(connection) === grpc.connectivityState.CONNECTING;
        if (connection.hasTimedOut) this.discard(address);
        else this.discardIfFailed(grpc, address);
      }, CONNECT_MS_MAX).unref();
    }
    return connection;
  }

  private open(grpc: Grpc, address: string): Connection {
    const { config } = this;
    if (!config.allow_insecure) this.tls ??= new Reloading([config.ca_cert, config.cert, config.key], () => loadClientTls(config));
    const tls = this.tls?.current;
    const credentials = channelCredentials(grpc, tls);
    // Without the scheme, a host named "unix" or "dns" would be taken for one.
    const client = new grpc.Client(`dns:///${address}`, credentials, this.channelOptions());
    const expiresMs = isIPv4(address.replace(/:\d+$/, '')) ? Infinity : performance.now() + NAMED_CONNECTION_MS_MAX;
    const connection = { client, tls, hasTimedOut: false, expiresMs };
    this.connections.set(address, connection);
    return connection;
  }

  private channelOptions(): ChannelOptions {
    return {
      'grpc.max_receive_message_length': RECEIVE_BYTES_MAX,
      'grpc.keepalive_time_ms': keepaliveMs(this.component),
      // `https_proxy` and its kin are set for the internet; servers are on the cluster's own network.
      'grpc.enable_http_proxy': 0,
      // No retry policy from DNS: the library then repeats only a call that the server is known not to have started.
      'grpc.service_config_disable_resolution': 1,
      // In the global pool a discarded connection's backoff would pass to its successor.
      'grpc.use_local_subchannel_pool': 1,
      'grpc.enable_channelz': 0,
      // Certificates name a component, never a host; TLS refuses an IP address as server name.
      ...(this.config.allow_insecure ? {} : { 'grpc.ssl_target_name_override': SERVER_COMMON_NAME }),
    };
  }

  private discardIfFailed(grpc: Grpc, address: string): void {
    const connection = this.connections.get(address);
    if (connection && stateOf(connection) === grpc.connectivityState.TRANSIENT_FAILURE) this.discard(address);
  }

  /** Calls that wait for the connection would fail with it; `CONNECT_MS_MAX` limits their wait. */
  private discardIfExpired(grpc: Grpc, address: string): void {
    const connection = this.connections.get(address);
    if (!connection || (performance.now() < connection.expiresMs && connection.tls === this.tls?.current)) return;
    if (stateOf(connection) !== grpc.connectivityState.CONNECTING) this.discard(address);
  }

  private discard(address: string): void {
    const connection = this.connections.get(address);
    this.connections.delete(address);
    clearTimeout(connection?.connectTimer);
    connection?.client.close();
  }
}

/** Time between pings on a connection with a call under way. */
export function keepaliveMs(component: Component): number {
  return component === 'server' ? SERVER_KEEPALIVE_MS : KEEPALIVE_MS;
}

function stateOf({ client }: Connection): connectivityState {
  return client.getChannel().getConnectivityState(false);
}

function abortReason(signal: AbortSignal): Error {
  return signal.reason instanceof Error ? signal.reason : new Error('aborted');
}

/** The typed error for a failed call, whatever the cause: the server, the deadline or the connection. */
function typedError(grpc: Grpc, address: string, error: ServiceError, hasConnectTimedOut: boolean): Error {
  const [details] = error.metadata.get('grpc-status-details-bin');
  if (typeof details === 'object') return decodeWireError(error.code, error.details, details);
  const decoded = decodeWireError(error.code, error.details, undefined);
  const { DEADLINE_EXCEEDED, UNAVAILABLE, CANCELLED, INTERNAL } = grpc.status;
  if (error.code === DEADLINE_EXCEEDED) return new CallTimeoutError(`${address} did not respond in time`, { cause: decoded });
  if (![UNAVAILABLE, CANCELLED, INTERNAL].includes(error.code)) return decoded;
  const fault = connectionFault(address, error.details, decoded);
  if (hasConnectTimedOut && fault && !(fault instanceof ReplyLostFault)) return faultConnectTimeout(address, decoded);
  return fault ?? decoded;
}
