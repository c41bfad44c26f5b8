import { Buffer } from 'node:buffer';

import { DaosError, type ObjectId } from '@daos/common';

/** What a DFS container stores, byte for byte (layout version 3). All numbers are little-endian. */

export const NAME_BYTES_MAX = 255;
export const PATH_BYTES_MAX = 4095;
export const SYMLINK_DEPTH_MAX = 40;
export const XATTR_NAME_BYTES_MAX = 255;
export const XATTR_VALUE_BYTES_MAX = 65_536;
export const SYMLINK_TARGET_BYTES_MAX = 4095;
export const CHUNK_SIZE_DEFAULT = 1_048_576;
/** The largest chunk of an array. */
export const CHUNK_SIZE_MAX = 0xffff_ffff;

/** Object types of a DFS container's objects. */
export const OTYPE_DIRECTORY = 0; // MULTI_HASHED
export const OTYPE_FILE = 13; // ARRAY_BYTE

/** User parts of the two reserved object ids. */
export const SUPERBLOCK_OID: ObjectId = { hi: 0n, lo: 0n };
export const ROOT_OID: ObjectId = { hi: 1n, lo: 0n };

export const SUPERBLOCK_DKEY = Buffer.from('DFS_SB_METADATA');
export const ROOT_NAME = Buffer.from('/');
export const AKEY_INODE = Buffer.from('DFS_INODE');
export const AKEY_SYMLINK = Buffer.from('DFS_SLINK');
/** Of the root's entry: whether a keyspace keeps versions. */
export const AKEY_VERSIONING = Buffer.from('DFS_VERSIONING');
/** Entries of the superblock's object: the directories that hold the versions of keys, and the names of those keys. */
export const HISTORY_NAMES = { table: Buffer.from('versions'), keys: Buffer.from('versioned_keys') } as const;
export const XATTR_PREFIX = Buffer.from('x:');

const SUPERBLOCK_MAGIC = 0xda05df50da05df50n;
const SUPERBLOCK_VERSION = 2;
/** Of a container with a version history, which the checker of an earlier client would take for leaked. */
const HISTORY_SUPERBLOCK_VERSION = 3;
export const LAYOUT_VERSION = 3;
/** Of what POSIX has and DAOS's layout has not: hard links, special files, the sticky bit, access times. */
export const EXTENSION_VERSION = 1;

export const MODE_RELAXED = 0;
export const MODE_BALANCED = 4;

/** File type bits of a mode. */
export const S_IFMT = 0o170000;
export const S_IFDIR = 0o040000;
export const S_IFREG = 0o100000;
export const S_IFLNK = 0o120000;
export const S_IFIFO = 0o010000;
export const S_IFCHR = 0o020000;
export const S_IFBLK = 0o060000;
export const S_IFSOCK = 0o140000;
/** Of an entry that leads to an inode which several names share. No type of Linux: DAOS's own tools leave such an entry alone. */
export const S_IFSHARED = 0o070000;
export const SPECIAL_TYPES = { fifo: S_IFIFO, socket: S_IFSOCK, character: S_IFCHR, block: S_IFBLK } as const;
export const S_ISUID = 0o004000;
export const S_ISGID = 0o002000;
export const S_ISVTX = 0o001000;

export interface Superblock {
  readonly chunkSize: number;
  /** Legacy common default class; 0: none. */
  readonly objectClass: number;
  readonly directoryClass: number;
  readonly fileClass: number;
  /** MODE_RELAXED or MODE_BALANCED. */
  readonly mode: number;
  readonly hints: string;
  /** Version of the POSIX extension; absent: the container holds what DAOS's layout has, and nothing else. */
  readonly extension?: number | undefined;
}

/** An integer of up to 8 bytes; a negative one in two's complement. */
export function littleEndian(value: number | bigint, length: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt.asUintN(64, BigInt(value)));
  return bytes.subarray(0, length);
}

/** The akeys of the superblock, in order, with the length of each number. */
const SUPERBLOCK_BYTES = {
  DFS_MAGIC: 8,
  DFS_SB_VERSION: 2,
  DFS_LAYOUT_VERSION: 2,
  DFS_CHUNK_SIZE: 8,
  DFS_OBJ_CLASS: 4,
  DFS_DIR_OBJ_CLASS: 4,
  DFS_FILE_OBJ_CLASS: 4,
  DFS_MODE: 4,
  DFS_HINTS: 0,
  DFS_EXTENSION: 2,
};
export const SUPERBLOCK_AKEY_LIST: readonly string[] = Object.keys(SUPERBLOCK_BYTES);

/** Single values of the superblock's akeys; `DFS_HINTS` and `DFS_EXTENSION` only when they are set. */
export function encodeSuperblock(superblock: Superblock): { akey: string; value: Buffer }[] {
  const { chunkSize, objectClass, directoryClass, fileClass, mode, hints, extension } = superblock;
  const always = [SUPERBLOCK_MAGIC, SUPERBLOCK_VERSION, LAYOUT_VERSION, chunkSize, objectClass, directoryClass, fileClass, mode];
  const values = [...always, hints || undefined, extension];
  return Object.entries(SUPERBLOCK_BYTES).flatMap(([akey, length], i) => {
    const value = values[i];
    return value === undefined ? [] : { akey, value: typeof value === 'string' ? Buffer.from(`${value}\0`) : littleEndian(value, length) };
  });
}

/** The update of the superblock that keeps earlier clients from mounting the container. */
export function historySuperblock(): [{ akey: string; type: 'single'; value: Buffer }] {
  return [{ akey: 'DFS_SB_VERSION', type: 'single', value: littleEndian(HISTORY_SUPERBLOCK_VERSION, SUPERBLOCK_BYTES.DFS_SB_VERSION) }];
}

export function isHistoryName(name: Uint8Array): boolean {
  return Object.values(HISTORY_NAMES).some((known) => known.equals(name));
}

/** True when the values, in the order of `SUPERBLOCK_AKEY_LIST`, are of no superblock at all: missing, or written over. */
export function isSuperblockLost([magic, version, layout]: readonly Uint8Array[]): boolean {
  return !magic || !littleEndian(SUPERBLOCK_MAGIC, 8).equals(magic) || version?.length !== 2 || layout?.length !== 2;
}

/**
 * Checks and decodes the superblock's values, given in the order of `SUPERBLOCK_AKEY_LIST`.
 * DER_NONEXIST when there is no superblock, DER_INVAL for a foreign or newer one.
 */
export function decodeSuperblock(values: readonly Uint8Array[]): Superblock {
  const [magic, version, layout, chunk, oclass, dirClass, fileClass, mode, hints, extended] = values.map((value) => Buffer.from(value));
  if (!magic?.length) throw new DaosError('NONEXIST', 'the container has no DFS superblock: "daos filesystem fix-sb" rewrites it');
  if (magic.length !== 8 || magic.readBigUInt64LE() !== SUPERBLOCK_MAGIC) throw new DaosError('INVAL', 'wrong magic in the DFS superblock');
  if (version?.length !== 2 || version.readUInt16LE() > HISTORY_SUPERBLOCK_VERSION)
    throw new DaosError('INVAL', 'the DFS superblock is newer than this library');
  if (layout?.length !== 2 || layout.readUInt16LE() !== LAYOUT_VERSION)
    throw new DaosError('INVAL', 'the DFS layout version is not supported');
  const extension = extended?.length === 2 ? extended.readUInt16LE() : undefined;
  if ((extension ?? 0) > EXTENSION_VERSION) throw new DaosError('INVAL', 'the POSIX extension of the container is newer than this library');
  const number = (value: Buffer | undefined) => (value?.length === 4 ? value.readUInt32LE() : 0);
  const chunkSize = chunk?.length === 8 ? Number(chunk.readBigUInt64LE()) : 0;
  return {
    chunkSize: chunkSize || CHUNK_SIZE_DEFAULT,
    objectClass: number(oclass),
    directoryClass: number(dirClass),
    fileClass: number(fileClass),
    mode: number(mode),
    hints: (hints ?? Buffer.alloc(0)).toString().replace(/\0$/, ''),
    ...(extension && { extension }),
  };
}

/** Inode record of an entry. Times are Unix nanoseconds and may be negative. */
export interface Inode {
  readonly mode: number;
  readonly oid: ObjectId;
  readonly mtimeNs: bigint;
  readonly ctimeNs: bigint;
  /** File: its chunk size; folder: default for its files; 0: the container's default. */
  readonly chunkSize: number;
  /** Folder: default class of its children; 0: default. */
  readonly objectClass: number;
  readonly uid: number;
  readonly gid: number;
  /** Length of a symlink's target. */
  readonly valueLength: number;
  /** Highest epoch of the object when a user last set mtime; 0: never. */
  readonly objectHlc: bigint;
  /** The rest is stored in containers with the POSIX extension only. Time of the last access, as far as it was set. */
  readonly atimeNs?: bigint | undefined;
  /** Of a device file. */
  readonly rdev?: number | undefined;
  /** Names of a file that has, or had, several. */
  readonly linkCount?: number | undefined;
}

export function isDirectory({ mode }: Pick<Inode, 'mode'>): boolean {
  return (mode & S_IFMT) === S_IFDIR;
}

export function isFile({ mode }: Pick<Inode, 'mode'>): boolean {
  return (mode & S_IFMT) === S_IFREG;
}

export function isSymlink({ mode }: Pick<Inode, 'mode'>): boolean {
  return (mode & S_IFMT) === S_IFLNK;
}

export const INODE_BYTES = 88;
/** With the fields of the POSIX extension. A record may end behind the access time. */
export const INODE_BYTES_MAX = 108;
export const InodeOffset = {
  MODE: 0,
  OID: 4,
  MTIME: 20,
  CTIME: 28,
  CHUNK: 36,
  CLASS: 44,
  MTIME_NSEC: 48,
  CTIME_NSEC: 56,
  UID: 64,
  GID: 68,
  VALUE_LEN: 72,
  HLC: 80,
  ATIME: 88,
  ATIME_NSEC: 96,
  RDEV: 100,
  LINKS: 104,
} as const;

/** Bytes of an object id in an inode record. */
export const OID_BYTES = 16;

const NS_PER_SEC = 1_000_000_000n;

/** Where each inode is encoded and decoded. The view wraps what is out of range: `checkInodeFields` keeps that away. */
const record = Buffer.alloc(INODE_BYTES_MAX);
const fields = new DataView(record.buffer);

/** Whole seconds (rounded down, also before 1970) and the nanoseconds above them. */
export function splitTime(ns: bigint): { sec: bigint; nsec: bigint } {
  const nsec = ((ns % NS_PER_SEC) + NS_PER_SEC) % NS_PER_SEC;
  return { sec: (ns - nsec) / NS_PER_SEC, nsec };
}

export function encodeOid({ lo, hi }: ObjectId): Buffer {
  const bytes = Buffer.alloc(OID_BYTES);
  bytes.writeBigUInt64LE(lo, 0);
  bytes.writeBigUInt64LE(hi, 8);
  return bytes;
}

/** Of an inode record, or of its part that holds the id alone. */
export function decodeOid(stored: Uint8Array, offset = 0): ObjectId {
  const view = new DataView(stored.buffer, stored.byteOffset, stored.byteLength);
  return { lo: view.getBigUint64(offset, true), hi: view.getBigUint64(offset + 8, true) };
}

/** 88 bytes, or 108 when the inode has fields of the POSIX extension. RangeError unless uid, gid and rdev fit 32 bits. */
export function encodeInode(inode: Inode): Buffer {
  const isExtended = inode.atimeNs !== undefined || inode.rdev !== undefined || inode.linkCount !== undefined;
  const mtime = splitTime(inode.mtimeNs);
  const ctime = splitTime(inode.ctimeNs);
  fields.setUint32(InodeOffset.MODE, inode.mode, true);
  fields.setBigUint64(InodeOffset.OID, inode.oid.lo, true);
  fields.setBigUint64(InodeOffset.OID + 8, inode.oid.hi, true);
  fields.setBigInt64(InodeOffset.MTIME, mtime.sec, true);
  fields.setBigInt64(InodeOffset.CTIME, ctime.sec, true);
  fields.setBigUint64(InodeOffset.CHUNK, BigInt(inode.chunkSize), true);
  fields.setUint32(InodeOffset.CLASS, inode.objectClass, true);
  fields.setBigUint64(InodeOffset.MTIME_NSEC, mtime.nsec, true);
  fields.setBigUint64(InodeOffset.CTIME_NSEC, ctime.nsec, true);
  // Unlike the DataView, the Buffer checks the range: an ID of 2^32 must not be stored as root.
  record.writeUInt32LE(inode.uid, InodeOffset.UID);
  record.writeUInt32LE(inode.gid, InodeOffset.GID);
  fields.setBigUint64(InodeOffset.VALUE_LEN, BigInt(inode.valueLength), true);
  fields.setBigUint64(InodeOffset.HLC, inode.objectHlc, true);
  if (isExtended) {
    const atime = splitTime(inode.atimeNs ?? inode.ctimeNs);
    fields.setBigInt64(InodeOffset.ATIME, atime.sec, true);
    fields.setUint32(InodeOffset.ATIME_NSEC, Number(atime.nsec), true);
    record.writeUInt32LE(inode.rdev ?? 0, InodeOffset.RDEV);
    fields.setUint32(InodeOffset.LINKS, inode.linkCount ?? 1, true);
  }
  const length = isExtended ? INODE_BYTES_MAX : INODE_BYTES;
  const bytes = Buffer.allocUnsafe(length);
  record.copy(bytes, 0, 0, length);
  return bytes;
}

/** Decodes the first `length` of at most `INODE_BYTES_MAX` bytes. DER_IO when the record has a length that no inode has. */
export function decodeInode(bytes: Uint8Array, length = bytes.length): Inode {
  if (length !== INODE_BYTES && length !== InodeOffset.RDEV && length !== INODE_BYTES_MAX) {
    throw new DaosError('IO', `invalid inode record of ${length} bytes; expected ${INODE_BYTES}`);
  }
  record.set(bytes);
  return {
    mode: fields.getUint32(InodeOffset.MODE, true),
    oid: { lo: fields.getBigUint64(InodeOffset.OID, true), hi: fields.getBigUint64(InodeOffset.OID + 8, true) },
    mtimeNs: fields.getBigInt64(InodeOffset.MTIME, true) * NS_PER_SEC + fields.getBigUint64(InodeOffset.MTIME_NSEC, true),
    ctimeNs: fields.getBigInt64(InodeOffset.CTIME, true) * NS_PER_SEC + fields.getBigUint64(InodeOffset.CTIME_NSEC, true),
    chunkSize: Number(fields.getBigUint64(InodeOffset.CHUNK, true)),
    objectClass: fields.getUint32(InodeOffset.CLASS, true),
    uid: fields.getUint32(InodeOffset.UID, true),
    gid: fields.getUint32(InodeOffset.GID, true),
    valueLength: Number(fields.getBigUint64(InodeOffset.VALUE_LEN, true)),
    objectHlc: fields.getBigUint64(InodeOffset.HLC, true),
    ...(length > INODE_BYTES && {
      atimeNs: fields.getBigInt64(InodeOffset.ATIME, true) * NS_PER_SEC + BigInt(fields.getUint32(InodeOffset.ATIME_NSEC, true)),
    }),
    ...(length === INODE_BYTES_MAX && {
      rdev: fields.getUint32(InodeOffset.RDEV, true),
      linkCount: fields.getUint32(InodeOffset.LINKS, true),
    }),
  };
}
