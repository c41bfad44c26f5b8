import { close, constants, fdatasync, fstat, ftruncate, read, write, writeSync } from 'node:fs';
import { promisify } from 'node:util';

import { DaosError, diskError } from '@daos/common';
import { assert } from '@daos/gurt';
import { DurableFile, openInPlace } from '@daos/native';
import { awaitDirectWrites } from '@daos/native/internal';

const closeFd = promisify(close);
const statFd = promisify(fstat);
const syncFd = promisify(fdatasync);
const truncateFd = promisify(ftruncate);

/** One file of a log. Every failure is a DaosError: DER_NOSPACE when the disk is full, else DER_NVME_IO. */
export interface LogFile {
  /** Bytes of the file now. */
  size(): Promise<number>;
  /** Fills `into` from byte `at` on; resolves with the bytes that there were before the end of the file. */
  read(into: Uint8Array, at: number): Promise<number>;
  /** Writes the first `bytes` bytes of `from`, whole sectors; they are durable after a `sync` that begins afterwards. */
  write(from: Uint8Array, bytes: number, at: number): Promise<void>;
  /** As `write`, and durable when it resolves. Several may be under way; they become durable in any order. */
  writeDurably(from: Uint8Array, bytes: number, at: number): Promise<void>;
  /** As `write`, in this turn. Only for a file that is buffered. */
  writeNow(from: Uint8Array, bytes: number, at: number): void;
  /** Resolves when what was written before is durable. */
  sync(): Promise<void>;
  /** Cuts the file off. */
  truncate(bytes: number): Promise<void>;
  close(): Promise<void>;
}

/** Where log files live: the one way of a log to its disk, so that tests can give it a disk that fails. */
export interface LogFiles {
  /** Makes an empty file, in the place of an older one. */
  create(path: string): Promise<LogFile>;
  /** Opens a file that is there; DER_DF_INVAL when it is not. */
  open(path: string): Promise<LogFile>;
}

/**
 * Files of this machine, past the page cache where that is possible. An open file has one descriptor, so it never gets both direct and
 * buffered writes: the kernel fails them when they meet in a folio, which can have any size.
 */
export const NODE_LOG_FILES: LogFiles = logFiles(async (path, flags) => new DurableLogFile(await DurableFile.open(path, flags)));

/** The same through the page cache, for a log whose records are acknowledged before they are durable. */
export const BUFFERED_LOG_FILES: LogFiles = logFiles((path, flags) => BufferedLogFile.open(path, flags, false));

/** Buffered files whose `sync` does nothing: for a log that counts for nothing until its maker has flushed the files. */
export const UNSYNCED_LOG_FILES: LogFiles = logFiles((path, flags) => BufferedLogFile.open(path, flags, true));

function logFiles(open: (path: string, flags: number) => Promise<LogFile>): LogFiles {
  return {
    create: (path) => open(path, constants.O_CREAT | constants.O_TRUNC),
    open: async (path) => {
      try {
        return await open(path, 0);
      } catch (error) {
        throw new DaosError('DF_INVAL', `the log cannot be opened: ${(error as Error).message}`, { cause: error });
      }
    },
  };
}

class DurableLogFile implements LogFile {
  constructor(private readonly file: DurableFile) {}

  size(): Promise<number> {
    return asked(this.file.size());
  }

  read(into: Uint8Array, at: number): Promise<number> {
    return asked(this.file.read(into, at));
  }

  write(from: Uint8Array, bytes: number, at: number): Promise<void> {
    return this.writeDurably(from, bytes, at);
  }

  writeDurably(from: Uint8Array, bytes: number, at: number): Promise<void> {
    return asked(this.file.write(from.subarray(0, bytes), at));
  }

  writeNow(): void {
    assert(false, 'a durable log gets no buffered write');
  }

  sync(): Promise<void> {
    return asked(this.file.sync());
  }

  truncate(bytes: number): Promise<void> {
    return asked(this.file.truncate(bytes));
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

class BufferedLogFile implements LogFile {
  private constructor(
    private readonly plain: number,
    private readonly isUnsynced: boolean,
  ) {}

  static async open(path: string, flags: number, isUnsynced: boolean): Promise<BufferedLogFile> {
    const plain = openInPlace(path, constants.O_RDWR | flags);
    try {
      await awaitDirectWrites(path);
      return new BufferedLogFile(plain, isUnsynced);
    } catch (error) {
      await closeFd(plain);
      throw error;
    }
  }

  async size(): Promise<number> {
    const { size } = await asked(statFd(this.plain));
    return size;
  }

  read(into: Uint8Array, at: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const step = (done: number): void => {
        read(this.plain, into, done, into.length - done, at + done, (error, count) => {
          if (error) reject(logError(error));
          else if (count > 0 && done + count < into.length) step(done + count);
          else resolve(done + count);
        });
      };
      step(0);
    });
  }

  write(from: Uint8Array, bytes: number, at: number): Promise<void> {
    return writeAll(this.plain, from, bytes, at);
  }

  async writeDurably(from: Uint8Array, bytes: number, at: number): Promise<void> {
    await this.write(from, bytes, at);
    await this.sync();
  }

  writeNow(from: Uint8Array, bytes: number, at: number): void {
    try {
      for (let done = 0; done < bytes;) done += writeSync(this.plain, from, done, bytes - done, at + done);
    } catch (error) {
      throw logError(error as NodeJS.ErrnoException);
    }
  }

  sync(): Promise<void> {
    return this.isUnsynced ? Promise.resolve() : asked(syncFd(this.plain));
  }

  truncate(bytes: number): Promise<void> {
    return asked(truncateFd(this.plain, bytes));
  }

  async close(): Promise<void> {
    await closeFd(this.plain);
  }
}

function asked<T>(call: Promise<T>): Promise<T> {
  return call.catch((error: NodeJS.ErrnoException) => {
    throw logError(error);
  });
}

function logError(error: NodeJS.ErrnoException): DaosError {
  return diskError(error, 'the log', { other: 'NVME_IO', isStrict: true });
}

function writeAll(fd: number, from: Uint8Array, bytes: number, at: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const step = (done: number): void => {
      write(fd, from, done, bytes - done, at + done, (error, written) => {
        if (error) reject(logError(error));
        else if (done + written < bytes) step(done + written);
        else resolve();
      });
    };
    step(0);
  });
}
