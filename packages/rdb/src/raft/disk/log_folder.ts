import { closeSync, constants } from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { diskError } from '@daos/common';
import { syncFolder } from '@daos/gurt';
import { DurableFile, fileAllocate, openInPlace } from '@daos/native';
import { cannotAllocate } from '@daos/native/internal';

/** One file of a log. */
export interface LogFile {
  /** Length in bytes. */
  size(): Promise<number>;
  /** At most `bytes` bytes from byte `at` on; fewer at the end of the file. */
  read(at: number, bytes: number): Promise<Buffer>;
  /** Writes whole sectors at byte `at`; on stable storage when it resolves. */
  write(bytes: Uint8Array, at: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * Where the files of a log live: its one way to a disk, so that tests can give it one that loses, tears and fails. Failures
 * are DaosErrors: DER_NOSPACE when the disk is full, else DER_IO.
 */
export interface LogFolder {
  list(): Promise<readonly string[]>;
  /** Opens a file; `isNew`: an empty one, in the place of an older one. */
  open(name: string, options: { readonly isNew: boolean }): Promise<LogFile>;
  /** Gives a file another name, over the file that had it. */
  rename(from: string, to: string): Promise<void>;
  /** None is success. */
  remove(name: string): Promise<void>;
  /** Makes an empty file that has blocks for so many bytes. DER_NOSPACE. Left out where a disk cannot be full. */
  makeSpare?(name: string, bytes: number): Promise<void>;
  /** Allocates blocks for the first `bytes` bytes of a file, without changing it. DER_NOSPACE. Left out with `makeSpare`. */
  reserve?(name: string, bytes: number): Promise<void>;
  /** Resolves when changes of names before are on stable storage. */
  syncNames(): Promise<void>;
}

/** A folder of this machine. */
export function nodeLogFolder(dir: string): LogFolder {
  return {
    list: () => asked(dir, readdir(dir)),
    open: async (name, { isNew }) => {
      const path = join(dir, name);
      return new NodeLogFile(path, await asked(path, DurableFile.open(path, isNew ? constants.O_CREAT | constants.O_TRUNC : 0)));
    },
    rename: (from, to) => asked(from, rename(join(dir, from), join(dir, to))),
    makeSpare: (name, bytes) => asked(name, allocate(join(dir, name), constants.O_CREAT | constants.O_TRUNC, bytes)),
    reserve: (name, bytes) => asked(name, allocate(join(dir, name), 0, bytes)),
    remove: (name) => asked(name, rm(join(dir, name), { force: true })),
    syncNames: () => asked(dir, syncFolder(dir)),
  };
}

async function allocate(path: string, flags: number, bytes: number): Promise<void> {
  const file = openInPlace(path, constants.O_RDWR | flags);
  try {
    await fileAllocate(file, 0, bytes);
  } catch (error) {
    if (!cannotAllocate(error)) throw error;
  } finally {
    closeSync(file);
  }
}

class NodeLogFile implements LogFile {
  constructor(
    private readonly path: string,
    private readonly file: DurableFile,
  ) {}

  size(): Promise<number> {
    return asked(this.path, this.file.size());
  }

  async read(at: number, bytes: number): Promise<Buffer> {
    const into = Buffer.allocUnsafeSlow(bytes);
    return into.subarray(0, await asked(this.path, this.file.read(into, at)));
  }

  write(bytes: Uint8Array, at: number): Promise<void> {
    return asked(this.path, this.file.write(bytes, at));
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

async function asked<T>(subject: string, call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    throw diskError(error, `log ${subject}`, { other: 'IO', isStrict: true });
  }
}
