import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import type * as NodeFsPromises from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path/posix';

import type { Dfs } from '../dfs.js';
import type { DirectoryEntry, DirectoryEntryPlus } from '../handles/listed.js';
import { DfsError, isDfsError } from '../error.js';
import { pathText, type PathLike } from '../name.js';
import {
  dataBytes,
  encodingOf,
  modeOf,
  named,
  openFlags,
  pathOf,
  timeNs,
  type Encoding,
  type EncodingOption,
  type FsData,
  type FsPath,
  type FsTime,
} from './arguments.js';
import { copyFile, copyTree, type CpOptions } from './copy.js';
import { FsFileHandle } from './file_handle.js';
import { realPath } from './real_path.js';
import { FsDirent, FsStats } from './stats.js';

interface WriteOptions {
  readonly encoding?: Encoding;
  readonly mode?: number | string;
  readonly flag?: string | number;
}
type WriteData = FsData | Iterable<FsData> | AsyncIterable<FsData>;

interface ReaddirOptions {
  readonly encoding?: Encoding;
  readonly withFileTypes?: boolean;
  readonly recursive?: boolean;
}

/** The functions of `node:fs/promises` that work on a container, with Node's types. */
export type DfsPromises = Omit<
  typeof NodeFsPromises,
  'cp' | 'glob' | 'link' | 'opendir' | 'statfs' | 'watch' | 'lchmod' | 'default' | 'open'
> & {
  cp(source: FsPath, destination: FsPath, options?: CpOptions): Promise<void>;
  link(existing: FsPath, path: FsPath): Promise<never>;
  open(path: FsPath, flags?: string | number, mode?: number | string): Promise<FsFileHandle>;
};

/**
 * A mounted container in the shape of Node's `fs.promises`, for programs that are written for it. Paths begin at the root of the
 * container, with or without a slash.
 */
export function dfsPromises(dfs: Dfs): DfsPromises {
  return new PromisesOfDfs(dfs) as unknown as DfsPromises;
}

/** Its functions are fields, because programs take them out of the object (`const { readFile } = fs`). */
class PromisesOfDfs {
  readonly constants = constants;

  constructor(private readonly dfs: Dfs) {}

  readonly open = async (path: FsPath, flags: string | number = 'r', mode?: number | string): Promise<FsFileHandle> => {
    const options = openFlags(flags, mode, path);
    return new FsFileHandle(await this.dfs.open(pathOf(path), options), options);
  };

  readonly readFile = async (path: FsPath | FsFileHandle, options?: EncodingOption): Promise<string | Buffer> => {
    if (path instanceof FsFileHandle) return path.readFile(options);
    const encoding = encodingOf(options);
    const content = await this.dfs.readFile(pathOf(path));
    return encoding && encoding !== 'buffer' ? content.toString(encoding) : content;
  };

  readonly writeFile = async (path: FsPath | FsFileHandle, data: WriteData, given?: WriteOptions | Encoding): Promise<void> => {
    const options = typeof given === 'object' && given !== null ? given : { encoding: given };
    if (path instanceof FsFileHandle) return path.writeFile(data, options);
    const flag = options.flag ?? 'w';
    if ((flag === 'w' || flag === 'wx') && (typeof data === 'string' || ArrayBuffer.isView(data))) {
      const { exclusive = false, mode } = openFlags(flag, options.mode, path);
      return this.dfs.writeFile(pathOf(path), dataBytes(data, options.encoding), { exclusive, ...(mode !== undefined && { mode }) });
    }
    const file = await this.open(path, flag, options.mode);
    await file.writeFile(data, options).finally(() => file.close());
  };

  readonly appendFile = (path: FsPath | FsFileHandle, data: FsData, given?: WriteOptions | Encoding): Promise<void> => {
    const options = typeof given === 'object' && given !== null ? given : { encoding: given };
    return this.writeFile(path, data, { flag: 'a', ...options });
  };

  readonly access = async (path: FsPath, mode: number = constants.F_OK): Promise<void> => {
    const has = (bit: number): boolean => (mode & bit) !== 0;
    await this.dfs.access(pathOf(path), { read: has(constants.R_OK), write: has(constants.W_OK), execute: has(constants.X_OK) });
  };

  readonly stat = async (path: FsPath, options?: { bigint?: boolean }): Promise<FsStats> =>
    new FsStats(await this.dfs.stat(pathOf(path)), options);

  readonly lstat = async (path: FsPath, options?: { bigint?: boolean }): Promise<FsStats> =>
    new FsStats(await this.dfs.lstat(pathOf(path)), options);

  readonly readdir = async (path: FsPath, given?: ReaddirOptions | Encoding): Promise<(string | Buffer | FsDirent)[]> => {
    const options = typeof given === 'object' && given !== null ? given : { encoding: given };
    const found: (string | Buffer | FsDirent)[] = [];
    const visit = async (folder: PathLike, below: string): Promise<void> => {
      const parent = pathText(pathOf(path));
      const needsTypes = options.withFileTypes === true || options.recursive === true;
      const entries: AsyncIterable<DirectoryEntry & Partial<DirectoryEntryPlus>> = needsTypes
        ? this.dfs.readdirPlus(folder)
        : this.dfs.readdir(folder);
      for await (const entry of entries) {
        const mode = entry.inode?.mode ?? 0;
        const name = below && !options.withFileTypes ? Buffer.from(`${below}/${entry.name}`) : entry.rawName;
        found.push(options.withFileTypes ? new FsDirent(named(name, options), join(parent, below), mode) : named(name, options));
        if (options.recursive && new FsDirent('', '', mode).isDirectory()) {
          await visit(join(pathText(folder), entry.name), join(below, entry.name));
        }
      }
    };
    await visit(pathOf(path), '');
    return found;
  };

  /** With `recursive` it returns the first folder that it has made. */
  readonly mkdir = async (
    path: FsPath,
    options?: { recursive?: boolean; mode?: number | string } | number | string | null,
  ): Promise<string | undefined> => {
    const { recursive = false, mode: given } = typeof options === 'object' && options !== null ? options : { mode: options ?? undefined };
    const mode = modeOf(given);
    const at = pathOf(path);
    const first = recursive ? await this.firstMissing(pathText(at)) : undefined;
    await this.dfs.mkdir(at, { recursive, ...(mode !== undefined && { mode }) });
    return first;
  };

  readonly mkdtemp = async (prefix: string, options?: EncodingOption): Promise<string | Buffer> => {
    const path = `${prefix}${randomBytes(4).toString('base64url')}`;
    await this.dfs.mkdir(pathOf(path), { mode: 0o700 });
    return named(path, options);
  };

  readonly rm = async (path: FsPath, { force = false, recursive = false } = {}): Promise<void> => {
    const at = pathOf(path);
    try {
      if (!recursive && (await this.dfs.lstat(at)).isDirectory())
        throw new DfsError('EISDIR', 'rm', pathText(at), 'a folder needs "recursive"');
      await this.dfs.remove(at, { force: recursive });
    } catch (error) {
      if (!force || !isDfsError(error, 'ENOENT')) throw error;
    }
  };

  readonly unlink = async (path: FsPath): Promise<void> => this.dfs.remove(pathOf(path), { isFolder: false });

  readonly rmdir = async (path: FsPath): Promise<void> => this.dfs.remove(pathOf(path), { isFolder: true });

  readonly rename = (from: FsPath, to: FsPath): Promise<void> => this.dfs.rename(pathOf(from), pathOf(to));

  readonly copyFile = (from: FsPath, to: FsPath, mode?: number): Promise<void> => copyFile(this.dfs, pathOf(from), pathOf(to), mode);

  readonly cp = (from: FsPath, to: FsPath, options: CpOptions = {}): Promise<void> =>
    copyTree(this.dfs, resolve('/', pathText(pathOf(from))), resolve('/', pathText(pathOf(to))), options);

  readonly symlink = (target: FsPath, path: FsPath): Promise<void> =>
    this.dfs.symlink(target instanceof URL ? pathOf(target) : target, pathOf(path));

  readonly readlink = async (path: FsPath, options?: EncodingOption): Promise<string | Buffer> =>
    named(await this.dfs.readlink(pathOf(path)), options);

  /** ENOTSUP unless the container has the POSIX extension. */
  readonly link = (existing: FsPath, path: FsPath): Promise<void> => this.dfs.link(pathOf(existing), pathOf(path));

  readonly realpath = async (path: FsPath, options?: EncodingOption): Promise<string | Buffer> =>
    named(await realPath(this.dfs, pathText(pathOf(path))), options);

  readonly truncate = (path: FsPath, length = 0): Promise<void> => this.dfs.truncate(pathOf(path), BigInt(length));

  readonly chmod = (path: FsPath, mode: number | string): Promise<void> => this.dfs.chmod(pathOf(path), modeOf(mode) ?? 0);

  readonly chown = (path: FsPath, uid: number, gid: number): Promise<void> => this.dfs.chown(pathOf(path), uid, gid);

  readonly lchown = (path: FsPath, uid: number, gid: number): Promise<void> => this.dfs.chown(pathOf(path), uid, gid, { follow: false });

  /** The time of the last access is not stored. */
  readonly utimes = (path: FsPath, _atime: FsTime, mtime: FsTime): Promise<void> => this.dfs.utimes(pathOf(path), timeNs(mtime));

  readonly lutimes = async (path: FsPath, _atime: FsTime, mtime: FsTime): Promise<void> => {
    const entry = await this.dfs.lookup(pathOf(path), { follow: false, access: 'rw' });
    await entry.utimes(timeNs(mtime)).finally(() => entry.close());
  };

  private async firstMissing(path: string): Promise<string | undefined> {
    let missing: string | undefined;
    for (let at = resolve('/', path); at !== '/'; at = dirname(at)) {
      try {
        await this.dfs.stat(at);
        return missing;
      } catch (error) {
        if (!isDfsError(error, 'ENOENT', 'ENOTDIR')) throw error;
        missing = at;
      }
    }
    return missing;
  }
}
