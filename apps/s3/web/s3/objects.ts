import { S3Error, childrenOf, element, textOf, type Client } from './client';
import { entryOf, keysBelow, nameOf, type Entry } from './listing';
import { inParts } from './multipart';
import { pathOf, uriEncode, type Resource } from './signature';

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

export interface Version extends Entry {
  readonly versionId: string;
  readonly isLatest: boolean;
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
  const items = childrenOf(root, 'Version', 'DeleteMarker')
    .map((each) => ({ ...entryOf(each), versionId: textOf(each, 'VersionId') ?? '', isLatest: textOf(each, 'IsLatest') === 'true' }))
    .filter((version) => version.key === key);
  const hasMore = textOf(root, 'IsTruncated') === 'true' && items.length === VERSIONS_PER_PAGE;
  return { items, next: hasMore ? textOf(root, 'NextVersionIdMarker') : undefined };
}

/** Removes a version or a delete marker for good. */
export async function erase(client: Client, source: Source, signal: AbortSignal): Promise<void> {
  await client.send('DELETE', { ...resourceOf(source), signal });
}

/**
 * Makes a version, or the file of a snapshot, the current one. If only the marker `markerId` hides it, removing that needs no space, and
 * keeps the file's owner and attributes. Otherwise, or without the right to do so, the gateway copies the data.
 */
export async function restore(client: Client, source: Source, markerId: string | undefined, signal: AbortSignal): Promise<void> {
  const { bucket, key, versionId = '', snapshot } = source;
  if (markerId !== undefined) {
    await erase(client, { bucket, key, versionId: markerId }, signal).catch(unlessDenied);
    const current = await client.send('HEAD', { bucket, key, signal }).catch(() => undefined);
    if (current?.getResponseHeader('x-amz-version-id') === versionId) return;
  }
  if (snapshot !== undefined) return void (await client.send('PUT', resourceOf(source)));
  const headers = { 'x-amz-copy-source': `${pathOf(source)}?versionId=${uriEncode(versionId)}` };
  const details = await detailsOf(client, source, signal);
  if (!details || details.size <= COPY_BYTES_MAX) return void (await client.send('PUT', { bucket, key, headers }));
  const upload = { bucket, key, size: details.size, partBytes: COPY_PART_BYTES, headers: details.storedHeaders, signal };
  await inParts(client, upload, async (request, start, end) => {
    const root = await client.xml('PUT', { ...request, headers: { ...headers, 'x-amz-copy-source-range': `bytes=${start}-${end - 1}` } });
    return textOf(root, 'ETag') ?? '';
  });
}

export function unlessDenied(error: unknown): undefined {
  if (!(error instanceof S3Error && error.status === 403)) throw error;
  return undefined;
}

/** Deletes files, and directories with all that is in them. It stops at the first batch that has a failure. */
export async function deleteAll(
  client: Client,
  bucket: string,
  keys: readonly string[],
  signal: AbortSignal,
  onDeleted: (count: number) => void,
): Promise<void> {
  let count = 0;
  const deleteBatch = async (batch: readonly string[]): Promise<void> => {
    // XML cannot express most control characters.
    const fitsXml = (key: string): boolean => !/[\p{Cc}\ufffe\uffff]/u.test(key);
    for (const key of batch.filter((each) => !fitsXml(each))) await client.send('DELETE', { bucket, key, signal });
    const objects = batch.filter(fitsXml).map((key) => element('Object', [element('Key', key)]));
    const request = { bucket, query: { delete: '' }, body: element('Delete', [element('Quiet', 'true'), ...objects]), signal };
    const [failure] = objects.length > 0 ? childrenOf(await client.xml('POST', request), 'Error') : [];
    if (failure) throw new Error(`${textOf(failure, 'Key')} was not deleted. ${textOf(failure, 'Message')}`);
    onDeleted((count += batch.length));
  };
  await deleteBatch(keys.filter((key) => !key.endsWith('/')));
  for (const directory of keys.filter((key) => key.endsWith('/'))) {
    // A directory that is a key itself goes after its contents.
    const emptied: string[] = [];
    for await (const batch of keysBelow(client, bucket, directory, signal)) {
      emptied.push(...batch.filter((key) => key.endsWith('/')));
      await deleteBatch(batch.filter((key) => !key.endsWith('/')));
    }
    for (const key of emptied.reverse()) await client.send('DELETE', { bucket, key, signal });
  }
}
