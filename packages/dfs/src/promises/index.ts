import { constants } from 'node:fs';
import type * as NodeFsPromises from 'node:fs/promises';

import type { Dfs } from '../dfs.js';
import { unless } from '../error.js';
import { isDirectory } from '../layout.js';
import { pathText, type PathLike } from '../name.js';
import {
  UINT32_MAX,
  booleanArgument,
  encoded,
  encodedOptions,
  integerArgument,
  lengthArgument,
  maskArgument,
  modeArgument,
  pathArgument,
  type Options,
} from './arguments.js';
import { checkAccess, editPath, inodeAt, ownerEdit, statPath, timesEdit, type Edit } from './attributes.js';
import { TreeCopy, copyOptions } from './copy.js';
import { copyFile } from './copy_file.js';
import { codedError, invalidValue, systemCall } from './errors.js';
import { FsFileHandle } from './file_handle.js';
import { FsDir, openListing, readDirectory } from './listing.js';
import * as namespace from './namespace.js';
import { flagsArgument } from './open_flags.js';
import { absolute, realPath } from './paths.js';
import { FsStats, statFs } from './stats.js';
import { checkReadOptions, contentArgument, openPath, readPath, writePath } from './whole_file.js';

type FsPath = string | Uint8Array | URL;

const OPENDIR_BUFFER_DEFAULT = 32;
/** Only Windows distinguishes them. */
const SYMLINK_TYPES: readonly unknown[] = ['dir', 'file', 'junction', null, undefined];

/** The functions of `node:fs/promises` that work on a container, with Node's types. */
export type DfsPromises = Omit<typeof NodeFsPromises, 'glob' | 'watch' | 'default' | 'open' | 'cp' | 'link'> & {
  cp(source: FsPath, destination: FsPath, options?: Parameters<typeof NodeFsPromises.cp>[2]): Promise<void>;
  link(existing: FsPath, path: FsPath): Promise<void>;
  open(path: FsPath, flags?: string | number, mode?: number | string): Promise<FsFileHandle>;
};

/**
 * A mounted container with the interface and behaviour of `node:fs/promises` on Linux. Paths start at the root of the container, with or
 * without a slash. Permission bits are stored and reported but not enforced: the container's ACL controls access. The first hard link,
 * access time or sticky bit enables the container's POSIX extension.
 */
export function dfsPromises(dfs: Dfs): DfsPromises {
  return new PromisesOfDfs(dfs) as unknown as DfsPromises;
}

/** Validates all arguments, then makes the call. The functions are fields because programs destructure them (`const { readFile } = fs`). */
class PromisesOfDfs {
  readonly constants = constants;
  readonly #dfs: Dfs;

  constructor(dfs: Dfs) {
    this.#dfs = dfs;
  }

  readonly open = async (path: unknown, flags?: unknown, mode?: unknown): Promise<FsFileHandle> =>
    new FsFileHandle(await openPath(this.#dfs, pathArgument(path), flagsArgument(flags), mode));

  readonly readFile = async (path: unknown, given?: unknown): Promise<string | Buffer> => {
    const options = encodedOptions(given);
    if (path instanceof FsFileHandle) return path.readFile(options);
    checkReadOptions(options);
    return readPath(this.#dfs, pathArgument(path), options);
  };

  readonly writeFile = (path: unknown, data: unknown, options?: unknown): Promise<void> => this.#write(path, data, options, 'w');

  readonly appendFile = (path: unknown, data: unknown, options?: unknown): Promise<void> => this.#write(path, data, options, 'a');

  readonly truncate = async (path: unknown, length?: unknown): Promise<void> => {
    await using file = await openPath(this.#dfs, pathArgument(path), constants.O_RDWR);
    await systemCall({ syscall: 'ftruncate' }, () => file.truncate(lengthArgument(length)));
  };

  readonly access = (path: unknown, mode?: unknown): Promise<void> =>
    this.#call('access', path, (at) => checkAccess(this.#dfs, at, maskArgument(mode)));

  readonly stat = (path: unknown, options?: Options): Promise<FsStats | undefined> =>
    unless(options?.throwIfNoEntry === false ? ['ENOENT', 'ENOTDIR'] : [], this.#stat('stat', path, options));

  readonly lstat = (path: unknown, options?: Options): Promise<FsStats> => this.#stat('lstat', path, options);

  readonly statfs = (path: unknown, options?: Options): Promise<object> =>
    this.#call('statfs', path, async (at) => {
      await inodeAt(this.#dfs, at, true);
      return statFs(this.#dfs, options?.bigint === true);
    });

  readonly readdir = async (path: unknown, given?: unknown): Promise<unknown[]> => {
    const options = encodedOptions(given);
    return readDirectory(this.#dfs, pathArgument(path), options);
  };

  readonly opendir = async (path: unknown, given?: unknown): Promise<FsDir> => {
    const at = pathArgument(path);
    const { encoding, recursive, bufferSize = OPENDIR_BUFFER_DEFAULT } = encodedOptions(given);
    const batchSize = integerArgument(bufferSize, 'options.bufferSize', 1, UINT32_MAX);
    return new FsDir(at, await openListing(this.#dfs, at, { syscall: 'opendir', encoding, recursive: Boolean(recursive), batchSize }));
  };

  /** With `recursive` it returns the first directory that it has created. */
  readonly mkdir = async (path: unknown, given?: unknown): Promise<string | undefined> => {
    const at = pathArgument(path);
    const options = (typeof given === 'number' || typeof given === 'string' ? { mode: given } : (given ?? {})) as Options;
    const { recursive = false } = options;
    const make = booleanArgument(recursive, 'options.recursive') ? namespace.makeDirectories : namespace.makeDirectory;
    const first = await make(this.#dfs, at, modeArgument(options.mode ?? 0o777));
    return first ? pathText(absolute(first)) : undefined;
  };

  readonly mkdtemp = async (prefix: unknown, options?: unknown): Promise<string | Buffer> => {
    const { encoding } = encodedOptions(options);
    return encoded(await namespace.makeTempDirectory(this.#dfs, pathArgument(prefix, 'prefix')), encoding);
  };

  readonly mkdtempDisposable = async (prefix: unknown, options?: unknown): Promise<AsyncDisposable & Options> => {
    const { encoding } = encodedOptions(options);
    const path = await namespace.makeTempDirectory(this.#dfs, pathArgument(prefix, 'prefix'));
    const remove = (): Promise<void> => this.rm(path, { recursive: true, force: true });
    return { path: encoded(path, encoding), remove, [Symbol.asyncDispose]: remove };
  };

  readonly rm = async (path: unknown, options?: unknown): Promise<void> =>
    namespace.remove(this.#dfs, pathArgument(path), namespace.removeOptions(options));

  readonly rmdir = async (path: unknown, given?: unknown): Promise<void> => {
    const [at, options] = [pathArgument(path), namespace.removeOptions(given)];
    const isTree = options.recursive && isDirectory(await this.#call('stat', at, () => inodeAt(this.#dfs, at, true)));
    if (!isTree) return namespace.removeDirectory(this.#dfs, at);
    await namespace.remove(this.#dfs, at, options);
  };

  readonly unlink = async (path: unknown): Promise<void> => namespace.unlink(this.#dfs, pathArgument(path));

  readonly rename = async (from: unknown, to: unknown): Promise<void> => {
    const [path, dest] = [pathArgument(from, 'oldPath'), pathArgument(to, 'newPath')];
    await systemCall({ syscall: 'rename', path, dest }, () => this.#dfs.rename(absolute(path), absolute(dest)));
  };

  readonly link = async (existing: unknown, path: unknown): Promise<void> =>
    namespace.makeHardLink(this.#dfs, pathArgument(existing, 'existingPath'), pathArgument(path, 'newPath'));

  readonly symlink = async (target: unknown, path: unknown, type?: unknown): Promise<void> => {
    if (!SYMLINK_TYPES.includes(type)) throw invalidValue('type', '"dir", "file", "junction" or null', type);
    await namespace.makeSymlink(this.#dfs, pathArgument(target, 'target'), pathArgument(path));
  };

  readonly readlink = async (path: unknown, options?: unknown): Promise<string | Buffer> => {
    const { encoding } = encodedOptions(options);
    return encoded(await namespace.readSymlink(this.#dfs, pathArgument(path)), encoding);
  };

  readonly realpath = async (path: unknown, options?: unknown): Promise<string | Buffer> => {
    const { encoding } = encodedOptions(options);
    return encoded(await this.#call('realpath', path, (at) => realPath(this.#dfs, at)), encoding);
  };

  readonly copyFile = async (from: unknown, to: unknown, mode?: unknown): Promise<void> =>
    copyFile(this.#dfs, pathArgument(from, 'src'), pathArgument(to, 'dest'), maskArgument(mode));

  readonly cp = async (from: unknown, to: unknown, options?: unknown): Promise<void> =>
    new TreeCopy(this.#dfs, copyOptions(options)).run(pathArgument(from, 'src'), pathArgument(to, 'dest'));

  readonly chmod = (path: unknown, mode: unknown): Promise<void> => this.#edit('chmod', path, true, () => ({ mode: modeArgument(mode) }));

  readonly lchmod = (): Promise<never> => Promise.reject(codedError('ERR_METHOD_NOT_IMPLEMENTED', 'A symlink has no mode to change'));

  readonly chown = (path: unknown, uid: unknown, gid: unknown): Promise<void> => this.#edit('chown', path, true, () => ownerEdit(uid, gid));

  readonly lchown = (path: unknown, uid: unknown, gid: unknown): Promise<void> =>
    this.#edit('lchown', path, false, () => ownerEdit(uid, gid));

  readonly utimes = (path: unknown, atime: unknown, mtime: unknown): Promise<void> =>
    this.#edit('utime', path, true, () => timesEdit(atime, mtime));

  readonly lutimes = (path: unknown, atime: unknown, mtime: unknown): Promise<void> =>
    this.#edit('lutime', path, false, () => timesEdit(atime, mtime));

  async #write(path: unknown, data: unknown, given: unknown, flag: 'w' | 'a'): Promise<void> {
    const options = encodedOptions(given);
    const content = contentArgument(data, options);
    if (path instanceof FsFileHandle) return path.writeFile(content as Uint8Array, options);
    await writePath(this.#dfs, pathArgument(path), content, options, flag);
  }

  #stat(syscall: 'stat' | 'lstat', path: unknown, options: Options | undefined): Promise<FsStats> {
    const dfs = this.#dfs;
    return this.#call(syscall, path, async (at) => new FsStats(dfs, await statPath(dfs, at, syscall === 'stat'), options?.bigint === true));
  }

  /** `parse` validates the other arguments, after the path. */
  #edit(syscall: string, path: unknown, follow: boolean, parse: () => Edit): Promise<void> {
    return this.#call(syscall, path, (at) => editPath(this.#dfs, at, follow, parse()));
  }

  async #call<T>(syscall: string, given: unknown, run: (path: PathLike) => Promise<T>): Promise<T> {
    const path = pathArgument(given);
    return systemCall({ syscall, path }, () => run(path));
  }
}
