import { isUtf8 } from 'node:buffer';

import type { DaosObject } from '@daos/client';
import { objectIdToKey, type Epoch } from '@daos/common';
import { LruMap, forEachLimit } from '@daos/gurt';

import type { ByteString } from './key.js';

const FIRST_PAGE_NAMES = 256;
const PAGE_NAMES = 4096;
const GROUPS_IN_FLIGHT = 16;
/** About 50 MB per keyspace. The directory that was read last is kept even if it has more. */
const NAMES_CACHED_MAX = 1_000_000;
const DIRECTORIES_CACHED_MAX = 1024;
/** The later pages of a listing do not read a directory of more names again because it has changed. */
const REREAD_NAMES_MAX = 10_000;
const LISTINGS_MAX = 64;

interface Sorted {
  readonly names: readonly ByteString[];
  /** Of the directory's last change before the names were read. */
  readonly epoch: Epoch;
  /** Listings during which the names were known to be current. */
  readonly listings: LruMap<string, true>;
}

/** The names of directories in byte order. The store lists them by hash, so those of large directories are kept until they change. */
export class NameIndex {
  private readonly cache = new LruMap<bigint, Sorted>(DIRECTORIES_CACHED_MAX);

  /** Leaves out names that are not UTF-8. `listing` identifies the pages that belong together. */
  async namesOf(directory: DaosObject, listing: string | undefined): Promise<readonly ByteString[]> {
    const id = objectIdToKey(directory.oid);
    let sorted = this.cache.get(id);
    if (sorted && listing !== undefined && sorted.names.length > REREAD_NAMES_MAX && sorted.listings.has(listing)) return sorted.names;
    const few = sorted ? undefined : await readNames(directory, true);
    if (few) return few;
    const epoch = await directory.queryMaxEpoch(undefined);
    if (sorted?.epoch !== epoch) {
      sorted = { names: (await readNames(directory, false)) ?? [], epoch, listings: new LruMap(LISTINGS_MAX) };
      this.keep(id, sorted);
    }
    if (listing !== undefined) sorted.listings.set(listing, true);
    return sorted.names;
  }

  private keep(id: bigint, sorted: Sorted): void {
    this.cache.set(id, sorted);
    let total = [...this.cache.values()].reduce((sum, { names }) => sum + names.length, 0);
    for (const oldest of this.cache.keys()) {
      if (total <= NAMES_CACHED_MAX || oldest === id) break;
      total -= this.cache.peek(oldest)?.names.length ?? 0;
      this.cache.delete(oldest);
    }
  }
}

/** With `onlyIfFew`, undefined unless one page per group holds all. */
async function readNames(directory: DaosObject, onlyIfFew: boolean): Promise<ByteString[] | undefined> {
  const names: ByteString[] = [];
  const limit = onlyIfFew ? FIRST_PAGE_NAMES : PAGE_NAMES;
  let unfinished = 0;
  await forEachLimit(directory.layout().groups.keys(), GROUPS_IN_FLIGHT, async (group) => {
    let anchor: Uint8Array | undefined;
    do {
      const page = await directory.listDkeys(undefined, { group, anchor, limit });
      for (const key of page.items) if (isUtf8(key)) names.push(Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1'));
      anchor = page.next;
    } while (anchor && !onlyIfFew);
    if (anchor) unfinished++;
  });
  return unfinished > 0 ? undefined : names.sort();
}

/** The index of the first name that is not less than `name`. */
export function lowerBound(names: readonly ByteString[], name: ByteString): number {
  let [low, high] = [0, names.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((names[middle] ?? '') < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
