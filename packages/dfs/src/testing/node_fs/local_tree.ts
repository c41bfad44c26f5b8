import { lstatSync, readlinkSync, statSync, type Stats } from 'node:fs';
import { fileURLToPath } from 'node:url';

const SYMLINKS_MAX = 41;

/** A path argument as text with one character per byte; undefined when it is invalid. */
export function binaryPath(value: unknown): string | undefined {
  const path = value instanceof URL && value.protocol === 'file:' ? fileURLToPath(value) : value;
  if (typeof path !== 'string' && !Buffer.isBuffer(path)) return undefined;
  const text = Buffer.from(path).toString('latin1');
  return text.includes('\0') ? undefined : text;
}

/** Undefined when the lookup fails for whatever reason. */
export function localStat(path: string, follow: boolean): Stats | undefined {
  try {
    return (follow ? statSync : lstatSync)(Buffer.from(path, 'latin1'));
  } catch {
    return undefined;
  }
}

/** The code with which `lstat` fails; undefined when it succeeds. */
export function lookupError(path: string): string | undefined {
  try {
    lstatSync(Buffer.from(path, 'latin1'));
    return undefined;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code;
  }
}

/**
 * Where the local lookup of a path below `root` goes: every entry that it visits, ending with the one that it reaches. Undefined when it
 * leaves `root`. A missing entry counts as a directory, because a call may create it.
 */
export function routeOf(root: string, path: string): string[] | undefined {
  const route: string[] = [];
  let at: string[] = [];
  let pending = [path];
  for (let symlinks = 0, part; symlinks < SYMLINKS_MAX && (part = pending.shift()) !== undefined;) {
    if (part.includes('/')) {
      const isAbsolute = part.startsWith('/');
      if (isAbsolute && !`${part}/`.startsWith(`${root}/`)) return undefined;
      if (isAbsolute) at = [];
      pending = [...part.slice(isAbsolute ? root.length : 0).split('/'), ...pending];
    } else if (part === '..') {
      if (at.pop() === undefined) return undefined;
    } else if (part !== '' && part !== '.') {
      const entry = [root, ...at, part].join('/');
      route.push(entry);
      if (localStat(entry, false)?.isSymbolicLink()) {
        pending.unshift(readlinkSync(Buffer.from(entry, 'latin1'), 'latin1'));
        symlinks++;
      } else at.push(part);
    }
  }
  return [...route, [root, ...at].join('/')];
}
