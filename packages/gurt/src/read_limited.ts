import { closeSync, openSync, readSync } from 'node:fs';

const CHUNK_BYTES = 64 * 1024;

/** Reads a file that a user has named, which may be huge, a pipe or a device. Undefined when it has more than `bytesMax` bytes. */
export function readLimited(path: string, bytesMax: number): Buffer | undefined {
  const fd = openSync(path, 'r');
  try {
    const chunks: Buffer[] = [];
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let total = 0; total <= bytesMax;) {
      const bytes = readSync(fd, chunk, 0, Math.min(CHUNK_BYTES, bytesMax + 1 - total), null);
      if (bytes === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, bytes)));
      total += bytes;
    }
    return undefined;
  } finally {
    closeSync(fd);
  }
}
