import { S3Error, textOf, type Client } from './client';
import { nameOf, versionsIn, type Version } from './listing';
import { Multipart } from './multipart';
import { pathOf, uriEncode, type Fields, type Resource } from './signature';

/** The condition of a write that must not replace a file. See `unlessTaken`. */
export const IF_ABSENT: Fields = { 'if-none-match': '*' };

/** The most that one CopyObject copies. */
const COPY_BYTES_MAX = 5 * 1024 ** 3;
const COPY_PART_BYTES = 256 * 1024 ** 2;
const STORED_HEADER = /^(x-amz-meta-.*|cache-control|content-(disposition|encoding|language|type)|expires)$/;
const VERSIONS_PER_PAGE = 50;

/** A file as it is now, in one of its versions, or in a snapshot. */
export interface Source {
  readonly bucket: string;
  readonly key: string;
  readonly versionId?: string | undefined;
  readonly snapshot?: string | undefined;
}

export interface Details {
  readonly size: number;
  readonly modifiedMs: number;
  readonly type: string;
  readonly etag: string;
  readonly storedHeaders: Readonly<Record<string, string>>;
}

export function resourceOf({ bucket, key, versionId, snapshot }: Source): Resource {
  return { bucket, key, query: { versionId, 'daos-snapshot': snapshot } };
}

/** A link that saves the file under its name. */
export function downloadLink(client: Client, source: Source, seconds: number): string {
  const { query, ...resource } = resourceOf(source);
  const disposition = `attachment; filename*=UTF-8''${uriEncode(nameOf(source.key))}`;
  return client.link({ ...resource, query: { ...query, 'response-content-disposition': disposition } }, seconds);
}

/** Undefined when there is no such file. */
export async function detailsOf(client: Client, source: Source, signal?: AbortSignal): Promise<Details | undefined> {
  try {
    const response = await client.send('HEAD', { ...resourceOf(source), signal });
    const header = (name: string): string => response.getResponseHeader(name) ?? '';
    const names = response.getAllResponseHeaders().match(/^[^:\r\n]+/gm) ?? [];
    return {
      size: Number(header('content-length')),
      modifiedMs: Date.parse(header('last-modified')),
      type: header('content-type'),
      etag: header('etag'),
      storedHeaders: Object.fromEntries(names.filter((name) => STORED_HEADER.test(name)).map((name) => [name, header(name)])),
    };
  } catch (error) {
    if (error instanceof S3Error && error.status === 404) return undefined;
    throw error;
  }
}

/** One page of a key's versions and delete markers, the newest first. `next` is the ID after which the next page starts. */
export async function versionsOf(
  client: Client,
  { bucket, key }: Source,
  after: string | undefined,
  signal: AbortSignal,
): Promise<{ items: Version[]; next: string | undefined }> {
  const marker = after === undefined ? {} : { 'key-marker': key, 'version-id-marker': after };
  const query = { versions: '', prefix: key, delimiter: '/', 'max-keys': String(VERSIONS_PER_PAGE), 'encoding-type': 'url', ...marker };
  const root = await client.xml('GET', { bucket, query, signal });
  const items = versionsIn(root).filter((version) => version.key === key);
  const hasMore = textOf(root, 'IsTruncated') === 'true' && items.length === VERSIONS_PER_PAGE;
  return { items, next: hasMore ? textOf(root, 'NextVersionIdMarker') : undefined };
}

/** Removes a version or a delete marker for good. */
export async function erase(client: Client, source: Source, signal: AbortSignal): Promise<void> {
  await client.send('DELETE', { ...resourceOf(source), signal });
}

/** Copies a file or a version of any size to the key `to` of its bucket. With `known`, it fails if the source has changed since. */
export async function copy(
  client: Client,
  source: Source,
  to: string,
  conditions: Fields,
  signal: AbortSignal,
  known?: Details,
): Promise<void> {
  const { bucket, versionId } = source;
  const details = known ?? (await detailsOf(client, source, signal));
  const headers = {
    'x-amz-copy-source': pathOf(source) + (versionId === undefined ? '' : `?versionId=${uriEncode(versionId)}`),
    'x-amz-copy-source-if-match': details?.etag,
  };
  if (!details || details.size <= COPY_BYTES_MAX)
    return void (await client.send('PUT', { bucket, key: to, headers: { ...headers, ...conditions }, signal }));
  const upload = { bucket, key: to, size: details.size, partBytes: COPY_PART_BYTES, headers: details.storedHeaders, conditions };
  const multipart = new Multipart(client, upload);
  try {
    await multipart.send(signal, async (request, start, end) => {
      const root = await client.xml('PUT', { ...request, headers: { ...headers, 'x-amz-copy-source-range': `bytes=${start}-${end - 1}` } });
      return textOf(root, 'ETag') ?? '';
    });
  } catch (error) {
    await multipart.abort();
    throw error;
  }
}

/** False when a write with `IF_ABSENT` has found a file. */
export async function unlessTaken(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (error instanceof S3Error && error.code === 'PreconditionFailed' && error.message.includes('If-None-Match')) return false;
    throw error;
  }
}

export function unlessDenied(error: unknown): undefined {
  if (!(error instanceof S3Error && error.status === 403)) throw error;
  return undefined;
}
