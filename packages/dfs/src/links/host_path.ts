import { lstatSync, opendirSync, readlinkSync, realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

import type { Epoch } from '@daos/common';
import { decodeByteText, encodeByteText } from '@daos/gurt';
import { fileXattr } from '@daos/native';

import { DfsError, ERRNO, type ErrnoName } from '../error.js';
import { decodeContainerLink, LINK_XATTR, type ContainerLink } from './container_link.js';
import { hostMounts, mountedObject, type HostMount } from './host_mounts.js';

const SYSCALL = 'duns_resolve_path';
/** As in Linux. */
const SYMLINKS_MAX = 40;
const { ENOENT, ENOLINK, ELOOP, ESTALE } = ERRNO;
/** By number, because Node.js has no name for ENOLINK. dfuse reports ENOLINK and ELOOP for a link that it cannot enter. */
const UNREACHABLE = new Set([-ENOENT, -ENOLINK, -ELOOP, -ESTALE]);

export interface HostPathOptions {
  /** Whether a symlink is followed when it is the last component. One with a trailing slash counts as the last. */
  readonly follow: boolean;
  /** Whether a file that carries a link stands for the linked container rather than for itself. */
  readonly fileLinks?: boolean;
}

/** Where a path of this host points in a container. */
export interface HostPlace extends ContainerLink {
  /** From the container's root. The part that does not exist on this host is passed on as written, including `.` and `..`. */
  readonly path: string;
  /** The path on this host, without symlinks, of the container's root or of the link. */
  readonly root: string;
  /**
   * `mount`: dfuse serves the container there. `link`: an empty directory, or a file, carries the link attribute. `copy`: a directory
   * with entries of its own carries it, which is what a copy of a mount's root looks like; its files are not the container's.
   */
  readonly via: 'mount' | 'link' | 'copy';
  /** The path is in a mount and does not exist there. */
  readonly isMissing: boolean;
  readonly isReadOnly: boolean;
  /** The snapshot that is mounted; `unknown` for a read-only mount of a dfuse that does not report it. */
  readonly snapshot: Epoch | 'unknown' | undefined;
}

/** A path split where the host stops resolving it. */
interface Walked {
  /** The deepest directory on the path, without symlinks. */
  readonly directory: string;
  /** The remaining components; the first one is missing or is not a directory. */
  readonly rest: readonly string[];
  readonly isMissing: boolean;
}

/**
 * Resolves a path of this host, as byte text, to a place in a container. ENOENT for an empty path and for a missing one outside any
 * container, ENODATA for an existing one, ENOTSUP where the file system has no extended attributes, EINVAL for a malformed link.
 */
export function resolveHostPath(path: string, options: HostPathOptions): HostPlace {
  if (path === '') throw new DfsError('ENOENT', SYSCALL, path, 'the path is empty');
  return onHost(path, () => {
    const walked = walk(path, options.follow);
    const place = placeOf(walked, options);
    if (!place) throw walked.isMissing ? new DfsError('ENOENT', SYSCALL, path) : noLink(path);
    return place;
  });
}

/** The absolute path without symlinks, as far as it exists. Unlike `realpath` it also follows a dangling symlink. */
export function physicalPath(path: string, follow: boolean): string {
  const { directory, rest } = walk(path, follow);
  return below(directory, rest);
}

/** The link that exactly this file or directory carries. */
export function linkAt(path: string): ContainerLink | undefined {
  const value = fileXattr(encodeByteText(path), LINK_XATTR);
  return value && decodeContainerLink(value, path);
}

export function noLink(path: string): DfsError {
  return new DfsError('ENODATA', SYSCALL, path, 'the path is not in a mount or below a link to a container');
}

/** Runs calls of this host's file system, and converts their failure. */
export function onHost<T>(path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    if (error instanceof DfsError || !(code in ERRNO)) throw error;
    if (code === 'EOPNOTSUPP') throw new DfsError('ENOTSUP', SYSCALL, path, 'the file system does not support extended attributes');
    throw new DfsError(code as ErrnoName, SYSCALL, path, message, { cause: error });
  }
}

/** Follows the kernel's rules: `..` applies to the directory that a symlink has led to, never to the text before it. */
function walk(path: string, follow: boolean): Walked {
  let directory = path.startsWith('/') ? '/' : decodeByteText(realpathSync.native('.', 'buffer'));
  const rest = components(path);
  for (let symlinks = 0, name = rest[0]; name !== undefined; name = rest[0]) {
    const next = join(directory, name);
    const found = lookAt(next);
    if (found === 'directory') {
      directory = next;
      rest.shift();
      continue;
    }
    if (typeof found === 'string' || (!follow && rest.length === 1))
      return { directory, rest, isMissing: found === 'missing' || rest.length > 1 };
    if (++symlinks > SYMLINKS_MAX) throw new DfsError('ELOOP', SYSCALL, path);
    if (found.target.startsWith('/')) directory = '/';
    // A trailing slash in the target requires a directory.
    rest.splice(0, 1, ...components(found.target.replace(/\/$/, '/.')));
  }
  return { directory, rest, isMissing: false };
}

function lookAt(path: string): 'directory' | 'file' | 'missing' | { readonly target: string } {
  try {
    const bytes = encodeByteText(path);
    const stats = lstatSync(bytes);
    if (stats.isSymbolicLink()) return { target: decodeByteText(readlinkSync(bytes, 'buffer')) };
    return stats.isDirectory() ? 'directory' : 'file';
  } catch (error) {
    if (UNREACHABLE.has((error as NodeJS.ErrnoException).errno ?? 0)) return 'missing';
    throw error;
  }
}

function placeOf({ directory, rest, isMissing }: Walked, { fileLinks }: HostPathOptions): HostPlace | undefined {
  const { dev } = lstatSync(encodeByteText(directory), { bigint: true });
  const mount = mountOf(directory, dev);
  const file = fileLinks && !isMissing && rest.length === 1 ? below(directory, rest) : undefined;
  const own = file === undefined ? undefined : readableLinkAt(file);
  if (own && file)
    return { ...own, path: '/', root: file, via: 'link', isMissing, isReadOnly: mount?.isReadOnly ?? false, snapshot: undefined };
  // A link or a mount does not extend into another file system that is mounted below it.
  for (let root = directory; lstatSync(encodeByteText(root), { bigint: true }).dev === dev; root = dirname(root)) {
    const link = mount ? linkAt(root) : readableLinkAt(root);
    if (link) {
      const path = below(`/${relative(root, directory)}`, rest);
      if (mount) return { ...link, path, root, via: 'mount', isMissing, ...accessAt(root, mount) };
      return { ...link, path, root, via: hasEntries(root) ? 'copy' : 'link', isMissing: false, isReadOnly: false, snapshot: undefined };
    }
    if (root === (mount?.mountPoint ?? '/')) break;
  }
  return undefined;
}

/** Of several mounts of one dfuse, the innermost. */
function mountOf(directory: string, device: bigint): HostMount | undefined {
  return hostMounts()
    .filter((mount) => mount.device === device && `${directory}/`.startsWith(join(mount.mountPoint, '/')))
    .sort((a, b) => a.mountPoint.length - b.mountPoint.length)
    .at(-1);
}

/** A writable mount has snapshots too, in `.snapshots`. */
function accessAt(root: string, { isReadOnly }: HostMount): Pick<HostPlace, 'isReadOnly' | 'snapshot'> {
  const object = mountedObject(root);
  const snapshot = !object && isReadOnly ? 'unknown' : object?.snapshot;
  return { isReadOnly: isReadOnly || snapshot !== undefined, snapshot };
}

/** Reading an attribute requires read permission, which a directory that is only passed through need not grant. */
function readableLinkAt(path: string): ContainerLink | undefined {
  try {
    return linkAt(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return undefined;
    throw error;
  }
}

function hasEntries(directory: string): boolean {
  const listing = opendirSync(encodeByteText(directory));
  try {
    return listing.readSync() !== null;
  } finally {
    listing.closeSync();
  }
}

function components(path: string): string[] {
  return path.split('/').filter((name) => name !== '');
}

/** Joins without normalizing. */
function below(directory: string, rest: readonly string[]): string {
  return `/${[...components(directory), ...rest].join('/')}`;
}
