import type { ArrayObject, DaosObject, Tx } from '@daos/client';
import type { ObjectId } from '@daos/common';

import { entryChange, entryExpect, type WholeEntry } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import { S_IFDIR, S_IFREG, S_ISGID, S_ISUID } from '../layout.js';
import type { Change } from '../namespace/change.js';
import { Access, requireAccess, requireRemovable, type User } from '../rules/access.js';
import { asParent, newEntry, type Creation, type Parent } from '../rules/new_entry.js';
import { AnnotationOffset, NO_CONTENT, encodeAnnotation, implicitMark, infoOf, type KeyInfo, type Location } from './annotation.js';
import { Xattr, kindOf, type Entry } from './entries.js';
import { exposedMode, mayOwn, type Exposure } from './exposure.js';
import type { ByteString, KeyPath } from './key.js';
import type { Reached, Walk } from './paths.js';
import { EMPTY_DIRECTORIES_MAX, emptyDirectoriesBelow, type Subdirectory } from './trees.js';
import type { Staged } from './unnamed.js';

const UMASK = 0o022;

/** Throws unless the key may be changed. It is evaluated in the transaction of the change, perhaps more than once. */
export type Condition = (current: KeyInfo | undefined) => void;

export interface Publication {
  readonly path: KeyPath;
  readonly user: User;
  readonly condition?: Condition | undefined;
  readonly exposure?: Exposure | undefined;
}

/** Where a key is to be stored, and what is there now. */
export interface Target extends Reached {
  /** It is replaced. */
  readonly existing: Entry | undefined;
  /** Its owner and permissions pass to the new file. */
  readonly model: Entry | undefined;
  /** A tree without keys that has the name, and is removed. */
  readonly tree: readonly Subdirectory[];
}

/** A directory that exists, or is created by this commit. */
interface Holder extends Parent {
  readonly object: DaosObject;
}

/** What the key of an entry names; undefined for a directory that was not stored as a key. */
export async function currentInfo(
  fs: FileSystem,
  at: Location,
  entry: Entry | undefined,
  tx: Tx,
  opened?: ArrayObject,
): Promise<KeyInfo | undefined> {
  if (!entry) return undefined;
  if (kindOf(entry) === 'directory') return entry.annotation && infoOf(at, entry, NO_CONTENT);
  return infoOf(at, entry, entry.small ?? (await (opened ?? fs.openFileArray(entry.inode, 'ro')).stat({ tx })));
}

/** The entry of a directory that a user's key creates. */
export function newDirectory(fs: FileSystem, parent: Parent, owner: Pick<User, 'uid' | 'gid'>, oid: ObjectId): WholeEntry {
  return entryFor(fs, parent, creationBy(owner, S_IFDIR | 0o777), oid);
}

/** Stores keys. The entry, its missing directories, its annotation and the removal of the previous file are one commit. */
export class Publisher {
  constructor(private readonly fs: FileSystem) {}

  /**
   * Checks that the user may store the key: as for `cp`, that takes write access to an existing file, or else to the directory.
   * With `isAssumedFree` the entry is not read. ENOTDIR or EEXIST when something of another type is in the way.
   */
  async target(walk: Walk, { path, user, condition, exposure }: Publication, isAssumedFree = false): Promise<Target> {
    const { key } = path;
    const reached = await walk.to(path.parents, user, key);
    const { directory, above, missing, isBlocked } = reached;
    if (isBlocked) throw new DfsError('ENOTDIR', 'put', key, 'a component of the key exists, and is not a directory');
    const found = missing.length > 0 || isAssumedFree ? undefined : await walk.entry(directory, path.name);
    const isOtherKind = found !== undefined && kindOf(found) !== (path.isDirectory ? 'directory' : 'file');
    const tree = isOtherKind ? await this.removableTree(walk, { entry: found, parent: directory.entry }, user, key) : [];
    const existing = isOtherKind ? undefined : found;
    requireAccess(user, existing ?? directory.entry, Access.WRITE, key);
    const model = existing && (path.isDirectory || keepsOwner(existing, user, exposure)) ? existing : undefined;
    // The other names keep the old content, so this amounts to removing a name.
    if (existing && (!model || (existing.inode.linkCount ?? 1) > 1)) requireRemovable(user, directory.entry, existing, key);
    condition?.(await currentInfo(this.fs, { key, above }, existing, walk.tx));
    return { existing, model, tree, ...reached };
  }

  /** `content` is staged, or is written by this commit. */
  async file(walk: Walk, change: Change, request: Publication, content: Staged | Uint8Array, annotation: Uint8Array): Promise<void> {
    const { tx } = change;
    const name = Buffer.from(request.path.name, 'latin1');
    const target = await this.target(walk, request, walk.mayAssume);
    const { existing, model, tree } = target;
    const parent = await this.createParents(walk, change, target, request.user);
    if (walk.mayAssume && target.missing.length === 0) entryExpect(tx, parent.object, name, undefined);
    const [replaced, ...below] = existing ? [existing] : tree.map(({ entry }) => entry);
    if (replaced) await change.remove([replaced.named], below);
    walk.adds(parent.object, request.path.name);
    const isStaged = 'handOver' in content;
    const oid = isStaged ? content.oid : await this.fs.newOid(parent.inode, { isFile: true, name, bytes: content.length });
    const made = entryFor(this.fs, parent, model ? replacing(model) : creationBy(request.user, S_IFREG | 0o666), oid);
    const xattrs = new Map(made.xattrs);
    if (model?.acl) xattrs.set(Xattr.acl, model.acl);
    const mode = exposedMode({ inode: made.inode, acl: xattrs.get(Xattr.acl) }, request.exposure);
    const entry = { inode: { ...made.inode, mode, ...(isStaged && { chunkSize: content.chunkSize }) }, target: undefined, xattrs };
    entry.xattrs.set(Xattr.annotation, encodeAnnotation(isStaged ? content : { oid, size: content.length, epoch: 0n }, annotation));
    if (isStaged) await content.handOver(tx);
    const written = isStaged || content.length === 0 ? undefined : content;
    await change.add(
      { folder: parent.object, name },
      entry,
      written,
      written && { xattr: Xattr.annotation, offset: AnnotationOffset.EPOCH },
    );
  }

  /** Creates a directory, or annotates an existing one, which then stays when it is emptied. */
  async directory(walk: Walk, change: Change, request: Publication, annotation: Uint8Array): Promise<void> {
    const target = await this.target(walk, request);
    const { existing } = target;
    if (!existing) {
      const parent = await this.createParents(walk, change, target, request.user);
      walk.adds(parent.object, request.path.name);
      await this.createDirectory(change, parent, request.path.name, request.user, annotation);
      return;
    }
    const value = encodeAnnotation({ oid: existing.inode.oid, size: 0, epoch: 0n }, annotation);
    // Its ctime would count as a move of all keys below it.
    await entryChange(change.tx, existing.holder, existing.dkey, { mtimeNs: nowNs() }, [[Xattr.annotation, value]]);
  }

  /** EEXIST unless the entry is a directory with nothing but empty directories in it. */
  private async removableTree(walk: Walk, top: Subdirectory, user: User, key: string): Promise<Subdirectory[]> {
    const kind = kindOf(top.entry);
    const below = kind === 'directory' && !top.entry.annotation ? await emptyDirectoriesBelow(this.fs, top.entry, walk.tx) : undefined;
    if (!below) {
      const directory = `a directory with keys, links or more than ${EMPTY_DIRECTORIES_MAX} subdirectories`;
      throw new DfsError('EEXIST', 'put', key, `${{ file: 'a file', directory, other: 'a link or a special file' }[kind]} has this name`);
    }
    for (const { entry, parent } of [top, ...below]) {
      requireAccess(user, parent, Access.SEARCH, key);
      requireRemovable(user, parent, entry, key);
    }
    return [top, ...below];
  }

  private async createParents(walk: Walk, change: Change, { directory, missing }: Reached, user: User): Promise<Holder> {
    let parent: Holder = { inode: directory.entry.inode, defaultAcl: directory.entry.defaultAcl, object: directory.object };
    if (missing[0] !== undefined) walk.adds(parent.object, missing[0]);
    for (const name of missing) parent = await this.createDirectory(change, parent, name, user);
    return parent;
  }

  private async createDirectory(change: Change, parent: Holder, name: ByteString, user: User, annotation?: Uint8Array): Promise<Holder> {
    const oid = await this.fs.newOid(parent.inode, { isFile: false });
    const entry = newDirectory(this.fs, parent, user, oid);
    const xattrs = new Map(entry.xattrs).set(Xattr.mark, implicitMark(entry.inode));
    if (annotation) xattrs.set(Xattr.annotation, encodeAnnotation({ oid, size: 0, epoch: 0n }, annotation));
    await change.add({ folder: parent.object, name: Buffer.from(name, 'latin1') }, { ...entry, xattrs });
    return { object: this.fs.openDirectoryObject(oid), ...asParent(entry) };
  }
}

/** Only its owner can change the mode of a file, and a copy must not belong to a new reader. The user then puts their own file in its place. */
function keepsOwner(file: Entry, user: User, exposure: Exposure | undefined): boolean {
  const { uid, mode } = file.inode;
  return uid === user.uid || (mayOwn(uid, exposure) && (user.uid === 0 || exposedMode(file, exposure) === mode));
}

function entryFor(fs: FileSystem, parent: Parent, creation: Creation, oid: ObjectId): WholeEntry {
  return newEntry(parent, creation, oid, nowNs(), fs.superblock.extension !== undefined);
}

function creationBy({ uid, gid }: Pick<User, 'uid' | 'gid'>, mode: number): Creation {
  return { mode, umask: UMASK, uid, gid };
}

/** As after a write to the file, owner and permissions stay, except for the set-ID bits. */
function replacing({ inode: { mode, uid, gid } }: Entry): Creation {
  return { mode: mode & ~(S_ISUID | S_ISGID), umask: 0, uid, gid, keepsGroup: true, ignoresDefaultAcl: true };
}
