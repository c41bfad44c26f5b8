// The interfaces through which programs reach a `SimFileSystem`. A function that is missing here is not simulated.
import { constants } from 'node:fs';
import { join } from 'node:path';

import { systemError, type SimFileSystem, type SimStats } from './file_system.js';

const STDERR = 2;
/** An ext4 file system with a terabyte of free space. */
const STATFS = { type: 0xef53, bsize: 4096, blocks: 2 ** 28, bfree: 2 ** 28, bavail: 2 ** 28 };

type Data = string | Uint8Array;
type Position = number | null | undefined;
type ReadOptions = BufferEncoding | { readonly encoding?: BufferEncoding };

function partOf(data: Data, offset = 0, length?: number): Uint8Array {
  return typeof data === 'string' ? Buffer.from(data) : data.subarray(offset, length === undefined ? undefined : offset + length);
}

function syncCalls(files: SimFileSystem) {
  const statSync = (path: string, { throwIfNoEntry = true } = {}): SimStats | undefined =>
    throwIfNoEntry || files.find(path) ? files.stat(path) : undefined;
  return {
    statSync,
    lstatSync: statSync,
    fstatSync: (fd: number) => files.stat(fd),
    statfsSync: (path: string) => files.existing(path) && (files.isFull(path) ? { ...STATFS, bfree: 0, bavail: 0 } : STATFS),
    existsSync: (path: string) => files.find(path) !== undefined,
    openSync: (path: string, flags?: string | number) => files.open(path, flags),
    closeSync: (fd: number) => files.close(fd),
    readSync: (fd: number, into: Uint8Array, offset?: number, length?: number, at?: Position) =>
      files.read(fd, partOf(into, offset, length), at),
    ftruncateSync: (fd: number, length = 0) => files.inodeOf(fd).truncate(length),
    mkdirSync: (path: string, options?: object) => files.mkdir(path, options),
    renameSync: (from: string, to: string) => files.rename(from, to),
    rmSync: (path: string, options?: object) => files.remove(path, options),
    rmdirSync: (path: string) => {
      if (files.list(path).length > 0) throw systemError('ENOTEMPTY', path);
      files.remove(path, { recursive: true });
    },
    unlinkSync: (path: string) => files.remove(path),
    readdirSync: (path: string, { withFileTypes = false } = {}) =>
      files.list(path).map((name) => (withFileTypes ? { name, ...statSync(join(path, name)) } : name)),
    readFileSync: (path: string, options?: ReadOptions) => {
      const inode = files.existing(path);
      if (inode.isDirectory) throw systemError('EISDIR', path);
      const bytes = Buffer.from(inode.read(0, inode.length));
      const encoding = typeof options === 'string' ? options : options?.encoding;
      return encoding ? bytes.toString(encoding) : bytes;
    },
    writeFileSync: (path: string, data: Data, { flag = 'w' } = {}) => {
      const fd = files.open(path, flag);
      files.write(fd, partOf(data));
      files.close(fd);
    },
  };
}

/** `node:fs`. Standard output and error go to `print`. */
export function fsModule(files: SimFileSystem, print: (text: string) => void): object {
  const sync = syncCalls(files);
  const withCallback =
    <A extends unknown[]>(call: (...args: A) => Promise<unknown>) =>
    (...args: unknown[]): void => {
      const done = args.pop() as (error: unknown, result?: unknown) => void;
      call(...(args as A)).then((result) => done(null, result), done);
    };
  return {
    ...sync,
    constants,
    writeSync: (fd: number, data: Data, offset?: number, length?: number, at?: Position) => {
      const bytes = partOf(data, offset, length);
      if (fd > STDERR) return files.write(fd, bytes, at);
      print(Buffer.from(bytes).toString());
      return bytes.length;
    },
    open: withCallback((path: string, flags?: number) => files.request(path, 'read', () => files.open(path, flags))),
    close: withCallback(async (fd: number) => files.close(fd)),
    fstat: withCallback(async (fd: number) => sync.fstatSync(fd)),
    fdatasync: withCallback((fd: number) => files.sync(fd)),
    ftruncate: withCallback((fd: number, length: number) => files.request(fd, 'write', () => sync.ftruncateSync(fd, length))),
    read: withCallback((...args: Parameters<typeof sync.readSync>) => files.request(args[0], 'read', () => sync.readSync(...args))),
    write: withCallback((fd: number, data: Data, offset: number, length: number, at: Position) =>
      files.writeAsync(fd, partOf(data, offset, length), at),
    ),
  };
}

/** `node:fs/promises`. */
export function fsPromisesModule(files: SimFileSystem): object {
  const sync = syncCalls(files);
  const request =
    <A extends unknown[], R>(op: 'read' | 'write', call: (path: string, ...args: A) => R) =>
    (path: string, ...args: A): Promise<R> =>
      files.request(path, op, () => call(path, ...args));
  const handleOf = (fd: number) => {
    const close = async (): Promise<void> => files.close(fd);
    return {
      ...{ fd, close, [Symbol.asyncDispose]: close, sync: () => files.sync(fd), datasync: () => files.sync(fd) },
      stat: async () => sync.fstatSync(fd),
      readFile: () => files.request(fd, 'read', () => Buffer.from(files.inodeOf(fd).read(0, Infinity))),
      truncate: (length?: number) => files.request(fd, 'write', () => sync.ftruncateSync(fd, length)),
      read: (buffer: Uint8Array, offset?: number, length?: number, at?: Position) =>
        files.request(fd, 'read', () => ({
          buffer,
          bytesRead: sync.readSync(fd, buffer, offset, length, at),
        })),
      write: async (data: Data, offset?: number, length?: number, at?: Position) => ({
        bytesWritten: await files.writeAsync(fd, partOf(data, offset, length), at),
      }),
      writeFile: async (data: Data) => void (await files.writeAsync(fd, partOf(data))),
    };
  };
  return {
    open: request('read', (path: string, flags?: string | number) => handleOf(files.open(path, flags))),
    stat: request('read', sync.statSync),
    statfs: async (path: string) => sync.statfsSync(path),
    readdir: request('read', sync.readdirSync),
    readFile: request('read', sync.readFileSync),
    writeFile: request('write', sync.writeFileSync),
    copyFile: request('write', (from: string, to: string) => sync.writeFileSync(to, sync.readFileSync(from))),
    mkdir: request('write', sync.mkdirSync),
    rename: request('write', sync.renameSync),
    link: request('write', (from: string, to: string) => files.link(from, to)),
    rm: request('write', sync.rmSync),
    rmdir: request('write', sync.rmdirSync),
    unlink: request('write', sync.unlinkSync),
  };
}

/** The file operations of `@daos/native`'s addon, for a kernel without io_uring and direct I/O. */
export function addonFileCalls(files: SimFileSystem): object {
  const done = (fd: number): Promise<number> => files.request(fd, 'write', () => 0);
  const writeRuns = (fd: number, offsets: readonly number[], counts: readonly number[], buffers: readonly Uint8Array[]): void => {
    const left = [...buffers];
    offsets.forEach((offset, run) => files.write(fd, Buffer.concat(left.splice(0, counts[run])), offset));
  };
  return {
    ...{ startWriteback: done, makeDirect: () => 0, writeInPlace: () => true, remainder: () => 0 },
    dropCache: (fd: number) => {
      files.inodeOf(fd).dropCache();
      return 0;
    },
    ...{ lockTake: (path: string) => files.existing(path), lockRelease: () => undefined },
    tryLock: (fd: number) => files.tryLock(fd),
    size: (fd: number) => files.inodeOf(fd).length,
    read: (fd: number, offset: number, into: Uint8Array) => files.request(fd, 'read', () => files.read(fd, into, offset)),
    // Every other page is not in the page cache.
    readNow: (fd: number, offset: number, into: Uint8Array) => (offset & STATFS.bsize ? -1 : files.read(fd, into, offset)),
    allocate: (fd: number, offset: number, length: number) => files.request(fd, 'write', () => files.allocate(fd, offset, length)),
    punchHole: (fd: number, offset: number, length: number) =>
      files.request(fd, 'write', () => files.inodeOf(fd).punchHole(offset, length)),
    write: async (fd: number, offsets: number[], counts: number[], buffers: Uint8Array[], isSynced: boolean) => {
      await files.request(fd, 'write', () => writeRuns(fd, offsets, counts, buffers));
      if (isSynced) await files.sync(fd);
    },
    uringOpen: () => {
      throw systemError('ENOSYS', 'io_uring is not simulated');
    },
  };
}
