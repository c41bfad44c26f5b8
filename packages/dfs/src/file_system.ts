import type { ArrayObject, Container, DaosObject, FileMetrics, ObjectCreateOptions, Tx } from '@daos/client';
import { DaosError, objectClassByName, objectClassName, type ObjectId } from '@daos/common';

import { DfsError } from './error.js';
import { FolderCache } from './folder_cache.js';
import { CHUNK_SIZE_MAX, OTYPE_DIRECTORY, OTYPE_FILE, type Inode, type Superblock } from './layout.js';
import { OidAllocator } from './oid_allocator.js';

/** Seconds are stored in 64 bits. */
const TIME_NS_END = 2n ** 63n * 1_000_000_000n;

/** What callers may put into an inode. */
type InodeNumbers = { readonly [Name in 'uid' | 'gid' | 'rdev' | 'mtimeNs' | 'atimeNs']?: Inode[Name] | undefined };

/** What all handles of one mount share. */
export class FileSystem {
  private readonly oids: OidAllocator;
  /** Absent when this process keeps no metrics. */
  readonly metrics: FileMetrics | undefined;
  readonly folders = new FolderCache();

  constructor(
    readonly container: Container,
    readonly superblock: Superblock,
    readonly writable: boolean,
    /** Holds the root's inode, and those of files that have had several names. */
    readonly shared: DaosObject,
    /** The snapshot that is mounted; undefined: the present. */
    private readonly snapshot?: Tx,
  ) {
    this.metrics = container.fileMetrics;
    this.oids = new OidAllocator(() => container.allocOids(1));
  }

  /** EPERM on a read-only mount. */
  requireWritable(syscall: string, path: string): void {
    if (!this.writable) throw new DfsError('EPERM', syscall, path, 'the file system is mounted read-only');
  }

  /** ENOTSUP in a container that only holds what DAOS's layout has. */
  requireExtension(syscall: string, path: string, what: string): void {
    if (this.superblock.extension) return;
    throw new DfsError('ENOTSUP', syscall, path, `this container stores no ${what}: mount it with the option "posix", or once with dfuse`);
  }

  /** Runs reads that belong together: all see the container as of one moment. `use` may run more than once. */
  read<T>(use: (tx: Tx) => Promise<T>): Promise<T> {
    if (this.snapshot) return use(this.snapshot);
    return this.container.runTx(
      async (tx) => {
        const read = await use(tx);
        // Nothing is to be committed.
        await tx.abort();
        return read;
      },
      { readOnly: true },
    );
  }

  openDirectoryObject(oid: ObjectId): DaosObject {
    return this.container.objOpen(oid, { mode: this.writable ? 'rw' : 'ro', at: this.snapshot });
  }

  openFileArray(inode: Inode, mode: 'ro' | 'rw'): ArrayObject {
    return this.container.arrayOpenWithAttr(inode.oid, { cellSize: 1, chunkSize: this.chunkSizeOf(inode), mode, at: this.snapshot });
  }

  /** Object id of a new child folder or symlink. */
  async newDirectoryOid(parent: Inode, className?: string): Promise<ObjectId> {
    const classId = parent.objectClass || this.superblock.directoryClass;
    return this.container.generateOid(await this.oids.next(), OTYPE_DIRECTORY, classOptions(classId, className));
  }

  /** Object id of a new file. */
  async newFileOid(parent: Inode, className?: string): Promise<ObjectId> {
    const classId = parent.objectClass || this.superblock.fileClass;
    return this.container.generateOid(await this.oids.next(), OTYPE_FILE, classOptions(classId, className));
  }

  /** Chunk size of a file: its own, else the container's default. */
  chunkSizeOf(inode: Inode): number {
    return inode.chunkSize || this.superblock.chunkSize;
  }
}

function classOptions(classId: number, className?: string): ObjectCreateOptions {
  if (className) return { class: className };
  return classId === 0 ? {} : { class: objectClassName(classId) };
}

/** Number of an object class by its name, as an inode keeps it. */
export function classId(name: string): number {
  const found = objectClassByName(name);
  if (!found) throw new DaosError('INVAL', `unknown object class "${name}"`);
  return found.id;
}

/** EINVAL unless an array can have such chunks; 0 stands for those of the container. */
export function checkedChunkSize(bytes: number, syscall: string, path: string): number {
  if (Number.isInteger(bytes) && bytes >= 0 && bytes <= CHUNK_SIZE_MAX) return bytes;
  throw new DfsError('EINVAL', syscall, path, `chunk size ${bytes}`);
}

/** EINVAL unless an inode can hold these numbers as they are. */
export function checkInodeFields(fields: InodeNumbers, syscall: string, path: string): void {
  for (const name of ['uid', 'gid', 'rdev'] as const) {
    const value = fields[name];
    if (value !== undefined && value >>> 0 !== value) {
      throw new DfsError('EINVAL', syscall, path, `${name} ${value}; a whole number from 0 to ${2 ** 32 - 1} is possible`);
    }
  }
  for (const name of ['mtimeNs', 'atimeNs'] as const) {
    const value = fields[name];
    if (value !== undefined && (value < -TIME_NS_END || value >= TIME_NS_END)) {
      throw new DfsError('EINVAL', syscall, path, `${name} ${value}; a time is within 2^63 seconds of 1970`);
    }
  }
}

/** Now, in Unix nanoseconds. */
export function nowNs(): bigint {
  return BigInt(Date.now()) * 1_000_000n;
}

export function effectiveUid(): number {
  return process.geteuid?.() ?? 0;
}

export function effectiveGid(): number {
  return process.getegid?.() ?? 0;
}
