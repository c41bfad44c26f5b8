import { constants } from 'node:fs';
import { open } from 'node:fs/promises';

import { fileSystemSpace } from '@daos/gurt';

import { diskError, isNoRoom } from './disk_error.js';

/** Engines refuse updates while an index lacks as much for what frees space. */
const LEFT_BYTES_MIN = 4 * 1024 * 1024;
const PROBE_BYTES = 64 * 1024;
/** A file without a name, which Node.js has no constant for: it is gone when it is closed. */
const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY;

/** Why nothing can be stored in a folder, and what to do; undefined when there is room. A quota shows only when something is written. */
export async function lackOfRoom(folder: string): Promise<string | undefined> {
  try {
    const { freeBytes } = await fileSystemSpace(folder);
    if (freeBytes < LEFT_BYTES_MIN) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
    const probe = await open(folder, O_TMPFILE | constants.O_RDWR, 0o600);
    try {
      await probe.write(Buffer.alloc(PROBE_BYTES));
    } finally {
      await probe.close();
    }
  } catch (error) {
    // some file systems have no such files, and a folder may be gone: that is another matter
    if (isNoRoom(error)) return diskError(error, folder).detail;
  }
  return undefined;
}
