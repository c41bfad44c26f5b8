import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { fstatSync, type Stats } from 'node:fs';
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { addAbortSignal, type Writable } from 'node:stream';

import { archiveWriter, readArchive, type ArchiveSink, type RecordSink } from '@daos/archive/internal';
import { UsageError } from '@daos/control/cli';
import { decodeByteText, encodeByteText, syncFolder } from '@daos/gurt';

import { openInput, openOutput, standardInput, standardOutput } from './streams.js';

/** In place of a path: standard input or output. */
export const STANDARD_STREAM = '-';

type Produce<T> = (sink: RecordSink) => Promise<T>;

export interface ReadProgress {
  bytes: number;
  /** Known for a regular file. */
  totalBytes: number | undefined;
}

/** True for `-`, and for another name of standard output, such as `/dev/stdout`. */
export async function isStandardOutput(path: string): Promise<boolean> {
  if (path === STANDARD_STREAM) return true;
  const [named, output] = [await stat(encodeByteText(path)).catch(() => undefined), fstatSync(1)];
  // `--file /dev/null > /dev/null` involves no stream that messages could corrupt.
  return named?.dev === output.dev && named.ino === output.ino && (!output.isCharacterDevice() || process.stdout.isTTY);
}

/**
 * Writes the records of `produce` to a path (byte text) or to standard output. A regular file is readable by its owner only, and appears
 * under its name when it is complete and durable. A pipe or a device is written in place.
 */
export async function writeArchiveFile<T>(
  path: string,
  { overwrites, signal }: { readonly overwrites: boolean; readonly signal: AbortSignal },
  produce: Produce<T>,
): Promise<T> {
  if (path === '') throw new UsageError('the name of the archive is empty');
  if (path === STANDARD_STREAM) return writeStream(standardOutput(), signal, produce);
  const existing = await statIfExists(path);
  if (existing?.isDirectory() === true || path.endsWith('/')) throw new UsageError(`${path} is a directory; add the name of the file`);
  if (existing && !existing.isFile()) return writeStream(await openOutput(encodeByteText(path), existing, signal), signal, produce);
  const checkFree = async (): Promise<void> => {
    if (!overwrites && (await statIfExists(path))) throw new UsageError(`${path} exists; --force replaces it`);
  };
  await checkFree();
  const target = existing ? decodeByteText(await realpath(encodeByteText(path), 'buffer')) : path;
  return replaceAtomically(target, produce, checkFree);
}

/** Passes the records of the archive at a path (byte text), or on standard input, to a sink. Throws as `readArchive`. */
export async function readArchiveFile(path: string, sink: ArchiveSink, signal: AbortSignal, progress?: ReadProgress): Promise<void> {
  const stats = path === STANDARD_STREAM ? undefined : await stat(encodeByteText(path));
  if (stats?.isDirectory() === true) throw new UsageError(`${path} is a directory, not an archive`);
  if (progress && stats?.isFile() === true) progress.totalBytes = stats.size;
  const stream = addAbortSignal(signal, stats ? await openInput(encodeByteText(path), stats) : standardInput());
  try {
    await readArchive(counted(stream, progress), sink);
  } finally {
    stream.destroy();
  }
}

async function replaceAtomically<T>(path: string, produce: Produce<T>, beforeRename: () => Promise<void>): Promise<T> {
  const partial = encodeByteText(`${path}.${randomBytes(4).toString('hex')}.partial`);
  const file = await open(partial, 'wx', 0o600);
  let result: T;
  try {
    try {
      result = await produce(archiveWriter((bytes) => file.writeFile(bytes)));
      await file.sync();
    } finally {
      await file.close();
    }
    await beforeRename();
    await rename(partial, encodeByteText(path));
  } catch (error) {
    await rm(partial, { force: true });
    throw error;
  }
  await syncFolder(encodeByteText(dirname(path)));
  return result;
}

async function writeStream<T>(stream: Writable, signal: AbortSignal, produce: Produce<T>): Promise<T> {
  // An error reaches the callback of the write as well.
  addAbortSignal(signal, stream).on('error', () => undefined);
  const write = (bytes: Uint8Array): Promise<void> =>
    new Promise((resolve, reject) => stream.write(bytes, (error) => (error ? reject(error) : resolve())));
  const result = await produce(archiveWriter(write)).finally(() => stream.destroy());
  // Closing flushes a file or a block device, which can fail.
  if (!stream.closed) await once(stream, 'close');
  if (stream.errored) throw stream.errored;
  return result;
}

async function* counted(input: AsyncIterable<Uint8Array>, progress?: ReadProgress): AsyncGenerator<Uint8Array> {
  for await (const chunk of input) {
    if (progress) progress.bytes += chunk.length;
    yield chunk;
  }
}

async function statIfExists(path: string): Promise<Stats | undefined> {
  return stat(encodeByteText(path)).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  });
}
