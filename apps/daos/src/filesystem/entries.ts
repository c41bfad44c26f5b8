import { basename, dirname } from 'node:path';
import {
  DfsDirectory,
  DfsError,
  S_IFDIR,
  S_IFLNK,
  S_IFMT,
  S_IFREG,
  isDfsError,
  splitTime,
  type Dfs,
  type DfsStat,
  type Inode,
} from '@daos/dfs';

import { groupName, learnOwner, userName } from './names.js';

/** Entries asked about at once. */
const STATS_IN_FLIGHT = 32;
const PERMISSION_LETTERS = 'rwxrwxrwx';

/** An entry of a folder with all that listings show. */
export interface Entry {
  readonly rawName: Buffer;
  readonly name: string;
  readonly stat: DfsStat;
  /** Absent of the root only. */
  readonly inode: Inode | undefined;
  /** Of a symlink. */
  readonly target: string | undefined;
}

/** The entry with a name; undefined when there is none. */
export async function entryOf(folder: DfsDirectory, rawName: Buffer): Promise<Entry | undefined> {
  try {
    const found = await folder.find(rawName, 'stat');
    if (!found) return undefined;
    const handle = folder.anyHandleOf(folder.entryPlace(rawName, 'stat'), found, 'r');
    try {
      const stat = await handle.statFrom(found.inode);
      await learnOwner(stat);
      return { rawName, name: rawName.toString(), stat, inode: found.inode, target: found.target?.toString() };
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (isDfsError(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** All entries of a folder by name; those that vanish meanwhile are left out. */
export async function entriesOf(folder: DfsDirectory): Promise<Entry[]> {
  const names: Buffer[] = [];
  for await (const { rawName } of folder.readdir()) names.push(rawName);
  names.sort((a, b) => a.compare(b));
  const entries: Entry[] = [];
  for (let i = 0; i < names.length; i += STATS_IN_FLIGHT) {
    const found = await Promise.all(names.slice(i, i + STATS_IN_FLIGHT).map((name) => entryOf(folder, name)));
    entries.push(...found.filter((entry) => entry !== undefined));
  }
  return entries;
}

/** Opens the folder that an entry is; to be closed. ENOENT or ENOTDIR when it is none any more. */
export async function openFolder(parent: DfsDirectory, entry: Entry): Promise<DfsDirectory> {
  const found = await parent.lookup(entry.rawName);
  if (found instanceof DfsDirectory) return found;
  await found.close();
  throw new DfsError('ENOTDIR', 'opendir', found.path);
}

/** Types that only containers with the POSIX extension have. */
const SPECIAL_TYPES: Readonly<Record<number, { readonly name: string; readonly letter: string }>> = {
  0o010000: { name: 'fifo', letter: 'p' },
  0o020000: { name: 'character device', letter: 'c' },
  0o060000: { name: 'block device', letter: 'b' },
  0o140000: { name: 'socket', letter: 's' },
};

export function typeName(mode: number): string {
  switch (mode & S_IFMT) {
    case S_IFDIR:
      return 'folder';
    case S_IFREG:
      return 'file';
    case S_IFLNK:
      return 'symlink';
    default:
      return SPECIAL_TYPES[mode & S_IFMT]?.name ?? 'unknown';
  }
}

/** `drwxr-x---`. */
export function modeText(mode: number): string {
  const type = { folder: 'd', symlink: 'l', file: '-' }[typeName(mode)] ?? SPECIAL_TYPES[mode & S_IFMT]?.letter ?? '?';
  const letters = [...PERMISSION_LETTERS].map((letter, i) => ((mode >> (8 - i)) & 1 ? letter : '-'));
  if (mode & 0o4000) letters[2] = letters[2] === 'x' ? 's' : 'S';
  if (mode & 0o2000) letters[5] = letters[5] === 'x' ? 's' : 'S';
  if (mode & 0o1000) letters[8] = letters[8] === 'x' ? 't' : 'T';
  return type + letters.join('');
}

/** Local time to the minute, as `ls -l` and `stat` of other systems show it: `2026-11-23 04:02`. */
export function timeText(timeNs: bigint, withSeconds = false): string {
  const { sec, nsec } = splitTime(timeNs);
  const at = new Date(Number(sec) * 1000);
  const two = (value: number): string => String(value).padStart(2, '0');
  const minute = `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())} ${two(at.getHours())}:${two(at.getMinutes())}`;
  return withSeconds ? `${minute}:${two(at.getSeconds())}.${String(nsec).padStart(9, '0')}` : minute;
}

/** Sizes as people type `-h` for them: `1.5K`, powers of 1024. */
export function humanSize(bytes: bigint | number): string {
  let value = Number(bytes);
  let unit = 0;
  while (value >= 1024 && unit < 6) {
    value /= 1024;
    unit++;
  }
  if (unit === 0) return String(value);
  return `${value < 10 ? (Math.ceil(value * 10) / 10).toFixed(1) : Math.ceil(value)}${'KMGTPE'.charAt(unit - 1)}`;
}

/** A name for people: control characters in it cannot change what the terminal shows. */
export function shown(name: string): string {
  // eslint-disable-next-line no-control-regex
  return name.replaceAll(/[\u0000-\u001f\u007f-\u009f]/g, (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

/** What JSON tells of an entry. */
export function entryJson({ name, stat, target }: Pick<Entry, 'name' | 'stat' | 'target'>): Record<string, unknown> {
  return {
    name,
    type: typeName(stat.mode),
    mode: (stat.mode & 0o7777).toString(8).padStart(4, '0'),
    user: userName(stat.uid),
    group: groupName(stat.gid),
    size: stat.size,
    modified: new Date(Number(stat.mtimeNs / 1_000_000n)).toISOString(),
    ...(target !== undefined && { target }),
  };
}

/** What a path names, with the folder that it is in; the root is in none. */
export interface Leaf {
  readonly folder: DfsDirectory | undefined;
  readonly entry: Entry;
}

/** Finds what a path names; a symlink at its end is not followed. ENOENT when there is nothing. */
export async function leafAt(files: Dfs, path: string): Promise<Leaf> {
  const name = basename(path);
  if (path === '/' || name === '..') {
    const folder = await files.directory(path);
    const stat = await folder.stat();
    await learnOwner(stat);
    // Only the root has no entry of its own that could be read here; what it was opened with is the mount's.
    return { folder: undefined, entry: { rawName: Buffer.from('/'), name: '/', stat, inode: undefined, target: undefined } };
  }
  const folder = await files.directory(dirname(path));
  const entry = await entryOf(folder, Buffer.from(name));
  if (!entry) throw new DfsError('ENOENT', 'stat', path);
  return { folder, entry };
}
