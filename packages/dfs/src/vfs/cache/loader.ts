import { LeaseLevel, type ArrayLink, type ObjectLease } from '@daos/client';
import { isDaosError, objectIdEquals, objectIdToKey, objectIdToString, type ObjectId } from '@daos/common';
import { forEachLimit, getLogger } from '@daos/gurt';

import { unlessDer } from '../../error.js';
import { objectLife } from '../../file_system.js';
import { isFile } from '../../layout.js';
import { FileLink, type Entry } from '../../namespace/lookup.js';
import { sharedIdOf, sharedName } from '../../namespace/shared_inodes.js';
import { walkTree } from '../../namespace/walk.js';
import { fileContent, type Content, type ReadEntry, type VfsStore } from '../store/store.js';
import type { Listed } from '../types.js';
import type { ChunkCache } from './chunk_cache.js';
import { keyOf, type InodeCache } from './inode_cache.js';
import type { Holder, Node } from './node.js';

/** Entries that are read in search of an inode which another client has renamed. */
export const SEARCHED_ENTRIES_MAX = 100_000;
const READS_IN_FLIGHT = 32;
/** After so many lookups of missing names a directory is listed, as far as they have paid for. */
const LISTING_MISSES = [8, 32, 128, 512];
const NAMES_PER_MISS = 32;

type Searched = Pick<Entry, 'name' | 'inode'>;
/** Called before the file's content is kept. */
type OnNewFile = (node: Node) => void;

/** Reads facts from the store into the cache. */
export class Loader {
  constructor(
    private readonly cache: InodeCache,
    private readonly chunks: ChunkCache,
    private readonly store: VfsStore,
    /** Targets report the present state of an object, which is not that of a snapshot. */
    private readonly isSnapshot: boolean,
  ) {}

  /** Renews or requests the lease of a file or directory, or of a holder without one. It may be refused. */
  async lease(lease: ObjectLease, owner: Node | undefined, level: LeaseLevel, insists = false): Promise<void> {
    const { leases } = this.cache;
    await (leases.renew(lease, level) ?? (owner ? this.acquire([owner], level, insists) : leases.acquire([lease], level)));
  }

  /** Reads the size and epochs of files and directories, in one RPC per target, and leases them at `level` if it can. */
  async contents(nodes: readonly Node[], level: LeaseLevel): Promise<void> {
    await forEachLimit(this.isSnapshot ? nodes : await this.acquire(nodes, level), READS_IN_FLIGHT, async (node) => {
      const read = this.cache.beginContentRead(node);
      let content: Content | undefined;
      try {
        content = await this.store.readContent(node.inode);
      } finally {
        this.cache.installContent(read, content, false);
      }
    });
  }

  async entries(holder: Holder, names: readonly Buffer[]): Promise<ReadEntry[]> {
    const at = this.cache.tick();
    const found = await this.store.readEntries(holder.oid, names);
    names.forEach((name, i) => {
      const entry = found[i];
      if (!(entry instanceof Error)) this.cache.install(holder, keyOf(name), entry, at);
    });
    return found;
  }

  /** Throws if the entry is damaged. */
  async entry(holder: Holder, name: Buffer): Promise<void> {
    const [found] = await this.entries(holder, [name]);
    if (found instanceof Error) throw found;
  }

  /**
   * As `entry`. With `fileLevel`, the same request describes a small file, and leases it unless that is `NONE`. A directory in which this
   * client alone keeps creating names is listed, so that it need not ask for each.
   */
  async lookUp(holder: Holder, name: Buffer, fileLevel?: LeaseLevel): Promise<void> {
    const { chunks } = this;
    if (fileLevel === undefined) await this.entry(holder, name);
    else {
      const [found] = await this.files(holder, [name], fileLevel, chunks.expectsReads, () => chunks.fileLookedUp());
      if (found instanceof Error) throw found;
    }
    if (!holder.owner || holder.entries.get(keyOf(name))?.node || !this.cache.leases.holds(holder.lease, LeaseLevel.EXCLUSIVE)) return;
    if (!LISTING_MISSES.includes(++holder.misses)) return;
    let left = holder.misses * NAMES_PER_MISS;
    try {
      for await (const page of this.list(holder)) if ((left -= page.length) < 0) break;
    } catch (error) {
      // The lookup has its answer.
      if (!isDaosError(error)) throw error;
      getLogger('dfs').debug(`cannot list a directory after ${holder.misses} missing names: ${error.message}`);
    }
  }

  /** As `entries`. The same requests describe the small files that are new to the cache, and lease them unless `level` is `NONE`. */
  files(holder: Holder, names: readonly Buffer[], level: LeaseLevel, withContent: boolean, onNew: OnNewFile): Promise<ReadEntry[]> {
    const read = (grants: ArrayLink['grants']): Promise<ReadEntry[]> => {
      const link = (grants ?? this.isSnapshot) && withContent ? FileLink.CONTENT : FileLink.STAT;
      return this.entriesWithFiles(holder, names, { grants, ...link }, onNew);
    };
    return level === LeaseLevel.NONE ? read(undefined) : this.cache.leases.withGrants(read);
  }

  /** A directory's names in pages, of which the last is the return value. It leaves the cache as it is. */
  async *names(holder: Holder, limit: number): AsyncGenerator<Buffer[], Buffer[]> {
    if (this.cache.isLeased(holder.completeAt, holder.lease)) {
      const page: Buffer[] = [];
      for (const { node, name } of holder.entries.values()) if (node && page.push(name) === limit) yield page.splice(0);
      return page;
    }
    for (let anchor: Uint8Array | undefined; ;) {
      const { names, next } = await this.store.listNames(holder.oid, anchor, limit);
      if (!next) return names;
      anchor = next;
      yield names;
    }
  }

  async xattrs(node: Node): Promise<void> {
    const { home } = node;
    const at = this.cache.tick();
    const xattrs = await this.store.readXattrs({ directory: home.holder.oid, name: home.name });
    // The name must have led to the node all the while.
    await this.entry(home.holder, home.name);
    if (node.home === home && home.node === node && !home.batch && at > Math.max(home.floor, node.xattrsAt)) {
      [node.xattrs, node.xattrsAt] = [xattrs, at];
    }
  }

  async storedBytes(node: Node): Promise<void> {
    const { size } = node.content;
    // The last byte is always stored. None is if the file was removed meanwhile, which must not look like one hole.
    const storedBytes = (await this.store.array(node.inode).countStored(size)) || size;
    node.content = { ...node.content, storedBytes };
  }

  /** A directory's entries, page by page. If nothing was evicted meanwhile, the cache is complete at the end. */
  async *list(holder: Holder): AsyncGenerator<Listed[]> {
    const at = this.cache.tick();
    let isSound = true;
    let anchor: Uint8Array | undefined;
    do {
      const { names, next } = await this.store.listNames(holder.oid, anchor);
      const found = await this.entries(holder, names);
      isSound &&= !found.some((entry) => entry instanceof Error);
      anchor = next;
      if (!anchor && isSound && at > Math.max(holder.floor, holder.evictedAt, holder.completeAt)) this.complete(holder, at);
      yield names.flatMap((name, i): Listed[] => {
        const entry = found[i];
        if (entry instanceof Error) return [{ name, oid: undefined, mode: 0 }];
        return entry ? [{ name, oid: entry.inode.oid, mode: entry.inode.mode }] : [];
      });
    } while (anchor);
  }

  /**
   * Finds out what has become of a node that is no longer at its home. An inode is stored in its directory, so one that was renamed has
   * to be searched for: first where it was, then further and further away.
   */
  async locate(node: Node, searches: boolean): Promise<void> {
    const { home, absence } = node;
    const isAway = (): boolean => node.home === home && home.node !== node;
    if (!node.directory) {
      const name = sharedName(sharedIdOf(node.oid));
      await this.entry(this.cache.single(name), name);
      if (!isAway()) return;
    }
    const { epoch } = node.content;
    const readLife = (): ReturnType<typeof objectLife> => objectLife(node.lease && this.store.life(node.inode));
    let life = await readLife();
    let isOrphan = absence?.isOrphan ?? false;
    if (!life.isPunched && searches && !absence?.isSearched) {
      isOrphan = !node.directory && (await this.store.isOrphan(node.oid));
      const search = isOrphan ? undefined : await this.search(node, (oid) => objectIdEquals(oid, node.oid));
      if (search === 'found') return;
      // It may have been freed meanwhile.
      if (!isOrphan) life = await readLife();
      // S3 has moved it into the history of its key.
      isOrphan ||= search === 'absent' && !node.directory;
    }
    if (!isAway()) return;
    const { born, punched, isPunched } = life;
    const isSearched = isPunched || searches || absence?.isSearched === true;
    // Aggregation removes a punch together with what it has hidden, and a rollback leaves none in a file whose writes were still buffered.
    const wasSeen = !node.directory && node.linkedEpoch !== 0n;
    const hasLostContent = born === 0n ? wasSeen || node.wasWritten : wasSeen && born > node.linkedEpoch && born !== punched;
    const isRemoved = isPunched || hasLostContent || (absence?.isRemoved ?? false);
    const size = isPunched && !node.directory ? await unlessDer('EP_OLD', this.store.sizeBefore(node.inode, punched)) : undefined;
    const past = size === undefined ? undefined : { epoch: punched, size };
    if (isAway()) node.absence = { isRemoved, isOrphan, past, isSearched, epoch };
  }

  /** Whether a search that begins where the first node was last seen finds an entry of any of them. */
  async isInTree(nodes: readonly Node[]): Promise<boolean> {
    const [first] = nodes;
    const wanted = new Set(nodes.map(({ oid }) => objectIdToKey(oid)));
    return first !== undefined && (await this.search(first, (oid) => wanted.has(objectIdToKey(oid)))) === 'found';
  }

  private async entriesWithFiles(holder: Holder, names: readonly Buffer[], link: ArrayLink, onNew: OnNewFile): Promise<ReadEntry[]> {
    const { cache, chunks, store } = this;
    const { grants } = link;
    const at = cache.tick();
    const entries = await store.readEntries(holder.oid, names, link);
    const files = entries.flatMap((found, i) => {
      if (found instanceof Error) return [];
      // This client may have modified a file that it knows while the request was in flight.
      const isNew = found && isFile(found.inode) && !cache.find(found.inode.oid);
      cache.install(holder, keyOf(names[i] as Buffer), found, at);
      const node = isNew ? cache.find(found.inode.oid) : undefined;
      if (!node?.lease) return [];
      onNew(node);
      const small = found?.small;
      if (!small || small.size > store.chunkSizeOf(node.inode)) return [];
      return { node, lease: node.lease, small, read: cache.beginContentRead(node, at) };
    });
    const granted = files.flatMap(({ lease, small: { grant } }) => (grant ? [[lease, grant] as const] : []));
    if (grants && granted.length > 0) await cache.leases.adopt(granted, grants);
    for (const { node, lease, small, read } of files) {
      const isLeased = small.grant !== undefined && grants?.stands(small.grant) === true && cache.leases.holds(lease, LeaseLevel.SHARED);
      cache.installContent(read, fileContent({ isInFirstGroup: true, ...small }), isLeased);
      if (small.content && node.dataFloor < at) chunks.keep(node, small.content, isLeased ? cache.tick() : at);
    }
    return entries;
  }

  /** Returns the nodes whose state the targets have not reported. */
  private async acquire(nodes: readonly Node[], level: LeaseLevel, insists = false): Promise<Node[]> {
    const { cache, store } = this;
    const reads = nodes.map((node) => cache.beginContentRead(node));
    const leases = nodes.map(({ lease }) => lease as ObjectLease);
    const states = await cache.leases.acquire(leases, level, insists);
    const unknown: Node[] = [];
    for (const [i, read] of reads.entries()) {
      const [{ node }, state] = [read, states[i]];
      const isLeased = state?.heldSince === (leases[i] as ObjectLease).heldSince && state.heldSince !== Infinity;
      // Without a lease, a file may have changed between the replies of two groups.
      const isConsistent = state && (isLeased || state.groups.size === 1 || node.directory !== undefined);
      cache.installContent(read, isConsistent ? store.contentOf(node.inode, state) : undefined, isLeased);
      if (!isConsistent) unknown.push(node);
    }
    return unknown;
  }

  /** What the listing that began at `at` has not seen does not exist, unless this client has created it since. */
  private complete(holder: Holder, at: number): void {
    for (const { key } of holder.entries.values()) this.cache.install(holder, key, undefined, at);
    [holder.completeAt, holder.misses] = [at, 0];
  }

  private async search(node: Node, isWanted: (oid: ObjectId) => boolean): Promise<'found' | 'absent' | 'unknown'> {
    const starts = new Set<Node>();
    for (let at = node.home.holder.owner; at && !starts.has(at); at = at.home.holder.owner) starts.add(at);
    const seen = new Set<string>();
    let left = SEARCHED_ENTRIES_MAX;
    for (const start of starts.add(this.cache.root)) {
      const names: Buffer[] = [];
      const hasEnded = await walkTree<Searched>(start.oid, {
        order: 'breadthFirst',
        // Each listing may recall another client's lease.
        ahead: 1,
        seen: seen.add(objectIdToString(start.oid)),
        list: (oid) => this.uncached(oid),
        visit(entries, { path }) {
          const found = entries.find(({ inode }) => isWanted(inode.oid));
          if (found) names.push(...[...path, found].map(({ name }) => name));
          return found !== undefined || (left -= entries.length + 1) <= 0;
        },
      });
      if (hasEnded) return names.length > 0 ? this.walk(start, names) : 'unknown';
    }
    return 'absent';
  }

  /** Lists the intact entries of a directory, and leaves the cache as it is. */
  private async *uncached(directory: ObjectId): AsyncGenerator<Searched[]> {
    let anchor: Uint8Array | undefined;
    do {
      const { names, next } = await this.store.listNames(directory, anchor);
      const found = await this.store.readEntries(directory, names);
      yield found.flatMap((entry, i) => (!entry || entry instanceof Error ? [] : { name: names[i] as Buffer, inode: entry.inode }));
      anchor = next;
    } while (anchor);
  }

  /** Looks up a path, which gives the nodes on it their homes. */
  private async walk(start: Node, path: readonly Buffer[]): Promise<'found'> {
    let holder = start.directory;
    for (const name of path) {
      if (!holder) break;
      await this.entry(holder, name);
      holder = holder.entries.get(keyOf(name))?.node?.directory;
    }
    return 'found';
  }
}
