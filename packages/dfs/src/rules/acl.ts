// POSIX ACLs in the format of Linux's extended attributes: a version, then entries of tag, permissions and ID.
// The owner, mask and other permissions are those of the mode, so a `chmod` by any client takes effect without rewriting the ACL.

export const ACCESS_ACL = 'system.posix_acl_access';
export const DEFAULT_ACL = 'system.posix_acl_default';

const VERSION = 2;
const HEADER_BYTES = 4;
const ENTRY_BYTES = 8;
const Tag = { USER_OBJ: 0x01, USER: 0x02, GROUP_OBJ: 0x04, GROUP: 0x08, MASK: 0x10, OTHER: 0x20 } as const;
const PERMISSIONS = 0o777;

/** Whether the bytes are an ACL with at least its three required entries. */
export function isAcl(bytes: Buffer): boolean {
  if (bytes.length < HEADER_BYTES || (bytes.length - HEADER_BYTES) % ENTRY_BYTES !== 0 || bytes.readUInt32LE() !== VERSION) return false;
  return modeEntries(bytes).every((at) => at !== undefined);
}

/** Whether an ACL says more than a mode can. */
export function isExtended(acl: Buffer): boolean {
  return acl.length > HEADER_BYTES + 3 * ENTRY_BYTES;
}

/** `mode` with the permission bits that the ACL gives. */
export function modeWithAcl(mode: number, acl: Buffer): number {
  return modeEntries(acl).reduce<number>((bits, at = 0) => (bits << 3) | (acl.readUInt16LE(at + 2) & 7), 0) | (mode & ~PERMISSIONS);
}

/** A copy of the ACL with the permission bits of the mode. */
export function aclWithMode(acl: Buffer, mode: number): Buffer {
  const copy = Buffer.from(acl);
  modeEntries(acl).forEach((at = 0, i) => copy.writeUInt16LE((mode >> (6 - 3 * i)) & 7, at + 2));
  return copy;
}

/** What `getxattr` returns for a stored value: an ACL that is invalid does not exist. */
export function xattrInEffect(name: string, value: Buffer | undefined, mode: number): Buffer | undefined {
  if (!value || (name !== ACCESS_ACL && name !== DEFAULT_ACL)) return value;
  return !isAcl(value) ? undefined : name === ACCESS_ACL ? aclWithMode(value, mode) : value;
}

/** Whether the ACL grants the `rwx` bits in `wanted` to a user who does not own the file, by the algorithm of acl(5). */
export function aclGrants(acl: Buffer, file: { mode: number; gid: number }, uid: number, gids: readonly number[], wanted: number): boolean {
  const grants = (bits: number): boolean => (bits & wanted) === wanted;
  const mask = file.mode >> 3;
  const ofGroups: number[] = [];
  for (let at = HEADER_BYTES; at < acl.length; at += ENTRY_BYTES) {
    const [tag, bits, id] = [acl.readUInt16LE(at), acl.readUInt16LE(at + 2), acl.readUInt32LE(at + 4)];
    if (tag === Tag.USER && id === uid) return grants(bits & mask);
    if (tag === Tag.GROUP_OBJ ? gids.includes(file.gid) : tag === Tag.GROUP && gids.includes(id)) ofGroups.push(bits & mask);
  }
  return ofGroups.length > 0 ? ofGroups.some(grants) : grants(file.mode);
}

/** The users and groups that an ACL names. */
export function aclIds(acl: Buffer): { uids: number[]; gids: number[] } {
  const ids = { uids: [] as number[], gids: [] as number[] };
  for (let at = HEADER_BYTES; at < acl.length; at += ENTRY_BYTES) {
    const tag = acl.readUInt16LE(at);
    if (tag === Tag.USER || tag === Tag.GROUP) (tag === Tag.USER ? ids.uids : ids.gids).push(acl.readUInt32LE(at + 4));
  }
  return ids;
}

/** The ACL with the entry of one user or group given to another, whose own entry it replaces. */
export function aclWithId(acl: Buffer, kind: 'USER' | 'GROUP', from: number, to: number): Buffer {
  const entries: Buffer[] = [];
  for (let at = HEADER_BYTES; at < acl.length; at += ENTRY_BYTES) entries.push(Buffer.from(acl.subarray(at, at + ENTRY_BYTES)));
  const [moved, replaced] = [from, to].map((id) => entries.find((one) => one.readUInt16LE() === Tag[kind] && one.readUInt32LE(4) === id));
  if (!moved || from === to) return acl;
  moved.writeUInt32LE(to, 4);
  entries.sort((a, b) => a.readUInt16LE() - b.readUInt16LE() || a.readUInt32LE(4) - b.readUInt32LE(4));
  return Buffer.concat([acl.subarray(0, HEADER_BYTES), ...entries.filter((one) => one !== replaced)]);
}

/** The offsets of the entries that stand for the owner, group and other bits of the mode. */
function modeEntries(acl: Buffer): (number | undefined)[] {
  const offsets = new Map<number, number>();
  for (let at = HEADER_BYTES; at < acl.length; at += ENTRY_BYTES) offsets.set(acl.readUInt16LE(at), at);
  return [offsets.get(Tag.USER_OBJ), offsets.get(Tag.MASK) ?? offsets.get(Tag.GROUP_OBJ), offsets.get(Tag.OTHER)];
}
