import { open, readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

import { addon } from '../addon.js';

/**
 * Evicts the clean pages of the closed files whose paths start with `prefix`. After a failed flush the kernel considers pages clean that
 * the disk does not have, so a recovery that read them would rely on data that the next reboot loses.
 */
export async function dropCachedFiles(prefix: string): Promise<void> {
  const [directory, start] = prefix.endsWith('/') ? [prefix, ''] : [dirname(prefix), basename(prefix)];
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    if (!entry.isFile() || !entry.name.startsWith(start)) continue;
    const file = await open(join(directory, entry.name), 'r');
    const errno = addon().dropCache(file.fd);
    await file.close();
    if (errno !== 0) throw new Error(`cannot evict ${join(directory, entry.name)} from the page cache: error ${errno}`);
  }
}
