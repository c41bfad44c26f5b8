import type { SmallArray } from '@daos/client';
import { hlcToUnixNs } from '@daos/common';

import type { InodeChange } from './entry.js';
import {
  S_IFBLK,
  S_IFCHR,
  S_IFDIR,
  S_IFIFO,
  S_IFLNK,
  S_IFMT,
  S_IFREG,
  S_IFSOCK,
  isDirectory,
  isFile,
  isSymlink,
  type Inode,
} from './layout.js';

const LOGICAL_MASK = 0x3ffffn;
/** Size that a folder reports. */
const DIRECTORY_SIZE = 104n;

export type Times = Pick<Inode, 'mtimeNs' | 'ctimeNs'>;

/** What the object of a file or folder says of its content. */
export interface ContentState {
  /** Highest epoch of its changes; 0: there are none. */
  readonly epoch?: bigint;
  /** Holes left out; undefined: nobody has counted them. */
  readonly storedBytes?: bigint;
}

/** The type predicates, named as in Node's `Stats` and `Dirent`. */
export class TypedEntry {
  readonly #type: number;

  constructor(mode: number) {
    this.#type = mode & S_IFMT;
  }

  isFile(): boolean {
    return this.#type === S_IFREG;
  }
  isDirectory(): boolean {
    return this.#type === S_IFDIR;
  }
  isSymbolicLink(): boolean {
    return this.#type === S_IFLNK;
  }
  isBlockDevice(): boolean {
    return this.#type === S_IFBLK;
  }
  isCharacterDevice(): boolean {
    return this.#type === S_IFCHR;
  }
  isFIFO(): boolean {
    return this.#type === S_IFIFO;
  }
  isSocket(): boolean {
    return this.#type === S_IFSOCK;
  }
}

export class DfsStat extends TypedEntry {
  constructor(
    readonly mode: number,
    readonly size: bigint,
    /** Preferred I/O size: the chunk size of a file, else 0. */
    readonly blockSize: number,
    readonly uid: number,
    readonly gid: number,
    /** Unix nanoseconds. */
    readonly mtimeNs: bigint,
    readonly ctimeNs: bigint,
    /** What the POSIX extension stores. */
    private readonly extended: Pick<Inode, 'atimeNs' | 'rdev' | 'linkCount'> = {},
    readonly content: ContentState = {},
  ) {
    super(mode);
  }

  withStored(storedBytes: bigint): DfsStat {
    const { mode, size, blockSize, uid, gid, mtimeNs, ctimeNs, extended, content } = this;
    // a spread would give each of them a shape of its own
    const counted = content.epoch === undefined ? { storedBytes } : { epoch: content.epoch, storedBytes };
    return new DfsStat(mode, size, blockSize, uid, gid, mtimeNs, ctimeNs, extended, counted);
  }

  withSize(size: bigint): DfsStat {
    const { mode, blockSize, uid, gid, mtimeNs, ctimeNs, extended, content } = this;
    return new DfsStat(mode, size, blockSize, uid, gid, mtimeNs, ctimeNs, extended, content);
  }

  /** Of a folder, after a change of its names at an epoch; this one when it tells of that already. */
  afterChange(epoch: bigint): DfsStat {
    const { mode, size, blockSize, uid, gid, ctimeNs, extended, content } = this;
    if (epoch <= (content.epoch ?? 0n)) return this;
    const changedNs = timeOfEpoch(epoch);
    return new DfsStat(mode, size, blockSize, uid, gid, changedNs, ctimeNs > changedNs ? ctimeNs : changedNs, extended, { epoch });
  }

  /** After fields of its inode were stored. */
  withFields(fields: InodeChange): DfsStat {
    const { size, blockSize, extended, content } = this;
    const { mode = this.mode, uid = this.uid, gid = this.gid, mtimeNs = this.mtimeNs, ctimeNs = this.ctimeNs, atimeNs } = fields;
    const writtenNs = content.epoch ? timeOfEpoch(content.epoch) : ctimeNs;
    const more = atimeNs === undefined ? extended : { atimeNs, rdev: this.rdev, linkCount: this.nlink };
    return new DfsStat(mode, size, blockSize, uid, gid, mtimeNs, ctimeNs > writtenNs ? ctimeNs : writtenNs, more, content);
  }

  /** Names of a file. */
  get nlink(): number {
    return this.extended.linkCount ?? 1;
  }
  /** Number of a device file. */
  get rdev(): number {
    return this.extended.rdev ?? 0;
  }
  /** As it was set last; where none is stored the later of the other two. */
  get atimeNs(): bigint {
    return this.extended.atimeNs ?? (this.mtimeNs > this.ctimeNs ? this.mtimeNs : this.ctimeNs);
  }
  /** Of 512 bytes. Where the stored bytes are not counted, as if there were no holes. */
  get blocks(): bigint {
    return this.isFile() ? ((this.content.storedBytes ?? this.size) + 511n) / 512n : 0n;
  }
}

/** Unix time of an epoch's physical part. */
export function timeOfEpoch(epoch: bigint): bigint {
  return hlcToUnixNs(epoch & ~LOGICAL_MASK);
}

/**
 * Times that stat shows. The object's last modification counts for files and directories, unless a user has set mtime since: then
 * `objectHlc` in the inode is the object's highest epoch at that time, and the stored times are shown. The epoch can fall below that,
 * when aggregation removes the traces of a deletion.
 */
export function effectiveTimes(inode: Inode, modifiedEpoch: bigint): Times {
  const stored = { mtimeNs: inode.mtimeNs, ctimeNs: inode.ctimeNs };
  if (modifiedEpoch === 0n) return stored;
  const changed = timeOfEpoch(modifiedEpoch);
  if (inode.objectHlc > 0n && changed <= timeOfEpoch(inode.objectHlc)) return stored;
  return { mtimeNs: changed, ctimeNs: inode.ctimeNs > changed ? inode.ctimeNs : changed };
}

/** What `stat` shows of an inode. `size` and `chunkSize` count only for a regular file. */
export function statOfInode(inode: Inode, { mtimeNs, ctimeNs }: Times, content: ContentState = {}, size = 0n, chunkSize = 0): DfsStat {
  const shown = isFile(inode) ? size : isDirectory(inode) ? DIRECTORY_SIZE : isSymlink(inode) ? BigInt(inode.valueLength) : 0n;
  return new DfsStat(inode.mode, shown, isFile(inode) ? chunkSize : 0, inode.uid, inode.gid, mtimeNs, ctimeNs, inode, content);
}

export function statOfFile(inode: Inode, { size, maxEpoch: epoch, isWhole }: Omit<SmallArray, 'content'>, chunkSize: number): DfsStat {
  return statOfInode(inode, effectiveTimes(inode, epoch), isWhole ? { epoch, storedBytes: size } : { epoch }, size, chunkSize);
}
