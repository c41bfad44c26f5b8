import { isUtf8 } from 'node:buffer';

import type { DaosObject } from '@daos/client';
import { objectIdToKey, type Epoch } from '@daos/common';
import { LruMap, forEachLimit } from '@daos/gurt';

import type { FileSystem } from '../file_system.js';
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
  /** At most one per directory, which bounds the memory of concurrent listings. */
  private readonly reads = new Map<bigint, Promise<Sorted>>();

  constructor(private readonly fs: FileSystem) {}

  /** Leaves out names that are not UTF-8. `listing` identifies the pages that belong together. */
  async namesOf(directory: DaosObject, listing: string | undefined): Promise<readonly ByteString[]> {
    const id = objectIdToKey(directory.oid);
    const kept = this.cache.get(id);
    if (kept && listing !== undefined && kept.names.length > REREAD_NAMES_MAX && kept.listings.has(listing)) return kept.names;
    const few = await this.fewNamesOf(directory);
    if (few) return few;
    const epoch = await directory.queryMaxEpoch(undefined);
    let sorted = this.cache.get(id);
    // A read that is in progress may have started before the last change. The one after it has not.
    if (sorted?.epoch !== epoch) sorted = await this.reads.get(id);
    if (sorted?.epoch !== epoch) sorted = await (this.reads.get(id) ?? this.read(id, directory, epoch));
    if (listing !== undefined) sorted.listings.set(listing, true);
    return sorted.names;
  }

  /** Undefined unless one round trip returns all names. */
  async fewNamesOf(directory: DaosObject): Promise<ByteString[] | undefined> {
    if (this.cache.has(objectIdToKey(directory.oid))) return undefined;
    const names: ByteString[] = [];
    let unfinished = 0;
    await forEachLimit(directory.layout().groups.keys(), GROUPS_IN_FLIGHT, async (group) => {
      const page = await directory.listDkeys(undefined, { group, limit: FIRST_PAGE_NAMES });
      addNames(names, page.items);
      if (page.next) unfinished++;
    });
    return unfinished > 0 ? undefined : names.sort();
  }

  private read(id: bigint, directory: DaosObject, epoch: Epoch): Promise<Sorted> {
    const read = readNames(this.fs, directory)
      .then((names) => {
        const sorted: Sorted = { names, epoch, listings: new LruMap(LISTINGS_MAX) };
        this.keep(id, sorted);
        return sorted;
      })
      .finally(() => this.reads.delete(id));
    this.reads.set(id, read);
    return read;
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

/**
 * Each page is read in a transaction, so that any change that it lacks raises the directory's epoch. A plain read would skip an undecided
 * change that the epoch already includes, and would let a late one commit below that epoch.
 */
async function readNames(fs: FileSystem, directory: DaosObject): Promise<ByteString[]> {
  const names: ByteString[] = [];
  await forEachLimit(directory.layout().groups.keys(), GROUPS_IN_FLIGHT, async (group) => {
    let anchor: Uint8Array | undefined;
    do {
      const page = await fs.read((tx) => directory.listDkeys(tx, { group, anchor, limit: PAGE_NAMES }));
      addNames(names, page.items);
      anchor = page.next;
    } while (anchor);
  });
  return names.sort();
}

function addNames(names: ByteString[], dkeys: readonly Uint8Array[]): void {
  for (const dkey of dkeys) if (isUtf8(dkey)) names.push(Buffer.from(dkey.buffer, dkey.byteOffset, dkey.length).toString('latin1'));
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
