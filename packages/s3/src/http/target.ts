import { S3Error } from '../errors.js';

export type Parameter = readonly [name: string, value: string];

/** What the request line and the Host header address. */
export interface Target {
  readonly rawPath: string;
  /** Percent-decoded, and not normalized in any other way. */
  readonly path: string;
  readonly query: ReadonlyMap<string, string>;
  /** The query as it was sent and signed, in which a name can occur more than once. */
  readonly parameters: readonly Parameter[];
  readonly isVirtualHost: boolean;
  /** Empty for the service. */
  readonly bucket: string;
  /** Normalized. Empty for the service or a bucket. */
  readonly key: string;
}

export const NO_TARGET: Target = { rawPath: '', path: '', query: new Map(), parameters: [], isVirtualHost: false, bucket: '', key: '' };

/** A host below one of `domains` names the bucket. `URL` is of no use here: it would resolve `..` in a key. */
export function parseTarget(url: string, host: string, domains: readonly string[]): Target {
  const [rawPath, rawQuery] = splitAt(url.replace(/^https?:\/\/[^/?]*/, ''), '?');
  if (!rawPath.startsWith('/') || /[^!-~]/.test(url)) throw invalidUri();
  const path = uriDecode(rawPath);
  const parameters = rawQuery === '' ? NO_TARGET.parameters : parseParameters(rawQuery);
  const query = rawQuery === '' ? NO_TARGET.query : new Map(parameters);
  const name = host.replace(/:\d*$/, '').toLowerCase();
  const domain = domains.includes(name) ? undefined : domains.find((candidate) => name.endsWith(`.${candidate}`));
  const [bucket, key] = domain === undefined ? splitAt(path.slice(1), '/') : [name.slice(0, -domain.length - 1), path.slice(1)];
  if (bucket === '' && path !== '/') throw invalidUri();
  return { rawPath, path, query, parameters, isVirtualHost: domain !== undefined, bucket, key: normalizeKey(key) };
}

/**
 * Drops leading slashes, as MinIO does. Every key of a request passes through this before access is decided. One that has only slashes
 * stays invalid: the empty key would address the bucket.
 */
export function normalizeKey(key: string): string {
  return key.replace(/^\/+(?=[^/])/, '');
}

/** Also the format of `x-amz-tagging`. A name may occur once. */
export function parseQuery(text: string): Map<string, string> {
  const parameters = parseParameters(text);
  checkDistinct(parameters);
  return new Map(parameters);
}

/** A lone surrogate, which a stored tag can have, becomes U+FFFD. */
export function formatQuery(parameters: readonly Parameter[]): string {
  return parameters.map((pair) => pair.map((text) => uriEncode(Buffer.from(text).toString())).join('=')).join('&');
}

export function checkDistinct(parameters: readonly Parameter[]): void {
  const names = new Set<string>();
  for (const [name] of parameters) {
    if (names.has(name)) throw new S3Error('InvalidArgument', `The parameter "${name}" occurs twice.`);
    names.add(name);
  }
}

function parseParameters(text: string): Parameter[] {
  const pairs = text.replaceAll('+', ' ').split('&').filter(Boolean);
  return pairs.map((pair) => splitAt(pair, '=')).map(([name, value]) => [uriDecode(name), uriDecode(value)]);
}

/** The header `x-amz-copy-source`. `path` is `BUCKET/KEY`, with the normalized key. As in S3, a plus sign is a space. */
export function parseCopySource(header: string): Pick<Target, 'bucket' | 'key' | 'path' | 'query'> {
  const [path, query] = splitAt(Buffer.from(header, 'latin1').toString(), '?');
  const [bucket, spelled] = splitAt(uriDecode(path.replaceAll('+', ' ')).replace(/^\//, ''), '/');
  const key = normalizeKey(spelled);
  return { bucket, key, path: `${bucket}/${key}`, query: parseQuery(query) };
}

export function uriDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalidUri();
  }
}

/** Encodes all but the unreserved characters of RFC 3986. */
export function uriEncode(text: string, keepsSlashes = false): string {
  const encoded = encodeURIComponent(text).replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
  return keepsSlashes ? encoded.replaceAll('%2F', '/') : encoded;
}

export function splitAt(text: string, separator: string): [string, string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)];
}

function invalidUri(): S3Error {
  return new S3Error('InvalidURI', "Couldn't parse the specified URI.");
}
