import { isDaosError } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { entryChange, entryXattrNames } from '../entry.js';
import { DfsError, unless } from '../error.js';
import type { FileSystem } from '../file_system.js';
import { HISTORY_NAMES, ROOT_NAME } from '../layout.js';
import type { Change } from '../namespace/change.js';
import { firstName, pagesOf } from '../namespace/walk.js';
import { requireRemovable, type User } from '../rules/access.js';
import { FENCE_MARK, closedMark, decodeImplicitMark, implicitMark } from './annotation.js';
import { FILE_FIELDS, Xattr, fetchEntries, isKeyOf, kindOf, type Entry } from './entries.js';
import type { ByteString } from './key.js';
import type { Directory, Paths, Walk } from './paths.js';
import { newDirectory, type Publication } from './publish.js';
import { currentInfo } from './sizes.js';
import { emptyDirectoriesBelow } from './trees.js';
import { replaceCustodian } from './versions/key_tree.js';
import { versioningOf } from './versions/status.js';

const DIRECTORIES_IN_FLIGHT = 16;
/** Keys per commit. A conflict repeats all of them. */
const BATCH_KEYS_MAX = 256;
/** A batch whose keys others keep changing gives way to single removals. */
const BATCH_ATTEMPTS_MAX = 4;

/** Keys of one directory that one user removes. */
type Siblings = [Publication, ...Publication[]];

interface Removed {
  readonly gone: string[];
  readonly parents: Map<Publication, Directory>;
}

/** Removes keys, and the implicit directories that they leave empty. */
export class Remover {
  constructor(
    private readonly fs: FileSystem,
    private readonly paths: Paths,
  ) {}

  /** A missing key is no error, and its condition is not evaluated. Returns the directory to `prune`. */
  async removeOne(walk: Walk, change: Change, removal: Publication): Promise<Directory | undefined> {
    return (await this.removeIn(walk, change, [removal], true)).parents.get(removal);
  }

  /** Removes the entry of a key with its data. A directory that is not empty stays until it is. */
  async discard(walk: Walk, change: Change, parent: Directory, entry: Entry, { path, user }: Publication): Promise<void> {
    if (!path.isDirectory) {
      walk.removes(parent.object, path.name);
      await change.remove([entry.named]);
    } else if (!(await this.removeIfDisposable(walk, change, parent, [...path.parents, path.name], entry, user)) && entry.annotation) {
      const xattrs = { [Xattr.annotation]: undefined, [Xattr.mark]: entry.mark ?? implicitMark(user) };
      await entryChange(change.tx, entry.holder, entry.dkey, {}, Object.entries(xattrs));
    }
  }

  /**
   * Removes distinct keys of regular files, many per commit, and returns those that are gone. The others are unchanged, and left to
   * single removals: keys that have versions, hard links, other types, and all keys of a batch that fails for a reason that may not concern each, such as a permission.
   */
  async removeFiles(all: readonly Publication[]): Promise<Set<string>> {
    const gone: string[] = [];
    for (const batch of pagesOf(all, BATCH_KEYS_MAX)) {
      let attempts = 0;
      const removed = await this.paths
        .change(async (walk, change) => {
          const isLeft = ++attempts > BATCH_ATTEMPTS_MAX || (await versioningOf(walk)) !== undefined;
          return this.removeIn(walk, change, isLeft ? [] : batch, false);
        })
        .catch((error: unknown) => {
          if (!(error instanceof DfsError) && !isDaosError(error, 'OVERFLOW', 'NOSPACE')) throw error;
        });
      if (!removed) continue;
      gone.push(...removed.gone);
      await this.pruneAll(removed);
    }
    return new Set(gone);
  }

  /** Refuses all changes for a time, in the transaction that finds no version, and no entry but unannotated directories. ENOTEMPTY otherwise. */
  async closeIfEmpty(forMs: number): Promise<void> {
    const { fs } = this;
    await this.paths.change(async (walk, { tx }) => {
      if (!(await emptyDirectoriesBelow(fs, (await walk.root()).entry, tx))) {
        throw new DfsError('ENOTEMPTY', 'close', '/', 'the container holds files, links or directories');
      }
      const table = await walk.top(HISTORY_NAMES.table);
      if (table && (await firstName(table.object, tx))) {
        throw new DfsError('ENOTEMPTY', 'close', '/', 'the container holds old versions or delete markers: delete them by their IDs');
      }
      tx.intend('free');
      await entryChange(tx, fs.shared, ROOT_NAME, {}, [[Xattr.mark, closedMark(Date.now() + forMs)]]);
    });
  }

  async reopen(): Promise<void> {
    const mark = (await this.paths.read(versioningOf)) && FENCE_MARK;
    await entryChange(undefined, this.fs.shared, ROOT_NAME, {}, [[Xattr.mark, mark]]);
  }

  private async removeIn(walk: Walk, change: Change, batch: readonly Publication[], takesHardLinks: boolean): Promise<Removed> {
    const { gone, parents }: Removed = { gone: [], parents: new Map() };
    const files: Entry['named'][] = [];
    await forEachLimit(byDirectory(batch), DIRECTORIES_IN_FLIGHT, async (siblings) => {
      const [first] = siblings;
      const { directory, above, missing } = await walk.to(first.path.parents, first.user, first.path.key);
      // Also without an entry: an earlier attempt may have removed the key, and failed before it pruned.
      if (missing.length === 0) parents.set(first, directory);
      const names = missing.length > 0 ? [] : siblings.map(({ path }) => Buffer.from(path.name, 'latin1'));
      const entries = await fetchEntries(this.fs, directory.object, names, walk.tx, first.path.isDirectory ? undefined : FILE_FIELDS);
      for (const [i, removal] of siblings.entries()) {
        const { path, user, condition } = removal;
        const [entry, { key }] = [entries[i], path];
        if (entry && ((entry.named.sharedId && !takesHardLinks) || !isKeyOf(path, entry))) continue;
        gone.push(key);
        if (!entry) continue;
        requireRemovable(user, directory.entry, entry, key);
        condition?.(await currentInfo(this.fs, { key, above }, entry, walk.tx));
        if (path.isDirectory) await this.discard(walk, change, directory, entry, removal);
        else {
          walk.removes(directory.object, path.name);
          files.push(entry.named);
        }
      }
    });
    await change.remove(files);
    return { gone, parents };
  }

  private pruneAll({ parents }: Removed): Promise<void> {
    return forEachLimit(parents, DIRECTORIES_IN_FLIGHT, ([{ path, user }, directory]) => this.prune(directory, path.parents, user));
  }

  /** Not part of the removal's transaction, which would then conflict with every other change in the directory. */
  async prune(start: Directory | undefined, names: readonly ByteString[], user: User): Promise<void> {
    let candidate = start;
    for (let depth = names.length - 1; depth >= 0; depth--) {
      if (!candidate || !decodeImplicitMark(candidate.entry.mark) || (await firstName(candidate.object, undefined))) return;
      candidate = await unless(['EACCES', 'EBUSY'], this.removeImplicit(names.slice(0, depth), names[depth] ?? '', user));
    }
  }

  /** Returns the parent if the directory was removed. */
  private removeImplicit(parents: readonly ByteString[], name: ByteString, user: User): Promise<Directory | undefined> {
    return this.paths.change(async (walk, change) => {
      const { directory, missing } = await walk.to(parents, user, name);
      const entry = missing.length === 0 ? await walk.entry(directory, name) : undefined;
      if (!entry || kindOf(entry) !== 'directory' || !decodeImplicitMark(entry.mark) || entry.annotation) return undefined;
      requireRemovable(user, directory.entry, entry, name);
      return (await this.removeIfDisposable(walk, change, directory, [...parents, name], entry, user)) ? directory : undefined;
    });
  }

  /** Only an empty directory that is still as a key would create it: anything that a user has set on it would be lost. */
  private async removeIfDisposable(
    walk: Walk,
    change: Change,
    parent: Directory,
    names: readonly ByteString[],
    entry: Entry,
    user: User,
  ): Promise<boolean> {
    const { inode, holder, dkey } = entry;
    const fresh = newDirectory(this.fs, parent.entry, decodeImplicitMark(entry.mark)?.owner ?? user, inode.oid);
    const isInherited = (name: 'acl' | 'defaultAcl'): boolean =>
      entry[name]?.toString('hex') === fresh.xattrs.get(Xattr[name])?.toString('hex');
    const isAsCreated = (['mode', 'uid', 'gid', 'chunkSize', 'objectClass'] as const).every((field) => inode[field] === fresh.inode[field]);
    if (!isAsCreated || !isInherited('acl') || !isInherited('defaultAcl')) return false;
    const [xattrs, child] = await Promise.all([
      entryXattrNames(holder, dkey, change.tx),
      firstName(this.fs.openDirectoryObject(inode.oid), change.tx),
    ]);
    if (child || !xattrs.every((name) => Object.values<string>(Xattr).includes(name))) return false;
    walk.removes(holder, dkey.toString('latin1'));
    await change.remove([entry.named]);
    await replaceCustodian(walk, change, names, { from: entry });
    return true;
  }
}

function byDirectory(batch: readonly Publication[]): Iterable<Siblings> {
  const users = [...new Set(batch.map(({ user }) => user))];
  const groups = new Map<string, Siblings>();
  for (const removal of batch) {
    const key = [users.indexOf(removal.user), ...removal.path.parents].join('/');
    if (!groups.get(key)?.push(removal)) groups.set(key, [removal]);
  }
  return groups.values();
}
