import { randomInt } from 'node:crypto';

import { retrying } from '@daos/common';

import type { Dfs } from '../dfs.js';
import { isDfsError, unless } from '../error.js';
import { SYMLINK_TARGET_BYTES_MAX, S_ISVTX, isDirectory } from '../layout.js';
import { endsWithSlash, toBytes, type PathLike } from '../name.js';
import { processUmask } from '../process_user.js';
import { INT32_MAX, UINT32_MAX, booleanArgument, integerArgument, objectArgument } from './arguments.js';
import { inodeAt } from './attributes.js';
import { failure, ruleError, systemCall } from './errors.js';
import { absolute, basename, beforeLastSlash, dirname } from './paths.js';

/** The calls that create and remove entries, where Node and Linux differ from `Dfs`. */

const TEMP_ALPHABET = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789';
const TEMP_SUFFIX_LENGTH = 6;
const TEMP_ATTEMPTS_MAX = 100;

export interface RemoveOptions {
  readonly force: boolean;
  readonly recursive: boolean;
  readonly maxRetries: number;
  readonly retryDelayMs: number;
}

export function removeOptions(given: unknown): RemoveOptions {
  const { force, recursive, maxRetries, retryDelay } = {
    force: false,
    recursive: false,
    maxRetries: 0,
    retryDelay: 100,
    ...objectArgument(given),
  };
  return {
    recursive: booleanArgument(recursive, 'options.recursive'),
    retryDelayMs: integerArgument(retryDelay, 'options.retryDelay', 0, INT32_MAX),
    maxRetries: integerArgument(maxRetries, 'options.maxRetries', 0, UINT32_MAX),
    force: booleanArgument(force, 'options.force'),
  };
}

export function makeDirectory(dfs: Dfs, path: PathLike, mode: number): Promise<void> {
  return systemCall({ syscall: 'mkdir', path }, async () => {
    if (mode & S_ISVTX && dfs.writable) await dfs.fs.enableExtension();
    await dfs.mkdir(absolute(path), { mode: mode & 0o1777, umask: processUmask() });
  });
}

/** `mkdir -p`. Returns the first directory that this call has created. */
export function makeDirectories(dfs: Dfs, path: PathLike, mode: number): Promise<PathLike | undefined> {
  const ensure = async (at: PathLike, mayLackParent: boolean): Promise<PathLike | undefined> => {
    try {
      await makeDirectory(dfs, at, mode);
      return at;
    } catch (error) {
      const parent = beforeLastSlash(at);
      if (isDfsError(error, 'ENOENT') && mayLackParent && parent.length > 0) {
        const first = await ensure(parent, true);
        const own = await ensure(at, false);
        return first ?? own;
      }
      if (!isDfsError(error, 'EEXIST', 'EROFS')) throw error;
      await systemCall({ syscall: 'mkdir', path: at }, async () => {
        const isParent = at !== path && error.code === 'EEXIST';
        const existing = await unless(isParent || error.code === 'EROFS' ? ['ENOENT', 'ELOOP'] : [], inodeAt(dfs, at, true));
        if (!existing || !isDirectory(existing)) throw isParent ? failure('ENOTDIR') : error;
      });
      return undefined;
    }
  };
  return ensure(path, true);
}

export function makeTempDirectory(dfs: Dfs, prefix: PathLike): Promise<PathLike> {
  const withSuffix = (suffix: string): Buffer => Buffer.concat([toBytes(prefix), Buffer.from(suffix)]);
  const rules = { pauses: { nextMs: () => 0 }, triesMax: TEMP_ATTEMPTS_MAX, mayPass: (error: unknown) => isDfsError(error, 'EEXIST') };
  const attempt = (): Promise<PathLike> => {
    const path = withSuffix(Array.from({ length: TEMP_SUFFIX_LENGTH }, () => TEMP_ALPHABET[randomInt(TEMP_ALPHABET.length)]).join(''));
    return makeDirectory(dfs, path, 0o700).then(() => path);
  };
  return systemCall({ syscall: 'mkdtemp', path: withSuffix('X'.repeat(TEMP_SUFFIX_LENGTH)) }, () => retrying(rules, attempt));
}

export function makeSymlink(dfs: Dfs, target: PathLike, path: PathLike): Promise<void> {
  return systemCall({ syscall: 'symlink', path: target, dest: path }, async () => {
    if (target.length === 0) throw failure('ENOENT');
    if (toBytes(target).length > SYMLINK_TARGET_BYTES_MAX) throw failure('ENAMETOOLONG');
    await dfs.symlink(target, absolute(path));
  });
}

export function readSymlink(dfs: Dfs, path: PathLike): Promise<Buffer> {
  return systemCall({ syscall: 'readlink', path }, () => dfs.entries.readlink(absolute(path)));
}

/** The first hard link enables the POSIX extension of the container. */
export function makeHardLink(dfs: Dfs, existing: PathLike, path: PathLike): Promise<void> {
  return systemCall({ syscall: 'link', path: existing, dest: path }, async () => {
    // Linux reports faults of the source, then faults of the new path, and only then that the source is a directory.
    const source = await inodeAt(dfs, existing, false);
    const name = endsWithSlash(path) && basename(path) !== '' ? withoutSlashes(path) : path;
    if (await unless(['ENOENT'], inodeAt(dfs, name, false))) throw failure('EEXIST');
    if (name !== path || path.length === 0) throw failure('ENOENT');
    await inodeAt(dfs, dirname(path), true);
    if (isDirectory(source)) throw failure('EPERM');
    dfs.fs.requireWritable('link', '');
    await dfs.fs.enableExtension();
    await dfs.link(absolute(existing), absolute(path));
  });
}

function withoutSlashes(path: PathLike): PathLike {
  return endsWithSlash(path) ? withoutSlashes(beforeLastSlash(path)) : path;
}

export function unlink(dfs: Dfs, path: PathLike): Promise<void> {
  return systemCall({ syscall: 'unlink', path }, async () => {
    await dfs.remove(absolute(path), { isFolder: false }).catch((error: unknown) => {
      // With a cause it is the container that is busy, and the path is not the root.
      throw isDfsError(error, 'EBUSY') && !error.cause ? failure('EISDIR') : error;
    });
  });
}

export function removeDirectory(dfs: Dfs, path: PathLike, withContent = false): Promise<void> {
  return systemCall({ syscall: 'rmdir', path }, async () => {
    await dfs.remove(absolute(path), { isFolder: true, force: withContent }).catch((error: unknown) => {
      if (isDfsError(error, 'EBUSY') && basename(path) === '.') throw failure('EINVAL');
      throw isDfsError(error, 'EBUSY') && basename(path) === '..' ? failure('ENOTEMPTY') : error;
    });
  });
}

/** `rm`. It never follows a final symlink. */
export async function remove(dfs: Dfs, path: PathLike, options: RemoveOptions): Promise<void> {
  const lookup = systemCall({ syscall: 'lstat', path }, () => inodeAt(dfs, path, false));
  const inode = await unless(options.force ? ['ENOENT'] : [], lookup);
  if (!inode) return;
  if (!isDirectory(inode)) return unless(['ENOENT'], unlink(dfs, path));
  if (!options.recursive) throw ruleError('ERR_FS_EISDIR', 'EISDIR', 'rm', path, 'removing a directory needs the option "recursive"');
  let retries = 0;
  const pauses = { nextMs: () => ++retries * options.retryDelayMs };
  const rules = { pauses, triesMax: options.maxRetries + 1, mayPass: (error: unknown) => isDfsError(error, 'ENOTEMPTY', 'EBUSY') };
  // As in Node, a path that is gone or names a symlink (`link/`) by now is left alone without an error.
  await retrying(rules, () => unless(['ENOENT', 'ENOTDIR'], removeDirectory(dfs, path, true)));
}
