// Signature Version 4. It does not use `crypto.subtle`, which browsers withhold from pages that come over plain HTTP from another host.
import { hmac } from '@noble/hashes/hmac';
import { sha256 } from '@noble/hashes/sha2';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils';

const ALGORITHM = 'AWS4-HMAC-SHA256';
const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD';

export interface Credentials {
  readonly id: string;
  readonly secret: string;
}

/** Undefined values are left out. */
export type Fields = Readonly<Record<string, string | undefined>>;

export interface Resource {
  readonly bucket?: string;
  readonly key?: string;
  readonly query?: Fields;
}

export function uriEncode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

export function pathOf({ bucket = '', key }: Resource): string {
  const names = [bucket, ...(key?.split('/') ?? [])];
  // The browser would resolve them, and so address another key.
  if (names.includes('.') || names.includes('..')) throw new Error('A name cannot be "." or "..".');
  return `/${names.map(uriEncode).join('/')}`;
}

/** The URL and the headers of a request to this page's gateway. A body is not signed, unless `headers` has its hash. */
export function signed(
  credentials: Credentials,
  method: string,
  resource: Resource,
  headers: Fields,
): { url: string; headers: [string, string][] } {
  const timestamp = now();
  const own = sorted({ 'x-amz-content-sha256': UNSIGNED_PAYLOAD, ...headers, 'x-amz-date': timestamp });
  const all = sorted({ ...Object.fromEntries(own.filter(([name]) => name.startsWith('x-amz-'))), host: location.host });
  const [path, query] = [pathOf(resource), queryOf(resource.query)];
  const signature = signatureOf(credentials, timestamp, `${method}\n${path}\n${query}`, all);
  const authorization = `${ALGORITHM} Credential=${credentials.id}/${scopeOf(timestamp)}, SignedHeaders=${namesOf(all)}, Signature=${signature}`;
  return { url: query === '' ? path : `${path}?${query}`, headers: [...own, ['authorization', authorization]] };
}

/** A URL with which anybody can GET the resource for this long. */
export function presigned(credentials: Credentials, resource: Resource, seconds: number): string {
  const [timestamp, path] = [now(), pathOf(resource)];
  const query = queryOf({
    ...resource.query,
    'X-Amz-Algorithm': ALGORITHM,
    'X-Amz-Credential': `${credentials.id}/${scopeOf(timestamp)}`,
    'X-Amz-Date': timestamp,
    'X-Amz-Expires': String(seconds),
    'X-Amz-SignedHeaders': 'host',
  });
  const signature = signatureOf(credentials, timestamp, `GET\n${path}\n${query}`, [['host', location.host]]);
  return `${location.origin}${path}?${query}&X-Amz-Signature=${signature}`;
}

export function sha256Of(text: string): string {
  return bytesToHex(sha256(utf8ToBytes(text)));
}

function signatureOf({ secret }: Credentials, timestamp: string, request: string, headers: [string, string][]): string {
  const lines = headers.map(([name, value]) => `${name}:${value.trim().replace(/[ \t]+/g, ' ')}\n`).join('');
  const payload = new Map(headers).get('x-amz-content-sha256') ?? UNSIGNED_PAYLOAD;
  // A header has one byte per character, and the rest is ASCII.
  const canonical = Uint8Array.from(`${request}\n${lines}\n${namesOf(headers)}\n${payload}`, (character) => character.charCodeAt(0));
  const text = [ALGORITHM, timestamp, scopeOf(timestamp), bytesToHex(sha256(canonical))].join('\n');
  const parts = [...scopeOf(timestamp).split('/'), text];
  return bytesToHex(parts.reduce((key, part) => hmac(sha256, key, utf8ToBytes(part)), utf8ToBytes(`AWS4${secret}`)));
}

const now = (): string => new Date().toISOString().replace(/[-:]|\.\d+/g, '');
const scopeOf = (timestamp: string): string => `${timestamp.slice(0, 8)}/us-east-1/s3/aws4_request`;
const namesOf = (headers: [string, string][]): string => headers.map(([name]) => name).join(';');

function queryOf(query: Fields = {}): string {
  return sorted(query)
    .map((pair) => pair.map(uriEncode).join('='))
    .join('&');
}

function sorted(fields: Fields): [string, string][] {
  const given = Object.entries(fields).filter((pair): pair is [string, string] => pair[1] !== undefined);
  return given.sort(([a], [b]) => (a < b ? -1 : 1));
}
