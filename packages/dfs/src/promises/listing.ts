import { objectIdEquals, type ObjectId } from '@daos/common';

import type { Dfs } from '../dfs.js';
import { unless } from '../error.js';
import { withInodes, type DirectoryEntryPlus } from '../handles/listed.js';
import { isDirectory, isSymlink } from '../layout.js';
import type { PathLike } from '../name.js';
import { encoded, type EncodedOptions, type Encoding } from './arguments.js';
import { inodeAt } from './attributes.js';
import { codedError, invalidType, systemCall } from './errors.js';
import { absolute, join } from './paths.js';
import { FsDirent } from './stats.js';

/** `readdir` and `opendir`. */

/** Bounds the inode fetches in flight, whatever `bufferSize` asks for. */
const BATCH_MAX = 512;

interface Listing {
  readonly syscall: 'scandir' | 'opendir';
  readonly encoding: Encoding;
  readonly recursive: boolean;
  readonly batchSize?: number;
}

export async function readDirectory(dfs: Dfs, path: PathLike, options: EncodedOptions): Promise<(string | Buffer | FsDirent)[]> {
  const { encoding, recursive, withFileTypes } = options;
  const found: (string | Buffer | FsDirent)[] = [];
  if (withFileTypes) {
    const dirents = await openListing(dfs, path, { syscall: 'scandir', encoding, recursive: Boolean(recursive) });
    for await (const dirent of dirents) found.push(dirent);
    return found;
  }
  const paths = recursive ? await pathsBelow(dfs, path) : await namesIn(dfs, path);
  return paths.map((name) => encoded(name, encoding));
}

/** Sorted by their bytes, as `scandir(3)` returns them. */
export function namesIn(dfs: Dfs, path: PathLike, syscall = 'scandir'): Promise<Buffer[]> {
  return systemCall({ syscall, path }, async () => {
    const names: Buffer[] = [];
    for await (const { rawName } of dfs.readdir(absolute(path))) names.push(rawName);
    return names.sort((a, b) => a.compare(b));
  });
}

/** As in Node, this listing follows symlinks to directories. It does not enter a directory from below itself, so it ends. */
async function pathsBelow(dfs: Dfs, top: PathLike): Promise<PathLike[]> {
  const paths: PathLike[] = [];
  const visit = async (path: PathLike, prefix: PathLike, ancestors: readonly ObjectId[]): Promise<void> => {
    const { oid, entries } = await openEntries(dfs, path, 'scandir');
    if (ancestors.some((ancestor) => objectIdEquals(ancestor, oid))) return;
    const subdirectories: Buffer[] = [];
    for await (const { rawName, inode } of entries) {
      paths.push(join(prefix, rawName));
      const target = isSymlink(inode)
        ? await unless(['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG'], inodeAt(dfs, join(path, rawName), true))
        : inode;
      if (target && isDirectory(target)) subdirectories.push(rawName);
    }
    for (const name of subdirectories) await visit(join(path, name), join(prefix, name), [...ancestors, oid]);
  };
  await visit(top, '', []);
  return paths;
}

/** Opens the directory now, and lists it (and with `recursive` those below it) as the result is iterated. */
export async function openListing(dfs: Dfs, top: PathLike, listing: Listing): Promise<AsyncGenerator<FsDirent>> {
  const { syscall, encoding, recursive, batchSize } = listing;
  async function* dirents(path: PathLike, entries: AsyncIterable<DirectoryEntryPlus>): AsyncGenerator<FsDirent> {
    const subdirectories: PathLike[] = [];
    for await (const { rawName, inode } of entries) {
      if (recursive && isDirectory(inode)) subdirectories.push(join(path, rawName));
      yield new FsDirent(encoded(rawName, encoding), path, inode.mode);
    }
    for (const below of subdirectories) yield* dirents(below, (await openEntries(dfs, below, syscall, batchSize)).entries);
  }
  return dirents(top, (await openEntries(dfs, top, syscall, batchSize)).entries);
}

async function openEntries(
  dfs: Dfs,
  path: PathLike,
  syscall: string,
  batchSize?: number,
): Promise<{ oid: ObjectId; entries: AsyncIterable<DirectoryEntryPlus> }> {
  const directory = await systemCall({ syscall, path }, () => dfs.directory(absolute(path)));
  const source = withInodes(dfs.fs, directory.object, directory.path, directory.readdir(), batchSize && Math.min(batchSize, BATCH_MAX));
  const next = (): Promise<IteratorResult<DirectoryEntryPlus>> => systemCall({ syscall, path }, () => source.next());
  return { oid: directory.oid, entries: { [Symbol.asyncIterator]: () => ({ next }) } };
}

type Callback<T> = (error: unknown, result?: T) => void;

/** Node's `Dir`, without `readSync`: a read needs the network. */
export class FsDir {
  readonly #entries: AsyncGenerator<FsDirent>;
  #isClosed = false;

  constructor(
    readonly path: PathLike,
    entries: AsyncGenerator<FsDirent>,
  ) {
    this.#entries = entries;
  }

  /** The next entry; null after the last. */
  read(callback?: Callback<FsDirent | null>): Promise<FsDirent | null> | undefined {
    return promiseOrCallback(callback, () => this.#next());
  }

  close(callback?: Callback<void>): Promise<void> | undefined {
    return promiseOrCallback(callback, async () => this.closeSync());
  }

  readSync(): never {
    throw codedError('ERR_METHOD_NOT_IMPLEMENTED', 'A directory in a container cannot be read synchronously: use read()');
  }

  closeSync(): void {
    this.#requireOpen();
    this.#isClosed = true;
  }

  /** Closes the directory when the iteration ends. */
  async *[Symbol.asyncIterator](): AsyncGenerator<FsDirent> {
    try {
      for (let entry = await this.#next(); entry; entry = await this.#next()) yield entry;
    } finally {
      this.#isClosed = true;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
  }

  async #next(): Promise<FsDirent | null> {
    this.#requireOpen();
    const result = await this.#entries.next();
    return result.done ? null : result.value;
  }

  #requireOpen(): void {
    if (this.#isClosed) throw codedError('ERR_DIR_CLOSED', 'The directory handle is closed');
  }
}

function promiseOrCallback<T>(callback: Callback<T> | undefined, run: () => Promise<T>): Promise<T> | undefined {
  if (callback === undefined) return run();
  if (typeof callback !== 'function') throw invalidType('callback', 'a function', callback);
  run().then((result) => callback(null, result), callback);
  return undefined;
}
