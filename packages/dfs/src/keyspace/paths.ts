import type { ArrayLink, DaosObject, Lease, Tx, UpdateIod } from '@daos/client';
import { DaosError, objectIdEquals } from '@daos/common';
import { LruMap } from '@daos/gurt';

import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import { ROOT_NAME } from '../layout.js';
import { changeNames, type Change } from '../namespace/change.js';
import type { Fields } from '../namespace/lookup.js';
import { Access, ROOT_USER, requireAccess, type User } from '../rules/access.js';
import { isClosed, type Location } from './annotation.js';
import { FILE_FIELDS, fetchEntries, fetchEntry, guardOf, isKeyOf, kindOf, type Entry } from './entries.js';
import type { ByteString, KeyPath } from './key.js';
import type { NameChange, NameIndex } from './name_index.js';

const DIRECTORIES_CACHED_MAX = 4096;
/** A lease covers 1 KiB of values, which a long ACL exceeds. */
const LEASED_BYTES_MAX = 768;

/** A directory as it was last read. Its annotation and times may be out of date; the rest is covered by `guard`. */
export class Directory {
  readonly object: DaosObject;
  readonly guard: readonly UpdateIod[];
  readonly lease: Lease | undefined;
  /** The last name that was read for a write was in use, so the next write reads its name instead of guessing that it is free. */
  isBeingOverwritten = false;
  private readonly fingerprint: Buffer;

  constructor(
    fs: FileSystem,
    readonly entry: Entry,
  ) {
    this.object = fs.openDirectoryObject(entry.inode.oid);
    this.guard = guardOf(entry);
    this.fingerprint = fingerprintOf(this.guard);
    this.lease = this.fingerprint.length <= LEASED_BYTES_MAX ? entry.holder.lease(entry.dkey, this.guard) : undefined;
  }

  matches(entry: Entry | undefined): boolean {
    return entry !== undefined && fingerprintOf(guardOf(entry)).equals(this.fingerprint);
  }
}

function fingerprintOf(guard: readonly UpdateIod[]): Buffer {
  return Buffer.concat(guard.flatMap(({ value }) => [Buffer.from(`${value?.length ?? 0}:`), Buffer.from(value ?? '')]));
}

/** How far a path exists. */
export interface Reached {
  readonly directory: Directory;
  /** The directories from the root down to `directory`. */
  readonly above: readonly Entry[];
  /** The components below `directory` that are not directories. */
  readonly missing: readonly ByteString[];
  /** The first of them exists as something else. */
  readonly isBlocked: boolean;
}

/** One attempt of an operation: its transaction, and the cached directories that it has assumed to be unchanged. */
export class Walk {
  readonly assumed: Directory[] = [];
  readonly changes: NameChange[] = [];
  /** It has taken a name for free without reading it, which its commit verifies. */
  hasGuessed = false;
  private readonly tops = new Map<ByteString, Promise<Directory | undefined>>();

  constructor(
    private readonly fs: FileSystem,
    private readonly index: NameIndex,
    private readonly cache: LruMap<ByteString, Directory>,
    readonly tx: Tx,
    readonly mayAssume: boolean,
    readonly mayGuess = false,
  ) {}

  /** Descends from the root, and follows no link of any kind. EACCES when the user may not search a directory. */
  async to(names: readonly ByteString[], user: User, key: string): Promise<Reached> {
    return this.below(await this.root(), names, user, key);
  }

  /** As `to`, from the root or a directory beside it. */
  async below(top: Directory, names: readonly ByteString[], user = ROOT_USER, key = ''): Promise<Reached> {
    let directory = top;
    let path = pathOfTop(top.entry.dkey);
    const above: Entry[] = [];
    for (let depth = 0; ; depth++) {
      above.push(directory.entry);
      requireAccess(user, directory.entry, Access.SEARCH, key);
      const name = names[depth];
      if (name === undefined) return { directory, above, missing: [], isBlocked: false };
      path += `${name}/`;
      const cached = this.assume(path, directory.object);
      const entry = cached ? cached.entry : await this.entry(directory, name);
      if (!entry || kindOf(entry) !== 'directory') {
        this.cache.delete(path);
        return { directory, above, missing: names.slice(depth), isBlocked: entry !== undefined };
      }
      directory = cached ?? this.remember(path, entry);
    }
  }

  async root(): Promise<Directory> {
    const root = await this.top(ROOT_NAME);
    if (!root) throw new DaosError('IO', 'the root directory has no entry: "daos filesystem fix-root" recreates it');
    return root;
  }

  /** A directory whose entry is in the superblock's object. An attempt reads it at most once. */
  top(name: Buffer): Promise<Directory | undefined> {
    const { fs } = this;
    const path = pathOfTop(name);
    let top = this.tops.get(path);
    if (top) return top;
    const cached = this.assume(path, fs.shared);
    top = cached ? Promise.resolve(cached) : fetchEntry(fs, fs.shared, name, this.tx).then((entry) => entry && this.remember(path, entry));
    this.tops.set(path, top);
    return top;
  }

  async entry(directory: Directory, name: ByteString, fields?: Fields, link?: ArrayLink): Promise<Entry | undefined> {
    return (await fetchEntries(this.fs, directory.object, [Buffer.from(name, 'latin1')], this.tx, fields, link))[0];
  }

  /** Every change of a directory's names is announced by this or by `removes`. */
  adds(directory: DaosObject, name: ByteString): void {
    this.changes.push(this.index.begin(directory, name, true));
  }

  removes(directory: DaosObject, name: ByteString): void {
    this.changes.push(this.index.begin(directory, name, false));
  }

  /** For a read-only transaction. Costs no RPC while the leases hold. */
  async wasRight(): Promise<boolean> {
    const doubted = this.assumed.filter(({ lease }) => lease?.covers(this.tx) !== true);
    if (doubted.length === 0) return true;
    const entries = await Promise.all(doubted.map(({ entry }) => fetchEntry(this.fs, entry.holder, entry.dkey, this.tx)));
    return doubted.every((directory, i) => directory.matches(entries[i]));
  }

  private assume(path: ByteString, parent: DaosObject): Directory | undefined {
    const cached = this.mayAssume ? this.cache.get(path) : undefined;
    if (!cached || !objectIdEquals(cached.entry.holder.oid, parent.oid)) return undefined;
    if (!this.assumed.includes(cached)) this.assumed.push(cached);
    return cached;
  }

  /** An unchanged directory keeps its lease. */
  private remember(path: ByteString, entry: Entry): Directory {
    const cached = this.cache.get(path);
    const isSame = cached?.entry.inode.ctimeNs === entry.inode.ctimeNs && objectIdEquals(cached.entry.holder.oid, entry.holder.oid);
    if (isSame && cached.matches(entry)) return cached;
    const directory = new Directory(this.fs, entry);
    this.cache.set(path, directory);
    return directory;
  }
}

function pathOfTop(name: Buffer): ByteString {
  return name === ROOT_NAME || name.equals(ROOT_NAME) ? '' : `/${name.toString()}/`;
}

/** What has the name and the type of a key. */
export interface Found {
  readonly entry: Entry | undefined;
  readonly location: Location;
  /** The deepest directory of the key that exists, and whether that is the key's own. */
  readonly directory: Directory;
  readonly hasParent: boolean;
}

export async function findKey(walk: Walk, path: KeyPath, user: User, link?: ArrayLink): Promise<Found> {
  const { directory, above, missing } = await walk.to(path.parents, user, path.key);
  const hasParent = missing.length === 0;
  const entry = hasParent ? await walk.entry(directory, path.name, path.isDirectory ? undefined : FILE_FIELDS, link) : undefined;
  return { entry: isKeyOf(path, entry) ? entry : undefined, location: { key: path.key, above }, directory, hasParent };
}

/**
 * Runs operations on paths, each as one transaction. The first attempt takes directories from a cache. Its result or refusal counts only
 * if their identity and permissions were current, so a `chmod` or `rename` by any client applies to the next operation.
 */
export class Paths {
  private readonly cache = new LruMap<ByteString, Directory>(DIRECTORIES_CACHED_MAX);

  constructor(
    private readonly fs: FileSystem,
    private readonly index: NameIndex,
  ) {}

  read<T>(read: (walk: Walk) => Promise<T>): Promise<T> {
    return this.fs.read(async (tx) => {
      const walk = new Walk(this.fs, this.index, this.cache, tx, true);
      try {
        const result = await read(walk);
        if (await walk.wasRight()) return result;
      } catch (error) {
        if (error instanceof DaosError || (await walk.wasRight())) throw error;
      }
      return read(new Walk(this.fs, this.index, this.cache, tx, false));
    });
  }

  /** EBUSY while the keyspace is closed. Without `usesCache`, the times of the directories are current too. */
  async change<T>(make: (walk: Walk, change: Change) => Promise<T>, usesCache = true): Promise<T> {
    const walks: Walk[] = [];
    let committed: Walk | undefined;
    const run = (mayAssume: boolean): Promise<T> =>
      changeNames(this.fs, [], async (change) => {
        const { tx } = change;
        // A guess is far more often wrong than a cached directory.
        const isCached = mayAssume && (change.mayGuess || walks.at(-1)?.hasGuessed === true);
        const walk = new Walk(this.fs, this.index, this.cache, tx, isCached, isCached && change.mayGuess);
        walks.push(walk);
        if (isClosed((await walk.root()).entry.mark)) throw new DfsError('EBUSY', 'change', '/', 'the container is being destroyed');
        const result = await make(walk, change);
        for (const { lease, entry, guard } of walk.assumed) {
          if (lease) tx.rely(lease);
          else tx.expect(entry.holder, entry.dkey, guard);
        }
        return result;
      });
    try {
      const result = await run(usesCache).catch((error: unknown) => {
        // No commit has checked the assumptions behind this refusal.
        if (error instanceof DaosError || !walks.at(-1)?.mayAssume) throw error;
        return run(false);
      });
      committed = walks.at(-1);
      return result;
    } finally {
      for (const walk of walks) for (const change of walk.changes) this.index.end(change, walk === committed);
    }
  }
}
