import { constants } from 'node:fs';

import { objectIdEquals, type ObjectId } from '@daos/common';

import type { Dfs } from '../dfs.js';
import { isDirectory } from '../layout.js';
import type { PathLike } from '../name.js';
import { Descriptor } from './descriptor.js';
import { failure, systemCall } from './errors.js';

const CHUNK_BYTES = 4 * 1_048_576;

/** Objects share no storage. `COPYFILE_FICLONE` allows a plain copy instead; `COPYFILE_FICLONE_FORCE` does not. */
export function checkCopyFlags(flags: number): void {
  if (flags & constants.COPYFILE_FICLONE_FORCE) throw failure('ENOTSUP', 'a container has no copy-on-write clones');
}

/** Copies the content and the mode of a file. A copy onto itself, by any path, changes nothing. ESTALE if the source is not `meant`. */
export function copyFile(dfs: Dfs, from: PathLike, to: PathLike, flags: number, meant?: ObjectId): Promise<void> {
  return systemCall({ syscall: 'copyfile', path: from, dest: to }, async () => {
    await using source = await Descriptor.open(dfs, from, constants.O_RDONLY);
    if (meant && !objectIdEquals(source.inode.oid, meant)) throw failure('ESTALE', 'the source was replaced');
    if (isDirectory(source.inode)) throw failure('EISDIR');
    checkCopyFlags(flags);
    const mode = source.inode.mode & 0o7777;
    const exclusive = flags & constants.COPYFILE_EXCL ? constants.O_EXCL : 0;
    await using target = await Descriptor.open(dfs, to, constants.O_WRONLY | constants.O_CREAT | exclusive, mode & 0o777);
    if (objectIdEquals(target.inode.oid, source.inode.oid)) return;
    // In this order, neither the old content nor the new one is ever stored under the other's mode.
    await target.truncate(0);
    if (target.inode.mode !== source.inode.mode) await target.edit({ mode });
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let count; (count = await source.read(chunk, undefined)) > 0;) await target.write(chunk.subarray(0, count), undefined);
  });
}
