import { childrenOf, textOf, timeOf, type Client } from './client';
import type { Fields } from './signature';

/** The page holds no more rows than this, however large a directory is. */
export const PAGE_ENTRIES = 200;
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
  readonly isDeleted?: boolean;
}

export interface Page {
  readonly entries: readonly Entry[];
  /** The cursor of the next page. */
  readonly next: string | undefined;
}

export const directoryOf = (prefix: string): string => prefix.slice(0, prefix.lastIndexOf('/') + 1);
export const nameOf = (key: string): string => /[^/]*\/?$/.exec(key)?.[0] ?? key;
export const snapshotOf = ({ view }: Place): string | undefined => (view === '' || view === WITH_DELETED ? undefined : view);

/** One page of a directory: its subdirectories, then its files. */
export async function listPage(client: Client, place: Place, cursor: string | undefined, signal: AbortSignal): Promise<Page> {
  const entries: Entry[] = [];
  let next = cursor;
  // Older versions count against the limit of a response, and are not shown.
  do {
    const part = await listPart(client, place, next, PAGE_ENTRIES - entries.length, signal);
    entries.push(...part.entries);
    next = part.next;
  } while (place.view === WITH_DELETED && next !== undefined && entries.length < PAGE_ENTRIES);
  const isFile = ({ key }: Entry): number => Number(!key.endsWith('/'));
  return { entries: entries.sort((a, b) => isFile(a) - isFile(b)), next };
}

async function listPart(client: Client, place: Place, cursor: string | undefined, limit: number, signal: AbortSignal): Promise<Page> {
  const { bucket, prefix } = place;
  const query = { prefix, delimiter: '/', 'max-keys': String(limit), 'encoding-type': 'url', ...queryOf(place, cursor) };
  const root = await client.xml('GET', { bucket, query, signal });
  const directories = childrenOf(root, 'CommonPrefixes').map((each) => ({ key: decodedOf(each, 'Prefix') ?? '' }));
  const files = childrenOf(root, 'Contents', 'Version', 'DeleteMarker')
    .filter((each) => textOf(each, 'IsLatest') !== 'false')
    .map(entryOf)
    .filter(({ key }) => !key.endsWith('/'))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
  const next = textOf(root, 'NextContinuationToken') ?? decodedOf(root, 'NextKeyMarker') ?? decodedOf(root, 'NextMarker');
  return { entries: [...directories, ...files], next: textOf(root, 'IsTruncated') === 'true' ? next : undefined };
}

/** All keys below a directory, in pages. */
export async function* keysBelow(client: Client, bucket: string, prefix: string, signal: AbortSignal): AsyncGenerator<string[]> {
  let token: string | undefined;
  do {
    const query = { 'list-type': '2', prefix, 'encoding-type': 'url', 'continuation-token': token };
    const root = await client.xml('GET', { bucket, query, signal });
    yield childrenOf(root, 'Contents').map((each) => entryOf(each).key);
    token = textOf(root, 'NextContinuationToken');
  } while (token !== undefined);
}

/** Whether there is this file, or anything in this directory. */
export async function exists(client: Client, bucket: string, key: string): Promise<boolean> {
  const root = await client.xml('GET', { bucket, query: { 'list-type': '2', prefix: key, 'max-keys': '1', 'encoding-type': 'url' } });
  return childrenOf(root, 'Contents').some((each) => key.endsWith('/') || entryOf(each).key === key);
}

export function entryOf(item: Element): Entry {
  const entry = { key: decodedOf(item, 'Key') ?? '', modifiedMs: timeOf(item, 'LastModified') };
  return item.tagName === 'DeleteMarker' ? { ...entry, isDeleted: true } : { ...entry, size: Number(textOf(item, 'Size')) };
}

/** `key-marker` alone skips the remaining versions of its key. */
function queryOf(place: Place, cursor: string | undefined): Fields {
  if (place.view === '') return { 'list-type': '2', 'continuation-token': cursor };
  return place.view === WITH_DELETED ? { versions: '', 'key-marker': cursor } : { 'daos-snapshot': place.view, marker: cursor };
}

function decodedOf(parent: Element, name: string): string | undefined {
  const text = textOf(parent, name);
  return text === undefined ? undefined : decodeURIComponent(text);
}
