import { objectIdEquals, type ObjectId } from '@daos/common';

import type { Dfs } from '../dfs.js';
import { isDfsError, unless, type ErrnoName } from '../error.js';
import { S_IFIFO, S_IFMT, S_IFSOCK, isDirectory } from '../layout.js';
import { pathText, type PathLike } from '../name.js';
import { booleanArgument, integerArgument, objectArgument } from './arguments.js';
import { editPath, inodeAt, statPath, type Edit } from './attributes.js';
import { checkCopyFlags, copyFile } from './copy_file.js';
import { codedError, failure, invalidType, ruleError, systemCall } from './errors.js';
import { namesIn } from './listing.js';
import { makeDirectories, makeDirectory, makeSymlink, readSymlink, removeDirectory, unlink } from './namespace.js';
import { dirname, isAbsolute, isWithin, join, realPath, resolve } from './paths.js';
import type { InodeStat } from './stats.js';

/** Each attempt to copy a path but the first follows a replacement of its entry. */
const ATTEMPTS_MAX = 32;
/** How a call can fail whose path has gone to another entry. */
const REPLACED_CODES: readonly ErrnoName[] = ['ENOENT', 'ESTALE', 'EISDIR', 'ENOTDIR', 'EINVAL'];
const SWITCHES = {
  dereference: false,
  errorOnExist: false,
  force: true,
  preserveTimestamps: false,
  recursive: false,
  verbatimSymlinks: false,
};
const REFUSED_TYPES = new Map([
  [S_IFIFO, 'ERR_FS_CP_FIFO_PIPE'],
  [S_IFSOCK, 'ERR_FS_CP_SOCKET'],
]);

type Filter = (source: string, destination: string) => unknown;
type CopyOptions = typeof SWITCHES & { readonly mode: number; readonly filter: Filter | undefined };

/** One entry to copy, and what is at its destination. */
interface Pair {
  readonly from: PathLike;
  readonly to: PathLike;
  readonly source: InodeStat;
  readonly existing: InodeStat | undefined;
}

export function copyOptions(given: unknown): CopyOptions {
  const options: Record<string, unknown> = { ...SWITCHES, ...objectArgument(given) };
  for (const name of Object.keys(SWITCHES)) booleanArgument(options[name], `options.${name}`);
  const mode = integerArgument(options.mode ?? 0, 'mode', 0, 7);
  if (options.dereference && options.verbatimSymlinks) {
    throw codedError('ERR_INCOMPATIBLE_OPTION_PAIR', 'The options "dereference" and "verbatimSymlinks" are mutually exclusive', TypeError);
  }
  if (options.filter !== undefined && typeof options.filter !== 'function')
    throw invalidType('options.filter', 'a function', options.filter);
  return { ...options, mode } as CopyOptions;
}

/** One call of `cp`. Source and destination are compared by inode, so no spelling of a path copies an entry onto or into itself. */
export class TreeCopy {
  /** The directories being read and written. With `dereference`, a symlink to one of them would make the copy endless. */
  private readonly ancestors: ObjectId[] = [];

  constructor(
    private readonly dfs: Dfs,
    private readonly options: CopyOptions,
  ) {}

  async run(from: PathLike, to: PathLike): Promise<void> {
    const pair = await this.inspect(from, to);
    if (!pair) return;
    await systemCall({ syscall: 'copyfile', path: from, dest: to }, async () => checkCopyFlags(this.options.mode));
    if (pair.source.stat.isDirectory()) {
      await this.refuseIntoItself(pair);
      this.requireRecursive(from);
    }
    if (!(await unless(['ENOENT'], this.stat(dirname(to), true)))) await makeDirectories(this.dfs, dirname(to), 0o777);
    await this.copy(pair);
  }

  /** Undefined when the filter excludes the entry. */
  private async inspect(from: PathLike, to: PathLike): Promise<Pair | undefined> {
    const { filter, dereference } = this.options;
    if (filter && !(await filter(pathText(from), pathText(to)))) return undefined;
    const source = await this.stat(from, dereference);
    const existing = await unless(['ENOENT'], this.stat(to, dereference));
    if (existing && objectIdEquals(source.oid, existing.oid)) throw invalidCopy(to, 'source and destination are the same');
    if (existing && source.stat.isDirectory() !== existing.stat.isDirectory()) {
      throw source.stat.isDirectory()
        ? refusal('ERR_FS_CP_DIR_TO_NON_DIR', 'EISDIR', to, 'cannot replace a non-directory with a directory')
        : refusal('ERR_FS_CP_NON_DIR_TO_DIR', 'ENOTDIR', to, 'cannot replace a directory with a non-directory');
    }
    return { from, to, source, existing };
  }

  private async refuseIntoItself({ from, to }: Pair): Promise<void> {
    if (to.length === 0) return;
    const real = (path: PathLike): Promise<PathLike> => systemCall({ syscall: 'realpath', path }, () => realPath(this.dfs, path));
    // The destination need not exist yet; its nearest existing ancestor does, the root at the latest.
    let nearest: PathLike | undefined;
    for (let at = dirname(to); nearest === undefined; at = dirname(at)) nearest = await unless(['ENOENT'], real(at));
    if (isWithin(from, to) || isWithin(await real(from), nearest)) throw invalidCopy(to, 'cannot copy a directory into itself');
  }

  /** Starts again when the source is replaced, without what the earlier attempt has created. */
  private async copy(first: Pair): Promise<void> {
    const { from, to } = first;
    let pair: Pair | undefined = first;
    for (let attempts = 1; pair && !(await this.copyUnlessReplaced(pair)); attempts++) {
      if (!pair.existing)
        await unless(['ENOENT'], pair.source.stat.isDirectory() ? removeDirectory(this.dfs, to, true) : unlink(this.dfs, to));
      if (attempts === ATTEMPTS_MAX) {
        const detail = `the source was replaced during each of ${ATTEMPTS_MAX} attempts: copy it from a snapshot`;
        await systemCall({ syscall: 'cp', path: from, dest: to }, () => Promise.reject(failure('ESTALE', detail)));
      }
      pair = await this.inspect(from, to);
      if (pair?.source.stat.isDirectory()) this.requireRecursive(from);
    }
  }

  private async copyUnlessReplaced(pair: Pair): Promise<boolean> {
    const isReplaced = async (): Promise<boolean> => {
      const current = await unless(['ENOENT', 'ENOTDIR', 'ELOOP'], this.stat(pair.from, this.options.dereference));
      return current !== undefined && !objectIdEquals(current.oid, pair.source.oid);
    };
    const depth = this.ancestors.length;
    try {
      await this.copyInode(pair);
    } catch (error) {
      if (isDfsError(error, ...REPLACED_CODES) && (await isReplaced())) return false;
      throw error;
    } finally {
      this.ancestors.length = depth;
    }
    return !pair.source.stat.isDirectory() || !(await isReplaced());
  }

  private requireRecursive(from: PathLike): void {
    if (!this.options.recursive) throw refusal('ERR_FS_EISDIR', 'EISDIR', from, 'copying a directory needs the option "recursive"');
  }

  private async copyInode(pair: Pair): Promise<void> {
    const { stat } = pair.source;
    const code = REFUSED_TYPES.get(stat.mode & S_IFMT);
    if (code) throw refusal(code, 'EINVAL', pair.to, 'cannot copy a FIFO or a socket');
    return stat.isDirectory() ? this.copyDirectory(pair) : stat.isSymbolicLink() ? this.copySymlink(pair) : this.copyRegular(pair);
  }

  private async copyDirectory({ from, to, source, existing }: Pair): Promise<void> {
    if (this.ancestors.some((oid) => objectIdEquals(oid, source.oid))) throw invalidCopy(to, 'cannot copy a directory into itself');
    // Private until it is complete, so that a partial copy is never more accessible than the source.
    if (!existing) await makeDirectory(this.dfs, to, 0o700);
    this.ancestors.push(source.oid, (existing ?? (await this.stat(to, true))).oid);
    for (const name of await namesIn(this.dfs, from, 'opendir')) {
      const pair = await this.inspect(join(from, name), join(to, name));
      if (pair) await this.copy(pair);
    }
    if (!existing) await this.edit('chmod', to, { mode: source.stat.mode & 0o7777 });
    await this.preserveTimes(source, to);
  }

  private async copyRegular({ from, to, source, existing }: Pair): Promise<void> {
    const { force, errorOnExist, mode } = this.options;
    if (existing && !force) {
      if (errorOnExist) throw refusal('ERR_FS_CP_EEXIST', 'EEXIST', to, 'the destination exists');
      return;
    }
    if (!source.stat.isFile()) {
      await systemCall({ syscall: 'copyfile', path: from, dest: to }, () =>
        Promise.reject(failure('ENOTSUP', 'cannot read a device file')),
      );
    }
    // The entry is replaced, so neither the target of a symlink nor another hard link changes.
    if (existing) await unlink(this.dfs, to);
    await copyFile(this.dfs, from, to, mode, this.options.preserveTimestamps ? source.oid : undefined);
    await this.preserveTimes(source, to);
  }

  /** As in Node, a symlink replaces only a symlink, and does so whatever `force` says. */
  private async copySymlink({ from, to, existing }: Pair): Promise<void> {
    const stored = await readSymlink(this.dfs, from);
    const target = this.options.verbatimSymlinks ? stored : targetFromRoot(from, stored);
    if (existing?.stat.isSymbolicLink()) {
      const followed = await unless(['ENOENT', 'ENOTDIR', 'ELOOP'], inodeAt(this.dfs, from, true));
      if (followed && isDirectory(followed)) {
        const replaced = targetFromRoot(to, await readSymlink(this.dfs, to));
        if (isWithin(target, replaced)) throw invalidCopy(to, 'the destination points into the directory that the source points to');
        if (isWithin(replaced, target)) {
          throw refusal(
            'ERR_FS_CP_SYMLINK_TO_SUBDIRECTORY',
            'EINVAL',
            to,
            'the source points into the directory that the destination points to',
          );
        }
      }
      await unlink(this.dfs, to);
    }
    await makeSymlink(this.dfs, target, to);
  }

  private async preserveTimes({ stat: { atimeNs, mtimeNs } }: InodeStat, to: PathLike): Promise<void> {
    if (this.options.preserveTimestamps) await this.edit('utime', to, { atimeNs, mtimeNs });
  }

  private edit(syscall: string, path: PathLike, edit: Edit): Promise<void> {
    return systemCall({ syscall, path }, () => editPath(this.dfs, path, true, edit));
  }

  private stat(path: PathLike, follow: boolean): Promise<InodeStat> {
    return systemCall({ syscall: follow ? 'stat' : 'lstat', path }, () => statPath(this.dfs, path, follow));
  }
}

function targetFromRoot(symlink: PathLike, target: PathLike): PathLike {
  return isAbsolute(target) ? target : resolve(dirname(symlink), target);
}

function refusal(code: string, errnoName: ErrnoName, path: PathLike, message: string): Error {
  return ruleError(code, errnoName, 'cp', path, message);
}

function invalidCopy(path: PathLike, message: string): Error {
  return refusal('ERR_FS_CP_EINVAL', 'EINVAL', path, message);
}
