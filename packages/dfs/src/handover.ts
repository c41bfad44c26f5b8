import type { Container, DaosObject } from '@daos/client';
import { forEachLimit } from '@daos/gurt';

import { entryChange } from './entry.js';
import { decodeImplicitMark, implicitMark } from './keyspace/annotation.js';
import { Xattr } from './keyspace/entries.js';
import { barrierOf, permissionsOf } from './keyspace/exposure.js';
import { UploadRecords } from './keyspace/upload_records.js';
import { decodeCustody, encodeCustody } from './keyspace/versions/custody.js';
import { KEPT_XATTR, decodeKept, encodeKept } from './keyspace/versions/kept.js';
import { HISTORY_NAMES, S_ISGID, S_ISUID, type Inode } from './layout.js';
import { dfsMount, readRoots } from './mount.js';
import { Fields, entryFetch, isEntry, lookUp, type Entry } from './namespace/lookup.js';
import { isInodeKey, isReference } from './namespace/shared_inodes.js';
import { namesOf, walkTree } from './namespace/walk.js';
import type { Permissions } from './rules/access.js';
import { ACCESS_ACL, DEFAULT_ACL, aclWithId, isAcl } from './rules/acl.js';

const UPDATES_IN_FLIGHT = 64;
const ACLS = [ACCESS_ACL, DEFAULT_ACL];

type Owner = Pick<Inode, 'uid' | 'gid'>;

export interface FileHandover {
  readonly from: Owner;
  readonly to: Owner;
  /** Both group IDs stand for the same users. Otherwise the new group gets only the files in which it gains no permission. */
  readonly isSameGroup: boolean;
  /** Hears how many more entries were examined. It throws to cancel. */
  readonly onProgress: (entries: number) => void;
}

/**
 * Gives the files, old versions, ACL entries and uploads of one user ID to another. Times stay, because expiry depends on them. It can be repeated after an
 * interruption. Nobody else may use the container.
 */
export async function handOverFiles(container: Container, handover: FileHandover): Promise<void> {
  await using dfs = await dfsMount(container, { mode: 'rw' });
  const { fs } = dfs;
  const visit = async (entries: readonly Entry[]): Promise<void> => {
    await forEachLimit(entries, UPDATES_IN_FLIGHT, (entry) => handOverEntry(entry, handover));
    handover.onProgress(entries.length);
  };
  for await (const entries of inodesIn(fs.shared, isInodeKey)) await visit(entries);
  const { root } = await readRoots(container, container.label ?? container.uuid);
  await walkTree(root, { order: 'depthFirst', list: (oid) => inodesIn(fs.openDirectoryObject(oid)), visit });
  const table = await entryFetch(fs.shared, HISTORY_NAMES.table);
  if (table) for await (const entries of inodesIn(fs.openDirectoryObject(table.oid), () => true, [KEPT_XATTR])) await visit(entries);
  const keys = await entryFetch(fs.shared, HISTORY_NAMES.keys);
  if (keys) {
    await walkTree(keys.oid, {
      order: 'depthFirst',
      list: (oid) => inodesIn(fs.openDirectoryObject(oid), (name) => name.toString('latin1').endsWith('/')),
      visit: (entries) => forEachLimit(entries, UPDATES_IN_FLIGHT, (entry) => handOverCustody(entry, handover)),
    });
  }
  const records = new UploadRecords(fs);
  for (const upload of await records.uploads()) {
    if (upload.uid === handover.from.uid) await records.putUpload({ ...upload, uid: handover.to.uid });
  }
}

/** Without damaged entries, and without hard links, whose inodes are in the superblock's object. */
async function* inodesIn(
  object: DaosObject,
  isInode: (name: Buffer) => boolean = () => true,
  more: readonly string[] = [],
): AsyncGenerator<Entry[]> {
  const fields = new Fields([...ACLS, Xattr.mark, ...more], false);
  for await (const names of namesOf(object)) {
    yield (await lookUp(object, names.filter(isInode), fields, {})).filter(isEntry).filter(({ inode }) => !isReference(inode));
  }
}

async function handOverEntry({ folder, name, inode, xattrs }: Entry, handover: FileHandover): Promise<void> {
  const permissions = { inode, acl: xattrs.get(ACCESS_ACL) };
  const values = new Map<string, Buffer>();
  for (const key of ACLS) {
    const acl = xattrs.get(key);
    if (acl) values.set(key, aclOfHeir(acl, handover));
  }
  const creator = decodeImplicitMark(xattrs.get(Xattr.mark))?.owner;
  if (creator) values.set(Xattr.mark, implicitMark(heirOf(creator, permissions, handover)));
  if (xattrs.has(KEPT_XATTR)) {
    const kept = decodeKept(xattrs.get(KEPT_XATTR));
    const above = kept.above.map(permissionsOf).map((former) => permissionsOfHeir(former, handover));
    values.set(KEPT_XATTR, encodeKept({ ...kept, above: above.map(barrierOf) }));
  }
  const changed = [...values].filter(([key, value]) => !xattrs.get(key)?.equals(value));
  const { uid, gid } = heirOf(inode, permissions, handover);
  if (uid === inode.uid && gid === inode.gid && changed.length === 0) return;
  await entryChange(undefined, folder, name, { uid, gid, mode: uid === inode.uid ? inode.mode : inode.mode & ~S_ISUID }, changed);
}

/** The directories of the key tree keep the permissions of removed directories. */
async function handOverCustody({ folder, name, xattrs }: Entry, handover: FileHandover): Promise<void> {
  const custody = decodeCustody(xattrs.get(Xattr.mark));
  if (!custody?.last) return;
  const mark = encodeCustody({ ...custody, last: permissionsOfHeir(custody.last, handover) });
  await entryChange(undefined, folder, name, {}, [[Xattr.mark, mark]]);
}

function permissionsOfHeir(former: Permissions, handover: FileHandover): Permissions {
  return { inode: { ...former.inode, ...heirOf(former.inode, former, handover) }, acl: former.acl && aclOfHeir(former.acl, handover) };
}

function heirOf({ uid, gid }: Owner, { inode: { mode }, acl }: Permissions, { from, to, isSameGroup }: FileHandover): Owner {
  const groupMatters = ((mode >> 3) & 7) !== (mode & 7) || (mode & S_ISGID) !== 0 || acl !== undefined;
  return {
    uid: uid === from.uid ? to.uid : uid,
    gid: gid === from.gid && (isSameGroup || (uid === from.uid && !groupMatters)) ? to.gid : gid,
  };
}

function aclOfHeir(acl: Buffer, { from, to, isSameGroup }: FileHandover): Buffer {
  if (!isAcl(acl)) return acl;
  const withUser = aclWithId(acl, 'USER', from.uid, to.uid);
  return isSameGroup ? aclWithId(withUser, 'GROUP', from.gid, to.gid) : withUser;
}
