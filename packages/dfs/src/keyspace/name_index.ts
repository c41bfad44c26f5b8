import { isUtf8 } from 'node:buffer';

import { LeaseLevel, type DaosObject, type ObjectLease, type Tx } from '@daos/client';
import { objectIdToKey, type Epoch, type ObjectId } from '@daos/common';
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
/** More changes than this are merged at once, so that a directory that is not listed again holds no growing backlog. */
const PENDING_CHANGES_MAX = 1024;

/** A change of a directory by this client, from before its commit until after it. */
export interface NameChange {
  readonly directory: bigint;
  readonly name: ByteString;
  readonly isAdded: boolean;
  /** Of a removal: the name may have been created again since. */
  isOvertaken: boolean;
}

/** The names of a large directory. They may include some that are gone, which a listing skips. */
class Sorted {
  /** Of the directory's last change before the names were read. */
  epoch: Epoch | undefined;
  /** The tick of the lease session at which the names were last known to be complete. */
  verifiedAt = 0;
  /** Listings during which the names were known to be current. */
  listings = new LruMap<string, true>(LISTINGS_MAX);
  /** At most one, which bounds the memory of concurrent listings. */
  reading: Promise<void> | undefined;
  /** This client's changes that `names` lacks: whether each name exists. */
  readonly pending = new Map<ByteString, boolean>();
  names: readonly ByteString[] = [];

  /** A snapshot needs no lease. */
  constructor(readonly lease: ObjectLease | undefined) {}

  /** Listings in progress keep the array that they have. */
  merged(): readonly ByteString[] {
    if (this.pending.size === 0) return this.names;
    const pieces: (readonly ByteString[])[] = [];
    let from = 0;
    for (const name of [...this.pending.keys()].sort()) {
      const at = lowerBound(this.names, name);
      pieces.push(this.names.slice(from, at), this.pending.get(name) ? [name] : []);
      from = this.names[at] === name ? at + 1 : at;
    }
    let head: readonly ByteString[] = [];
    for (let i = 0; i < pieces.length; i += PENDING_CHANGES_MAX) head = head.concat(...pieces.slice(i, i + PENDING_CHANGES_MAX));
    this.names = head.concat(this.names.slice(from));
    // A read in progress may lack the changes too.
    if (!this.reading) this.pending.clear();
    return this.names;
  }
}

/**
 * The names of directories in byte order. The store lists them by hash, so those of large directories are kept. Under a shared lease only
 * this client changes a directory, and its changes are applied to the names. Without one, any change has them read again.
 */
export class NameIndex {
  private readonly cache = new LruMap<bigint, Sorted>(DIRECTORIES_CACHED_MAX + 1);
  private readonly removals = new Set<NameChange>();

  /** `keys` keeps the names of small directories. */
  constructor(
    private readonly fs: FileSystem,
    private readonly keys?: { names(directory: ObjectId): readonly ByteString[] | undefined; missedNames(directory: DaosObject): void },
  ) {}

  /** Leaves out names that are not UTF-8. `listing` identifies the pages that belong together. */
  async namesOf(directory: DaosObject, listing: string | undefined): Promise<readonly ByteString[]> {
    const few = await this.fewNamesOf(directory);
    if (few) return few;
    const sorted = this.sortedOf(directory);
    const isContinued = listing !== undefined && sorted.names.length > REREAD_NAMES_MAX && sorted.listings.has(listing);
    if (!isContinued && !(await this.isLeased(sorted))) await this.verify(directory, sorted);
    if (listing !== undefined) sorted.listings.set(listing, true);
    return sorted.merged();
  }

  begin(directory: DaosObject, name: ByteString, isAdded: boolean): NameChange {
    const change = { directory: objectIdToKey(directory.oid), name, isAdded, isOvertaken: false };
    if (isAdded) this.note(change);
    else this.removals.add(change);
    return change;
  }

  /** An addition counts whatever its outcome, which may be unknown. */
  end(change: NameChange, isCommitted: boolean): void {
    this.removals.delete(change);
    if (change.isAdded || (isCommitted && !change.isOvertaken)) this.note(change);
  }

  /** Undefined unless one round trip returns all names. */
  async fewNamesOf(directory: DaosObject): Promise<readonly ByteString[] | undefined> {
    if (this.cache.has(objectIdToKey(directory.oid))) return undefined;
    const cached = this.keys?.names(directory.oid);
    const names = cached ?? (await readFewNames(directory, undefined));
    if (names && !cached) this.keys?.missedNames(directory);
    return names;
  }

  private note({ directory, name, isAdded }: NameChange): void {
    const sorted = this.cache.peek(directory);
    if (!sorted) return;
    if (isAdded) for (const removal of this.removals) removal.isOvertaken ||= removal.name === name;
    sorted.pending.set(name, isAdded);
    if (sorted.pending.size >= PENDING_CHANGES_MAX && !sorted.reading) sorted.merged();
  }

  private async isLeased({ lease, verifiedAt }: Sorted): Promise<boolean> {
    if (!lease) return false;
    const leases = this.fs.container.leaseSession();
    if (lease.heldSince < verifiedAt && !leases.holds(lease, LeaseLevel.SHARED)) await leases.renew(lease, LeaseLevel.SHARED);
    return leases.coversForMs(lease, verifiedAt) > 0;
  }

  private async verify(directory: DaosObject, sorted: Sorted): Promise<void> {
    const leases = this.fs.container.leaseSession();
    if (sorted.lease && leases.mayGet(sorted.lease, LeaseLevel.SHARED)) await leases.acquire([sorted.lease], LeaseLevel.SHARED);
    const at = leases.tick();
    const epoch = this.fs.snapshot?.epoch ?? (await directory.queryMaxEpoch(undefined));
    // A read that is in progress may have started before the last change. The one after it has not.
    if (sorted.epoch !== epoch) await sorted.reading;
    if (sorted.epoch !== epoch) await (sorted.reading ??= this.read(directory, sorted, epoch).finally(() => (sorted.reading = undefined)));
    sorted.verifiedAt = Math.max(sorted.verifiedAt, at);
  }

  private async read(directory: DaosObject, sorted: Sorted, epoch: Epoch): Promise<void> {
    sorted.merged();
    for (const removal of this.removals) removal.isOvertaken = true;
    const names = await readNames(this.fs, directory);
    [sorted.names, sorted.epoch, sorted.listings] = [names, epoch, new LruMap(LISTINGS_MAX)];
    this.evictAllBut(sorted);
  }

  private sortedOf({ oid }: DaosObject): Sorted {
    let sorted = this.cache.get(objectIdToKey(oid));
    if (sorted) return sorted;
    sorted = new Sorted(
      this.fs.isSnapshot ? undefined : this.fs.container.leaseSession().lease(oid, undefined, { recalled: () => undefined }),
    );
    this.cache.set(objectIdToKey(oid), sorted);
    this.evictAllBut(sorted);
    return sorted;
  }

  /** As far as the limits require, starting with the directory that was listed least recently. */
  private evictAllBut(kept: Sorted): void {
    let total = [...this.cache.values()].reduce((sum, { names }) => sum + names.length, 0);
    for (const id of this.cache.keys()) {
      const oldest = this.cache.peek(id);
      if (!oldest || oldest === kept || (total <= NAMES_CACHED_MAX && this.cache.size <= DIRECTORIES_CACHED_MAX)) break;
      total -= oldest.names.length;
      if (oldest.lease) this.fs.container.leaseSession().forget(oldest.lease);
      this.cache.delete(id);
    }
  }
}

/** Undefined unless one round trip returns all names. */
export async function readFewNames(directory: DaosObject, tx: Tx | undefined): Promise<ByteString[] | undefined> {
  const names: ByteString[] = [];
  let unfinished = 0;
  await forEachLimit(directory.layout().groups.keys(), GROUPS_IN_FLIGHT, async (group) => {
    const page = await directory.listDkeys(tx, { group, limit: FIRST_PAGE_NAMES });
    addNames(names, page.items);
    if (page.next) unfinished++;
  });
  return unfinished > 0 ? undefined : names.sort();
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
