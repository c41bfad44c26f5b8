// Lists directories and walks trees for all front ends; see "The namespace layer" in the README.
import type { DaosObject, Tx } from '@daos/client';
import { objectIdEquals, objectIdToString, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { isDirectory, type Inode } from '../layout.js';
import { Fields, existing, lookUp, type Entry } from './lookup.js';

const PAGE_NAMES = 512;
const DIRECTORIES_AHEAD = 16;

/** The names of a directory in pages, none of them empty. `firstLimit` is for a caller that probably needs only the first names. */
export async function* namesOf(
  folder: DaosObject,
  {
    tx,
    signal,
    firstLimit = PAGE_NAMES,
  }: { readonly tx?: Tx | undefined; readonly signal?: AbortSignal; readonly firstLimit?: number } = {},
): AsyncGenerator<Buffer[]> {
  let anchor: Uint8Array | undefined;
  let limit = firstLimit;
  do {
    const { items, next } = await folder.listDkeys(tx, { anchor, limit, ...(signal && { signal }) });
    anchor = next;
    if (items.length === 0) continue;
    limit = PAGE_NAMES;
    yield items.map((key) => Buffer.from(key));
  } while (anchor);
}

/** The first name in a directory that is not among `ignored`, which are Latin-1. */
export async function firstName(folder: DaosObject, tx: Tx | undefined, ignored?: ReadonlySet<string>): Promise<Buffer | undefined> {
  for await (const names of namesOf(folder, { tx, firstLimit: ignored?.size ? PAGE_NAMES : 1 })) {
    const found = names.find((name) => !ignored?.has(name.toString('latin1')));
    if (found) return found;
  }
  return undefined;
}

/** The entries of a directory with their inodes, in pages. `shared`: see `LookupOptions`. */
export async function* entriesOf(folder: DaosObject, shared?: DaosObject): AsyncGenerator<Entry[]> {
  for await (const names of namesOf(folder)) yield existing(await lookUp(folder, names, Fields.INODE, { shared }));
}

/** A directory of a walk, and the entries that lead to it from the top. */
export interface Reached<E> {
  readonly oid: ObjectId;
  readonly path: readonly E[];
}

export interface TreeWalk<E> {
  /** `depthFirst` visits a page before the trees below it, and `childrenFirst` after them. Their memory use grows only with the depth. */
  readonly order: 'breadthFirst' | 'depthFirst' | 'childrenFirst';
  readonly list: (directory: ObjectId, path: readonly E[]) => AsyncIterator<readonly E[]>;
  /** Gets one page at a time. A result of `true` ends the walk. */
  readonly visit: (entries: readonly E[], directory: Reached<E>) => unknown;
  /** The number of directories whose first pages are read concurrently. */
  readonly ahead?: number;
  /** IDs of directories that are not entered. The walk adds those that it finds. */
  readonly seen?: Set<string>;
}

/** Visits all entries below a directory, and returns true if `visit` has ended the walk. No read is in flight when it returns. */
export function walkTree<E extends { readonly inode: Inode }>(top: ObjectId, walk: TreeWalk<E>): Promise<boolean> {
  const { order, list, visit, ahead = DIRECTORIES_AHEAD, seen } = walk;
  const enters = ({ inode }: E, path: readonly E[]): boolean => {
    if (!isDirectory(inode) || objectIdEquals(inode.oid, top)) return false;
    // A damaged tree may have cycles.
    return seen ? seen.size < seen.add(objectIdToString(inode.oid)).size : !path.some((up) => objectIdEquals(up.inode.oid, inode.oid));
  };
  const visitPage = async (entries: readonly E[], directory: Reached<E>, nextLevel: Reached<E>[]): Promise<boolean> => {
    const below = order === 'breadthFirst' ? nextLevel : [];
    for (const entry of entries) if (enters(entry, directory.path)) below.push({ oid: entry.inode.oid, path: [...directory.path, entry] });
    if (order === 'childrenFirst' && (await visitAll(below))) return true;
    return (await visit(entries, directory)) === true || (order === 'depthFirst' && visitAll(below));
  };
  const visitAll = async (directories: readonly Reached<E>[]): Promise<boolean> => {
    const nextLevel: Reached<E>[] = [];
    for (const group of pagesOf(directories, ahead)) {
      const listings = group.map((directory) => ({ directory, pages: list(directory.oid, directory.path) }));
      const firsts: IteratorResult<readonly E[]>[] = [];
      await forEachLimit(listings.entries(), ahead, async ([i, { pages }]) => (firsts[i] = await pages.next()));
      for (const [i, { directory, pages }] of listings.entries()) {
        for (let page = firsts[i]; page && !page.done; page = await pages.next()) {
          if (await visitPage(page.value, directory, nextLevel)) return true;
        }
      }
    }
    return nextLevel.length > 0 && visitAll(nextLevel);
  };
  return visitAll([{ oid: top, path: [] }]);
}

export function* pagesOf<T>(items: readonly T[], size = PAGE_NAMES): Generator<T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}
