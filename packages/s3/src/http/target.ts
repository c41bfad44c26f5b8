import { S3Error } from '../errors.js';

/** What the request line and the Host header address. */
export interface Target {
  readonly rawPath: string;
  /** Percent-decoded, and not normalized in any other way. */
  readonly path: string;
  readonly query: ReadonlyMap<string, string>;
  readonly isVirtualHost: boolean;
  /** Empty for the service. */
  readonly bucket: string;
  /** Empty for the service or a bucket. */
  readonly key: string;
}

export const NO_TARGET: Target = { rawPath: '', path: '', query: new Map(), isVirtualHost: false, bucket: '', key: '' };

/** A host below one of `domains` names the bucket. `URL` is of no use here: it would resolve `..` in a key. */
export function parseTarget(url: string, host: string, domains: readonly string[]): Target {
  const [rawPath, rawQuery] = splitAt(url.replace(/^https?:\/\/[^/?]*/, ''), '?');
  if (!rawPath.startsWith('/') || /[^!-~]/.test(url)) throw invalidUri();
  const path = uriDecode(rawPath);
  const query = rawQuery === '' ? NO_TARGET.query : parseQuery(rawQuery);
  const name = host.replace(/:\d*$/, '').toLowerCase();
  const domain = domains.includes(name) ? undefined : domains.find((candidate) => name.endsWith(`.${candidate}`));
  const [bucket, key] = domain === undefined ? splitAt(path.slice(1), '/') : [name.slice(0, -domain.length - 1), path.slice(1)];
  if (bucket === '' && path !== '/') throw invalidUri();
  return { rawPath, path, query, isVirtualHost: domain !== undefined, bucket, key };
}

/** Also the format of `x-amz-tagging`. A name may occur once. */
export function parseQuery(text: string): Map<string, string> {
  const query = new Map<string, string>();
  for (const pair of text.split('&')) {
    if (pair === '') continue;
    const [name = '', value = ''] = splitAt(pair.replaceAll('+', ' '), '=').map(uriDecode);
    if (query.has(name)) throw new S3Error('InvalidArgument', `The parameter "${name}" occurs twice.`);
    query.set(name, value);
  }
  return query;
}

/** The header `x-amz-copy-source`. `path` is `BUCKET/KEY`. As in S3, a plus sign is a space: s5cmd relies on that. */
export function parseCopySource(header: string): Pick<Target, 'path' | 'query'> {
  const [path, query] = splitAt(Buffer.from(header, 'latin1').toString(), '?');
  return { path: uriDecode(path.replaceAll('+', ' ')).replace(/^\//, ''), query: parseQuery(query) };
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
