import { decodeByteText, encodeByteText } from '@daos/gurt';

import { addon } from '../addon.js';

const NS_PER_SECOND = 1_000_000_000n;

/** Extended attributes of a file by name (byte text), its own when it is a symlink. ENOTSUP where there are none. */
export function fileXattrs(path: Uint8Array): Map<string, Uint8Array> {
  const found = new Map<string, Uint8Array>();
  for (const name of addon().xattrList(path)) {
    try {
      found.set(decodeByteText(name), addon().xattrGet(path, name));
    } catch (error) {
      // Removed since it was listed.
      if ((error as NodeJS.ErrnoException).code !== 'ENODATA') throw error;
    }
  }
  return found;
}

/** One extended attribute; undefined when there is none of that name. */
export function fileXattr(path: Uint8Array, name: string): Uint8Array | undefined {
  return addon().xattrGet(path, encodeByteText(name), true);
}

export function setFileXattr(path: Uint8Array, name: string, value: Uint8Array): void {
  addon().xattrSet(path, encodeByteText(name), value);
}

export function removeFileXattr(path: Uint8Array, name: string): void {
  addon().xattrRemove(path, encodeByteText(name));
}

/**
 * The next part of an open file from `offset` on that takes space, as `[start, end)`; undefined when only a hole is left. A
 * file system that keeps no holes, or does not tell, answers that all is data (`end` is infinite then).
 */
export function nextFileData(fd: number, offset: number): readonly [start: number, end: number] | undefined {
  const [start, end] = addon().seekData(fd, offset);
  if (start < 0) return undefined;
  return [start, end < 0 ? Number.POSITIVE_INFINITY : end];
}

/** Creates a FIFO, socket or device file, as mknod(2): `mode` includes the type, and the umask applies. */
export function makeSpecialFile(path: Uint8Array, mode: number, device: number): void {
  addon().makeNode(path, mode, device);
}

/** Sets when a file was last modified (Unix nanoseconds), its own time when it is a symlink. */
export function setFileModified(path: Uint8Array, timeNs: bigint): void {
  const nanoseconds = ((timeNs % NS_PER_SECOND) + NS_PER_SECOND) % NS_PER_SECOND;
  addon().setModified(path, (timeNs - nanoseconds) / NS_PER_SECOND, Number(nanoseconds));
}
