import { randomBytes } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';

import type { Content } from '../body/digests.js';
import { S3Error } from '../errors.js';
import { chunksOf } from './chunks.js';
import { NO_TARGET, parseTarget, type Target } from './target.js';
import { XML_DECLARATION, formatXml, type XmlFields } from './xml.js';

/** A slow operation sends whitespace this often, so that clients and proxies keep waiting. */
const KEEP_ALIVE_MS = 10_000;
/** The unread body of a refused request is discarded for this long: a client that is cut off while it sends never sees the error. */
const DISCARD_MS_MAX = 10_000;
/** The JavaScript SDK presigns every PUT with the CRC32 of an empty body. */
const EMPTY_CRC32 = 'AAAAAA==';

const ID_PREFIX = randomBytes(4).toString('hex').toUpperCase();
let exchanges = 0;

/** The upload that a form stands for. */
export interface Upload {
  readonly key: string;
  readonly headers: IncomingHttpHeaders;
  readonly fields: ReadonlyMap<string, string>;
  readonly body: AsyncIterable<Buffer>;
}

const NO_FIELDS: Upload['fields'] = new Map();

/** One request and its response. */
export class Exchange {
  readonly id = ID_PREFIX + (exchanges++).toString(16).toUpperCase().padStart(8, '0');
  readonly method: string;
  readonly startedMs = performance.now();
  /** The IP address. */
  readonly client: string | undefined;
  target: Target = NO_TARGET;
  /** Of a form. */
  fields = NO_FIELDS;
  /** The body, if it was read whole. */
  document: Buffer | undefined;
  /** The same for the data of an object. */
  content: Content | undefined;
  /** With the `x-amz-*` parameters of the query, where presigners move headers. */
  headers: IncomingHttpHeaders;
  /** Added to the response, whatever it is. */
  readonly commonHeaders: OutgoingHttpHeaders = { 'x-amz-request-id': this.id };
  operation = 'Unknown';
  caller: { readonly keyId: string; readonly user: string } | undefined;
  error: S3Error | undefined;
  receivedBytes = 0;
  sentBytes = 0;
  private isBodyRead = false;
  private unreadFile: AsyncIterable<Buffer> | undefined;
  private isPadded = false;

  constructor(
    readonly request: IncomingMessage,
    readonly response: ServerResponse,
    private readonly expectsContinue: boolean,
  ) {
    this.method = request.method ?? '';
    this.client = request.socket.remoteAddress;
    this.headers = request.headers;
    response.on('timeout', () => this.timeOut());
  }

  get query(): ReadonlyMap<string, string> {
    return this.target.query;
  }

  /** The scheme and host by which the client has reached the gateway. */
  get origin(): string {
    return `${'encrypted' in this.request.socket ? 'https' : 'http'}://${this.request.headers.host ?? ''}`;
  }

  /** Nothing has been sent, or consumed for good, so the operation can start again. */
  get isRepeatable(): boolean {
    return (!this.isBodyRead || (this.document ?? this.content ?? this.unreadFile) !== undefined) && !this.response.headersSent;
  }

  /** From now on the request has the key, headers and body of a form's upload. */
  adopt({ key, headers, fields, body }: Upload): void {
    [this.target, this.headers, this.fields, this.unreadFile] = [{ ...this.target, key }, headers, fields, body];
  }

  parse(domains: readonly string[]): void {
    this.target = parseTarget(this.request.url ?? '', this.header('host') ?? '', domains);
    for (const [parameter, value] of this.query) {
      const name = parameter.toLowerCase();
      if (!name.startsWith('x-amz-') || (name === 'x-amz-checksum-crc32' && value === EMPTY_CRC32)) continue;
      if (!isHeaderName(name)) throw new S3Error('InvalidArgument', `"${parameter}" is not a valid header name.`);
      if (this.headers === this.request.headers) this.headers = { ...this.headers };
      this.headers[name] = headerValue(parameter, value);
    }
  }

  /** Values have one character per byte. */
  header(name: string): string | undefined {
    const value = this.headers[name];
    return typeof value === 'string' ? value : undefined;
  }

  /** As signatures cover it: without the query's, and with repeated headers joined by a bare comma. */
  sentHeader(name: string): string {
    const value = this.request.headers[name];
    if (typeof value !== 'string') return '';
    return value.includes(', ') ? (this.request.headersDistinct[name]?.join(',') ?? value) : value;
  }

  /** A client that expects `100 Continue` sends the body only when this is iterated. A chunk is valid until the next one is requested. */
  async *body(): AsyncGenerator<Buffer> {
    const { unreadFile } = this;
    this.unreadFile = undefined;
    if (unreadFile) return yield* unreadFile;
    this.isBodyRead = true;
    if (this.expectsContinue) this.response.writeContinue();
    try {
      for await (const chunk of chunksOf(this.request)) {
        this.receivedBytes += chunk.length;
        yield chunk;
      }
    } catch {
      throw new S3Error('IncompleteBody', 'The connection ended before the body did.');
    }
  }

  send(status: number, headers: OutgoingHttpHeaders = {}, body?: Buffer): void {
    const length = body?.length ?? (status === 204 || status === 304 ? undefined : (headers['content-length'] ?? 0));
    this.writeHead(status, headers, length === undefined ? undefined : { 'content-length': length });
    if (this.method !== 'HEAD') this.sentBytes += body?.length ?? 0;
    this.response.end(body);
  }

  sendXml(name: string, content: XmlFields | string, headers: OutgoingHttpHeaders = {}, status = 200): void {
    if (this.isPadded) this.response.end(formatXml(name, content));
    else this.send(status, { ...headers, 'content-type': 'application/xml' }, Buffer.from(XML_DECLARATION + formatXml(name, content)));
  }

  /** The status is sent with the first block, so a failure to read it is an ordinary error. */
  async stream(status: number, headers: OutgoingHttpHeaders, blocks: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<void> {
    const { response } = this;
    const { socket } = this.request;
    for await (const block of blocks) {
      if (!response.headersSent) this.writeHead(status, headers);
      await new Promise<void>((resolve, reject) => {
        const fail = (): void => reject(new S3Error('IncompleteBody', 'The connection ended before the response did.'));
        // A pipelined response that is still queued gets no event of its own.
        if (socket.destroyed) return fail();
        socket.once('close', fail);
        response.write(block, (error) => {
          socket.off('close', fail);
          if (error) fail();
          else resolve();
        });
      });
      this.sentBytes += block.length;
    }
    if (response.headersSent) response.end();
    else this.send(status, headers);
  }

  /** For work whose result is sent with `sendXml`. As in S3, a failure after the first whitespace is reported with status 200. The headers of `sendXml` come too late then, and `early` returns those that are sent instead. */
  async keepAlive<T>(work: Promise<T>, early?: () => Promise<OutgoingHttpHeaders>): Promise<T> {
    let isRunning = true;
    const pad = (headers: OutgoingHttpHeaders): void => {
      if (!isRunning) return;
      if (!this.isPadded) this.writeHead(200, { ...headers, 'content-type': 'application/xml' });
      this.response.write(this.isPadded ? ' ' : XML_DECLARATION);
      this.isPadded = true;
    };
    const timer = setInterval(() => (early && !this.isPadded ? void early().then(pad, () => pad({})) : pad({})), KEEP_ALIVE_MS);
    try {
      return await work;
    } finally {
      isRunning = false;
      clearInterval(timer);
    }
  }

  fail(error: S3Error): void {
    const { response, target } = this;
    if (this.error) return;
    this.error = error;
    // Only a broken connection tells the client that a body is incomplete.
    if (response.headersSent && !this.isPadded) response.destroy();
    else
      this.sendXml(
        'Error',
        { Code: error.code, Message: error.message, Resource: target.rawPath, RequestId: this.id },
        error.headers,
        error.status,
      );
  }

  /** Call it when the operation is over. */
  discardBody(): void {
    const { request } = this;
    if (request.complete || request.destroyed) return void request.resume();
    const timer = setTimeout(() => request.complete || request.destroy(), DISCARD_MS_MAX).unref();
    request.once('close', () => clearTimeout(timer)).resume();
  }

  /** Node.js mangles a Content-Disposition that is not ASCII if it follows Content-Length, so callers put that last. */
  private writeHead(status: number, headers: OutgoingHttpHeaders, last?: OutgoingHttpHeaders): void {
    this.response.writeHead(status, Object.assign({}, this.commonHeaders, headers, last));
  }

  /** The socket was idle. If the request is complete and unanswered, the gateway is the one that is slow. */
  private timeOut(): void {
    const { request, response } = this;
    if (response.headersSent) {
      if (!this.isPadded) response.destroy();
    } else if (this.isBodyRead && !request.complete && request.readableLength === 0) {
      response.once('finish', () => request.destroy());
      this.fail(new S3Error('RequestTimeout', 'The body of the request did not arrive in time.', { connection: 'close' }));
    } else if (request.socket.timeout) request.socket.setTimeout(request.socket.timeout);
  }
}

/** In lowercase. */
export function isHeaderName(name: string): boolean {
  return /^[!#-'*+.^-z|~\d-]+$/.test(name);
}

export function isHeaderValue(value: string): boolean {
  return !/[^\t -~\x80-\xff]/.test(value);
}

/** The value of a query parameter as that of a header: its UTF-8 bytes, without line breaks. */
export function headerValue(parameter: string, text: string): string {
  const value = Buffer.from(text).toString('latin1');
  if (isHeaderValue(value)) return value;
  throw new S3Error('InvalidArgument', `The value of ${parameter} contains control characters.`);
}
