import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { connect, type Socket } from 'node:net';
import type { ConnectionOptions, TLSSocket } from 'node:tls';

/** What a server answered to one call of gRPC. */
export interface GrpcAnswer {
  readonly status: number;
  readonly message: string;
  /** `grpc-status-details-bin`. */
  readonly details: Buffer | undefined;
  /** Undefined when the server sent none. */
  readonly body: Buffer | undefined;
}

/** The way to a server failed, or was lost before it answered. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';

  /** The texts of all layers: the operating system has codes, TLS sentences. */
  static from(error: unknown): ConnectionError {
    // Of a host with several addresses there are several errors.
    const first: unknown = error instanceof AggregateError ? error.errors[0] : error;
    const { code, message } = first as NodeJS.ErrnoException;
    return new ConnectionError(code === undefined || message.includes(code) ? message : `${message} (${code})`, { cause: error });
  }
}

export interface ConnectionLimits {
  /** Time between pings while a call is under way. */
  readonly keepaliveMs: number;
  readonly receiveBytesMax: number;
}

const CONNECT_MS_MAX = 20_000;
const PING_MS_MAX = 20_000;
/** Of a session, in MB; one answer is limited by itself. */
const SESSION_MEMORY_MAX = 1_000;
/** In front of a message: whether it is compressed, and its length. */
const PREFIX_BYTES = 5;
const STATUS_UNKNOWN = 2;
const STATUS_RESOURCE_EXHAUSTED = 8;
const HTTP_OK = 200;

type Http2 = typeof import('node:http2');

/** One HTTP/2 connection to a server; many calls may be under way on it. */
export class Http2Connection {
  private calls = 0;
  private readonly pings: NodeJS.Timeout;

  private constructor(
    private readonly http2: Http2,
    private readonly session: ClientHttp2Session,
    private readonly limits: ConnectionLimits,
  ) {
    this.pings = setInterval(() => this.ping(), limits.keepaliveMs).unref();
    session.once('close', () => clearInterval(this.pings));
    // Each call hears of it.
    session.on('error', () => undefined);
    session.unref();
  }

  /** `tls`: undefined for plain text. Rejects with a `ConnectionError`. */
  static async open(address: string, tls: ConnectionOptions | undefined, limits: ConnectionLimits): Promise<Http2Connection> {
    const http2 = await import('node:http2');
    const socket = await dial(address, tls);
    const session = http2.connect(`${tls ? 'https' : 'http'}://${address}`, {
      createConnection: () => socket,
      maxSessionMemory: SESSION_MEMORY_MAX,
    });
    return new Http2Connection(http2, session, limits);
  }

  get isOpen(): boolean {
    return !this.session.closed && !this.session.destroyed;
  }

  /** Calls that are under way go on to their end. */
  close(): void {
    this.session.close();
  }

  /** Sends one message and waits for the answer. Rejects with the signal's reason or a `ConnectionError`. */
  call(path: string, headers: Readonly<Record<string, string>>, message: Buffer, signal: AbortSignal): Promise<GrpcAnswer> {
    const { constants } = this.http2;
    return new Promise((resolve, reject) => {
      const stream = this.request({ ':path': path, ...headers });
      if (this.calls++ === 0) this.session.ref();
      const end = (settle: () => void): void => {
        signal.removeEventListener('abort', abort);
        settle();
      };
      const abort = (): void => {
        end(() => reject(signal.reason as Error));
        stream.close(constants.NGHTTP2_CANCEL);
      };
      signal.addEventListener('abort', abort, { once: true });
      let found: IncomingHttpHeaders = {};
      const chunks: Buffer[] = [];
      let received = 0;
      stream.on('response', (head) => (found = head));
      stream.on('trailers', (trailers) => (found = { ...found, ...trailers }));
      stream.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        received += chunk.length;
        if (received <= this.limits.receiveBytesMax) return;
        const message = `the response exceeds ${this.limits.receiveBytesMax} bytes`;
        end(() => resolve({ status: STATUS_RESOURCE_EXHAUSTED, message, details: undefined, body: undefined }));
        stream.close(constants.NGHTTP2_CANCEL);
      });
      stream.once('error', (error) => end(() => reject(ConnectionError.from(error))));
      stream.once('close', () => {
        if (--this.calls === 0) this.session.unref();
        if (found['grpc-status'] === undefined && found[':status'] === undefined) {
          end(() => reject(new ConnectionError('connection closed before the response arrived')));
        } else end(() => resolve(answerOf(found, Buffer.concat(chunks))));
      });
      const prefix = Buffer.alloc(PREFIX_BYTES);
      prefix.writeUInt32BE(message.length, 1);
      stream.end(Buffer.concat([prefix, message]));
    });
  }

  private request(headers: Readonly<Record<string, string>>): ClientHttp2Stream {
    try {
      return this.session.request({ ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers', ...headers });
    } catch (error) {
      // It was closed a moment ago.
      throw ConnectionError.from(error);
    }
  }

  /** A connection whose other end is gone without a word is given up. */
  private ping(): void {
    if (this.calls === 0 || !this.isOpen) return;
    const late = setTimeout(() => this.session.destroy(new Error('connection closed: no response to a ping')), PING_MS_MAX);
    this.session.ping(() => clearTimeout(late));
  }
}

function answerOf(headers: IncomingHttpHeaders, received: Buffer): GrpcAnswer {
  const status = headers['grpc-status'];
  const details = headers['grpc-status-details-bin'];
  const length = received.length < PREFIX_BYTES ? -1 : received.readUInt32BE(1);
  const isWhole = length === received.length - PREFIX_BYTES && received[0] === 0;
  if (status === undefined || (received.length > 0 && !isWhole)) {
    const what = Number(headers[':status']) === HTTP_OK ? 'a malformed response' : `HTTP status ${String(headers[':status'])}`;
    return { status: STATUS_UNKNOWN, message: `${what} instead of a gRPC response`, details: undefined, body: undefined };
  }
  return {
    status: Number(status),
    message: decodeText(String(headers['grpc-message'] ?? '')),
    details: details === undefined ? undefined : Buffer.from(String(details), 'base64'),
    body: isWhole ? received.subarray(PREFIX_BYTES) : undefined,
  };
}

function decodeText(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

async function dial(address: string, tls: ConnectionOptions | undefined): Promise<Socket> {
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  const target = { host, port: Number(port) };
  // Loaded only where certificates are used.
  const socket: Socket | TLSSocket = tls
    ? (await import('node:tls')).connect({ ...target, ...tls, ALPNProtocols: ['h2'] })
    : connect(target);
  socket.setNoDelay(true);
  return new Promise((resolve, reject) => {
    const late = setTimeout(() => socket.destroy(new Error('Failed to connect before the deadline')), CONNECT_MS_MAX);
    const onError = (error: Error): void => {
      clearTimeout(late);
      reject(ConnectionError.from(error));
    };
    const onClose = (): void => onError(new Error('connection closed by the server'));
    socket.once('error', onError).once('close', onClose);
    socket.once(tls ? 'secureConnect' : 'connect', () => {
      clearTimeout(late);
      socket.off('error', onError).off('close', onClose);
      resolve(socket);
    });
  });
}
