import type { ArrayLink, DaosObject } from '@daos/client';
import type { ObjectId } from '@daos/common';

import { entryChange, entryExpect, type WholeEntry, type Xattrs } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import { S_IFDIR, S_IFREG, S_ISGID, S_ISUID } from '../layout.js';
import type { Change } from '../namespace/change.js';
import { FileLink } from '../namespace/lookup.js';
import { Access, requireAccess, requireRemovable, type Permissions, type User } from '../rules/access.js';
import { asParent, newEntry, type Creation, type Parent } from '../rules/new_entry.js';
import { AnnotationOffset, decodeAnnotation, encodeAnnotation, implicitMark, type KeyInfo } from './annotation.js';
import { Xattr, kindOf, type Entry } from './entries.js';
import { exposedMode, exposureOfCopy, formerBarriers, mayOwn, type Exposure } from './exposure.js';
import type { ByteString, KeyPath } from './key.js';
import type { Reached, Walk } from './paths.js';
import { currentInfo } from './sizes.js';
import { EMPTY_DIRECTORIES_MAX, emptyDirectoriesBelow, type Subdirectory } from './trees.js';
import type { Staged } from './unnamed.js';
import { Chain } from './versions/chain.js';
import type { Copy } from './versions/copies.js';
import type { Kept } from './versions/kept.js';
import { adoptVacant, replaceCustodian } from './versions/key_tree.js';
import { idOf, newStamp, withStamp, type Stamp } from './versions/version_id.js';

const UMASK = 0o022;

/** Throws unless the key may be changed. It is evaluated in the transaction of the change, perhaps more than once. */
export type Condition = (current: KeyInfo | undefined) => void;

export interface Publication {
  readonly path: KeyPath;
  readonly user: User;
  readonly condition?: Condition | undefined;
  readonly exposure?: Exposure | undefined;
  /** From `proposeVersionId`. The new version gets it if versioning is enabled. */
  readonly proposedId?: string | undefined;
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

interface Superseded {
  readonly target: Target;
  /** Of the new version. */
  readonly stamp: Stamp | undefined;
  /** The attributes of the existing file, if that has moved into the history. */
  readonly moved?: Xattrs | undefined;
  readonly isAssumedFree: boolean;
}

/** What a key gets. */
export interface Content {
  /** It is staged, or is written by the commit. */
  readonly data: Staged | Uint8Array;
  readonly annotation: Uint8Array;
}

/** A directory that exists, or is created by this commit. */
interface Holder extends Parent {
  readonly object: DaosObject;
}

/** The entry of a directory that a user's key creates. */
export function newDirectory(fs: FileSystem, parent: Parent, owner: Pick<User, 'uid' | 'gid'>, oid: ObjectId): WholeEntry {
  return entryFor(fs, parent, creationBy(owner, S_IFDIR | 0o777), oid);
}

/** Stores keys. The entry, its missing directories, its annotation, and the removal of the previous file or its move into the history are one commit. */
export class Publisher {
  constructor(private readonly fs: FileSystem) {}

  /**
   * Checks that the user may store the key: as for `cp`, that takes write access to an existing file, or else to the directory.
   * ENOTDIR or EEXIST when something of another type is in the way.
   */
  async target(walk: Walk, request: Publication): Promise<Target> {
    return this.targetIn(walk, request, await walk.to(request.path.parents, request.user, request.path.key), false);
  }

  /** With `isAssumedFree` the entry is not read. */
  private async targetIn(walk: Walk, request: Publication, reached: Reached, isAssumedFree: boolean, link?: ArrayLink): Promise<Target> {
    const { path, user, condition, exposure } = request;
    const { key } = path;
    const { directory, above, missing, isBlocked } = reached;
    if (isBlocked) throw new DfsError('ENOTDIR', 'put', key, 'a component of the key exists, and is not a directory');
    const isRead = missing.length === 0 && !isAssumedFree;
    const found = isRead ? await walk.entry(directory, path.name, undefined, link) : undefined;
    if (isRead) directory.isBeingOverwritten = found !== undefined;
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

  /** Returns the ID of the new version, as does `directory`. */
  async file(
    walk: Walk,
    change: Change,
    request: Publication,
    { data: content, annotation }: Content,
    copy?: Copy,
  ): Promise<string | undefined> {
    const { tx } = change;
    const name = Buffer.from(request.path.name, 'latin1');
    const { target, stamp, moved, isAssumedFree } = await this.supersede(walk, change, request, copy);
    const { existing, model } = target;
    const parent = await this.createParents(walk, change, target, request);
    walk.hasGuessed = isAssumedFree && target.missing.length === 0;
    if (walk.hasGuessed) entryExpect(tx, parent.object, name, undefined);
    if (!moved) await this.clear(change, target);
    walk.adds(parent.object, request.path.name);
    const isStaged = 'handOver' in content;
    const oid = isStaged ? content.oid : await this.fs.newOid(parent.inode, { isFile: true, name, bytes: content.length });
    const made = entryFor(this.fs, parent, model ? replacing(model) : creationBy(request.user, S_IFREG | 0o666), oid);
    const xattrs = new Map(made.xattrs);
    if (model?.acl) xattrs.set(Xattr.acl, model.acl);
    const mode = exposedMode({ inode: made.inode, acl: xattrs.get(Xattr.acl) }, request.exposure);
    const entry = { inode: { ...made.inode, mode, ...(isStaged && { chunkSize: content.chunkSize }) }, target: undefined, xattrs };
    const described = isStaged ? content : { oid, size: content.length, epoch: 0n };
    entry.xattrs.set(Xattr.annotation, encodeAnnotation(described, withStamp(stamp, annotation)));
    const leavesRemains = moved && (existing?.named.sharedId !== undefined || [...moved.keys()].some((key) => !xattrs.has(key)));
    if (existing && leavesRemains) await change.erase(existing.named);
    if (isStaged) await content.handOver(tx);
    const written = isStaged || content.length === 0 ? undefined : content;
    await change.add(
      { folder: parent.object, name },
      entry,
      written,
      written && { xattr: Xattr.annotation, offset: AnnotationOffset.EPOCH },
    );
    return stamp && idOf(stamp);
  }

  /** Creates a directory, or annotates an existing one, which then stays when it is emptied. */
  async directory(walk: Walk, change: Change, request: Publication, annotation: Uint8Array): Promise<string | undefined> {
    const { target, stamp } = await this.supersede(walk, change, request, undefined);
    await this.storeDirectory(walk, change, request, target, withStamp(stamp, annotation), nowNs());
    return stamp && idOf(stamp);
  }

  /**
   * Makes a version of the history current, in place of `replaced` if the caller has found that. Missing directories return as they were, and
   * the mode of the file excludes those whom a directory kept out and now admits.
   */
  async restore(walk: Walk, change: Change, request: Publication, chain: Chain, kept: Kept, replaced?: Entry): Promise<void> {
    const { path, user } = request;
    const { info } = kept;
    const barriers = info.version.formerAbove ?? [];
    const former = barriers.map((directory, depth) => info.above[depth] ?? directory);
    const target = replaced
      ? { ...(await walk.to(path.parents, user, path.key)), existing: replaced, model: undefined, tree: [] }
      : await this.target(walk, request);
    const entry = await chain.take(change, kept);
    if (path.isDirectory) {
      const payload = decodeAnnotation(entry.xattrs.get(Xattr.annotation))?.payload ?? Buffer.alloc(0);
      return this.storeDirectory(walk, change, request, target, payload, info.mtimeNs, [...former, kept.entry]);
    }
    const parent = await this.createParents(walk, change, target, request, former);
    await this.clear(change, target);
    walk.adds(parent.object, path.name);
    const opened = formerBarriers(info).filter((directory) => barriers.indexOf(directory) < info.above.length);
    const mode = exposedMode(kept.entry, opened.length > 0 ? { ...exposureOfCopy(kept.entry, opened), denied: 0 } : undefined);
    await change.add({ folder: parent.object, name: Buffer.from(path.name, 'latin1') }, { ...entry, inode: { ...entry.inode, mode } });
  }

  /** A file without a history needs no more of it. Versions that appear after that check have a file, which the commit finds. */
  private async supersede(walk: Walk, change: Change, request: Publication, copy: Copy | undefined): Promise<Superseded> {
    const { path, user, proposedId } = request;
    const chain = await Chain.of(this.fs, walk, path);
    const reached = await walk.to(path.parents, user, path.key);
    const isLikelyFree = reached.missing.length > 0 || !reached.directory.isBeingOverwritten;
    const mayGuess = walk.mayGuess && isLikelyFree && !path.isDirectory && !chain?.isSuspended;
    const [hasHistory] = chain
      ? await Promise.all([mayGuess && chain.hasHistory(), adoptVacant(walk, change, path.parents, reached.above)])
      : [];
    const isAssumedFree = mayGuess && !hasHistory;
    const proposed = proposedId === undefined || chain?.isSuspended ? undefined : { address: proposedId, isNull: false };
    if (!chain || isAssumedFree) {
      return {
        target: await this.targetIn(walk, request, reached, isAssumedFree),
        stamp: chain && (proposed ?? newStamp(path.key, false)),
        isAssumedFree,
      };
    }
    const [target] = await Promise.all([this.targetIn(walk, request, reached, false, FileLink.MOVE), chain.slots()]);
    const { existing, above } = target;
    const { stamp, moved } = await chain.supersede(change, { user, location: { key: path.key, above }, existing, copy });
    await chain.save(change);
    return { target, stamp: proposed ?? stamp, moved, isAssumedFree };
  }

  /** Removes what has the name of a file. */
  private async clear(change: Change, { existing, tree }: Target): Promise<void> {
    const [replaced, ...below] = existing ? [existing] : tree.map(({ entry }) => entry);
    if (replaced) await change.remove([replaced.named], below);
  }

  /** `former`: the permissions of the directories from the root down, where they are not those of new ones. */
  private async storeDirectory(
    walk: Walk,
    change: Change,
    request: Publication,
    target: Target,
    annotation: Uint8Array,
    mtimeNs: bigint,
    former: readonly Permissions[] = [],
  ): Promise<void> {
    const [{ path, user }, { existing }] = [request, target];
    if (!existing) {
      const parent = await this.createParents(walk, change, target, request, former);
      walk.adds(parent.object, path.name);
      await this.createDirectory(walk, change, parent, [...path.parents, path.name], user, former[path.parents.length + 1], annotation);
      return;
    }
    const value = encodeAnnotation({ oid: existing.inode.oid, size: 0, epoch: 0n }, annotation);
    // Its ctime would count as a move of all keys below it.
    await entryChange(change.tx, existing.holder, existing.dkey, { mtimeNs }, [[Xattr.annotation, value]]);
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

  async createParents(
    walk: Walk,
    change: Change,
    { directory, above, missing }: Reached,
    { path, user }: Publication,
    former: readonly Permissions[] = [],
  ): Promise<Holder> {
    let parent: Holder = { inode: directory.entry.inode, defaultAcl: directory.entry.defaultAcl, object: directory.object };
    if (missing[0] !== undefined) walk.adds(parent.object, missing[0]);
    for (let depth = above.length; depth < above.length + missing.length; depth++)
      parent = await this.createDirectory(walk, change, parent, path.parents.slice(0, depth), user, former[depth]);
    return parent;
  }

  private async createDirectory(
    walk: Walk,
    change: Change,
    parent: Holder,
    names: readonly ByteString[],
    user: User,
    former: Permissions | undefined,
    annotation?: Uint8Array,
  ): Promise<Holder> {
    const oid = await this.fs.newOid(parent.inode, { isFile: false });
    const fresh = newDirectory(this.fs, parent, user, oid);
    const entry = former ? withPermissions(fresh, former) : fresh;
    const xattrs = new Map(entry.xattrs).set(Xattr.mark, implicitMark(entry.inode));
    if (annotation) xattrs.set(Xattr.annotation, encodeAnnotation({ oid, size: 0, epoch: 0n }, annotation));
    await change.add({ folder: parent.object, name: Buffer.from(names.at(-1) ?? '', 'latin1') }, { ...entry, xattrs });
    await replaceCustodian(walk, change, names, { to: oid });
    return { object: this.fs.openDirectoryObject(oid), ...asParent(entry) };
  }
}

function withPermissions(directory: WholeEntry, { inode: { mode, uid, gid }, acl }: Permissions): WholeEntry {
  const xattrs = new Map([...directory.xattrs].filter(([name]) => name !== Xattr.acl));
  if (acl) xattrs.set(Xattr.acl, acl);
  return { ...directory, inode: { ...directory.inode, mode: S_IFDIR | (mode & 0o7777), uid, gid }, xattrs };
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
