import type { UnaryMethod } from '@daos/proto';

import { connectionFault } from './connection_fault.js';
import { loadClientCredentials } from './client_credentials.js';
import { ConnectionError, Http2Connection, type GrpcAnswer } from './http2_connection.js';
import { CallTimeoutError, type CallOptions, type Component, type RpcTransport, type TransportConfig } from './transport.js';
import { DAOS_VERSION } from '../version.js';
import { RpcStatusError, decodeWireError } from '../wire_error.js';

const CODE_OK = 0;
const CODE_CANCELLED = 1;
const CODE_DEADLINE_EXCEEDED = 4;
const CODE_UNAVAILABLE = 14;
/** Among our servers a lost one is noticed after this time without an answer to a ping. */
const SERVER_KEEPALIVE_MS = 30_000;
/**
 * Everybody else may talk to a server of DAOS: gRPC for Go closes a connection at the third ping that comes within 5 minutes of the
 * one before, and the call that waits on it fails.
 */
const KEEPALIVE_MS = 5 * 60_000 + 10_000;
const RECEIVE_BYTES_MAX = 64 * 1024 * 1024;
/** Of `grpc-timeout`: eight digits. */
const TIMEOUT_MS_MAX = 99_999_999;

/**
 * gRPC to servers: one connection per address, made at the first call and again when it was lost. It speaks HTTP/2 itself, because a
 * command that asks one question would spend more time on loading a library for gRPC than on the question.
 */
export class GrpcTransport implements RpcTransport {
  private readonly connections = new Map<string, Promise<Http2Connection>>();
  private credentials: { readonly tls: ReturnType<typeof loadClientCredentials> } | undefined;

  constructor(
    private readonly config: TransportConfig,
    private readonly component: Component,
  ) {}

  async call<Req, Resp>(address: string, method: UnaryMethod<Req, Resp>, request: Req, options: CallOptions): Promise<Resp> {
    options.signal?.throwIfAborted();
    const controller = new AbortController();
    const timeoutMs = Math.min(Math.max(1, Math.ceil(options.timeoutMs)), TIMEOUT_MS_MAX);
    const late = (): void => controller.abort(new CallTimeoutError(`${address} did not respond in time`));
    const timer = setTimeout(late, timeoutMs);
    const abort = (): void => controller.abort(abortReason(options.signal));
    options.signal?.addEventListener('abort', abort, { once: true });
    try {
      const connection = await unlessAborted(this.connectionTo(address), controller.signal);
      const headers = { 'x-daos-component': this.component, 'x-daos-version': DAOS_VERSION, 'grpc-timeout': `${timeoutMs}m` };
      const answer = await connection.call(method.path, headers, method.requestSerialize(request), controller.signal);
      if (answer.status !== CODE_OK) throw statusError(address, answer);
      if (answer.body === undefined) throw new Error(`${address} sent an empty response`);
      return method.responseDeserialize(answer.body);
    } catch (error) {
      if (controller.signal.aborted) throw controller.signal.reason;
      if (!(error instanceof ConnectionError)) throw error;
      throw connectionFault(address, error.message, error) ?? new RpcStatusError(CODE_UNAVAILABLE, error.message);
    } finally {
      clearTimeout(timer);
      options.signal?.removeEventListener('abort', abort);
    }
  }

  close(): void {
    for (const opening of this.connections.values()) {
      opening.then(
        (connection) => connection.close(),
        () => undefined,
      );
    }
    this.connections.clear();
  }

  private async connectionTo(address: string): Promise<Http2Connection> {
    const existing = this.connections.get(address);
    const connection = await existing;
    if (connection?.isOpen === true) return connection;
    // Whoever comes first opens the next one.
    if (this.connections.get(address) !== existing) return this.connectionTo(address);
    this.credentials ??= { tls: loadClientCredentials(this.config) };
    const limits = { keepaliveMs: keepaliveMs(this.component), receiveBytesMax: RECEIVE_BYTES_MAX };
    const opening = Http2Connection.open(address, this.credentials.tls, limits);
    this.connections.set(address, opening);
    opening.catch(() => {
      if (this.connections.get(address) === opening) this.connections.delete(address);
    });
    return opening;
  }
}

/** Time between pings on a connection with a call under way. */
export function keepaliveMs(component: Component): number {
  return component === 'server' ? SERVER_KEEPALIVE_MS : KEEPALIVE_MS;
}

/** The library, for those who serve. Node lists a CommonJS package's names on the module, a bundler puts them under `default`. */
export async function loadGrpc(): Promise<typeof import('@grpc/grpc-js')> {
  const loaded: typeof import('@grpc/grpc-js') & { default?: typeof import('@grpc/grpc-js') } = await import('@grpc/grpc-js');
  return loaded.default ?? loaded;
}

function abortReason(signal: AbortSignal | undefined): Error {
  return signal?.reason instanceof Error ? signal.reason : new Error('aborted');
}

/** The result of `work`, or a rejection when the signal is aborted first. */
function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/** Makes the status that a server sent a typed error. */
function statusError(address: string, { status, message, details }: GrpcAnswer): Error {
  const decoded = decodeWireError(status, message, details);
  if (details !== undefined) return decoded;
  if (status === CODE_DEADLINE_EXCEEDED) return new CallTimeoutError(`${address} did not respond in time`, { cause: decoded });
  if (status === CODE_UNAVAILABLE || status === CODE_CANCELLED) return connectionFault(address, message, decoded) ?? decoded;
  return decoded;
}
