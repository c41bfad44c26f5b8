import { Buffer } from 'node:buffer';
import { isUint8Array } from 'node:util/types';

import { DfsError } from './error.js';
import { NAME_BYTES_MAX, PATH_BYTES_MAX } from './layout.js';

/** A name or path: text (UTF-8) or raw bytes. */
export type PathLike = string | Uint8Array;

const SLASH = 0x2f;
const DOT = 0x2e;

/** Bytes of one entry name. EINVAL for an empty or too long one, or one with `/` or NUL; ENOTSUP for `.` and `..`. */
export function nameBytes(name: PathLike, syscall: string): Buffer {
  const bytes = toBytes(name);
  const { length } = bytes;
  let isName = length > 0 && length <= NAME_BYTES_MAX;
  for (let i = 0; isName && i < length; i++) isName = bytes[i] !== SLASH && bytes[i] !== 0;
  if (!isName) {
    const linuxCode = length > NAME_BYTES_MAX ? 'ENAMETOOLONG' : 'EINVAL';
    throw new DfsError('EINVAL', syscall, pathText(name), `a name must have 1 to ${NAME_BYTES_MAX} bytes and no "/" or NUL`, { linuxCode });
  }
  if (isDot(bytes) || isDotDot(bytes)) throw new DfsError('ENOTSUP', syscall, pathText(name), '"." and ".." are not valid entry names');
  return bytes;
}

export function isDot(part: Buffer): boolean {
  return part.length === 1 && part[0] === DOT;
}

/** Components of an absolute path. EINVAL when it does not start with `/` or is too long. */
export function pathComponents(path: PathLike, syscall: string): Buffer[] {
  const bytes = toBytes(path);
  if (bytes[0] !== SLASH) throw new DfsError('EINVAL', syscall, pathText(path), 'the path must start with "/"');
  if (bytes.length > PATH_BYTES_MAX) {
    throw new DfsError('EINVAL', syscall, pathText(path), `the path is longer than ${PATH_BYTES_MAX} bytes`, { linuxCode: 'ENAMETOOLONG' });
  }
  return splitComponents(bytes);
}

/** Parts between slashes, without the empty ones. Only a final `.` is kept: it makes the name before it a directory. */
export function splitComponents(bytes: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  for (let start = 0; start <= bytes.length;) {
    const slash = bytes.indexOf(SLASH, start);
    const end = slash < 0 ? bytes.length : slash;
    const part = bytes.subarray(start, end);
    if (part.length > 0) parts.push(part);
    start = end + 1;
  }
  return parts.filter((part, i) => i === parts.length - 1 || !isDot(part));
}

export function endsWithSlash(path: PathLike): boolean {
  return typeof path === 'string' ? path.endsWith('/') : path.at(-1) === SLASH;
}

export function isDotDot(part: Buffer): boolean {
  return part.length === 2 && part[0] === DOT && part[1] === DOT;
}

export function pathText(path: PathLike): string {
  return typeof path === 'string' ? path : toBytes(path).toString();
}

export function toBytes(text: PathLike): Buffer {
  if (typeof text === 'string') return Buffer.from(text);
  return text instanceof Buffer ? text : Buffer.from(text.buffer, text.byteOffset, text.byteLength);
}

/** What a file is to hold: text as UTF-8. EINVAL for what is neither text nor bytes. */
export function contentBytes(data: string | Uint8Array, path: PathLike): Uint8Array {
  if (typeof data === 'string') return Buffer.from(data);
  if (isUint8Array(data)) return data;
  throw new DfsError(
    'EINVAL',
    'write',
    pathText(path),
    `the data must be a string or a Uint8Array, not ${data === null ? 'null' : typeof data}`,
  );
}
