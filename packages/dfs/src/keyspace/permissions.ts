import { DfsError } from '../error.js';
import { S_IFDIR, S_ISGID, S_ISVTX } from '../layout.js';
import { aclGrants, aclWithMode, isAcl, isExtended, modeWithAcl } from '../vfs/ops/acl.js';
import type { Entry } from './entries.js';

/** On whose behalf an operation runs. */
export interface User {
  readonly uid: number;
  readonly gid: number;
  /** All groups, `gid` included. */
  readonly gids: readonly number[];
}

export const Access = { READ: 4, WRITE: 2, SEARCH: 1 } as const;
const UMASK = 0o022;

/** What decides access to an inode, and what a directory passes on. */
export interface Permissions extends Pick<Entry, 'acl' | 'defaultAcl'> {
  readonly inode: { readonly mode: number; readonly uid: number; readonly gid: number };
}

/** The check that Linux makes on a mount. */
export function permits({ uid, gids }: User, { inode, acl }: Permissions, wanted: number): boolean {
  if (uid === 0) return true;
  if (uid !== inode.uid && acl && isAcl(acl)) return aclGrants(acl, inode, uid, gids, wanted);
  const shift = uid === inode.uid ? 6 : gids.includes(inode.gid) ? 3 : 0;
  return ((inode.mode >> shift) & wanted) === wanted;
}

export function requireAccess(user: User, entry: Permissions, wanted: number, key: string): void {
  if (permits(user, entry, wanted)) return;
  const { mode, uid, gid } = entry.inode;
  const what = (mode & S_IFDIR) === 0 ? 'the file' : 'a directory in the path';
  const bits = (mode & 0o7777).toString(8).padStart(4, '0');
  throw new DfsError('EACCES', 'access', key, `${what} (mode ${bits}, owner ${uid}:${gid}) denies this to uid ${user.uid}`);
}

export function requireRemovable(user: User, directory: Permissions, entry: Permissions, key: string): void {
  requireAccess(user, directory, Access.WRITE, key);
  if ((directory.inode.mode & S_ISVTX) === 0 || [0, directory.inode.uid, entry.inode.uid].includes(user.uid)) return;
  throw new DfsError('EACCES', 'access', key, `the directory is sticky, and the entry belongs to uid ${entry.inode.uid}`);
}

/** What a new file or directory gets: the group of a setgid directory, and its default ACL or else the usual umask. */
export function inherit(user: User, parent: Permissions, type: number): Permissions {
  const isDirectory = type === S_IFDIR;
  const isSetgid = (parent.inode.mode & S_ISGID) !== 0;
  const template = parent.defaultAcl && isAcl(parent.defaultAcl) ? parent.defaultAcl : undefined;
  const bits = (isDirectory ? 0o777 : 0o666) & (template ? modeWithAcl(0, template) : ~UMASK);
  return {
    inode: { mode: type | bits | (isSetgid && isDirectory ? S_ISGID : 0), uid: user.uid, gid: isSetgid ? parent.inode.gid : user.gid },
    acl: template && isExtended(template) ? aclWithMode(template, bits) : undefined,
    defaultAcl: isDirectory ? template : undefined,
  };
}
