import { constants } from 'node:fs';
import { constants as os } from 'node:os';
import { dirname, resolve } from 'node:path';

import { isDaosError } from '@daos/common';

import type { DiskOp, SimDisk } from '../disk/disk.js';
import { Inode } from '../disk/inode.js';

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_DSYNC } = constants;
const FLAGS: Readonly<Record<string, number>> = {
  r: O_RDONLY,
  'r+': O_RDWR,
  w: O_WRONLY | O_CREAT | O_TRUNC,
  wx: O_WRONLY | O_CREAT | O_EXCL,
  a: O_WRONLY | O_CREAT | O_APPEND,
};
const FIRST_FD = 3;
const BLOCK_BYTES = 512;
const ROOT = new Inode(true);

/** A path or a file descriptor. */
export type Place = string | number;

interface OpenFile {
  readonly disk: SimDisk;
  readonly inode: Inode;
  readonly flags: number;
  position: number;
  isLocked?: boolean;
}

/** The part of `fs.Stats` that is simulated. */
export interface SimStats {
  readonly dev: number;
  readonly nlink: number;
  readonly ino: number;
  readonly size: number;
  readonly blocks: number;
  isFile(): boolean;
  isDirectory(): boolean;
  isBlockDevice(): boolean;
  isSymbolicLink(): boolean;
}

export function systemError(code: keyof typeof os.errno, subject: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: ${subject}`), { code, errno: -os.errno[code] });
}

/**
 * The system calls of one process on its disks, whose names are absolute paths here. They take no time, and throw errors with a `code`.
 * A file's `fsync` does not make its name durable; that of any directory makes all names of its disk durable, as a journal does.
 * On a full disk, whatever needs a new block fails with ENOSPC, and freed blocks go to another writer. Names and empty files need none.
 */
export class SimFileSystem {
  private readonly files = new Map<number, OpenFile>();
  private readonly numbers = new Map<Inode, number>();
  private nextFd = FIRST_FD;

  /** `caller` returns what re-enters the running thread. */
  constructor(
    private readonly disk: SimDisk,
    private readonly caller: () => () => void = () => () => undefined,
    private readonly mounts: ReadonlyMap<string, SimDisk> = new Map(),
  ) {}

  isFull(place: Place): boolean {
    return this.diskOf(place).isFull;
  }

  /** Makes a call as an asynchronous request: with the disk's latency, stalls and errors. See `SimDisk.perform`. */
  async request<T>(place: Place, op: DiskOp, begin: () => T, end?: () => void, onFail?: () => void): Promise<T> {
    const enter = this.caller();
    try {
      return await this.diskOf(place).perform(op, begin, end, onFail);
    } catch (error) {
      throw isDaosError(error) ? systemError('EIO', error.detail) : error;
    } finally {
      enter();
    }
  }

  /** Takes as long as a request, and never fails. */
  idle(): Promise<void> {
    return this.disk.idle().then(this.caller());
  }

  find(path: string): Inode | undefined {
    const name = resolve('/', path);
    return name === '/' ? ROOT : this.diskOf(name).directory.get(name);
  }

  inodeOf(place: Place): Inode {
    return typeof place === 'string' ? this.existing(place) : this.fileOf(place).inode;
  }

  open(path: string, how: string | number = 'r'): number {
    const flags = typeof how === 'number' ? how : FLAGS[how];
    if (flags === undefined) throw systemError('EINVAL', `the flags ${how} are not simulated`);
    if (flags & O_CREAT && flags & O_EXCL && this.find(path)) throw systemError('EEXIST', path);
    const inode = flags & O_CREAT ? (this.find(path) ?? this.add(path, new Inode())) : this.existing(path);
    if (inode.isDirectory && flags & (O_WRONLY | O_RDWR)) throw systemError('EISDIR', path);
    if (flags & O_EXCL && this.opensOf(inode).some((file) => file.flags & O_EXCL)) throw systemError('EBUSY', path);
    if (flags & O_TRUNC) inode.blocks.free(0, Infinity);
    if (flags & O_TRUNC && inode.length > 0) {
      inode.truncate(0);
      inode.attachment = undefined;
    }
    this.files.set(this.nextFd, { disk: this.diskOf(path), inode, flags, position: 0 });
    return this.nextFd++;
  }

  close(fd: number): void {
    if (!this.files.delete(fd)) throw systemError('EBADF', `descriptor ${fd}`);
  }

  /** As `flock` with `LOCK_EX | LOCK_NB`. */
  tryLock(fd: number): boolean {
    const file = this.fileOf(fd);
    return (file.isLocked ||= !this.opensOf(file.inode).some(({ isLocked }) => isLocked));
  }

  read(fd: number, into: Uint8Array, position?: number | null): number {
    const file = this.fileOf(fd);
    const count = file.inode.readInto(position ?? file.position, into);
    if (typeof position !== 'number') file.position += count;
    return count;
  }

  write(fd: number, bytes: Uint8Array, position?: number | null): number {
    const file = this.fileOf(fd);
    const offset = file.flags & O_APPEND ? file.inode.length : (position ?? file.position);
    const fitting = this.fittingBytes(fd, file.inode, offset, bytes.length);
    if (fitting > 0) file.inode.write(offset, bytes.subarray(0, fitting));
    if (fitting < bytes.length) throw systemError('ENOSPC', 'no space left on device, write');
    if (typeof position !== 'number') file.position += bytes.length;
    return bytes.length;
  }

  /** As `fallocate` with `FALLOC_FL_KEEP_SIZE`. */
  allocate(place: Place, offset: number, length: number): void {
    const inode = this.inodeOf(place);
    if (this.fittingBytes(place, inode, offset, length) < length) throw systemError('ENOSPC', 'no space left on device, fallocate');
    inode.blocks.allocate(offset, length);
  }

  /** With `O_DSYNC` the bytes are durable when it resolves, and a power loss before that can tear them. */
  writeAsync(fd: number, bytes: Uint8Array, position?: number | null): Promise<number> {
    const { disk, inode, flags } = this.fileOf(fd);
    if (!(flags & O_DSYNC)) return this.request(fd, 'write', () => this.write(fd, bytes, position));
    let mark: ReadonlySet<object> = new Set();
    const write = (): number => {
      this.write(fd, bytes, position);
      mark = inode.markLast();
      return bytes.length;
    };
    const lose = (): void => disk.loseSome(inode, mark);
    return this.request(fd, 'fsync', write, () => inode.persist(mark), lose);
  }

  sync(fd: number): Promise<void> {
    const { disk, inode } = this.fileOf(fd);
    const [names, mark] = [disk.directory.mark(), inode.mark()];
    const persist = (): void => (inode.isDirectory ? disk.directory.persist(names) : inode.persist(mark));
    return this.request(
      fd,
      'fsync',
      () => undefined,
      persist,
      () => disk.loseSome(inode, mark),
    );
  }

  stat(place: Place): SimStats {
    const [disk, inode] = [this.diskOf(place), this.inodeOf(place)];
    if (!this.numbers.has(inode)) this.numbers.set(inode, this.numbers.size + 1);
    const { directory } = disk;
    return {
      get nlink() {
        return directory.names().filter((name) => directory.get(name) === inode).length;
      },
      ...{
        dev: 1 + [this.disk, ...this.mounts.values()].indexOf(disk),
        ino: this.numbers.get(inode) ?? 0,
        size: inode.length,
        blocks: inode.storedBytes / BLOCK_BYTES,
      },
      ...{
        isFile: () => !inode.isDirectory && !inode.isBlockDevice,
        isDirectory: () => inode.isDirectory,
        isBlockDevice: () => inode.isBlockDevice,
        isSymbolicLink: () => false,
      },
    };
  }

  existing(path: string): Inode {
    const inode = this.find(path);
    if (!inode) throw systemError('ENOENT', path);
    return inode;
  }

  /** With `recursive`, returns the first directory that it has created. */
  mkdir(path: string, { recursive = false }: { readonly recursive?: boolean } = {}): string | undefined {
    if (recursive && this.find(path)?.isDirectory) return undefined;
    const first = recursive ? (this.mkdir(dirname(path), { recursive }) ?? path) : undefined;
    this.add(path, new Inode(true));
    return first;
  }

  list(path: string): string[] {
    if (!this.existing(path).isDirectory) throw systemError('ENOTDIR', path);
    const directory = resolve('/', path);
    return this.below(path)
      .filter((name) => dirname(name) === directory)
      .map((name) => name.slice(name.lastIndexOf('/') + 1));
  }

  link(from: string, to: string): void {
    this.checkSameDisk(from, to);
    this.add(to, this.existing(from));
  }

  rename(from: string, to: string): void {
    const [source, target] = [resolve('/', from), resolve('/', to)];
    const [inode, replaced] = [this.existing(source), this.find(target)];
    this.checkParent(target);
    this.checkSameDisk(source, target);
    if (inode === replaced) return;
    if (target.startsWith(`${source}/`)) throw systemError('EINVAL', to);
    if (replaced && replaced.isDirectory !== inode.isDirectory) throw systemError(inode.isDirectory ? 'ENOTDIR' : 'EISDIR', to);
    if (this.below(target).length > 0) throw systemError('ENOTEMPTY', to);
    this.diskOf(source).directory.change(
      [source, ...this.below(source)].flatMap((name) => [
        { name, inode: undefined },
        { name: target + name.slice(source.length), inode: this.find(name) },
      ]),
    );
  }

  /** A tree is removed entry by entry, so a power loss can leave a part of it. */
  remove(path: string, { recursive = false, force = false }: { readonly recursive?: boolean; readonly force?: boolean } = {}): void {
    if (force && !this.find(path)) return;
    if (this.existing(path).isDirectory && !recursive) throw systemError('EISDIR', path);
    for (const name of [...this.below(path).reverse(), resolve('/', path)])
      this.diskOf(path).directory.change([{ name, inode: undefined }]);
  }

  /** A request for a descriptor that is not open takes the time of the first disk to fail. */
  private diskOf(place: Place): SimDisk {
    if (typeof place === 'number') return this.files.get(place)?.disk ?? this.disk;
    for (const [path, disk] of this.mounts) if (`${resolve('/', place)}/`.startsWith(`${path}/`)) return disk;
    return this.disk;
  }

  private opensOf(inode: Inode): OpenFile[] {
    return [...this.files.values()].filter((file) => file.inode === inode);
  }

  private checkSameDisk(from: string, to: string): void {
    if (this.diskOf(from) !== this.diskOf(to)) throw systemError('EXDEV', to);
  }

  private fittingBytes(place: Place, inode: Inode, offset: number, length: number): number {
    if (inode.isBlockDevice) return Math.max(0, Math.min(length, inode.length - offset));
    return this.isFull(place) ? inode.blocks.ownedBytes(offset, length) : length;
  }

  private below(path: string): string[] {
    const prefix = resolve('/', path).replace(/\/?$/, '/');
    return this.diskOf(path)
      .directory.names()
      .filter((name) => name.startsWith(prefix));
  }

  private add(path: string, inode: Inode): Inode {
    this.checkParent(path);
    if (this.find(path)) throw systemError('EEXIST', path);
    if (inode.isDirectory && this.isFull(path)) throw systemError('ENOSPC', path);
    this.diskOf(path).directory.change([{ name: resolve('/', path), inode }]);
    return inode;
  }

  private checkParent(path: string): void {
    if (!this.existing(dirname(resolve('/', path))).isDirectory) throw systemError('ENOTDIR', path);
  }

  private fileOf(fd: number): OpenFile {
    const file = this.files.get(fd);
    if (!file) throw systemError('EBADF', `descriptor ${fd}`);
    return file;
  }
}
