import type { ObjectId } from '@daos/common';

import type { Dfs } from '../dfs.js';
import { splitTime } from '../layout.js';
import { TypedEntry, type DfsStat } from '../stat.js';

const NS_PER_MS = 1_000_000;
const BLOCK_BYTES = 4096;
/** `f_type` of a FUSE mount, which is how a container appears to `statfs(2)`. */
const FUSE_SUPER_MAGIC = 0x65735546;

/** Attributes with the identity of their inode. */
export interface InodeStat {
  readonly oid: ObjectId;
  readonly stat: DfsStat;
}

/** A directory entry with its type. */
export class FsDirent extends TypedEntry {
  constructor(
    public name: string | Buffer,
    public parentPath: string | Uint8Array,
    mode: number,
  ) {
    super(mode);
  }

  /** The name of `parentPath` in older releases of Node. */
  get path(): string | Uint8Array {
    return this.parentPath;
  }
}

/** Node's `Stats`, or `BigIntStats`. `dev` comes from the container's UUID, and `ino` is the number that a mount shows. */
export class FsStats extends TypedEntry {
  declare readonly atime: Date;
  declare readonly mtime: Date;
  declare readonly ctime: Date;
  declare readonly birthtime: Date;

  constructor(dfs: Dfs, { oid, stat }: InodeStat, bigint: boolean) {
    super(stat.mode);
    const { mode, nlink, uid, gid, rdev, size, blocks, atimeNs, mtimeNs, ctimeNs } = stat;
    const dev = parseInt(dfs.container.uuid.slice(0, 8), 16);
    const ino = BigInt.asUintN(64, (oid.hi & 0xffff_ffffn) ^ (oid.lo << 32n));
    Object.assign(this, numbers({ dev, mode, nlink, uid, gid, rdev, blksize: stat.blockSize || BLOCK_BYTES, ino, size, blocks }, bigint));
    // The creation time is not stored.
    const times = { atime: atimeNs, mtime: mtimeNs, ctime: ctimeNs, birthtime: mtimeNs < ctimeNs ? mtimeNs : ctimeNs };
    for (const [name, ns] of Object.entries(times)) {
      const { sec, nsec } = splitTime(ns);
      const ms = bigint ? ns / BigInt(NS_PER_MS) : Number(sec) * 1000 + Number(nsec) / NS_PER_MS;
      Object.assign(this, { [`${name}Ms`]: ms, [name]: new Date(Math.round(Number(ms))) }, bigint && { [`${name}Ns`]: ns });
    }
  }
}

/** Node's `StatFs`: the container's quota, or else the space of the pool. Inodes are estimated. */
export async function statFs(dfs: Dfs, bigint: boolean): Promise<Record<string, number | bigint>> {
  const { totalBytes, freeBytes, availableBytes, totalFiles, availableFiles } = await dfs.container.space();
  const [blocks, free] = [Math.floor(totalBytes / BLOCK_BYTES), Math.floor(freeBytes / BLOCK_BYTES)];
  const bavail = Math.floor(availableBytes / BLOCK_BYTES);
  const sizes = { bsize: BLOCK_BYTES, frsize: BLOCK_BYTES };
  return numbers({ type: FUSE_SUPER_MAGIC, ...sizes, blocks, bfree: free, bavail, files: totalFiles, ffree: availableFiles }, bigint);
}

function numbers(fields: Record<string, number | bigint>, bigint: boolean): Record<string, number | bigint> {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, bigint ? BigInt(value) : Number(value)]));
}
