// A client's half of Signature Version 4, for tests and benchmarks. It shares no code with the gateway's.
import { createHmac, hash } from 'node:crypto';

export interface Credentials {
  readonly id: string;
  readonly secret: string;
}

export interface UnsignedRequest {
  readonly method: string;
  /** Percent-encoded, with its query. */
  readonly path: string;
  /** By lowercase name, with `host`. All are signed. */
  readonly headers: Readonly<Record<string, string>>;
}

export interface SignedRequest {
  readonly headers: Record<string, string>;
  /** Encodes a body as signed chunks; `trailer` is `NAME:VALUE`. */
  encodeChunks(chunks: readonly Buffer[], trailer?: string): Buffer;
}

const hmac = (key: Buffer | string, text: string): Buffer => createHmac('sha256', key).update(text).digest();

/** The payload is unsigned unless the headers have `x-amz-content-sha256`. */
export function signRequest(
  { method, path, headers: given }: UnsignedRequest,
  { id, secret }: Credentials,
  now = new Date(),
): SignedRequest {
  const timestamp = now.toISOString().replace(/[-:]|\.\d+/g, '');
  const scope = `${timestamp.slice(0, 8)}/us-east-1/s3/aws4_request`;
  const key = scope.split('/').reduce<Buffer | string>(hmac, `AWS4${secret}`);
  const sign = (kind: string, text: string): string =>
    hmac(key, `AWS4-HMAC-SHA256${kind}\n${timestamp}\n${scope}\n${text}`).toString('hex');
  const headers: Record<string, string> = { 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD', 'x-amz-date': timestamp, ...given };
  const names = Object.keys(headers).sort();
  const [uri, query = ''] = path.split('?');
  const pairs = query.split('&').flatMap((pair) => (pair === '' ? [] : [pair.includes('=') ? pair : `${pair}=`]));
  const lines = names.map((name) => `${name}:${headers[name] ?? ''}\n`).join('');
  const canonical = [method, uri, pairs.sort().join('&'), lines, names.join(';'), headers['x-amz-content-sha256']].join('\n');
  const seed = sign('', hash('sha256', Buffer.from(canonical, 'latin1')));
  headers['authorization'] = `AWS4-HMAC-SHA256 Credential=${id}/${scope}, SignedHeaders=${names.join(';')}, Signature=${seed}`;
  const encodeChunks = (chunks: readonly Buffer[], trailer?: string): Buffer => {
    let previous = seed;
    const pieces = [...chunks, Buffer.alloc(0)].flatMap((chunk) => {
      previous = sign('-PAYLOAD', `${previous}\n${hash('sha256', '')}\n${hash('sha256', chunk)}`);
      return [`${chunk.length.toString(16)};chunk-signature=${previous}\r\n`, chunk, chunk.length > 0 ? '\r\n' : ''];
    });
    if (trailer)
      pieces.push(`${trailer}\r\nx-amz-trailer-signature:${sign('-TRAILER', `${previous}\n${hash('sha256', `${trailer}\n`)}`)}\r\n`);
    return Buffer.concat([...pieces, '\r\n'].map((piece) => Buffer.from(piece)));
  };
  return { headers, encodeChunks };
}
