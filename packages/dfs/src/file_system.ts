import type { ArrayObject, Container, DaosObject, FileMetrics, NearIds, Transaction, Tx } from '@daos/client';
import { DaosError, objectClassParse, objectIdClassId, objectIdEncode, type Epoch, type ObjectId } from '@daos/common';
import { ClassTooWide } from '@daos/common/internal';

import { DfsError, errorOfCall } from './error.js';
import { FolderCache } from './folder_cache.js';
import { CHUNK_SIZE_MAX, EXTENSION_VERSION, OTYPE_DIRECTORY, OTYPE_FILE, SUPERBLOCK_DKEY, littleEndian } from './layout.js';
import type { Inode, Superblock } from './layout.js';
import { pathText, type PathLike } from './name.js';
import { BrokenLinks } from './namespace/link.js';
import { OidAllocator } from './oid_allocator.js';
import { OpenInodes } from './open_inodes.js';
import { DirectoryShares, NEAR_FILES_MAX } from './rules/directory_shares.js';
import { classOf, isPlacedNear, type ObjectKind } from './rules/placement.js';
import { Orphans } from './session/orphans.js';
import { Session } from './session/session.js';

/** Each attempt but the first follows a rename or removal of a directory by another client. */
const ATTEMPTS_MAX = 64;
/** Nothing waits for a count of entries, so it must not outlive the mount for long. */
const COUNT_TIMEOUT_MS = 2000;
/** Seconds are stored in 64 bits. */
const TIME_NS_END = 2n ** 63n * 1_000_000_000n;

const ID_FIELDS = ['uid', 'gid', 'rdev'] as const;
const TIME_FIELDS = ['mtimeNs', 'atimeNs'] as const;

/** What callers may put into an inode. */
type InodeNumbers = { readonly [Name in (typeof ID_FIELDS | typeof TIME_FIELDS)[number]]?: Inode[Name] | undefined };

/** Without its ID, a new file is not placed with its entry. */
type ParentInode = Pick<Inode, 'objectClass'> & Partial<Pick<Inode, 'oid' | 'chunkSize'>>;

/** What all handles of one mount share. */
export class FileSystem {
  private readonly oids: OidAllocator;
  private readonly nearIds: NearIds | undefined;
  private readonly shares = new DirectoryShares(async (directory) => {
    const options = { limit: NEAR_FILES_MAX, timeoutMs: COUNT_TIMEOUT_MS };
    return (await this.openDirectoryObject(directory).listDkeys(undefined, options)).items.length;
  });
  /** Absent when this process keeps no metrics. */
  readonly metrics: FileMetrics | undefined;
  readonly folders = new FolderCache();
  readonly openInodes = new OpenInodes();
  /** It is stored when it first owns something. */
  readonly session: Session;
  readonly orphans: Orphans;

  constructor(
    readonly container: Container,
    public superblock: Superblock,
    readonly writable: boolean,
    /** Holds the root's inode, and those of files that have had several names. */
    readonly shared: DaosObject,
    /** The snapshot that is mounted; undefined: the present. */
    readonly snapshot?: Tx,
  ) {
    this.metrics = container.fileMetrics;
    this.oids = new OidAllocator(
      () => this.prepareCreates(),
      undefined,
      () => container.handleId,
    );
    this.nearIds = container.nearIds?.();
    this.session = new Session(container, shared);
    this.orphans = new Orphans(this);
  }

  /** EPERM on a read-only mount. */
  requireWritable(syscall: string, path: string): void {
    if (!this.writable) throw new DfsError('EPERM', syscall, path, 'the file system is mounted read-only', { linuxCode: 'EROFS' });
  }

  /** For work of several steps. The result throws DER_STALE once the container is known to have been rolled back or restored since this call. */
  generationCheck(): () => void {
    const { generation } = this.container;
    const id = generation?.id;
    return () => generation?.check(id);
  }

  /** ENOTSUP in a container that only holds what DAOS's layout has. */
  requireExtension(syscall: string, path: string, what: string): void {
    if (this.superblock.extension) return;
    const remedy = 'mount it with the option "posix", or once with dfuse';
    throw new DfsError('ENOTSUP', syscall, path, `${what} need the POSIX extension of the container: ${remedy}`);
  }

  /** Enables the POSIX extension of the container, permanently. */
  async enableExtension(): Promise<void> {
    if (this.superblock.extension) return;
    const value = littleEndian(EXTENSION_VERSION, 2);
    await this.shared.update(undefined, SUPERBLOCK_DKEY, [{ akey: 'DFS_EXTENSION', type: 'single', value }]);
    this.superblock = { ...this.superblock, extension: EXTENSION_VERSION };
  }

  /** Runs reads that belong together: all see the container as of one moment, by default now. `use` may run more than once. */
  async read<T>(use: (tx: Tx) => Promise<T>, at?: Epoch): Promise<T> {
    if (this.snapshot && at === undefined) return use(this.snapshot);
    const body = async (tx: Transaction): Promise<T> => {
      const read = await use(tx);
      // Nothing is to be committed.
      await tx.abort();
      return read;
    };
    return this.container.runTx(body, at === undefined ? { readOnly: true } : { readOnly: true, at });
  }

  /** Runs a call that relies on links, and again when one of them does not hold any more. */
  async steadily<T>(path: PathLike, syscall: string, attempt: (isRetry: boolean) => Promise<T>): Promise<T> {
    for (let attempts = 1; ; attempts++) {
      try {
        return await attempt(attempts > 1);
      } catch (error) {
        if (!(error instanceof BrokenLinks)) throw errorOfCall(error, syscall, pathText(path));
        const detail = 'directories in the path were renamed: open the directory again, or retry the call';
        if (attempts === ATTEMPTS_MAX) throw new DfsError('ESTALE', syscall, pathText(path), detail, { cause: error });
        this.folders.forget(error.links);
      }
    }
  }

  /** Objects and arrays hold no resources, so those that are opened for one call need not be closed. */
  openDirectoryObject(oid: ObjectId): DaosObject {
    return this.container.objOpen(oid, { mode: this.writable ? 'rw' : 'ro', at: this.snapshot });
  }

  /** As in DAOS, a read-only mount refuses the first write, not the open. */
  openFileArray(inode: Pick<Inode, 'oid' | 'chunkSize'>, wanted: 'ro' | 'rw'): ArrayObject {
    const mode = this.writable ? wanted : 'ro';
    return this.container.arrayOpenWithAttr(inode.oid, { cellSize: 1, chunkSize: this.chunkSizeOf(inode), mode, at: this.snapshot });
  }

  /** The object ID of a new entry in a directory. */
  async newOid(parent: ParentInode, kind: ObjectKind): Promise<ObjectId> {
    return this.placed(await this.oids.next(), parent, kind);
  }

  /** As `newOid`, without waiting. A promise when the caller has to wait for it and ask again. */
  takeOid(parent: ParentInode, kind: ObjectKind): ObjectId | Promise<void> {
    const user = this.oids.nextNow();
    return user instanceof Promise ? user : this.placed(user, parent, kind);
  }

  /** The class ID that `newOid` would choose. */
  classIdFor(parent: Pick<Inode, 'objectClass'>, kind: ObjectKind): number {
    return objectIdClassId(this.oidFrom({ hi: 0n, lo: 0n }, parent, kind));
  }

  get isSnapshot(): boolean {
    return this.snapshot !== undefined;
  }

  /** Reads a file as it was before it was removed at an epoch. DER_EP_OLD when that is gone, or the file was written since. */
  async beforeRemoval<T>(array: ArrayObject, removal: Epoch, read: (tx: Tx) => Promise<T>): Promise<T> {
    // what was written since belongs to the file, too, and the past does not show it
    if ((await array.stat()).maxEpoch !== removal) throw new DaosError('EP_OLD', 'the file was written after its removal');
    return this.read(read, removal - 1n);
  }

  /** Chunk size of a file: its own, else the container's default. */
  chunkSizeOf(inode: Pick<Inode, 'chunkSize'>): number {
    return inode.chunkSize || this.superblock.chunkSize;
  }

  /** Returns the low word of new IDs. The first create waits for the pool service anyway, so the headroom is measured meanwhile. */
  private async prepareCreates(): Promise<bigint> {
    const { container, nearIds } = this;
    const [lo] = await Promise.all([container.allocFileOids?.() ?? container.allocOids(1), nearIds?.headroom.measure()]);
    return lo;
  }

  private placed(user: ObjectId, parent: ParentInode, kind: ObjectKind): ObjectId {
    const { nearIds, shares } = this;
    const oid = this.oidFrom(user, parent, kind);
    if (!kind.isFile) shares.addNew(oid);
    if (!kind.isFile || !kind.name || !parent.oid || !nearIds) return oid;
    const chunkSize = this.chunkSizeOf({ chunkSize: kind.chunkSize ?? parent.chunkSize ?? 0 });
    const entry = { oid: parent.oid, dkey: kind.name };
    if (!isPlacedNear(nearIds, shares, entry, { oid, bytes: kind.bytes, chunkSize })) return oid;
    return nearIds.choose(oid, entry, () => this.oids.nextAllocated());
  }

  /** DER_DOMAIN, which becomes ENODEV, if the pool is too small for the class: no argument of the call is at fault. */
  private oidFrom(user: ObjectId, parent: Pick<Inode, 'objectClass'>, kind: ObjectKind): ObjectId {
    try {
      return this.container.generateOid(user, kind.isFile ? OTYPE_FILE : OTYPE_DIRECTORY, classOf(this.superblock, parent, kind));
    } catch (error) {
      throw error instanceof ClassTooWide ? new DaosError('DOMAIN', error.detail, { cause: error }) : error;
    }
  }
}

/**
 * The epochs at which an object was last punched, and first written since; 0 where that has not happened or was aggregated.
 * A removal punches a file's object. An overwrite does too, but writes in the same commit.
 */
export async function objectLife(asking?: ReturnType<ArrayObject['life']>): Promise<{ born: Epoch; punched: Epoch; isPunched: boolean }> {
  const { born = 0n, punched = 0n } = (await asking) ?? {};
  return { born, punched, isPunched: punched !== 0n && punched !== born };
}

/** Number of an object class by its name, as an inode keeps it. */
export function classId(name: string): number {
  const found = objectClassParse(name);
  if (!found) throw new DaosError('INVAL', `unknown object class "${name}"`);
  return found.id;
}

/** EINVAL unless an array can have such chunks; 0 stands for those of the container. */
export function checkedChunkSize(bytes: number, syscall: string, path: string): number {
  if (Number.isInteger(bytes) && bytes >= 0 && bytes <= CHUNK_SIZE_MAX) return bytes;
  throw new DfsError('EINVAL', syscall, path, `invalid chunk size ${bytes}; expected an integer from 0 to ${CHUNK_SIZE_MAX}`);
}

/** The permission bits of a mode. EINVAL unless it is a number that can hold them: bit operations would turn anything else into mode 0. */
export function permissions(mode: number, syscall: string, path: string): number {
  if (Number.isInteger(mode) && mode >= 0 && mode < 2 ** 32) return mode & 0o7777;
  throw new DfsError('EINVAL', syscall, path, `invalid mode ${String(mode)}; expected an integer such as 0o644`);
}

/** EINVAL unless an inode can hold these numbers as they are. */
export function checkInodeFields(fields: InodeNumbers, syscall: string, path: string): void {
  for (const name of ID_FIELDS) {
    const value = fields[name];
    if (value !== undefined && value >>> 0 !== value) {
      throw new DfsError('EINVAL', syscall, path, `invalid ${name} ${value}; expected an integer from 0 to ${2 ** 32 - 1}`);
    }
  }
  for (const name of TIME_FIELDS) {
    const value = fields[name];
    if (value !== undefined && (typeof value !== 'bigint' || value < -TIME_NS_END || value >= TIME_NS_END)) {
      throw new DfsError('EINVAL', syscall, path, `invalid ${name} ${value}; expected a bigint within 2^63 seconds of 1970`);
    }
  }
}

/** Now, in Unix nanoseconds. */
export function nowNs(): bigint {
  return BigInt(Date.now()) * 1_000_000n;
}

/** DER_INVAL if a default class for new entries is too weak for the container's `rd_fac`: every create would fail. 0 is no class. */
export function checkDefaultClasses(container: Container, ...ids: readonly number[]): void {
  for (const id of ids) if (id !== 0) container.objOpen(objectIdEncode({ hi: 0n, lo: 0n }, OTYPE_DIRECTORY, id >>> 24, id & 0xffff));
}
