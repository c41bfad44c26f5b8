// Pipes are opened in non-blocking mode and used through sockets. The other end of a pipe can stall indefinitely, and a thread that is
// blocked in open, read or write can neither be interrupted nor be left behind: it keeps the process from exiting.
import { constants, createReadStream, createWriteStream, fstatSync, open, writeFile, type Stats } from 'node:fs';
import { Socket } from 'node:net';
import { Writable, type Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { UsageError } from '@daos/control/cli';

const READ_BYTES = 1024 * 1024;
const READER_POLL_MS = 50;
const openDescriptor = promisify(open);

export function standardInput(): Readable {
  if (process.stdin.isTTY) throw new UsageError('standard input is a terminal; redirect it from an archive');
  return process.stdin;
}

/** A stream of its own: `process.stdout` cannot be destroyed while a write is pending. */
export function standardOutput(): Writable {
  if (process.stdout.isTTY) throw new UsageError('standard output is a terminal; redirect it to a file or a pipe');
  // Other commands exit successfully on a broken pipe. A backup has to fail.
  process.stdout.removeAllListeners('error').on('error', () => undefined);
  const stats = fstatSync(1);
  if (stats.isFIFO() || stats.isSocket()) return new Socket({ fd: 1, readable: false });
  return new Writable({ write: (bytes: Buffer, _, done) => writeFile(1, bytes, done) });
}

export async function openInput(path: Buffer, stats: Stats): Promise<Readable> {
  if (!stats.isFIFO()) return createReadStream(path, { highWaterMark: READ_BYTES });
  return new Socket({ fd: await openDescriptor(path, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
}

/** Opens a device or a named pipe. For a pipe it waits, as a shell does, until there is a reader or the signal aborts. */
export async function openOutput(path: Buffer, stats: Stats, signal: AbortSignal): Promise<Writable> {
  if (!stats.isFIFO()) return createWriteStream(path, { fd: await openDescriptor(path, 'w'), flush: stats.isBlockDevice() });
  for (;;) {
    try {
      return new Socket({ fd: await openDescriptor(path, constants.O_WRONLY | constants.O_NONBLOCK), readable: false });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENXIO') throw error;
    }
    await sleep(READER_POLL_MS, undefined, { signal });
  }
}
