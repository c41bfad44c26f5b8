import { presigned, sha256Of, signed, type Credentials, type Fields, type Resource } from './signature';

/** Between the attempts of a request that has failed in the network or with status 503. */
const RETRY_PAUSES_MS = [500, 2000, 8000];

export interface Request extends Resource {
  readonly headers?: Fields;
  readonly body?: Blob | string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Receives the bytes that this attempt has sent. */
  readonly onProgress?: (bytes: number) => void;
  /** The response is the content of an object. */
  readonly isText?: boolean;
  /** A POST that can be repeated. */
  readonly isIdempotent?: boolean;
}

export class S3Error extends Error {
  constructor(
    /** 0: there was no response. */
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message);
  }

  /** Other keys may not meet it, unlike an outage, a lack of space or a revoked key. */
  get isOfOneKey(): boolean {
    // A slow operation reports its failure with status 200.
    const isRefusal =
      this.status === 200
        ? ['AccessDenied', 'KeyConflict', 'PreconditionFailed'].includes(this.code)
        : this.status >= 400 && this.status < 500;
    return isRefusal && !['QuotaExceeded', 'InvalidAccessKeyId', 'NoSuchBucket', 'NoSuchSnapshot'].includes(this.code);
  }
}

/** Signed requests to the gateway that has served the page. They use XMLHttpRequest, because `fetch` reports no progress of an upload. */
export class Client {
  constructor(
    readonly credentials: Credentials,
    /** The key was revoked, or has expired. */
    private readonly onRefused?: (error: S3Error) => void,
  ) {}

  /** Throws S3Error. A POST may have had its effect, so only an idempotent one is repeated. */
  async send(method: string, request: Request): Promise<XMLHttpRequest> {
    for (let attempt = 0; ; attempt++) {
      request.signal?.throwIfAborted();
      const response = await this.attempt(method, request);
      request.signal?.throwIfAborted();
      const error = errorOf(response, request);
      if (!error) return response;
      if (error.code === 'InvalidAccessKeyId') this.onRefused?.(error);
      const mayRepeat = method !== 'POST' || request.isIdempotent === true;
      const pauseMs = mayRepeat && [0, 503].includes(error.status) ? RETRY_PAUSES_MS[attempt] : undefined;
      if (pauseMs === undefined) throw error;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }

  /** The root element of the response. */
  async xml(method: string, request: Request): Promise<Element> {
    const root = (await this.send(method, request)).responseXML?.documentElement;
    if (!root) throw new S3Error(0, 'MalformedXML', 'The response of the gateway is not valid XML.');
    return root;
  }

  link(resource: Resource, seconds: number): string {
    return presigned(this.credentials, resource, seconds);
  }

  private attempt(method: string, { headers, body, signal, onProgress, ...resource }: Request): Promise<XMLHttpRequest> {
    const own = {
      // With a PUT, it would be stored as that of the object.
      ...((method === 'GET' || method === 'HEAD') && { 'cache-control': 'no-cache' }),
      ...(typeof body === 'string' && { 'x-amz-content-sha256': sha256Of(body) }),
    };
    const request = signed(this.credentials, method, resource, { ...headers, ...own });
    const xhr = new XMLHttpRequest();
    xhr.open(method, request.url);
    for (const [name, value] of request.headers) xhr.setRequestHeader(name, value);
    if (onProgress) xhr.upload.onprogress = ({ loaded }) => onProgress(loaded);
    const abort = (): void => xhr.abort();
    signal?.addEventListener('abort', abort);
    return new Promise((resolve) => {
      xhr.onloadend = () => {
        signal?.removeEventListener('abort', abort);
        resolve(xhr);
      };
      xhr.send(body);
    });
  }
}

/** A slow operation reports its failure with status 200. */
function errorOf(response: XMLHttpRequest, { isText }: Request): S3Error | undefined {
  const { status } = response;
  if (status === 0) return new S3Error(0, 'NetworkError', 'The request did not reach the gateway. Check the connection, and try again.');
  const root = (status < 300 && isText) || response.responseText === '' ? undefined : response.responseXML?.documentElement;
  if (root?.tagName === 'Error') return new S3Error(status, textOf(root, 'Code') ?? '', textOf(root, 'Message') ?? '');
  if (status < 300) return undefined;
  return new S3Error(status, '', status === 403 ? 'Access is denied.' : `The gateway has returned status ${status}.`);
}

export function childrenOf(parent: Element, ...names: string[]): Element[] {
  return [...parent.children].filter(({ tagName }) => names.includes(tagName));
}

export function textOf(parent: Element, name: string): string | undefined {
  return childrenOf(parent, name)[0]?.textContent ?? undefined;
}

export function timeOf(parent: Element, name: string): number {
  return Date.parse(textOf(parent, name) ?? '');
}

/** `content` is text, or elements that this function has made. */
export function element(name: string, content: string | readonly string[]): string {
  const inner = typeof content === 'string' ? content.replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`) : content.join('');
  return `<${name}>${inner}</${name}>`;
}
