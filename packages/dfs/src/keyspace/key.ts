import { DfsError } from '../error.js';
import { NAME_BYTES_MAX } from '../layout.js';

export const KEY_BYTES_MAX = 1024;

/** UTF-8 bytes, one per character, so that `<` compares in byte order. */
export type ByteString = string;

const ASCII = /^[ -~]*$/;

export function toByteString(text: string): ByteString {
  return ASCII.test(text) ? text : Buffer.from(text).toString('latin1');
}

export function fromByteString(bytes: ByteString): string {
  return ASCII.test(bytes) ? bytes : Buffer.from(bytes, 'latin1').toString();
}

/** A key as a path below the root. */
export interface KeyPath {
  readonly key: string;
  /** The directories above the entry. */
  readonly parents: readonly ByteString[];
  readonly name: ByteString;
  /** The key ends in a slash. */
  readonly isDirectory: boolean;
}

export function isName(name: ByteString): boolean {
  return name !== '' && name !== '.' && name !== '..' && name.length <= NAME_BYTES_MAX && !name.includes('\0');
}

/** Keys are never normalized, so no two name one file. ENAMETOOLONG or EINVAL for a key that is not a path. */
export function parseKey(key: string): KeyPath {
  const bytes = toByteString(key);
  const isDirectory = bytes.endsWith('/');
  const names = (isDirectory ? bytes.slice(0, -1) : bytes).split('/');
  if (bytes.length > KEY_BYTES_MAX || names.some(({ length }) => length > NAME_BYTES_MAX)) {
    throw new DfsError('ENAMETOOLONG', 'key', key, `a key has at most ${KEY_BYTES_MAX} bytes, and ${NAME_BYTES_MAX} between slashes`);
  }
  if (!names.every(isName)) {
    throw new DfsError('EINVAL', 'key', key, 'a key is a file path: its components cannot be empty, "." or "..", or contain NUL');
  }
  return { key, parents: names.slice(0, -1), name: names.at(-1) ?? '', isDirectory };
}
