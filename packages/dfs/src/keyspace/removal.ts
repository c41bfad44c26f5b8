import type { DaosObject, Tx } from '@daos/client';

import { entryRemove } from '../entry.js';
import { DfsError, isDfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import { ROOT_NAME } from '../layout.js';
import type { Change } from '../names/change.js';
import { IMPLICIT_MARK, closedMark } from './annotation.js';
import { Akey, fetchEntry, kindOf, type Entry } from './entries.js';
import type { ByteString } from './key.js';
import type { Directory, Paths } from './paths.js';
import { requireRemovable, type User } from './permissions.js';
import { currentInfo, type Publication } from './publish.js';
import type { UnnamedFiles } from './unnamed.js';

/** A tree of more empty directories than one transaction should read counts as not empty. */
const EMPTY_DIRECTORIES_MAX = 1024;

/** Removes keys, and the implicit directories that they leave empty. */
export class Remover {
  constructor(
    private readonly fs: FileSystem,
    private readonly paths: Paths,
    private readonly unnamed: UnnamedFiles,
  ) {}

  /** A missing key is no error, and its condition is not evaluated. A directory that is not empty stays until it is. */
  async remove({ path, user, condition }: Publication): Promise<void> {
    const { key } = path;
    const parent = await this.paths.change(async (walk, change) => {
      const { directory, missing } = await walk.to(path.parents, user, key);
      if (missing.length > 0) return undefined;
      const entry = await walk.entry(directory, path.name);
      // An earlier attempt may have removed the key, and failed before it pruned.
      if (!entry || kindOf(entry) !== (path.isDirectory ? 'directory' : 'file')) return directory;
      requireRemovable(user, directory.entry, entry, key);
      condition?.(await currentInfo(this.fs, key, entry, walk.tx));
      if (!path.isDirectory) {
        await entryRemove(change.tx, directory.object, Buffer.from(path.name, 'latin1'));
        await this.unnamed.drop(change, entry);
      } else if (!(await removeIfEmpty(change, entry)) && entry.annotation) {
        await entry.holder.punchAkeys(change.tx, entry.dkey, [Akey.annotation]);
        await entry.holder.update(change.tx, entry.dkey, [{ akey: Akey.mark, type: 'single', value: IMPLICIT_MARK }]);
      }
      return directory;
    });
    await this.prune(parent, path.parents, user);
  }

  /** Refuses all changes for a time, in the transaction that finds no entry but unannotated directories. ENOTEMPTY otherwise. */
  async closeIfEmpty(forMs: number): Promise<void> {
    const { fs } = this;
    await this.paths.change(async (walk, change) => {
      const directories = [(await walk.root()).object];
      for (const directory of directories) {
        for await (const name of directory.dkeys(change.tx)) {
          const entry = await fetchEntry(fs, directory, Buffer.from(name), change.tx);
          if (!entry) continue;
          if (kindOf(entry) !== 'directory' || entry.annotation || directories.length > EMPTY_DIRECTORIES_MAX) {
            throw new DfsError('ENOTEMPTY', 'close', '/', 'the container holds files, links or directories');
          }
          directories.push(change.openFolder(entry.inode.oid));
        }
      }
      await fs.shared.update(change.tx, ROOT_NAME, [{ akey: Akey.mark, type: 'single', value: closedMark(Date.now() + forMs) }]);
    });
  }

  reopen(): Promise<void> {
    return this.fs.shared.punchAkeys(undefined, ROOT_NAME, [Akey.mark]);
  }

  /** Not part of the removal's transaction, which would then conflict with every other change in the directory. */
  private async prune(start: Directory | undefined, names: readonly ByteString[], user: User): Promise<void> {
    let candidate = start;
    for (let depth = names.length - 1; depth >= 0; depth--) {
      if (!candidate?.entry.mark?.equals(IMPLICIT_MARK) || !(await isEmpty(candidate.object))) return;
      candidate = await this.removeImplicit(names.slice(0, depth), names[depth] ?? '', user).catch((error: unknown) => {
        if (isDfsError(error, 'EACCES', 'EBUSY')) return undefined;
        throw error;
      });
    }
  }

  /** Returns the parent if the directory was removed. */
  private removeImplicit(parents: readonly ByteString[], name: ByteString, user: User): Promise<Directory | undefined> {
    return this.paths.change(async (walk, change) => {
      const { directory, missing } = await walk.to(parents, user, name);
      const entry = missing.length === 0 ? await walk.entry(directory, name) : undefined;
      if (!entry || kindOf(entry) !== 'directory' || !entry.mark?.equals(IMPLICIT_MARK) || entry.annotation) return undefined;
      requireRemovable(user, directory.entry, entry, name);
      return (await removeIfEmpty(change, entry)) ? directory : undefined;
    });
  }
}

async function removeIfEmpty(change: Change, { inode, holder, dkey }: Entry): Promise<boolean> {
  if (!(await isEmpty(change.openFolder(inode.oid), change.tx))) return false;
  await entryRemove(change.tx, holder, dkey);
  await change.dropObject(inode);
  return true;
}

async function isEmpty(directory: DaosObject, tx?: Tx): Promise<boolean> {
  let anchor: Uint8Array | undefined;
  do {
    const page = await directory.listDkeys(tx, { anchor, limit: 1 });
    if (page.items.length > 0) return false;
    anchor = page.next;
  } while (anchor);
  return true;
}
