// The client of the timed requests. It shares the CPUs with the server, so it does little more than the system calls: requests are signed
// and connections opened before the clock starts, and all bodies are read into one buffer and only counted. `node:http` takes several times
// the CPU time, and load generators such as wrk run for a duration, so they cannot read each key exactly once.
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

import { signRequest, type Credentials } from '@daos/s3/testing';

/** A signature is valid for 15 minutes, so not all requests of a long run can be signed at its start. */
const BATCH_REQUESTS = 10_000;
const HEAD_BYTES_MAX = 16_384;
const HEAD_END = Buffer.from('\r\n\r\n');
const received = Buffer.allocUnsafeSlow(256 << 10);

export interface Endpoint {
  /** On 127.0.0.1. */
  readonly port: number;
  readonly credentials: Credentials;
}

export interface Load {
  readonly method: 'GET' | 'PUT';
  readonly paths: readonly string[];
  readonly inFlight: number;
  /** Of each request. */
  readonly body?: Buffer;
  /** Of the body of each response. */
  readonly responseBytes: number;
}

/** Sends one request per path, and returns the seconds that they took. Throws unless each returns 200 with `responseBytes`. */
export async function runLoad(endpoint: Endpoint, load: Load): Promise<number> {
  let seconds = 0;
  for (let first = 0; first < load.paths.length; first += BATCH_REQUESTS) {
    const heads = load.paths.slice(first, first + BATCH_REQUESTS).map((path) => signedHead(endpoint, load, path));
    const connections = Array.from({ length: Math.min(load.inFlight, heads.length) }, () => new Connection(endpoint.port, load));
    try {
      await Promise.all(connections.map(({ socket }) => once(socket, 'connect')));
      const [queue, started] = [heads.values(), performance.now()];
      await Promise.all(connections.map((connection) => connection.drain(queue)));
      seconds += (performance.now() - started) / 1000;
    } finally {
      for (const { socket } of connections) socket.destroy();
    }
  }
  return seconds;
}

function signedHead({ port, credentials }: Endpoint, { method, body }: Load, path: string): Buffer {
  const { headers } = signRequest({ method, path, headers: { host: `127.0.0.1:${port}` } }, credentials);
  const fields = Object.entries({ ...headers, ...(body && { 'content-length': body.length }) });
  return Buffer.from(`${method} ${path} HTTP/1.1\r\n${fields.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n`);
}

/** Has one request in flight. */
class Connection {
  readonly socket: Socket;
  private readonly outcome: Promise<void>;
  private settle: (error?: Error) => void = () => undefined;
  private queue: Iterator<Buffer, undefined> | undefined;
  private request: Buffer | undefined;
  /** The start of a response whose head is incomplete. */
  private partialHead: Buffer | undefined;
  /** Of the body. Undefined until the head is complete. */
  private bytesLeft: number | undefined;

  constructor(
    port: number,
    private readonly load: Load,
  ) {
    this.outcome = new Promise((resolve, reject) => (this.settle = (error) => (error ? reject(error) : resolve())));
    // It can fail before `drain` returns it.
    this.outcome.catch(() => undefined);
    const callback = (length: number): boolean => {
      this.receive(length);
      return true;
    };
    this.socket = connect({ host: '127.0.0.1', port, noDelay: true, onread: { buffer: received, callback } })
      .on('error', (error) => this.fail(error.message))
      .on('close', () => this.fail('the server has closed the connection'));
  }

  /** Takes requests from a queue that it shares with other connections, until that is empty. */
  drain(queue: Iterator<Buffer, undefined>): Promise<void> {
    this.queue = queue;
    this.sendNext();
    return this.outcome;
  }

  private sendNext(): void {
    const { socket, load } = this;
    this.bytesLeft = undefined;
    this.request = this.queue?.next().value;
    if (!this.request) return this.settle();
    if (!load.body) return void socket.write(this.request);
    socket.cork();
    socket.write(this.request);
    socket.write(load.body);
    socket.uncork();
  }

  private receive(length: number): void {
    if (this.bytesLeft === undefined) this.receiveHead(received.subarray(0, length));
    else this.bytesLeft -= length;
    if (this.bytesLeft === 0) this.sendNext();
    else if (this.bytesLeft !== undefined && this.bytesLeft < 0) this.fail('the response is longer than its Content-Length');
  }

  private receiveHead(data: Buffer): void {
    const bytes = this.partialHead ? Buffer.concat([this.partialHead, data]) : data;
    const end = bytes.indexOf(HEAD_END);
    this.partialHead = end < 0 ? Buffer.from(bytes) : undefined;
    if (end < 0) return bytes.length > HEAD_BYTES_MAX ? this.fail('the response is not HTTP') : undefined;
    const head = bytes.toString('latin1', 0, end);
    if (!head.startsWith('HTTP/1.1 200')) return this.fail(head.split('\r', 1).join());
    const length = /\ncontent-length: *(\d+)/i.exec(head)?.[1];
    if (Number(length) !== this.load.responseBytes) return this.fail(`Content-Length is ${length} instead of ${this.load.responseBytes}`);
    this.bytesLeft = this.load.responseBytes - (bytes.length - end - HEAD_END.length);
  }

  private fail(reason: string): void {
    this.settle(new Error(`${this.request?.toString('latin1').split(' ', 2).join(' ') ?? 'connecting'}: ${reason}`));
    this.socket.destroy();
  }
}
