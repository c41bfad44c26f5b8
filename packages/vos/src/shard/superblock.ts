import { open, readFile } from 'node:fs/promises';
import { crc32 } from 'node:zlib';

import { DaosError, diskError, uuidFromBytes, uuidToBytes, type Uuid } from '@daos/common';
import { replaceFile } from '@daos/gurt';

import type { ShardCapacity } from './sizes.js';

/**
 * Superblock of a pool's shard, little endian: magic u32 | layout version u32 | uuid (16) | bytes of the index u64 |
 * bytes of the data file u64 | length of its path u32 | path (UTF-8; empty: in the shard's folder) | zeros | from
 * `VERSION_AT` on: durable format version u32, open flags u32, compat flags u64, incompat flags u64, overdraft of the
 * index u64 and of the data file u64 (releases that do not know them see a larger shard), zeros | crc32 of all
 * before, in the last 4 bytes. Version 1 of the layout has zeros from the path on. It is written last when a shard is
 * made: a folder without one is no shard.
 */
const MAGIC = 0x5ca1ab1e;
/** Versions of how this program stores things; `DF_VERSION` counts what a pool can do. */
export const LayoutVersion = {
  FIRST: 1,
  /** Arrays have LIVE rows. Opening a shard brings it to this version. */
  LIVE_ROWS: 2,
  /** The rows of the index have checksums. */
  CHECKSUMS: 3,
  /** Long incarnation logs have segments. */
  LOG_SEGMENTS: 4,
  /** A large index keeps recent dkeys in levels. */
  DKEY_LEVELS: 5,
  /** Containers have a change log. */
  CHANGE_LOG: 6,
} as const;
export const LAYOUT_VERSION = LayoutVersion.CHANGE_LOG;
export const LAYOUT_VERSION_MIN = LayoutVersion.FIRST;
const BYTES = 4096;
const PATH_AT = 44;
const VERSION_AT = BYTES - 64;
const OVERDRAFT_AT = VERSION_AT + 24;
const PATH_BYTES_MAX = VERSION_AT - PATH_AT;

/** Durable format versions. Numbers as in DAOS. */
export const DF_VERSION = { V1: 23, V2_2: 24, V2_4: 25, V2_6: 26, V2_8: 28, CURRENT: 28 } as const;

/** Compat flags of a pool: what the servers do with it. Bits as in DAOS. */
export const PoolCompat = { IMMUTABLE: 1n, SKIP_START: 2n, SKIP_REBUILD: 4n, SKIP_DTX_RESYNC: 8n } as const;
const POOL_COMPAT_ALL = PoolCompat.IMMUTABLE | PoolCompat.SKIP_START | PoolCompat.SKIP_REBUILD | PoolCompat.SKIP_DTX_RESYNC;

export interface Superblock extends ShardCapacity {
  readonly layoutVersion: number;
  readonly formatVersion: number;
  /** `VosPoolFlag` bits that the shard was made with and that count for good. */
  readonly flags: number;
  /** `PoolCompat` bits. */
  readonly compat: bigint;
  readonly incompat: bigint;
  readonly uuid: Uuid;
  /** Path of the data file outside of the shard's folder; empty: inside. */
  readonly dataPath: string;
}

/** DER_INVAL for a version that no pool can be made with, or upgraded to. */
export function checkFormatVersion(version: number): void {
  if (Number.isInteger(version) && version >= DF_VERSION.V1 && version <= DF_VERSION.CURRENT) return;
  throw new DaosError('INVAL', `unsupported durable format version ${version}: must be ${DF_VERSION.V1} to ${DF_VERSION.CURRENT}`);
}

/** DER_INVAL for a flag that is none. */
export function checkCompat(compat: bigint): void {
  if ((compat & ~POOL_COMPAT_ALL) === 0n) return;
  throw new DaosError('INVAL', `unknown compat flags 0x${compat.toString(16)}; the supported flags are 0x${POOL_COMPAT_ALL.toString(16)}`);
}

/** Writes the superblock durably, for layout 2 or later; it appears whole or not at all. */
export async function superblockWrite(path: string, superblock: Superblock): Promise<void> {
  const block = Buffer.alloc(BYTES);
  const dataPath = Buffer.from(superblock.dataPath);
  if (dataPath.length > PATH_BYTES_MAX) throw new DaosError('INVAL', `path of the data file is too long: ${superblock.dataPath}`);
  block.writeUInt32LE(MAGIC, 0);
  block.writeUInt32LE(superblock.layoutVersion, 4);
  uuidToBytes(superblock.uuid).copy(block, 8);
  block.writeBigUInt64LE(BigInt(superblock.scmBytes), 24);
  block.writeBigUInt64LE(BigInt(superblock.nvmeBytes), 32);
  block.writeUInt32LE(dataPath.length, 40);
  dataPath.copy(block, PATH_AT);
  block.writeUInt32LE(superblock.formatVersion, VERSION_AT);
  block.writeUInt32LE(superblock.flags, VERSION_AT + 4);
  block.writeBigUInt64LE(superblock.compat, VERSION_AT + 8);
  block.writeBigUInt64LE(superblock.incompat, VERSION_AT + 16);
  block.writeBigUInt64LE(BigInt(superblock.overdraft?.scm ?? 0), OVERDRAFT_AT);
  block.writeBigUInt64LE(BigInt(superblock.overdraft?.nvme ?? 0), OVERDRAFT_AT + 8);
  block.writeUInt32LE(crc32(block.subarray(0, BYTES - 4)), BYTES - 4);
  try {
    await replaceFile(path, block);
  } catch (error) {
    throw diskError(error, `superblock ${path} cannot be written`, { isStrict: true });
  }
}

/**
 * Reads the superblock. DER_NONEXIST when there is none, DER_DF_INCOMPT for a version or a feature that this program
 * does not know, DER_DF_INVAL when it is damaged or something else.
 */
export async function superblockRead(path: string): Promise<Superblock> {
  const block = await readBlock(path);
  const layoutVersion = block.readUInt32LE(4);
  if (layoutVersion < LAYOUT_VERSION_MIN || layoutVersion > LAYOUT_VERSION) {
    const known = `versions ${LAYOUT_VERSION_MIN} to ${LAYOUT_VERSION}`;
    throw new DaosError('DF_INCOMPT', `${path} has layout version ${layoutVersion}; this release supports ${known}`);
  }
  if (block.readUInt32LE(BYTES - 4) !== crc32(block.subarray(0, BYTES - 4))) {
    throw new DaosError('DF_INVAL', `${path} is damaged`);
  }
  const isVersioned = layoutVersion > 1;
  const formatVersion = isVersioned ? block.readUInt32LE(VERSION_AT) : DF_VERSION.CURRENT;
  const incompat = isVersioned ? block.readBigUInt64LE(VERSION_AT + 16) : 0n;
  if (formatVersion < DF_VERSION.V1 || formatVersion > DF_VERSION.CURRENT || incompat !== 0n) {
    throw new DaosError(
      'DF_INCOMPT',
      `${path} has format version ${formatVersion} with features 0x${incompat.toString(16)}; this release supports versions ` +
        `${DF_VERSION.V1} to ${DF_VERSION.CURRENT} without features`,
    );
  }
  const overdraft = { scm: Number(block.readBigUInt64LE(OVERDRAFT_AT)), nvme: Number(block.readBigUInt64LE(OVERDRAFT_AT + 8)) };
  return {
    layoutVersion,
    formatVersion,
    flags: isVersioned ? block.readUInt32LE(VERSION_AT + 4) : 0,
    compat: isVersioned ? block.readBigUInt64LE(VERSION_AT + 8) : 0n,
    incompat,
    uuid: uuidFromBytes(block.subarray(8, 24)),
    scmBytes: Number(block.readBigUInt64LE(24)),
    nvmeBytes: Number(block.readBigUInt64LE(32)),
    ...(isVersioned && overdraft.scm + overdraft.nvme > 0 && { overdraft }),
    dataPath: pathIn(block),
  };
}

/** Path of the data file of a shard of any version; undefined when it is in the folder, or unknown. */
export async function superblockDataPath(path: string): Promise<string | undefined> {
  const block = await readBlock(path).catch(() => undefined);
  return block && (pathIn(block) || undefined);
}

async function readBlock(path: string): Promise<Buffer> {
  const block = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    const missing = error.code === 'ENOENT' || error.code === 'ENOTDIR';
    throw new DaosError(missing ? 'NONEXIST' : 'IO', `superblock ${path}: ${error.message}`, { cause: error });
  });
  if (block.length < BYTES || block.readUInt32LE(0) !== MAGIC) {
    throw new DaosError('DF_INVAL', `${path} is not a pool shard superblock`);
  }
  return block;
}

function pathIn(block: Buffer): string {
  const bytes = Math.min(block.readUInt32LE(40), PATH_BYTES_MAX);
  return block.toString('utf8', PATH_AT, PATH_AT + bytes);
}

/** Makes durable what a file holds, or which names a folder has. */
export async function syncPath(path: string): Promise<void> {
  const opened = await open(path, 'r');
  try {
    await opened.sync();
  } finally {
    await opened.close();
  }
}
