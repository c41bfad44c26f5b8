import { open } from 'node:fs/promises';

import { DaosError } from '@daos/common';

import { FILE_SYSTEM_LABEL } from './device_content.js';

export const BLOCK_BYTES = 4096;
/** The second block group begins with a copy of the superblock. */
const COPY_BLOCK = 8 * BLOCK_BYTES;
const PRIMARY_OFFSET = 1024;
const MAGIC = 0xef53;
const MAGIC_OFFSET = 56;
const LABEL_OFFSET = 120;
const HEAD_BYTES = LABEL_OFFSET + 16;

/** For a device that seems blank: DER_DF_INVAL if it has our file system with a damaged superblock. `wipefs` clears only the magic number. */
export async function checkNotDamaged(path: string): Promise<void> {
  const [primary, copy] = [await superblockAt(path, PRIMARY_OFFSET), await superblockAt(path, COPY_BLOCK * BLOCK_BYTES)];
  const isWiped = primary.isOurs && primary.magic === 0;
  if (isWiped || !copy.isOurs || copy.magic !== MAGIC) return;
  const repair = `e2fsck -b ${COPY_BLOCK} -B ${BLOCK_BYTES} ${path}`;
  const erase = `dd if=/dev/zero of=${path} bs=${BLOCK_BYTES} seek=${COPY_BLOCK} count=1 conv=fsync`;
  const remedy = `repair it with "${repair}", or give up its data with "${erase}"`;
  throw new DaosError('DF_INVAL', `${path} holds a metadata tier whose file system is damaged: ${remedy}`);
}

async function superblockAt(path: string, offset: number): Promise<{ magic: number; isOurs: boolean }> {
  const file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, offset).finally(() => file.close());
  const [label] = buffer.toString('latin1', LABEL_OFFSET).split('\0');
  return { magic: buffer.readUInt16LE(MAGIC_OFFSET), isOurs: label === FILE_SYSTEM_LABEL };
}
