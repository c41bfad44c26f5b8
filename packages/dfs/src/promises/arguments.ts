import { constants } from 'node:fs';
import { fileURLToPath } from 'node:url';

import type { OpenOptions } from '../handles/directory.js';
import { DfsError } from '../error.js';
import { pathText, toBytes, type PathLike } from '../name.js';

/** What the functions of `node:fs/promises` take, in the words of `Dfs`. */

export type FsPath = string | Uint8Array | URL;
export type Encoding = BufferEncoding | 'buffer' | null | undefined;
export type EncodingOption = Encoding | { readonly encoding?: Encoding };
export type FsData = string | NodeJS.ArrayBufferView;
export type FsTime = number | string | Date;

const SLASH = Buffer.from('/');
const MS_PER_S = 1000;
const NS_PER_MS = 1_000_000;

/** A relative path begins at the root, because a container has no working directory. */
export function pathOf(path: FsPath): PathLike {
  if (path instanceof URL) return fileURLToPath(path);
  if (typeof path === 'string') return path.startsWith('/') ? path : `/${path}`;
  if (!(path instanceof Uint8Array)) throw new TypeError(`a path is text, a Buffer or a URL, not ${typeof path}`);
  return path[0] === SLASH[0] ? path : Buffer.concat([SLASH, path]);
}

export function encodingOf(options: EncodingOption | undefined): Encoding {
  return typeof options === 'string' ? options : options?.encoding;
}

/** A name or target in the encoding that was asked for; text unless it was `buffer`. */
export function named(bytes: PathLike, options: EncodingOption | undefined): string | Buffer {
  const encoding = encodingOf(options) ?? 'utf8';
  return encoding === 'buffer' ? toBytes(bytes) : toBytes(bytes).toString(encoding);
}

export function dataBytes(data: FsData, encoding?: Encoding): Uint8Array {
  if (typeof data === 'string') return Buffer.from(data, encoding === 'buffer' ? 'utf8' : (encoding ?? 'utf8'));
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  throw new TypeError(`the data are text or bytes, not ${data === null ? 'null' : typeof data}`);
}

/** Unix nanoseconds of seconds, as `utimes` takes them, or of a date. */
export function timeNs(time: FsTime): bigint {
  const ms = time instanceof Date ? time.getTime() : Number(time) * MS_PER_S;
  if (!Number.isFinite(ms)) throw new TypeError(`"${String(time)}" is no time`);
  return BigInt(Math.trunc(ms)) * BigInt(NS_PER_MS) + BigInt(Math.round((ms % 1) * NS_PER_MS));
}

/** Permission bits, also as octal text. */
export function modeOf(mode: number | string | null | undefined): number | undefined {
  return typeof mode === 'string' ? parseInt(mode, 8) : (mode ?? undefined);
}

export interface OpenFlags extends OpenOptions {
  readonly append: boolean;
}

const O = constants;
const FLAG_WORDS: Readonly<Record<string, number>> = {
  r: O.O_RDONLY,
  'r+': O.O_RDWR,
  w: O.O_WRONLY | O.O_CREAT | O.O_TRUNC,
  'w+': O.O_RDWR | O.O_CREAT | O.O_TRUNC,
  a: O.O_WRONLY | O.O_CREAT | O.O_APPEND,
  'a+': O.O_RDWR | O.O_CREAT | O.O_APPEND,
};

/** `r`, `w+`, `ax`, `as` ..., or the sum of `O_*` constants. */
export function openFlags(flags: string | number, mode: number | string | null | undefined, path: FsPath): OpenFlags {
  const word = typeof flags === 'string' ? flags.replace(/[sx]/g, '') : '';
  const bits = typeof flags === 'number' ? flags : FLAG_WORDS[word];
  if (bits === undefined) throw new DfsError('EINVAL', 'open', pathText(pathOf(path)), `flags "${flags}"`);
  const isExclusive = typeof flags === 'number' ? (flags & O.O_EXCL) !== 0 : flags.includes('x');
  const permissions = modeOf(mode);
  return {
    access: bits & O.O_RDWR ? 'rw' : bits & O.O_WRONLY ? 'w' : 'r',
    create: (bits & O.O_CREAT) !== 0,
    truncate: (bits & O.O_TRUNC) !== 0,
    exclusive: isExclusive,
    append: (bits & O.O_APPEND) !== 0,
    ...(permissions !== undefined && { mode: permissions }),
  };
}
