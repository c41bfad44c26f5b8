import { S_ISGID, S_ISUID } from '../file_mode.js';
import type { TreeNode } from './folder.js';

export const ACCESS_ACL_XATTR = 'system.posix_acl_access';
export const DEFAULT_ACL_XATTR = 'system.posix_acl_default';

/** Layout of an ACL attribute (linux/posix_acl_xattr.h): a version, then entries of tag, permissions and ID. */
const ACL_HEADER_BYTES = 4;
const ACL_ENTRY_BYTES = 8;
const ACL_USER = 0x02;
const ACL_GROUP_OBJ = 0x04;
const ACL_GROUP = 0x08;

export function isAclXattr(name: string): boolean {
  return name === ACCESS_ACL_XATTR || name === DEFAULT_ACL_XATTR;
}

/**
 * The mode for a copy that loses its access ACL, such that no user gains access. With an ACL the group bits are the mask, not the group's
 * permissions; and users and groups that the ACL restricts fall into the group or other class without it.
 */
export function modeWithoutAcl(mode: number, acl: Uint8Array | undefined): number {
  if (!acl) return mode;
  const entries = Buffer.from(acl);
  const mask = (mode >> 3) & 7;
  let [group, other] = [mask, mode & 7];
  for (let at = ACL_HEADER_BYTES; at + ACL_ENTRY_BYTES <= entries.length; at += ACL_ENTRY_BYTES) {
    const tag = entries.readUInt16LE(at);
    const effective = entries.readUInt16LE(at + 2) & mask;
    if (tag === ACL_USER || tag === ACL_GROUP_OBJ) group &= effective;
    if (tag === ACL_USER || tag === ACL_GROUP) other &= effective;
  }
  return (mode & ~0o77) | (group << 3) | other;
}

/** The mode for a copy that has another group: members of either group get only what both classes had. */
export function modeForOtherGroup(mode: number): number {
  const common = (mode >> 3) & mode & 7;
  return (mode & ~0o77) | (common << 3) | common;
}

/** Drops the set-ID bits that would make a program run as a user or group other than the source's. */
export function modeForOwner(mode: number, source: TreeNode, copy: TreeNode): number {
  if (source.kind === 'directory') return mode;
  return mode & ~(copy.uid === source.uid ? 0 : S_ISUID) & ~(copy.gid === source.gid ? 0 : S_ISGID);
}
