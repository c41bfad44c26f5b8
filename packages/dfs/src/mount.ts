import type { Container, DaosObject, Pool, PropValues } from '@daos/client';
import { Cond, isDaosError, objectIdParse, retrying, type Epoch, type ObjectId, type Uuid } from '@daos/common';

import { DfsDirectory } from './handles/directory.js';
import { Dfs } from './dfs.js';
import { entryWrite } from './entry.js';
import { DfsError, dfsCall } from './error.js';
import { FileSystem, checkDefaultClasses, classId, nowNs } from './file_system.js';
import {
  CHUNK_SIZE_DEFAULT,
  CHUNK_SIZE_MAX,
  MODE_BALANCED,
  MODE_RELAXED,
  OTYPE_DIRECTORY,
  ROOT_NAME,
  ROOT_OID,
  SUPERBLOCK_AKEY_LIST,
  SUPERBLOCK_DKEY,
  SUPERBLOCK_OID,
  S_IFDIR,
  decodeSuperblock,
  encodeSuperblock,
  type Inode,
  type Superblock,
} from './layout.js';
import { entryFetch } from './namespace/lookup.js';
import { effectiveGid, effectiveUid } from './process_user.js';
import { newEntry } from './rules/new_entry.js';
import { hintOf } from './rules/placement.js';

/** Each further try takes another exclusion at the wrong moment. */
const CREATE_TRIES_MAX = 3;

const HINTS_BYTES_MAX = 127;
const ROOT_MODE = S_IFDIR | 0o755;
/** A container whose creator is still writing the superblock: how long a mount waits for it. */
const MOUNT_RETRIES = 7;

/** What the superblock says of files and folders that choose nothing. */
export interface DfsFormat {
  /** Default chunk size of files, bytes; 1 MiB when absent. */
  readonly chunkSize?: number;
  /** Default classes by name; automatic when absent. */
  readonly objectClass?: string;
  readonly fileClass?: string;
  readonly directoryClass?: string;
  readonly hints?: string;
  /** Kept with the container for other programs of DAOS; the guarantees are the same in both. */
  readonly mode?: 'relaxed' | 'balanced';
}

export interface DfsContCreateOptions extends DfsFormat {
  readonly label?: string;
  readonly uuid?: Uuid;
  readonly props?: PropValues;
  readonly attrs?: Readonly<Record<string, Uint8Array>>;
  /** Owner of the root directory; by default the effective user and group of this process. */
  readonly rootOwner?: Pick<Inode, 'uid' | 'gid'>;
}

/** Creates a POSIX container with an empty file system. EEXIST when the label is taken. A failed creation leaves nothing. */
export async function dfsContCreate(pool: Pool, options: DfsContCreateOptions = {}): Promise<Uuid> {
  const path = options.label ?? '(new container)';
  const superblock = newSuperblock(options, path);
  const create = async (): Promise<Uuid> => {
    const uuid = await pool.contCreate({
      type: 'POSIX',
      ...(options.label === undefined ? {} : { label: options.label }),
      ...(options.uuid === undefined ? {} : { uuid: options.uuid }),
      ...(options.props === undefined ? {} : { props: options.props }),
      ...(options.attrs === undefined ? {} : { attrs: options.attrs }),
    });
    try {
      await format(pool, uuid, superblock, options.rootOwner);
    } catch (error) {
      await pool.contDestroy(uuid, { force: true });
      throw error;
    }
    return uuid;
  };
  // An exclusion can make the new container unclean before it is formatted. Nothing is lost, and the next one is healthy.
  const rules = { pauses: { nextMs: () => 0 }, triesMax: CREATE_TRIES_MAX, mayPass: (error: unknown) => isDaosError(error, 'RF') };
  return dfsCall('dfs_cont_create', path, () => retrying(rules, create));
}

export interface DfsMountOptions {
  /** Default: as the container is open. */
  readonly mode?: 'ro' | 'rw';
  /**
   * Gives the container the POSIX extension, for good: hard links, special files, the sticky bit and access times. Programs that know only
   * DAOS's layout go on, and see neither files with several names nor special ones.
   */
  readonly posix?: boolean;
  /** Epoch or name of a snapshot: the files as they were then, to be read only. ENOENT when the container has no such snapshot. */
  readonly snapshot?: Epoch | string;
}

/**
 * Mounts the file system of a container.
 * EINVAL: not a POSIX container, or a superblock of another kind; EIO: no root.
 */
export async function dfsMount(container: Container, options: DfsMountOptions = {}): Promise<Dfs> {
  const label = container.label ?? container.uuid;
  const { snapshot } = options;
  const writable = (options.mode ?? 'rw') === 'rw' && container.writable && snapshot === undefined;
  if (options.mode === 'rw' && snapshot !== undefined) throw new DfsError('EPERM', 'dfs_mount', label, 'a snapshot is read-only');
  if (options.mode === 'rw' && !container.writable) throw new DfsError('EPERM', 'dfs_mount', label, 'the container is open read-only');
  return dfsCall('dfs_mount', label, async () => {
    const roots = await readRoots(container, label);
    if (typeof snapshot === 'bigint' && !(await container.listSnapshots()).includes(snapshot)) {
      throw new DfsError('ENOENT', 'dfs_mount', label, `no snapshot 0x${snapshot.toString(16)}`);
    }
    const epoch = typeof snapshot === 'string' ? await container.findSnapshot(snapshot) : snapshot;
    const at = epoch === undefined ? undefined : container.txOpenSnap(epoch);
    const superblockObject = container.objOpen(roots.superblock, { mode: writable ? 'rw' : 'ro', at });
    const isUnwritten = (error: unknown): boolean => isDaosError(error, 'NONEXIST');
    const superblock = await whileFormatted(MOUNT_RETRIES, isUnwritten, () => fetchSuperblock(superblockObject).then(decodeSuperblock));
    const inode = await entryFetch(superblockObject, ROOT_NAME);
    if (!inode)
      throw new DfsError('ENOENT', 'dfs_mount', label, 'the root directory has no entry: "daos filesystem fix-root" recreates it');
    const fs = new FileSystem(container, superblock, writable, superblockObject, at);
    if (options.posix && writable) await fs.enableExtension();
    return mounted(fs, inode);
  });
}

/** The mount of a file system whose superblock and root inode are known. */
export function mounted(fs: FileSystem, root: Inode): Dfs {
  fs.metrics?.mountedAt.record();
  const place = { folder: fs.shared, name: ROOT_NAME, path: '/' };
  const shared = new DfsDirectory(fs, place, { ...root, oid: fs.shared.oid }, undefined);
  return new Dfs(fs, new DfsDirectory(fs, place, root, undefined), shared);
}

export function newSuperblock(options: DfsFormat, path: string): Superblock {
  const chunkSize = options.chunkSize ?? CHUNK_SIZE_DEFAULT;
  if (!Number.isInteger(chunkSize) || chunkSize <= 0 || chunkSize > CHUNK_SIZE_MAX)
    throw new DfsError('EINVAL', 'dfs_cont_create', path, `invalid chunk size ${chunkSize}; expected 1 to ${CHUNK_SIZE_MAX} bytes`);
  const hints = options.hints ?? '';
  if (
    Buffer.byteLength(hints) > HINTS_BYTES_MAX ||
    !/^$|^(file|dir|directory):(single|max)(,(file|dir|directory):(single|max))*$/i.test(hints)
  ) {
    throw new DfsError('EINVAL', 'dfs_cont_create', path, `invalid hints "${hints}"; expected e.g. "file:single,dir:max"`);
  }
  const classOrNone = (name: string | undefined): number => (name === undefined ? 0 : classId(name));
  const common = classOrNone(options.objectClass);
  return {
    chunkSize,
    objectClass: common,
    directoryClass: classOrNone(options.directoryClass) || common,
    fileClass: classOrNone(options.fileClass) || common,
    mode: options.mode === 'balanced' ? MODE_BALANCED : MODE_RELAXED,
    hints,
  };
}

async function format(pool: Pool, uuid: Uuid, superblock: Superblock, owner?: Pick<Inode, 'uid' | 'gid'>): Promise<void> {
  await using container = await pool.contOpen(uuid, { mode: 'rw' });
  checkDefaultClasses(container, superblock.directoryClass, superblock.fileClass);
  const rootOid = container.generateOid(ROOT_OID, OTYPE_DIRECTORY, { hints: hintOf(superblock.hints, false) });
  const superblockOid = container.generateOid(SUPERBLOCK_OID, OTYPE_DIRECTORY);
  await container.setProps({ roots: [superblockOid, rootOid].map((oid) => `${oid.hi}.${oid.lo}`).join(',') });
  const object = container.objOpen(superblockOid, { mode: 'rw' });
  await writeSuperblock(object, superblock);
  await insertRoot(object, rootOid, owner);
}

/** DER_EXIST when there is one. */
export async function writeSuperblock(object: DaosObject, superblock: Superblock): Promise<void> {
  const iods = encodeSuperblock(superblock).map(({ akey, value }) => ({ akey, type: 'single' as const, value }));
  await object.update(undefined, SUPERBLOCK_DKEY, iods, { flags: Cond.DKEY_INSERT });
}

export async function insertRoot(superblockObject: DaosObject, oid: ObjectId, owner?: Pick<Inode, 'uid' | 'gid'>): Promise<void> {
  const nowhere = { inode: { mode: 0, gid: 0, chunkSize: 0, objectClass: 0 }, defaultAcl: undefined };
  const creation = { mode: ROOT_MODE, umask: 0, uid: owner?.uid ?? effectiveUid(), gid: owner?.gid ?? effectiveGid() };
  await entryWrite(undefined, superblockObject, ROOT_NAME, newEntry(nowhere, creation, oid, nowNs(), false));
}

export async function readRoots(container: Container, label: string): Promise<{ superblock: ObjectId; root: ObjectId }> {
  const props = await container.getProps(['layout_type', 'roots']);
  const text = (name: string) => {
    const value = props.find((prop) => prop.name === name)?.value;
    return typeof value === 'string' ? value : Array.isArray(value) ? value.join(',') : String(value ?? '');
  };
  if (!/posix/i.test(text('layout_type')) && text('layout_type') !== '1') {
    throw new DfsError('EINVAL', 'dfs_mount', label, `not a POSIX container (layout type ${text('layout_type') || 'unknown'})`);
  }
  const [superblock, root] = text('roots').split(',').filter(Boolean).map(objectIdParse);
  if (!superblock || !root || (root.hi === 0n && root.lo === 0n)) {
    throw new DfsError(
      'EIO',
      'dfs_mount',
      label,
      'the container has no root object: if its creation was interrupted, destroy it, which deletes all its objects, and create it again',
    );
  }
  return { superblock, root };
}

/** The values in the order of `SUPERBLOCK_AKEY_LIST`. */
export async function fetchSuperblock(object: DaosObject): Promise<Uint8Array[]> {
  const iods = SUPERBLOCK_AKEY_LIST.map((akey) => ({ akey, type: 'single' as const }));
  return (await object.fetch(undefined, SUPERBLOCK_DKEY, iods)).map(({ data }) => data);
}

/** Waits for another client that is still formatting the container, with pauses that double from 1 ms. */
export function whileFormatted<T>(waitsMax: number, mayPass: (error: unknown) => boolean, attempt: () => Promise<T>): Promise<T> {
  let waits = 0;
  return retrying({ pauses: { nextMs: () => 2 ** waits++ }, triesMax: waitsMax + 1, mayPass }, attempt);
}
