import { close, closeSync, fstatSync, ftruncate, ftruncateSync, read, readSync, write, writeSync } from 'node:fs';
import { promisify } from 'node:util';

import { nextFileData } from '@daos/native';

import type { SourceFile, TargetFile } from './folder.js';
import { SparseFile, dataRuns } from './holes.js';

/** File systems keep space in blocks of this size. */
const HOLE_BYTES = 4096;
/** Up to this size, a file is read faster than the thread pool is reached. */
const SYNC_BYTES_MAX = 64 * 1024;

const readAt = promisify(read);
const writeAt = promisify(write);
const truncateTo = promisify(ftruncate);
const closeFile = promisify(close);

/** An empty regular file or a device, open for writing. */
export interface OpenTarget {
  readonly fd: number;
  readonly isFile: boolean;
  /** As in `TargetFile`. It uses the path, because a failed `close` releases the descriptor. */
  readonly discard: () => Promise<void>;
}

/** A file of this host, open for reading. */
export class LocalSource implements SourceFile {
  constructor(
    private readonly fd: number,
    private readonly listedSize = Infinity,
  ) {}

  async read(into: Uint8Array, offset: number): Promise<number> {
    let done = 0;
    while (done < into.length) {
      const part = [this.fd, into, done, into.length - done, offset + done] as const;
      const bytesRead = Math.max(this.listedSize, offset) <= SYNC_BYTES_MAX ? readSync(...part) : (await readAt(...part)).bytesRead;
      if (bytesRead === 0) break;
      done += bytesRead;
    }
    return done;
  }

  async size(): Promise<number> {
    return fstatSync(this.fd).size;
  }

  nextData(offset: number): number | undefined {
    return nextFileData(this.fd, offset)?.[0];
  }

  async close(): Promise<void> {
    closeSync(this.fd);
  }
}

export function localTarget({ fd, isFile, discard }: OpenTarget): TargetFile {
  const file = {
    write: async (data: Uint8Array, offset: number): Promise<void> => {
      for (let done = 0; done < data.length;) done += (await writeAt(fd, data, done, data.length - done, offset + done)).bytesWritten;
    },
    truncate: (size: number): Promise<void> => truncateTo(fd, size),
    close: (): Promise<void> => closeFile(fd),
  };
  // A device has neither holes nor a size.
  return isFile ? new SparseFile(file, HOLE_BYTES, discard) : { ...file, complete: () => Promise.resolve(), discard };
}

/** Writes the whole content. */
export function storeSync({ fd, isFile }: OpenTarget, data: Uint8Array): void {
  if (!isFile) return writeAllSync(fd, data, 0, data.length, null);
  let written = 0;
  for (const [start, end] of dataRuns(Buffer.from(data.buffer, data.byteOffset, data.byteLength), HOLE_BYTES)) {
    writeAllSync(fd, data, start, end, start);
    written = end;
  }
  if (written < data.length) ftruncateSync(fd, data.length);
}

function writeAllSync(fd: number, data: Uint8Array, start: number, end: number, position: number | null): void {
  for (let at = start; at < end;) at += writeSync(fd, data, at, end - at, position === null ? null : position + at - start);
}
