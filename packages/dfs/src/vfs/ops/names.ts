// Operations on the namespace. Each is one attempt: see `View`.
import { DfsError } from '../../error.js';
import { NAME_BYTES_MAX, S_IFLNK, S_IFMT, S_IFREG } from '../../layout.js';
import { nameBytes } from '../../name.js';
import { LINKS_MAX, sharedIdOf, sharedName } from '../../namespace/shared_inodes.js';
import { asParent, checkSymlinkTarget, newEntry, type Creation } from '../../rules/new_entry.js';
import { keyOf } from '../cache/inode_cache.js';
import type { Holder, Node } from '../cache/node.js';
import type { Context } from '../context.js';
import type { Change } from '../journal/change.js';
import { Conflict } from '../store/store.js';
import { waitFor, type View } from '../view.js';

/** Cached locations of different ages can form a cycle. */
const DEPTH_MAX = 2048;

export interface RenameMode {
  readonly noReplace?: boolean;
  readonly exchanges?: boolean;
}

/** A name in a directory. */
export interface Place {
  readonly parent: Node;
  readonly name: Buffer;
}

export function checkName(name: Buffer, syscall: string): void {
  if (name.length > NAME_BYTES_MAX) throw new DfsError('ENAMETOOLONG', syscall, name.toString());
  nameBytes(name, syscall);
}

/** One attempt of an operation on names. */
export class Names {
  constructor(
    private readonly context: Context,
    private readonly view: View,
    private readonly change: Change,
  ) {}

  /** Without a name the file is an orphan until it is linked. EEXIST. */
  create(parent: Node, name: Buffer | undefined, creation: Creation): () => Node {
    const holder = this.enter(parent);
    if (name && this.view.entry(holder, name)) throw this.view.error('EEXIST', parent, name);
    const type = creation.mode & S_IFMT;
    if (type === S_IFLNK) checkSymlinkTarget(creation.target, parent.path);
    const oid = this.context.store.newOid(parent.inode, type === S_IFREG, name);
    if (oid instanceof Promise) waitFor(oid);
    return this.change.create(holder, name, newEntry(asParent(parent), creation, oid, this.change.nowNs, true));
  }

  /** `unlink` or `rmdir`. */
  remove({ parent, name }: Place, isDirectory: boolean): void {
    const { view } = this;
    const holder = view.directory(parent);
    view.mayGuess = !this.change.claims(holder);
    const node = view.entry(holder, name);
    if (!node) throw view.error('ENOENT', parent, name);
    if (isDirectory !== (node.directory !== undefined)) throw view.error(isDirectory ? 'ENOTDIR' : 'EISDIR', parent, name);
    this.drop(node, { parent, name });
    this.change.remove(holder, name);
  }

  rename(from: Place, to: Place, { noReplace, exchanges }: RenameMode): void {
    const { view, change } = this;
    const source = view.directory(from.parent);
    change.claims(source);
    const target = this.enter(to.parent);
    if (exchanges) view.linked(from.parent);
    const moved = view.entry(source, from.name);
    const replaced = view.entry(target, to.name);
    if (!moved || (exchanges && !replaced))
      throw moved ? view.error('ENOENT', to.parent, to.name) : view.error('ENOENT', from.parent, from.name);
    if (replaced && noReplace) throw view.error('EEXIST', to.parent, to.name);
    if (moved === replaced) return;
    this.refuseCycle(moved, from.parent, to.parent);
    if (replaced && exchanges) {
      this.refuseCycle(replaced, to.parent, from.parent);
      this.move(replaced, to, from);
    } else {
      if (replaced) {
        if (!moved.directory !== !replaced.directory) throw view.error(moved.directory ? 'ENOTDIR' : 'EISDIR', to.parent, to.name);
        this.drop(replaced, to);
      }
      change.remove(source, from.name);
    }
    this.move(moved, from, to);
  }

  /** With its second link an inode moves to the superblock's object, and stays there. An orphan gets its first link. */
  link(node: Node, { parent, name }: Place): void {
    const { view, change } = this;
    if (node.directory) throw view.error('EPERM', node, undefined, 'a directory cannot have hard links');
    const holder = this.enter(parent);
    view.mayGuess = false;
    if (view.entry(holder, name)) throw view.error('EEXIST', parent, name);
    view.decided(node);
    this.afterStreams(node);
    if (node.state === 'orphan') {
      change.put(holder, name, node, false);
      change.patch(node, node.inode.linkCount === undefined ? {} : { linkCount: 1 });
      return;
    }
    change.claims(node.home.holder);
    view.linked(node);
    const linkCount = (node.inode.linkCount ?? 1) + 1;
    if (linkCount > LINKS_MAX) throw view.error('EMLINK', node);
    if (node.home.holder.owner) {
      const shared = sharedName(sharedIdOf(node.oid));
      const single = this.context.cache.single(shared);
      change.claims(single);
      if (view.entry(single, shared)) throw new Conflict();
      view.xattrs(node);
      change.put(node.home.holder, node.home.name, node, true);
      change.put(single, shared, node, false);
    }
    change.put(holder, name, node, true);
    change.patch(node, { linkCount });
  }

  /** The entries of a directory that is about to get one. ENOENT when it was removed. */
  private enter(directory: Node): Holder {
    const { view } = this;
    const holder = view.directory(directory);
    view.mayGuess = !this.change.claims(holder);
    view.linked(directory);
    return holder;
  }

  /** For a node whose entry is removed or replaced. */
  private drop(node: Node, { parent, name }: Place): void {
    const { view, change } = this;
    if (node.directory) {
      // Unless the cache knows the directory under its lease, the commit checks that it is empty.
      if (!change.claims(node) || !view.isComplete(node.directory)) change.needsCheck();
      else if ([...node.directory.entries.values()].some((dentry) => dentry.node)) throw view.error('ENOTEMPTY', parent, name);
    } else if (!node.home.holder.owner) {
      change.claims(node.home.holder);
      view.linked(node);
      const linkCount = (node.inode.linkCount ?? 1) - 1;
      if (linkCount > 0) {
        change.patch(node, { linkCount });
        return;
      }
      change.remove(node.home.holder, node.home.name);
    }
    change.free(node);
  }

  private move(node: Node, from: Place, to: Place): void {
    const { view, change } = this;
    const isReference = !node.home.holder.owner;
    if (isReference) change.claims(node.home.holder);
    view.linked(node);
    // Two reads have found it in different places.
    if (!isReference && (node.home.holder !== from.parent.directory || node.home.key !== keyOf(from.name))) throw new Conflict();
    if (!isReference) view.xattrs(node);
    this.afterStreams(node);
    change.put(view.directory(to.parent), to.name, node, isReference);
    change.patch(node, {});
  }

  /** Other clients must not find a file under a new name while some of its data is still on its way. */
  private afterStreams(node: Node): void {
    const storing = this.context.streams.settled(node);
    if (storing) waitFor(storing);
  }

  /** A directory must not move below itself. Its new ancestors must stay where they are until the commit, which no lease here ensures. */
  private refuseCycle(moved: Node, from: Node, to: Node): void {
    if (!moved.directory || from === to) return;
    const { view, change } = this;
    change.needsCheck();
    for (let at: Node | undefined = to, depth = 0; at; at = at.home.holder.owner) {
      if (at === moved) throw view.error('EINVAL', moved, undefined, 'cannot move a directory into itself');
      if (++depth > DEPTH_MAX) throw view.error('ESTALE', to);
      view.linked(at);
      change.anchored.push(at);
    }
  }
}
