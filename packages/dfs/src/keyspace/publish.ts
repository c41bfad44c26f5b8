import type { DaosObject, Transaction, Tx, UpdateIod } from '@daos/client';
import { ClassHint, objectIdClass, type ObjectId } from '@daos/common';

import { entryChange, entryExpect, entryRemove, iodsOf } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import { OTYPE_FILE, S_IFDIR, S_IFREG, S_ISGID, S_ISUID, type Inode } from '../layout.js';
import type { Change } from '../names/change.js';
import { newInode } from '../names/create.js';
import { FIRST_CHUNK } from '../vfs/store/commit_writer.js';
import { AnnotationOffset, IMPLICIT_MARK, NO_CONTENT, encodeAnnotation, infoOf, type KeyInfo } from './annotation.js';
import { Akey, kindOf, type Entry } from './entries.js';
import type { ByteString, KeyPath } from './key.js';
import type { Reached, Walk } from './paths.js';
import { Access, inherit, requireAccess, requireRemovable, type Permissions, type User } from './permissions.js';
import type { Staged, UnnamedFiles } from './unnamed.js';

/** Object IDs that are tried for a file near its entry. In a pool of more groups than that, too few would be. */
const NEAR_TRIES_MAX = 8;

/** Throws unless the key may be changed. It is evaluated in the transaction of the change, perhaps more than once. */
export type Condition = (current: KeyInfo | undefined) => void;

export interface Publication {
  readonly path: KeyPath;
  readonly user: User;
  readonly condition?: Condition | undefined;
}

/** Where a key is to be stored, and what is there now. */
export interface Target extends Reached {
  readonly existing: Entry | undefined;
}

/** A directory that exists, or is created by this commit. */
interface Parent extends Permissions {
  readonly inode: Inode;
  readonly object: DaosObject;
}

/** What the key of an entry names; undefined for a directory that was not stored as a key. */
export async function currentInfo(fs: FileSystem, key: string, entry: Entry | undefined, tx: Tx): Promise<KeyInfo | undefined> {
  if (!entry) return undefined;
  if (kindOf(entry) === 'directory') return entry.annotation && infoOf(key, entry, NO_CONTENT);
  return infoOf(key, entry, await fs.openFileArray(entry.inode, 'ro').stat({ tx }));
}

/** Stores keys. The entry, its missing directories, its annotation and the removal of the previous file are one commit. */
export class Publisher {
  /** Whether files of the container's default class have few enough groups to look for a near one. */
  private isPoolSmall: boolean | undefined;

  constructor(
    private readonly fs: FileSystem,
    private readonly unnamed: UnnamedFiles,
  ) {}

  /**
   * Checks that the user may store the key: as for `cp`, that takes write access to an existing file, or else to the directory.
   * With `isAssumedFree` the entry is not read. ENOTDIR or EEXIST when something of another type is in the way.
   */
  async target(walk: Walk, { path, user, condition }: Publication, isAssumedFree = false): Promise<Target> {
    const { key } = path;
    const reached = await walk.to(path.parents, user, key);
    const { directory, missing, isBlocked } = reached;
    if (isBlocked) throw new DfsError('ENOTDIR', 'put', key, 'a component of the key exists, and is not a directory');
    const existing = missing.length > 0 || isAssumedFree ? undefined : await walk.entry(directory, path.name);
    if (existing && kindOf(existing) !== (path.isDirectory ? 'directory' : 'file')) {
      const what = { file: 'a file', directory: 'a directory', other: 'a link or a special file' }[kindOf(existing)];
      throw new DfsError('EEXIST', 'put', key, `${what} has this name`);
    }
    requireAccess(user, existing ?? directory.entry, Access.WRITE, key);
    // The other names keep the old content, so this amounts to removing a name.
    if (existing && (existing.inode.linkCount ?? 1) > 1) requireRemovable(user, directory.entry, existing, key);
    condition?.(await currentInfo(this.fs, key, existing, walk.tx));
    return { ...reached, existing };
  }

  /** `content` is staged, or is written by this commit. */
  async file(walk: Walk, change: Change, request: Publication, content: Staged | Uint8Array, annotation: Uint8Array): Promise<void> {
    const { tx } = change;
    const name = Buffer.from(request.path.name, 'latin1');
    const target = await this.target(walk, request, walk.mayAssume);
    const { existing } = target;
    const parent = await this.createParents(tx, target, request.user);
    if (walk.mayAssume && target.missing.length === 0) entryExpect(tx, parent.object, name, undefined);
    if (existing) {
      await entryRemove(tx, parent.object, name);
      await this.unnamed.drop(change, existing);
    }
    const { inode: owner, acl } = existing ?? inherit(request.user, parent, S_IFREG);
    const isStaged = 'handOver' in content;
    const oid = isStaged ? content.oid : await this.smallFileOid(parent, name);
    const { chunkSize } = isStaged ? content : parent.inode;
    const inode = { ...newInode(this.fs, owner.mode & ~(S_ISUID | S_ISGID), owner), oid, chunkSize };
    const isWritten = !isStaged && content.length > 0;
    if (isStaged) await content.handOver(tx);
    else if (isWritten) await change.openFile(inode).write({ idx: 0n, nr: BigInt(content.length) }, content, { tx });
    const value = encodeAnnotation(isStaged ? content : { oid, size: content.length, epoch: 0n }, annotation);
    const iods = entryIods(inode, [
      [Akey.annotation, value],
      [Akey.acl, acl],
    ]);
    await parent.object.update(tx, name, iods, isWritten ? { epochAt: AnnotationOffset.EPOCH } : {});
  }

  /** Creates a directory, or annotates an existing one, which then stays when it is emptied. */
  async directory(walk: Walk, { tx }: Change, request: Publication, annotation: Uint8Array): Promise<void> {
    const target = await this.target(walk, request);
    const { existing } = target;
    if (!existing) {
      await this.createDirectory(tx, await this.createParents(tx, target, request.user), request.path.name, request.user, annotation);
      return;
    }
    const value = encodeAnnotation({ oid: existing.inode.oid, size: 0, epoch: 0n }, annotation);
    await entryChange(tx, existing.holder, existing.dkey, { ctimeNs: nowNs() }, [{ akey: Akey.annotation, type: 'single', value }]);
  }

  private async createParents(tx: Transaction, { directory, missing }: Reached, user: User): Promise<Parent> {
    const { inode, acl, defaultAcl } = directory.entry;
    let parent: Parent = { inode, acl, defaultAcl, object: directory.object };
    for (const name of missing) parent = await this.createDirectory(tx, parent, name, user);
    return parent;
  }

  private async createDirectory(tx: Transaction, parent: Parent, name: ByteString, user: User, annotation?: Uint8Array): Promise<Parent> {
    const { inode: owner, acl, defaultAcl } = inherit(user, parent, S_IFDIR);
    const { chunkSize, objectClass } = parent.inode;
    const oid = await this.fs.newDirectoryOid(parent.inode);
    const inode = { ...newInode(this.fs, owner.mode, owner), oid, chunkSize, objectClass };
    const own: Xattr = annotation
      ? [Akey.annotation, encodeAnnotation({ oid, size: 0, epoch: 0n }, annotation)]
      : [Akey.mark, IMPLICIT_MARK];
    await parent.object.update(tx, Buffer.from(name, 'latin1'), entryIods(inode, [own, [Akey.acl, acl], [Akey.defaultAcl, defaultAcl]]));
    return { inode, acl, defaultAcl, object: this.fs.openDirectoryObject(oid) };
  }

  /**
   * Unless a class was chosen, a small file gets one redundancy group, so that its size takes one RPC. If that group is on the targets of
   * its entry, the commit has the fewest participants.
   */
  private async smallFileOid(parent: Parent, name: Buffer): Promise<ObjectId> {
    const { fs } = this;
    if (parent.inode.objectClass || fs.superblock.fileClass) return fs.newFileOid(parent.inode);
    this.isPoolSmall ??= objectIdClass(await fs.newFileOid(parent.inode)).groupCount <= NEAR_TRIES_MAX;
    const placement = fs.container.leaseSession();
    const wanted = this.isPoolSmall ? placement.targetsOf(parent.inode.oid, name) : undefined;
    for (let tries = 1; ; tries++) {
      const oid = await fs.newOid(OTYPE_FILE, { hints: ClassHint.SHARDS_TINY });
      if (!wanted || tries === NEAR_TRIES_MAX || placement.targetsOf(oid, FIRST_CHUNK).every((target) => wanted.includes(target)))
        return oid;
    }
  }
}

type Xattr = readonly [akey: Buffer, value: Buffer | undefined];

/** The attributes come first: `epochAt` refers to the first value. */
function entryIods(inode: Inode, xattrs: readonly Xattr[]): UpdateIod[] {
  const present = xattrs.flatMap(([akey, value]): UpdateIod[] => (value ? [{ akey, type: 'single', value }] : []));
  return [...present, ...iodsOf({ inode, target: undefined }, [])];
}
