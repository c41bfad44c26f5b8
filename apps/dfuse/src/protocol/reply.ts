import { splitTime, type DfsStat } from '@daos/dfs';

const ATTR_BYTES = 88;
const ENTRY_BYTES = 40 + ATTR_BYTES;
const DIRENT_BYTES = 24;
/** Preferred size of a transfer; folders have none of their own. */
const BLOCK_BYTES = 4096;

/** Attributes as the kernel gets them. */
export interface NodeAttributes {
  readonly ino: bigint;
  readonly stat: DfsStat;
  /** Its name is gone; it is here as long as it is open. */
  readonly isRemoved?: boolean;
}

/** How long the kernel may rely on what it is told. */
export interface Validity {
  readonly nameMs: number;
  readonly attributesMs: number;
}

export interface NodeEntry extends NodeAttributes {
  readonly node: bigint;
  /** See `newGeneration`. */
  readonly generation?: number;
}

/** Takes a number apart faster than a `Buffer` does. */
const long = new DataView(new ArrayBuffer(8));

/** Writes fields one after the other. */
export class ReplyWriter {
  private at = 0;
  readonly bytes: Buffer;

  constructor(length: number) {
    // from the pool: memory of its own would cost more than all that is written to it
    this.bytes = Buffer.allocUnsafe(length).fill(0);
  }

  u32(value: number): this {
    const { bytes, at } = this;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    bytes[at + 2] = value >>> 16;
    bytes[at + 3] = value >>> 24;
    this.at = at + 4;
    return this;
  }

  /** A field of 64 bits, for a whole number from 0 to 2^53. */
  count(value: number): this {
    return this.u32(value).u32(value / 2 ** 32);
  }

  u16(value: number): this {
    this.at = this.bytes.writeUInt16LE(value, this.at);
    return this;
  }

  u64(value: bigint): this {
    long.setBigUint64(0, value, true);
    return this.u32(long.getUint32(0, true)).u32(long.getUint32(4, true));
  }

  raw(value: Uint8Array): this {
    this.bytes.set(value, this.at);
    this.at += value.length;
    return this;
  }

  attributes({ ino, stat, isRemoved = false }: NodeAttributes): this {
    const { atimeNs, mtimeNs, ctimeNs } = stat;
    const mtime = splitTime(mtimeNs);
    const ctime = ctimeNs === mtimeNs ? mtime : splitTime(ctimeNs);
    const atime = atimeNs === ctimeNs ? ctime : splitTime(atimeNs);
    this.u64(ino).u64(stat.size).u64(stat.blocks).u64(atime.sec).u64(mtime.sec).u64(ctime.sec);
    this.u32(Number(atime.nsec)).u32(Number(mtime.nsec)).u32(Number(ctime.nsec));
    return this.u32(stat.mode)
      .u32(isRemoved ? 0 : stat.isDirectory() ? 2 : stat.nlink)
      .u32(stat.uid)
      .u32(stat.gid)
      .u32(stat.rdev)
      .u32(Math.max(stat.blockSize, BLOCK_BYTES))
      .u32(0);
  }

  entry(entry: NodeEntry, validity: Validity): this {
    return this.u64(entry.node)
      .count(entry.generation ?? 0)
      .count(secondsOf(validity.nameMs))
      .count(secondsOf(validity.attributesMs))
      .u32(restNs(validity.nameMs))
      .u32(restNs(validity.attributesMs))
      .attributes(entry);
  }
}

export function entryReply(entry: NodeEntry, validity: Validity): Buffer {
  return new ReplyWriter(ENTRY_BYTES).entry(entry, validity).bytes;
}

/** Says that a name does not exist, for so long. */
export function absentReply(nameMs: number): Buffer {
  return new ReplyWriter(ENTRY_BYTES).count(0).count(0).count(secondsOf(nameMs)).count(0).u32(restNs(nameMs)).bytes;
}

export function attributesReply(attributes: NodeAttributes, validityMs: number): Buffer {
  return new ReplyWriter(16 + ATTR_BYTES).count(secondsOf(validityMs)).u32(restNs(validityMs)).u32(0).attributes(attributes).bytes;
}

export function openReply(handle: bigint, flags: number): Buffer {
  return new ReplyWriter(16).u64(handle).u32(flags).bytes;
}

export function offsetReply(offset: bigint): Buffer {
  return new ReplyWriter(8).u64(offset).bytes;
}

export function writtenReply(bytes: number): Buffer {
  return new ReplyWriter(8).u32(bytes).bytes;
}

/** A range that is locked. */
export interface LockedRange {
  readonly start: bigint;
  readonly end: bigint;
  readonly type: number;
  readonly pid: number;
}

export function lockReply({ start, end, type, pid }: LockedRange): Buffer {
  return new ReplyWriter(24).u64(start).u64(end).u32(type).u32(pid).bytes;
}

export interface SpaceInfo {
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** What a write can use. */
  readonly availableBytes: number;
  readonly totalFiles?: number;
  readonly availableFiles?: number;
}

export function spaceReply(
  { totalBytes, freeBytes, availableBytes, totalFiles = 0, availableFiles = 0 }: SpaceInfo,
  nameBytesMax: number,
): Buffer {
  const blocks = (bytes: number): bigint => BigInt(Math.floor(bytes / BLOCK_BYTES));
  const free = blocks(freeBytes);
  return new ReplyWriter(80)
    .u64(blocks(totalBytes))
    .u64(free)
    .u64(blocks(availableBytes))
    .u64(BigInt(totalFiles))
    .u64(BigInt(availableFiles))
    .u32(BLOCK_BYTES)
    .u32(nameBytesMax)
    .u32(BLOCK_BYTES).bytes;
}

/** One name of a listing. `offset` is where the listing goes on behind it. */
export interface ListedName {
  readonly ino: bigint;
  readonly offset: bigint;
  readonly mode: number;
  readonly name: Uint8Array;
}

/** Bytes that a name takes in a listing. */
export function listedBytes(name: Uint8Array, isPlus: boolean): number {
  return (isPlus ? ENTRY_BYTES : 0) + ((DIRENT_BYTES + name.length + 7) & ~7);
}

export function listedName({ ino, offset, mode, name }: ListedName): Buffer {
  const type = (mode >>> 12) & 0xf;
  return new ReplyWriter(listedBytes(name, false)).u64(ino).u64(offset).u32(name.length).u32(type).raw(name).bytes;
}

/** A name with its attributes; without `entry` only the name counts. */
export function listedEntry(listed: ListedName, entry: NodeEntry | undefined, validity: Validity): Buffer {
  return Buffer.concat([entry ? entryReply(entry, validity) : Buffer.alloc(ENTRY_BYTES), listedName(listed)]);
}

function secondsOf(ms: number): number {
  return Math.floor(ms / 1000);
}

function restNs(ms: number): number {
  return Math.floor((ms % 1000) * 1e6);
}
