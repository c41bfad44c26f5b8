// ZIP files, which the gateway streams to the browser's download manager.
import { textOf, type Client } from './client';
import { decodedOf, directoryOf, nameOf, type Place } from './listing';
import { uriEncode, type Resource } from './signature';

/** The names are part of a URL, and the gateway accepts 16 KiB of headers. */
const NAMES_BYTES_MAX = 11_000;

export interface Summary {
  readonly files: number;
  readonly bytes: number;
  /** The files that are left out. */
  readonly unreadable: number;
  readonly firstUnreadable: string | undefined;
}

export function archiveNameOf({ bucket, prefix }: Place, keys: readonly string[]): string {
  const subject = keys.length === 1 ? (keys[0] ?? '') : directoryOf(prefix);
  return `${nameOf(subject).replace(/\/$/, '') || bucket}.zip`;
}

/** `keys` are below the place, or are only its own directory. */
export function archiveOf(place: Place, keys: readonly string[]): Resource {
  const { bucket, prefix } = place;
  const directory = directoryOf(prefix);
  const names = keys[0] === directory ? undefined : JSON.stringify(keys.map((key) => key.slice(directory.length)));
  if (uriEncode(names ?? '').length > NAMES_BYTES_MAX)
    throw new Error('The selected names are too long for one download. Select fewer, or download their directory.');
  return { bucket, query: { 'daos-zip': archiveNameOf(place, keys), prefix, names } };
}

/** Fails as the download would, which a browser does not explain. */
export async function summaryOf(client: Client, archive: Resource, signal: AbortSignal): Promise<Summary> {
  const root = await client.xml('GET', { ...archive, query: { ...archive.query, 'dry-run': '' }, signal });
  const numberOf = (name: string): number => Number(textOf(root, name));
  return {
    files: numberOf('Files'),
    bytes: numberOf('Size'),
    unreadable: numberOf('Unreadable'),
    firstUnreadable: decodedOf(root, 'FirstUnreadable'),
  };
}
