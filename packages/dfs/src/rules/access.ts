// Who may do what with an entry. These are the rules of Linux, whose kernel applies them itself on a mount.
import { DfsError } from '../error.js';
import { S_ISGID, S_ISUID, S_ISVTX, isDirectory, type Inode } from '../layout.js';
import { aclGrants, isAcl } from './acl.js';

/** On whose behalf an operation runs. */
export interface User {
  readonly uid: number;
  readonly gid: number;
  /** All groups, `gid` included. */
  readonly gids: readonly number[];
}

export const ROOT_USER: User = { uid: 0, gid: 0, gids: [0] };

/** The bits of access(2). */
export const Access = { READ: 4, WRITE: 2, SEARCH: 1 } as const;

/** What decides access to an inode. */
export interface Permissions {
  readonly inode: Pick<Inode, 'mode' | 'uid' | 'gid'>;
  readonly acl: Buffer | undefined;
}

/** Root may do anything but execute a file that has no execute bit. Linux ignores an ACL whose mask is empty. */
export function permits({ uid, gids }: User, { inode, acl }: Permissions, wanted: number): boolean {
  if (uid === 0) return (wanted & Access.SEARCH) === 0 || isDirectory(inode) || (inode.mode & 0o111) !== 0;
  if (uid !== inode.uid && (inode.mode & 0o070) !== 0 && acl && isAcl(acl)) return aclGrants(acl, inode, uid, gids, wanted);
  const shift = uid === inode.uid ? 6 : gids.includes(inode.gid) ? 3 : 0;
  return ((inode.mode >> shift) & wanted) === wanted;
}

export function requireAccess(user: User, entry: Permissions, wanted: number, path: string): void {
  if (permits(user, entry, wanted)) return;
  const { mode, uid, gid } = entry.inode;
  const what = isDirectory(entry.inode) ? 'a directory in the path' : 'the file';
  const bits = (mode & 0o7777).toString(8).padStart(4, '0');
  throw new DfsError('EACCES', 'access', path, `${what} (mode ${bits}, owner ${uid}:${gid}) denies this to uid ${user.uid}`);
}

export function requireRemovable(user: User, directory: Permissions, entry: Permissions, path: string): void {
  requireAccess(user, directory, Access.WRITE, path);
  if (!isStuck(user, directory, entry)) return;
  throw new DfsError('EACCES', 'access', path, `the directory is sticky, and the entry belongs to uid ${entry.inode.uid}`);
}

/** The directory's sticky bit keeps the user from removing the entry. */
export function isStuck({ uid }: User, directory: Permissions, entry: Permissions): boolean {
  return (directory.inode.mode & S_ISVTX) !== 0 && ![0, directory.inode.uid, entry.inode.uid].includes(uid);
}

/** The mode that a file keeps after a write or a chown: it loses setuid, and setgid if its group may execute it. */
export function withoutSetId(mode: number): number {
  return mode & ~(mode & 0o010 ? S_ISUID | S_ISGID : S_ISUID);
}
