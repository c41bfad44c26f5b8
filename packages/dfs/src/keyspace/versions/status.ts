// Whether a keyspace keeps versions. The record is stored with the root's entry, so the lease that every operation holds on that covers it.
import { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import { entryChange, NO_XATTRS } from '../../entry.js';
import { nowNs, type FileSystem } from '../../file_system.js';
import { AKEY_VERSIONING, HISTORY_NAMES, ROOT_NAME, SUPERBLOCK_DKEY, S_IFDIR, historySuperblock, littleEndian } from '../../layout.js';
import type { Inode } from '../../layout.js';
import type { Change } from '../../namespace/change.js';
import { newEntry } from '../../rules/new_entry.js';
import { timeOfEpoch } from '../../stat.js';
import { FENCE_MARK } from '../annotation.js';
import { Xattr } from '../entries.js';
import type { Directory, Walk } from '../paths.js';

const VERSION = 1;
const STATUSES = ['enabled', 'suspended'] as const;
const RECORD_BYTES = 10;

export type VersioningStatus = (typeof STATUSES)[number];

export interface Versioning {
  readonly status: VersioningStatus;
  /** When the status was first set. What has not changed since is a null version. */
  readonly sinceNs: bigint;
}

/** Undefined for a keyspace that has never kept versions. */
export async function versioningOf(walk: Walk): Promise<Versioning | undefined> {
  const { record } = (await walk.root()).entry.named;
  return record && decodeVersioning(record);
}

/** The first call creates the history, and shuts out the clients that would not preserve it. */
export async function setVersioning(walk: Walk, change: Change, status: VersioningStatus): Promise<void> {
  const { fs, tx } = change;
  const before = await versioningOf(walk);
  if (before?.status === status) return;
  const value = encodeVersioning({ status, sinceNs: before?.sinceNs ?? timeOfEpoch(tx.epoch) });
  await fs.shared.update(tx, ROOT_NAME, [{ akey: AKEY_VERSIONING, type: 'single', value }]);
  if (before) return;
  const { inode } = (await walk.root()).entry;
  for (const name of Object.values(HISTORY_NAMES)) {
    if (!(await walk.top(name))) await addHiddenDirectory(change, fs.shared, name, inode, { isWide: name === HISTORY_NAMES.table });
  }
  await fs.shared.update(tx, SUPERBLOCK_DKEY, historySuperblock());
  await entryChange(tx, fs.shared, ROOT_NAME, {}, [[Xattr.mark, FENCE_MARK]]);
}

export async function historyTop(walk: Walk, which: keyof typeof HISTORY_NAMES): Promise<Directory> {
  const top = await walk.top(HISTORY_NAMES[which]);
  if (!top) throw new DaosError('IO', 'the version history of the container has lost its entry: restore the container from a backup');
  return top;
}

/** A directory of the history. It has the class that `parent` passes on. */
export async function addHiddenDirectory(
  change: Change,
  folder: FileSystem['shared'],
  name: Buffer,
  parent: Inode,
  { isWide = false, mark }: { readonly isWide?: boolean; readonly mark?: Buffer | undefined },
): Promise<Inode> {
  const oid = await change.fs.newOid(parent, { isFile: false, isWide });
  const creation = { mode: S_IFDIR | 0o700, umask: 0, uid: 0, gid: 0, keepsGroup: true };
  const { inode } = newEntry({ inode: parent, defaultAcl: undefined }, creation, oid, nowNs(), false);
  await change.add({ folder, name }, { inode, target: undefined, xattrs: mark ? new Map([[Xattr.mark, mark]]) : NO_XATTRS });
  return inode;
}

export function encodeVersioning({ status, sinceNs }: Versioning): Buffer {
  assert(STATUSES.includes(status), 'a known status');
  return Buffer.concat([Buffer.of(VERSION, STATUSES.indexOf(status) + 1), littleEndian(sinceNs, 8)]);
}

export function decodeVersioning(record: Buffer): Versioning {
  const status = record.length === RECORD_BYTES && record[0] === VERSION ? STATUSES[record.readUInt8(1) - 1] : undefined;
  if (!status) throw laterFormat('versioning status');
  return { status, sinceNs: record.readBigUInt64LE(2) };
}

export function laterFormat(what: string): DaosError {
  return new DaosError('DF_INCOMPT', `the ${what} was stored by a later release, or is damaged: upgrade this client`);
}
