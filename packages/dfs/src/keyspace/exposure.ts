// Who may read a new file: what its creator has asked for, and for a copy no more users than may read its sources.
import { isDirectory } from '../layout.js';
import { Access, permits, type Permissions, type User } from '../rules/access.js';
import { aclIds, isAcl } from '../rules/acl.js';
import type { KeyInfo } from './annotation.js';

/** Comparing two ACLs takes the cube of their IDs in time. Beyond this many, a copy is private. */
const COMPARED_IDS_MAX = 32;
/** A user, or a group, that no permissions name. */
const STRANGER = -1;

/** `Permissions` that can be stored as JSON. */
export interface Barrier {
  readonly inode: Permissions['inode'];
  /** In base64. */
  readonly acl?: string | undefined;
}

export interface Exposure {
  /** Permission bits of group and others that a file must have, and must not have. */
  readonly granted: number;
  readonly denied: number;
  /** Of a copy: only users who may read each of these files, and search each of these directories, may read it. */
  readonly barriers?: readonly Barrier[] | undefined;
}

export function barrierOf({ inode: { mode, uid, gid }, acl }: Permissions): Barrier {
  return { inode: { mode, uid, gid }, acl: acl?.toString('base64') };
}

export function permissionsOf({ inode, acl }: Barrier): Permissions {
  return { inode, acl: acl === undefined ? acl : Buffer.from(acl, 'base64') };
}

/** The directories that a version had when it was replaced, except those that are now as they were. The first `depth` present ones count. */
export function formerBarriers({ above, version }: KeyInfo, depth = above.length): Permissions[] {
  const textOf = (directory: Permissions | undefined): string | undefined => directory && JSON.stringify(barrierOf(directory));
  return (version?.formerAbove ?? []).filter((former, i) => i >= depth || textOf(former) !== textOf(above[i]));
}

/** `directories`: those above the source that are not above the copy. The group bits of a file with an ACL are only its mask. */
export function exposureOfCopy(file: Permissions, directories: readonly Permissions[] = []): Exposure {
  const barriers = [file, ...directories].filter((source) => !usersOf([source])?.every((user) => passes(user, source))).map(barrierOf);
  const { mode } = file.inode;
  return { granted: 0, denied: mode & 0o004 ? 0 : mode & 0o040 && !file.acl ? 0o007 : 0o077, barriers };
}

/** For a file that is made of copies. Only a request that grants access overrides them. */
export function exposureOfAll(requested: Exposure | undefined, copies: readonly Partial<Exposure>[]): Exposure {
  if (requested?.granted) return requested;
  const barriers = new Map(copies.flatMap((copy) => copy.barriers ?? []).map((barrier) => [JSON.stringify(barrier), barrier]));
  const denied = copies.reduce((bits, copy) => bits | (copy.denied ?? 0), requested?.denied ?? 0);
  return { granted: 0, denied, barriers: [...barriers.values()] };
}

/** The mode that a file gets in place of its own. Its owner is not limited: see `mayOwn`. */
export function exposedMode({ inode, acl }: Permissions, exposure: Exposure | undefined): number {
  if (!exposure) return inode.mode;
  const wanted = (inode.mode & ~exposure.denied) | exposure.granted;
  const sources = sourcesOf(exposure);
  const gainsNoReader = (mode: number): boolean => {
    const file = { inode: { ...inode, mode }, acl };
    const isAdmitted = (user: User, source: Permissions): boolean => user.uid === inode.uid || !passes(user, file) || passes(user, source);
    return sources.every((source) => usersOf([file, source])?.every((user) => isAdmitted(user, source)));
  };
  return [wanted, wanted & ~0o007].find(gainsNoReader) ?? wanted & ~0o077;
}

/** Whether a user may read the sources of a copy, whatever their groups are. */
export function mayOwn(uid: number, exposure: Exposure | undefined): boolean {
  return sourcesOf(exposure).every((source) => usersOf([source])?.every((user) => passes({ ...user, uid }, source)));
}

function sourcesOf(exposure: Exposure | undefined): Permissions[] {
  return (exposure?.barriers ?? []).map(permissionsOf);
}

function passes(user: User, entry: Permissions): boolean {
  return permits(user, entry, isDirectory(entry.inode) ? Access.SEARCH : Access.READ);
}

/**
 * A user of each kind that two entries tell apart, or undefined if they are too many. Two groups suffice: one by which the first entry
 * admits the user, and one by which the second refuses them.
 */
function usersOf(entries: readonly Permissions[]): User[] | undefined {
  const named = entries.flatMap(({ inode, acl }) => [
    { uids: [inode.uid], gids: [inode.gid] },
    ...(acl && isAcl(acl) ? [aclIds(acl)] : []),
  ]);
  const all = (kind: 'uids' | 'gids'): number[] => [...new Set([STRANGER, ...named.flatMap((ids) => ids[kind])])];
  const [uids, gids] = [all('uids'), all('gids')];
  if (uids.length + gids.length > COMPARED_IDS_MAX) return undefined;
  return uids.flatMap((uid) => gids.flatMap((gid, i) => gids.slice(i).map((other) => ({ uid, gid, gids: [gid, other] }))));
}
