import { closeSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { addon } from './addon.js';

/**
 * Mounts a FUSE file system of the type `fuseblk`, the only one for which umount(2) waits until the server has answered DESTROY. It needs a
 * block device, which is never read: an empty loop device. The mount table shows the path by which that was named, so `source` is made a
 * relative path that leads to it. Returns the descriptor of the FUSE device, and throws the system's errors.
 */
export function mountOnLoopDevice(directory: string, source: string, subtype: string, flags: number, options: string): number {
  const path = source.replace(/\/+$/, '');
  if (path.split('/').includes('..')) throw new Error(`${source} cannot be a path`);
  const cwd = mkdtempSync(join(tmpdir(), 'daos-mount-'));
  try {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    const loop = addon().fuseLoopAttach();
    try {
      symlinkSync(loop.path, join(cwd, path));
      return addon().fuseMount(directory, path, `fuseblk.${subtype}`, flags, options, cwd);
    } finally {
      closeSync(loop.fd);
    }
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
