import { isUtf8 } from 'node:buffer';
import posix from 'node:path/posix';

import type { Dfs } from '../dfs.js';
import { toBytes, type PathLike } from '../name.js';
import { TARGET } from '../path_walk.js';
import { failure } from './errors.js';

/** Paths as callers give them: text or bytes, and relative to the root because a container has no working directory. */

const SLASH = Buffer.from('/');

/** The path for `Dfs`. ENOENT for the empty path, which names nothing. */
export function absolute(path: PathLike): PathLike {
  if (path.length === 0) throw failure('ENOENT');
  if (isAbsolute(path)) return path;
  return typeof path === 'string' ? `/${path}` : Buffer.concat([SLASH, path]);
}

export function isAbsolute(path: PathLike): boolean {
  return path[0] === (typeof path === 'string' ? '/' : SLASH[0]);
}

export function join(...paths: PathLike[]): PathLike {
  return fromBinary(posix.join(...paths.map(toBinary)));
}

export function resolve(...paths: PathLike[]): PathLike {
  return fromBinary(posix.resolve('/', ...paths.map(toBinary)));
}

export function dirname(path: PathLike): PathLike {
  return fromBinary(posix.dirname(toBinary(path)));
}

/** The last component; lossy for bytes that are not ASCII. */
export function basename(path: PathLike): string {
  return posix.basename(toBinary(path));
}

/** The path up to its last slash; unlike `dirname`, of `a/b/` that is `a/b`. */
export function beforeLastSlash(path: PathLike): PathLike {
  const text = toBinary(path);
  return fromBinary(text.slice(0, Math.max(0, text.lastIndexOf('/'))));
}

/** True when `path` is `ancestor` or below it, by their text. */
export function isWithin(ancestor: PathLike, path: PathLike): boolean {
  const withSlash = (given: PathLike): string => posix.join(toBinary(resolve(given)), '/');
  return withSlash(path).startsWith(withSlash(ancestor));
}

/** The path without symlinks, `.` and `..`, as of one moment. */
export async function realPath(dfs: Dfs, path: PathLike): Promise<PathLike> {
  const { folder, name } = await dfs.entries.find(absolute(path), 'realpath', TARGET);
  return join('/', ...folder.lineage().map(({ place }) => place.name), name ?? '');
}

/** One character per byte, so that `node:path` preserves names that are not UTF-8. */
function toBinary(path: PathLike): string {
  return toBytes(path).toString('latin1');
}

/** Text where possible: `Dfs` caches only the lookups of such paths. */
function fromBinary(text: string): PathLike {
  const bytes = Buffer.from(text, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : bytes;
}
