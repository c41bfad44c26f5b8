// The rows of a listing or of a search, and their order. The gateway lists only by the bytes of names, so the page sorts.
import { formatCount, plural } from '@daos/console-app/web/format';

import type { Client } from './client';
import { RESPONSE_ENTRIES, directoryOf, isDirectory, keysBelow, listPart, nameOf, type Entry, type Place } from './listing';
import type { Work } from './work';

/** The page holds no more rows than this in memory. */
export const ROWS_MAX = 200_000;

const NAMES = new Intl.Collator(undefined, { numeric: true });

export interface Order {
  readonly column: 'name' | 'size' | 'modifiedMs';
  readonly isDescending: boolean;
}

export interface Rows {
  readonly entries: readonly Entry[];
  /** The cursor of the rest of a directory. */
  readonly next?: string | undefined;
  /** A search was canceled, or has reached `ROWS_MAX`. */
  readonly isCut?: boolean;
}

/** A directory from the cursor on: all of it, or about one response. When it is canceled, it returns what it has. */
export async function listRows(client: Client, place: Place, cursor: string | undefined, isWhole: boolean, work: Work): Promise<Rows> {
  const entries: Entry[] = [];
  let next = cursor;
  try {
    // Older versions count against the limit of a response, and are not shown.
    do {
      const part = await listPart(client, place, '/', next, work.signal);
      entries.push(...part.subdirectories, ...part.keys.filter(({ key }) => !isDirectory(key)));
      next = part.next;
      if (isWhole) work.report(`${plural(entries.length, 'item')} read`);
    } while (next !== undefined && entries.length < (isWhole ? ROWS_MAX : RESPONSE_ENTRIES / 2));
  } catch (error) {
    if (!work.signal.aborted || next === undefined) throw error;
  }
  return { entries, next };
}

/** The files and directories at any depth whose names contain the text, in any case. When it is canceled, it returns what it has. */
export async function searchRows(client: Client, place: Place, text: string, work: Work): Promise<Rows> {
  const folded = (name: string): string => name.normalize().toLowerCase();
  const [wanted, start] = [folded(text), directoryOf(place.prefix).length];
  const found = new Map<string, Entry>();
  let count = 0;
  try {
    for await (const batch of keysBelow(client, place, work.signal)) {
      for (const entry of batch) {
        const candidates = [...directoriesOf(entry.key, start), ...(isDirectory(entry.key) ? [] : [entry])];
        for (const each of candidates) if (folded(nameOf(each.key)).includes(wanted)) found.set(each.key, each);
      }
      work.report(`${plural((count += batch.length), 'file')} searched, ${formatCount(found.size)} found`);
      if (found.size >= ROWS_MAX) return { entries: [...found.values()], isCut: true };
    }
  } catch (error) {
    if (!work.signal.aborted) throw error;
  }
  return { entries: [...found.values()], isCut: work.signal.aborted };
}

/** Directories come first. Numbers in names compare by their values. */
export function sorted(entries: readonly Entry[], { column, isDescending }: Order): Entry[] {
  const isFile = ({ key }: Entry): number => Number(!isDirectory(key));
  const compare = (a: Entry, b: Entry): number =>
    (column === 'name' ? 0 : (a[column] ?? 0) - (b[column] ?? 0)) || NAMES.compare(a.key, b.key);
  return entries.toSorted((a, b) => isFile(a) - isFile(b) || (isDescending ? compare(b, a) : compare(a, b)));
}

/** Those in a key that end after the offset `start`. */
function directoriesOf(key: string, start: number): Entry[] {
  return [...key.slice(start).matchAll(/\//g)].map(({ index }) => ({ key: key.slice(0, start + index + 1) }));
}
