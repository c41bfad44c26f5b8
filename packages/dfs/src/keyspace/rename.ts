// Renames a file or a directory in one commit. It does no more than the user could do by copying and deleting each key, so its transaction
// reads the whole tree.
import { isDaosError } from '@daos/common';

import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import { changedNow } from '../names/rename.js';
import type { Change } from '../namespace/change.js';
import { Fields, entryFetchWhole } from '../namespace/lookup.js';
import { namesOf, walkTree } from '../namespace/walk.js';
import { Access, requireAccess, requireRemovable, type User } from '../rules/access.js';
import { Xattr, fetchEntries, isKeyOf, kindOf, type Entry } from './entries.js';
import { exposedMode, exposureOfCopy, mayOwn } from './exposure.js';
import { KEY_BYTES_MAX, parseKey, type KeyPath } from './key.js';
import type { Directory, Paths, Walk } from './paths.js';
import type { Publisher } from './publish.js';
import type { Remover } from './removal.js';
import { holdsKey } from './trees.js';
import { versioningOf } from './versions/status.js';

/** The commit lists all that was read, and has a limited size. */
const ENTRIES_MAX = 5000;
/** What decides the kind of an entry, and access to it. */
const CHECKED_FIELDS = new Fields([Xattr.acl, Xattr.link], false);

export interface RenameRequest {
  /** Both end in a slash for a directory. */
  readonly from: string;
  readonly to: string;
  /** Throws unless a key may move. It gets what follows `from` in each key, and in that of each directory, perhaps more than once. */
  readonly check: (suffix: string) => void;
}

interface Move {
  readonly from: KeyPath;
  readonly to: KeyPath;
  readonly user: User;
  readonly check: RenameRequest['check'];
}

export class Renamer {
  constructor(
    private readonly fs: FileSystem,
    private readonly paths: Paths,
    private readonly publisher: Publisher,
    private readonly remover: Remover,
  ) {}

  /** False when the source does not exist. EEXIST when the new name is taken, and EXDEV when the keys have to be copied instead. */
  async rename(user: User, request: RenameRequest): Promise<boolean> {
    const [from, to] = [parseKey(request.from), parseKey(request.to)];
    if (from.isDirectory !== to.isDirectory)
      throw new DfsError('EINVAL', 'rename', to.key, 'both keys end in "/" for a directory, and neither for a file');
    if (from.isDirectory && to.key.startsWith(from.key))
      throw new DfsError('EINVAL', 'rename', from.key, 'a directory cannot move into itself: choose a key outside it');
    const move = { from, to, user, check: request.check };
    const parent = await this.paths
      .change((walk, change) => this.attempt(walk, change, move), false)
      .catch((error: unknown) => {
        throw isDaosError(error, 'OVERFLOW') ? needsCopy(from, 'its entries are too many for one transaction') : error;
      });
    await this.remover.prune(parent, from.parents, user);
    return parent !== undefined;
  }

  /** Returns the directory that has lost the entry. */
  private async attempt(walk: Walk, change: Change, move: Move): Promise<Directory | undefined> {
    const { from, to, user } = move;
    if (await versioningOf(walk)) throw needsCopy(from, 'versions belong to their key, so a bucket with versioning cannot rename');
    const source = await walk.to(from.parents, user, from.key);
    const entry = source.missing.length === 0 ? await walk.entry(source.directory, from.name) : undefined;
    if (!isKeyOf(from, entry)) return undefined;
    requireMovable(move, source.directory.entry, entry, '');

    const target = await walk.to(to.parents, user, to.key);
    if (target.isBlocked) throw new DfsError('ENOTDIR', 'rename', to.key, 'a component of the key exists, and is not a directory');
    requireAccess(user, target.directory.entry, Access.WRITE, to.key);
    const existing = target.missing.length === 0 ? await walk.entry(target.directory, to.name) : undefined;
    // No listing shows it, and no request deletes it.
    if (existing && kindOf(existing) === 'directory' && !(await holdsKey(this.fs, existing)))
      throw needsCopy(from, 'a directory without keys has the new name');
    if (existing) throw new DfsError('EEXIST', 'rename', to.key, 'this name is taken: choose another, or delete what has it');

    const apart = from.parents.findIndex((name, depth) => name !== to.parents[depth]);
    if (apart >= 0 && gainsReaders(entry, source.above.slice(apart + 1), user))
      throw needsCopy(from, 'it would leave a directory that keeps other users from reading it');
    // A snapshot's file is guarded by the directories that have its path now.
    const hasClosed = from.isDirectory && (await this.requireMovableBelow(walk, move, entry));
    if (hasClosed && (await this.fs.container.listSnapshots()).length > 0)
      throw needsCopy(from, 'its closed directories keep other users from reading the snapshots of their files');

    const place = { folder: source.directory.object, name: Buffer.from(from.name, 'latin1') };
    const moved = await entryFetchWhole(place.folder, place.name, walk.tx);
    if (!moved) return undefined;
    const parent = await this.publisher.createParents(walk, change, target, { path: to, user });
    walk.removes(place.folder, from.name);
    walk.adds(parent.object, to.name);
    await change.erase(place);
    await change.add({ folder: parent.object, name: Buffer.from(to.name, 'latin1') }, await changedNow(change, moved));
    return source.directory;
  }

  /** Returns whether a directory of the tree keeps some users out. */
  private async requireMovableBelow({ tx }: Walk, move: Move, top: Entry): Promise<boolean> {
    const { fs } = this;
    let [count, hasClosed] = [0, isClosed(top)];
    await walkTree<Entry>(top.inode.oid, {
      order: 'breadthFirst',
      async *list(oid) {
        const directory = fs.openDirectoryObject(oid);
        for await (const names of namesOf(directory, { tx })) {
          yield (await fetchEntries(fs, directory, names, tx, CHECKED_FIELDS)).filter((entry) => entry !== undefined);
        }
      },
      visit(entries, { path }) {
        count += entries.length;
        hasClosed ||= entries.some(isClosed);
        if (count > ENTRIES_MAX) throw needsCopy(move.from, `a rename moves at most ${ENTRIES_MAX} entries`);
        const above = path.map(componentOf).join('');
        for (const entry of entries) requireMovable(move, path.at(-1) ?? top, entry, above + componentOf(entry));
      },
    });
    return hasClosed;
  }
}

function isClosed(entry: Entry): boolean {
  return kindOf(entry) === 'directory' && ((entry.inode.mode & 0o055) !== 0o055 || entry.acl !== undefined);
}

/** A refusal names only the top, because the user may not be allowed to list what is below it. */
function requireMovable({ from, to, user, check }: Move, parent: Entry, entry: Entry, suffix: string): void {
  const kind = kindOf(entry);
  requireRemovable(user, parent, entry, from.key);
  if (kind === 'other') return;
  requireAccess(user, entry, kind === 'file' ? Access.READ : Access.READ | Access.SEARCH, from.key);
  if (Buffer.byteLength(to.key + suffix) > Math.max(KEY_BYTES_MAX, Buffer.byteLength(from.key + suffix)))
    throw new DfsError('ENAMETOOLONG', 'rename', to.key, `a key below it would exceed ${KEY_BYTES_MAX} bytes: choose a shorter name`);
  check(suffix);
}

/** Whether the entry admits a user whom one of the directories that it leaves keeps out. A copy would get a narrower mode. */
function gainsReaders(entry: Entry, left: readonly Entry[], user: User): boolean {
  const exposure = { ...exposureOfCopy(entry, left), denied: 0 };
  const { mode, uid } = entry.inode;
  return left.length > 0 && (exposedMode(entry, exposure) !== mode || (uid !== user.uid && !mayOwn(uid, exposure)));
}

function componentOf(entry: Entry): string {
  return `${entry.named.name.toString()}${kindOf(entry) === 'directory' ? '/' : ''}`;
}

function needsCopy({ key }: KeyPath, reason: string): DfsError {
  return new DfsError('EXDEV', 'rename', key, reason);
}
