// Operations on attributes, extended attributes and ACLs.
import { givenFields } from '../../entry.js';
import { checkInodeFields } from '../../file_system.js';
import { S_IFMT, S_ISGID } from '../../layout.js';
import { ACCESS_ACL, DEFAULT_ACL, isAcl, isExtended, modeWithAcl, xattrInEffect } from '../../rules/acl.js';
import { xattrFault } from '../../xattr.js';
import type { Node } from '../cache/node.js';
import type { Change } from '../journal/change.js';
import { EAGER_XATTRS } from '../store/store.js';
import type { AttributeUpdate } from '../types.js';
import type { View } from '../view.js';

export interface XattrMode {
  /** EEXIST if it is there. */
  readonly creates?: boolean;
  /** ENODATA if it is not. */
  readonly replaces?: boolean;
  /** With an access ACL: the caller is not in the file's group, so the setgid bit goes. */
  readonly dropsSetgid?: boolean;
}

/** Everything of an update but its size. */
export function setAttributes(view: View, change: Change, node: Node, { mode, uid, gid, atimeNs, mtimeNs }: AttributeUpdate): void {
  prepare(view, change, node);
  const timeOf = (time: bigint | 'now' | undefined): bigint | undefined => (time === 'now' ? change.nowNs : time);
  const typed = mode === undefined ? mode : (node.inode.mode & S_IFMT) | (mode & 0o7777);
  const fields = givenFields({ mode: typed, uid, gid, atimeNs: timeOf(atimeNs), mtimeNs: timeOf(mtimeNs) });
  checkInodeFields(fields, view.syscall, '');
  view.attributes(node);
  change.patch(node, fields);
}

export function getXattr(view: View, node: Node, name: string): Buffer | undefined {
  const isEager = EAGER_XATTRS.includes(name);
  // The kernel reads ACLs to check permissions, also on its way to a file that has just been renamed.
  if (isEager) view.record(node);
  return xattrInEffect(name, (isEager ? node.xattrs : allXattrs(view, node)).get(name), node.inode.mode);
}

export function allXattrs(view: View, node: Node): Node['xattrs'] {
  if (!view.record(node) && node.state === 'linked') view.linked(node);
  return view.xattrs(node);
}

/** Without a value it removes the attribute. */
export function setXattr(view: View, change: Change, node: Node, name: string, value: Buffer | undefined, mode: XattrMode): void {
  const fault = xattrFault(name, value);
  if (fault) throw view.error(fault.linuxCode, node, undefined, fault.detail);
  prepare(view, change, node);
  if (name === ACCESS_ACL || name === DEFAULT_ACL) {
    setAcl(view, change, node, name, value, mode);
    return;
  }
  if (mode.creates || mode.replaces || !value) {
    const isThere = view.xattrs(node).has(name);
    if (isThere ? mode.creates : mode.replaces || !value)
      throw view.error(isThere ? 'EEXIST' : 'ENODATA', node, undefined, `attribute "${name}"`);
    change.dependsOnXattrs(node);
  }
  change.patch(node, {}, [[name, value && Buffer.from(value)]]);
}

function setAcl(view: View, change: Change, node: Node, name: string, acl: Buffer | undefined, { dropsSetgid }: XattrMode): void {
  if (acl && !isAcl(acl)) throw view.error('EINVAL', node, undefined, 'invalid POSIX ACL');
  if (acl && name === DEFAULT_ACL && !node.directory) throw view.error('EACCES', node, undefined, 'only a directory has a default ACL');
  if (!acl && !node.xattrs.has(name)) return;
  const isAccess = acl !== undefined && name === ACCESS_ACL;
  const fields = isAccess ? { mode: modeWithAcl(node.inode.mode, acl) & ~(dropsSetgid ? S_ISGID : 0) } : {};
  const stored = isAccess && !isExtended(acl) ? undefined : acl && Buffer.from(acl);
  change.patch(node, fields, stored || node.xattrs.has(name) ? [[name, stored]] : []);
}

/** The attributes of an inode that this client has unlinked can still change, in memory. */
function prepare(view: View, change: Change, node: Node): void {
  if (node.state === 'linked') change.claims(node.home.holder);
  if (!view.record(node) && node.state === 'linked') view.linked(node);
  if (node.writerCount > 0) change.deferToClose();
}
