// What a new entry gets from its creator and from its directory.
import type { ObjectId } from '@daos/common';

import { NO_XATTRS, type WholeEntry, type Xattrs } from '../entry.js';
import { DfsError } from '../error.js';
import { SYMLINK_TARGET_BYTES_MAX, S_IFBLK, S_IFCHR, S_IFDIR, S_IFLNK, S_IFMT, S_IFREG, S_ISGID, type Inode } from '../layout.js';
import { ACCESS_ACL, DEFAULT_ACL, aclWithMode, isAcl, isExtended, modeWithAcl } from './acl.js';

const SETGID_EXECUTABLE = S_ISGID | 0o010;

/** What the creator asks for. */
export interface Creation {
  /** With the type bits. */
  readonly mode: number;
  readonly umask: number;
  readonly uid: number;
  readonly gid: number;
  /** The creator's groups; undefined when the setgid bit needs no check, because the creator is root or the kernel has made it. */
  readonly gids?: readonly number[] | undefined;
  /** `gid` and the setgid bit hold in a setgid directory too. */
  readonly keepsGroup?: boolean | undefined;
  /** `mode` holds in a directory with a default ACL too. */
  readonly ignoresDefaultAcl?: boolean | undefined;
  readonly rdev?: number | undefined;
  /** Of a symbolic link. */
  readonly target?: Buffer | undefined;
}

/** What a directory passes on. */
export interface Parent {
  readonly inode: Pick<Inode, 'mode' | 'gid' | 'chunkSize' | 'objectClass'>;
  readonly defaultAcl: Buffer | undefined;
}

/** A setgid directory overrides the group, and a default ACL takes the place of the umask; see inode(7) and acl(5). */
export function newEntry(parent: Parent, creation: Creation, oid: ObjectId, nowNs: bigint, hasExtension: boolean): WholeEntry {
  const { uid, gids, rdev = 0, target } = creation;
  const type = creation.mode & S_IFMT;
  const inheritsGroup = (parent.inode.mode & S_ISGID) !== 0 && !creation.keepsGroup;
  const gid = inheritsGroup ? parent.inode.gid : creation.gid;
  const acl = type !== S_IFLNK && !creation.ignoresDefaultAcl && parent.defaultAcl && isAcl(parent.defaultAcl) && parent.defaultAcl;
  let mode = creation.mode & (acl ? modeWithAcl(creation.mode, acl) : type === S_IFLNK ? ~0 : ~(creation.umask & 0o777));
  if (inheritsGroup && type === S_IFDIR) mode |= S_ISGID;
  // A user cannot create a program that runs with a group that the user is not a member of.
  else if (inheritsGroup && (creation.mode & SETGID_EXECUTABLE) === SETGID_EXECUTABLE && gids?.includes(gid) === false) mode &= ~S_ISGID;
  const xattrs = acl ? inheritedAcls(acl, mode) : NO_XATTRS;
  const inode: Inode = {
    mode,
    oid,
    mtimeNs: nowNs,
    ctimeNs: nowNs,
    chunkSize: type === S_IFREG || type === S_IFDIR ? parent.inode.chunkSize : 0,
    objectClass: type === S_IFDIR ? parent.inode.objectClass : 0,
    uid,
    gid,
    valueLength: target?.length ?? 0,
    objectHlc: 0n,
    ...(hasExtension && { atimeNs: nowNs, rdev: type === S_IFCHR || type === S_IFBLK ? rdev : 0 }),
  };
  return { inode, target: target && Buffer.from(target), xattrs };
}

function inheritedAcls(defaultAcl: Buffer, mode: number): Xattrs {
  const xattrs = new Map<string, Buffer>();
  if (isExtended(defaultAcl)) xattrs.set(ACCESS_ACL, aclWithMode(defaultAcl, mode));
  if ((mode & S_IFMT) === S_IFDIR) xattrs.set(DEFAULT_ACL, defaultAcl);
  return xattrs;
}

/** A new directory as the parent of further entries. */
export function asParent({ inode, xattrs }: Pick<WholeEntry, 'inode' | 'xattrs'>): Parent {
  return { inode, defaultAcl: xattrs.get(DEFAULT_ACL) };
}

export function checkSymlinkTarget(target: Buffer | undefined, path: string): void {
  if (target?.length && target.length <= SYMLINK_TARGET_BYTES_MAX && !target.includes(0)) return;
  throw new DfsError('EINVAL', 'symlink', path, `the target must have 1 to ${SYMLINK_TARGET_BYTES_MAX} bytes and no NUL`);
}
