import { childrenOf, textOf, timeOf, type Client } from './client';
import type { Fields } from './signature';

/** The most that the gateway returns at once. */
export const RESPONSE_ENTRIES = 1000;
/** The view that also has the files whose latest version is a delete marker. */
export const WITH_DELETED = 'deleted';

/** What a listing shows. */
export interface Place {
  readonly bucket: string;
  /** A directory, followed by the filter. */
  readonly prefix: string;
  /** Empty for the present, `WITH_DELETED`, or the epoch of a snapshot. */
  readonly view: string;
}

export interface Entry {
  /** That of a directory ends in a slash. */
  readonly key: string;
  readonly size?: number;
  readonly modifiedMs?: number;
  readonly etag?: string | undefined;
  readonly isDeleted?: boolean;
}

export interface Version extends Entry {
  readonly versionId: string;
  readonly isLatest: boolean;
}

/** The versions and delete markers of a key, the newest first. */
export interface History {
  readonly key: string;
  readonly versions: Version[];
}

/** One response. */
export interface Part {
  /** The keys, among which can be those of directories. */
  readonly keys: readonly Entry[];
  readonly subdirectories: readonly Entry[];
  /** The cursor of the next part. */
  readonly next: string | undefined;
}

export const directoryOf = (prefix: string): string => prefix.slice(0, prefix.lastIndexOf('/') + 1);
export const nameOf = (key: string): string => /[^/]*\/?$/.exec(key)?.[0] ?? key;
/** The empty key is the root. */
export const isDirectory = (key: string): boolean => key === '' || key.endsWith('/');
export const snapshotOf = ({ view }: Place): string | undefined => (view === '' || view === WITH_DELETED ? undefined : view);

/** With the delimiter `/`, one directory; without one, all below the prefix. */
export async function listPart(
  client: Client,
  place: Place,
  delimiter: '/' | undefined,
  cursor: string | undefined,
  signal: AbortSignal,
): Promise<Part> {
  const { bucket, prefix } = place;
  const root = await client.xml('GET', { bucket, query: { prefix, delimiter, 'encoding-type': 'url', ...queryOf(place, cursor) }, signal });
  const subdirectories = childrenOf(root, 'CommonPrefixes').map((each) => ({ key: decodedOf(each, 'Prefix') ?? '' }));
  const keys = childrenOf(root, 'Contents', 'Version', 'DeleteMarker')
    .filter((each) => textOf(each, 'IsLatest') !== 'false')
    .map(entryOf);
  const next = textOf(root, 'NextContinuationToken') ?? decodedOf(root, 'NextKeyMarker') ?? decodedOf(root, 'NextMarker');
  return { keys, subdirectories, next: textOf(root, 'IsTruncated') === 'true' ? next : undefined };
}

/** All keys that start with the prefix, in batches. A snapshot lists only one directory at a time. */
export async function* keysBelow(client: Client, place: Place, signal: AbortSignal): AsyncGenerator<readonly Entry[]> {
  const delimiter = snapshotOf(place) === undefined ? undefined : '/';
  let cursor: string | undefined;
  do {
    const { keys, subdirectories, next } = await listPart(client, place, delimiter, cursor, signal);
    yield keys;
    for (const { key } of subdirectories) yield* keysBelow(client, { ...place, prefix: key }, signal);
    cursor = next;
  } while (cursor !== undefined);
}

/** The histories of the keys that start with the prefix, or of the one file with that key. Each is whole, and the caller may change it. */
export async function* histories(
  client: Client,
  { bucket, prefix, isFile }: { readonly bucket: string; readonly prefix: string; readonly isFile: boolean },
  signal: AbortSignal,
): AsyncGenerator<readonly History[]> {
  const query = { versions: '', prefix, delimiter: isFile ? '/' : undefined, 'encoding-type': 'url' };
  const batch: History[] = [];
  for (let markers: Fields | undefined = {}; markers;) {
    const root: Element = await client.xml('GET', { bucket, query: { ...query, ...markers }, signal });
    for (const version of versionsIn(root).filter(({ key }) => !isFile || key === prefix)) {
      const last = batch.at(-1);
      if (last?.key === version.key) last.versions.push(version);
      else batch.push({ key: version.key, versions: [version] });
    }
    const key = textOf(root, 'IsTruncated') === 'true' ? decodedOf(root, 'NextKeyMarker') : undefined;
    const isLast = key === undefined || (isFile && key !== prefix);
    markers = isLast ? undefined : { 'key-marker': key, 'version-id-marker': textOf(root, 'NextVersionIdMarker') };
    // The next response may have more versions of the last key.
    yield batch.splice(0, isLast ? batch.length : batch.length - 1);
  }
}

/** Whether there is this file, or anything in this directory. */
export async function exists(client: Client, bucket: string, key: string): Promise<boolean> {
  const root = await client.xml('GET', { bucket, query: { 'list-type': '2', prefix: key, 'max-keys': '1', 'encoding-type': 'url' } });
  return childrenOf(root, 'Contents').some((each) => key.endsWith('/') || entryOf(each).key === key);
}

export function versionsIn(root: Element): Version[] {
  return childrenOf(root, 'Version', 'DeleteMarker').map((each) => ({
    ...entryOf(each),
    versionId: textOf(each, 'VersionId') ?? '',
    isLatest: textOf(each, 'IsLatest') === 'true',
  }));
}

export function decodedOf(parent: Element, name: string): string | undefined {
  const text = textOf(parent, name);
  return text === undefined ? undefined : decodeURIComponent(text);
}

function entryOf(item: Element): Entry {
  const entry = { key: decodedOf(item, 'Key') ?? '', modifiedMs: timeOf(item, 'LastModified') };
  if (item.tagName === 'DeleteMarker') return { ...entry, isDeleted: true };
  return { ...entry, size: Number(textOf(item, 'Size')), etag: textOf(item, 'ETag') };
}

/** `key-marker` alone skips the remaining versions of its key. */
function queryOf(place: Place, cursor: string | undefined): Fields {
  if (place.view === '') return { 'list-type': '2', 'continuation-token': cursor };
  return place.view === WITH_DELETED ? { versions: '', 'key-marker': cursor } : { 'daos-snapshot': place.view, marker: cursor };
}
