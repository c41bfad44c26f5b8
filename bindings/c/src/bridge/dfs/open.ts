import { constants } from 'node:fs';

import {
  DfsDirectory,
  DfsError,
  DfsFile,
  S_IFDIR,
  S_IFLNK,
  S_IFMT,
  S_IFREG,
  DfsSymlink,
  isDfsError,
  type DfsHandle,
  type ErrnoName,
  type FileAccess,
  type MkdirOptions,
} from '@daos/dfs';

import type { Mount, OpenEntry } from '../../wire/session.js';
import { classNameOf } from './mount.js';

/** From the paths, names and flags of the C API to handles. These hold no resources, so one that serves a single call is not closed. */

const { O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_NOFOLLOW } = constants;
const SLASH = Buffer.from('/');

export function failure(code: ErrnoName, detail: string): DfsError {
  return new DfsError(code, 'libdfs', '', detail);
}

export function entryOf(handle: DfsHandle): OpenEntry {
  return { handle, close: () => handle.close() };
}

export function accessOf(flags: number): FileAccess {
  if (flags & O_APPEND) throw failure('ENOTSUP', 'O_APPEND is not supported');
  return flags & O_RDWR ? 'rw' : flags & O_WRONLY ? 'w' : 'r';
}

export function asDirectory(handle: DfsHandle): DfsDirectory {
  if (!(handle instanceof DfsDirectory)) throw failure('ENOTDIR', `${handle.path} is not a directory`);
  return handle;
}

export function asFile(handle: DfsHandle): DfsFile {
  if (!(handle instanceof DfsFile)) throw failure('EINVAL', `${handle.path} is not a regular file`);
  return handle;
}

/** A NULL parent is the root. */
export function directoryOf({ dfs }: Mount, parent: OpenEntry | undefined): DfsDirectory {
  return parent ? asDirectory(parent.handle) : dfs.root;
}

/** The path from the root of the container. */
export function withoutPrefix({ prefix }: Mount, path: Buffer): Buffer {
  if (!prefix) return path;
  const rest = path.subarray(prefix.length);
  if (!prefix.equals(path.subarray(0, prefix.length)) || (rest.length > 0 && rest[0] !== SLASH[0])) {
    throw failure('EINVAL', `the path does not begin with ${prefix.toString()}`);
  }
  return rest.length > 0 ? rest : SLASH;
}

/** `flags`: the access mode and O_NOFOLLOW. */
export async function lookupPath(mount: Mount, path: Buffer, flags: number): Promise<DfsHandle> {
  return mount.dfs.lookup(withoutPrefix(mount, path), { access: accessOf(flags), follow: !(flags & O_NOFOLLOW) });
}

/** As `lookupPath`. Without a name, or with "/", it is the directory itself. */
export async function lookupName(mount: Mount, parent: OpenEntry | undefined, name: Buffer | undefined, flags: number): Promise<DfsHandle> {
  const directory = directoryOf(mount, parent);
  if (!name || name.equals(SLASH)) return directory.duplicate();
  const place = directory.entryPlace(name, 'lookup');
  const found = await directory.findAt(place, 'lookup');
  if (!found) throw failure('ENOENT', `${name.toString()} does not exist`);
  const handle = directory.anyHandleOf(place, found, accessOf(flags));
  if (!(handle instanceof DfsSymlink) || flags & O_NOFOLLOW) return handle;
  const names = [...directory.lineage().map(({ place }) => place.name), name];
  return mount.dfs.lookup(Buffer.concat(names.flatMap((each) => [SLASH, each])), { access: accessOf(flags) });
}

export function truncates(flags: number): boolean {
  return (flags & O_TRUNC) !== 0 && accessOf(flags) !== 'r';
}

export function creationOptions(mode: number, cid: number): MkdirOptions {
  return { mode: mode & ~S_IFMT, ...(cid !== 0 && { class: classNameOf(cid) }) };
}

interface OpenArguments {
  readonly mode: number;
  readonly flags: number;
  readonly cid: number;
  readonly chunk_size: number;
  readonly value: Buffer | undefined;
}

/** Opens or creates the kind of entry that `mode` names. */
export async function openName(
  directory: DfsDirectory,
  name: Buffer,
  { mode, flags, cid, chunk_size, value }: OpenArguments,
): Promise<DfsHandle> {
  const [access, create, exclusive] = [accessOf(flags), (flags & O_CREAT) !== 0, (flags & O_EXCL) !== 0];
  switch (mode & S_IFMT) {
    case S_IFREG: {
      const chunks = chunk_size === 0 ? {} : { chunkSize: chunk_size };
      return directory.openFile(name, { access, create, exclusive, truncate: truncates(flags), ...creationOptions(mode, cid), ...chunks });
    }
    case S_IFDIR:
      try {
        if (create) return await directory.mkdir(name, creationOptions(mode, cid));
      } catch (error) {
        if (exclusive || !isDfsError(error, 'EEXIST')) throw error;
      }
      return asDirectory(await directory.lookup(name));
    case S_IFLNK:
      if (!create) throw failure('ENOTSUP', 'an existing symlink is opened by a lookup with O_NOFOLLOW');
      return directory.handleOf(directory.entryPlace(name, 'symlink'), await directory.symlink(name, value ?? ''), 'r');
    default:
      throw failure('EINVAL', 'the mode is not that of a file, directory or symlink');
  }
}
