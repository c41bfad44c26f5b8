import { forEachLimit } from '@daos/gurt';

import { entryChange, entryRemove, entryXattrNames, firstName } from '../entry.js';
import { DfsError, unless } from '../error.js';
import type { FileSystem } from '../file_system.js';
import { ROOT_NAME } from '../layout.js';
import type { Change } from '../names/change.js';
import { dropNamed } from '../names/hard_link.js';
import { requireRemovable, type User } from '../rules/access.js';
import { closedMark, decodeImplicitMark, implicitMark } from './annotation.js';
import { REMOVAL_KEYS_MAX, removeBatch, type KeyRemoval } from './batch_removal.js';
import { Xattr, kindOf, type Entry } from './entries.js';
import type { ByteString } from './key.js';
import type { Directory, Paths, Walk } from './paths.js';
import { currentInfo, newDirectory, type Publication } from './publish.js';
import { emptyDirectoriesBelow } from './trees.js';

const PRUNES_IN_FLIGHT = 16;

/** Removes keys, and the implicit directories that they leave empty. */
export class Remover {
  constructor(
    private readonly fs: FileSystem,
    private readonly paths: Paths,
  ) {}

  /** A missing key is no error, and its condition is not evaluated. A directory that is not empty stays until it is. */
  async remove({ path, user, condition }: Publication): Promise<void> {
    const { key } = path;
    const parent = await this.paths.change(async (walk, change) => {
      const { directory, above, missing } = await walk.to(path.parents, user, key);
      if (missing.length > 0) return undefined;
      const entry = await walk.entry(directory, path.name);
      // An earlier attempt may have removed the key, and failed before it pruned.
      if (!entry || kindOf(entry) !== (path.isDirectory ? 'directory' : 'file')) return directory;
      requireRemovable(user, directory.entry, entry, key);
      condition?.(await currentInfo(this.fs, { key, above }, entry, walk.tx));
      if (!path.isDirectory) {
        walk.removes(directory.object, path.name);
        await entryRemove(change.tx, directory.object, Buffer.from(path.name, 'latin1'));
        await dropNamed(change, [entry.named]);
      } else if (!(await this.removeIfDisposable(walk, change, directory, entry, user)) && entry.annotation) {
        const xattrs = new Map([
          [Xattr.annotation, undefined],
          [Xattr.mark, entry.mark ?? implicitMark(user)],
        ]);
        await entryChange(change.tx, entry.holder, entry.dkey, {}, xattrs);
      }
      return directory;
    }, condition === undefined);
    await this.prune(parent, path.parents, user);
  }

  /** Returns the keys that are gone; see `removeBatch`. */
  async removeFiles(all: readonly KeyRemoval[]): Promise<Set<string>> {
    const gone = new Set<string>();
    for (let at = 0; at < all.length; at += REMOVAL_KEYS_MAX) {
      const removed = await removeBatch(this.paths, all.slice(at, at + REMOVAL_KEYS_MAX));
      await forEachLimit(removed, PRUNES_IN_FLIGHT, async ({ directory, removals }) => {
        for (const { path } of removals) gone.add(path.key);
        if (removals[0]) await this.prune(directory, removals[0].path.parents, removals[0].user);
      });
    }
    return gone;
  }

  /** Refuses all changes for a time, in the transaction that finds no entry but unannotated directories. ENOTEMPTY otherwise. */
  async closeIfEmpty(forMs: number): Promise<void> {
    const { fs } = this;
    await this.paths.change(async (walk, { tx }) => {
      if (!(await emptyDirectoriesBelow(fs, (await walk.root()).entry, tx))) {
        throw new DfsError('ENOTEMPTY', 'close', '/', 'the container holds files, links or directories');
      }
      await entryChange(tx, fs.shared, ROOT_NAME, {}, [[Xattr.mark, closedMark(Date.now() + forMs)]]);
    });
  }

  reopen(): Promise<void> {
    return entryChange(undefined, this.fs.shared, ROOT_NAME, {}, [[Xattr.mark, undefined]]);
  }

  /** Not part of the removal's transaction, which would then conflict with every other change in the directory. */
  private async prune(start: Directory | undefined, names: readonly ByteString[], user: User): Promise<void> {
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
      return (await this.removeIfDisposable(walk, change, directory, entry, user)) ? directory : undefined;
    });
  }

  /** Only an empty directory that is still as a key would create it: anything that a user has set on it would be lost. */
  private async removeIfDisposable(walk: Walk, change: Change, parent: Directory, entry: Entry, user: User): Promise<boolean> {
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
    await entryRemove(change.tx, holder, dkey);
    await change.unlink(inode, 'any');
    return true;
  }
}
