import { objectIdEquals } from '@daos/common';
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
  type DfsHandle,
  type DfsStat,
  type FileAccess,
  type FoundEntry,
  type Inode,
} from '@daos/dfs';
import { decodeByteText, encodeByteText } from '@daos/gurt';

import { followsLast, namesDirectory, pathBelow, splitPath, type PathUse, type Place } from '../place.js';
import { groupName, learnOwner, userName } from './names.js';

/** Entries asked about at once. */
const STATS_IN_FLIGHT = 32;
/** As in Linux. */
const SYMLINKS_MAX = 40;
/** Each lookup but the first follows a replacement of the directory. */
const LOOKUPS_MAX = 32;
const PERMISSION_LETTERS = 'rwxrwxrwx';

/** A directory entry with all that listings show. Names and targets are byte text. */
export interface Entry {
  /** The directory that holds it; where a path ends without a name, the entry's own directory. */
  readonly folder: DfsDirectory;
  /** `.` where a path ends without a name. */
  readonly name: string;
  readonly found: FoundEntry;
  readonly inode: Inode;
  readonly stat: DfsStat;
  /** Of a symlink. */
  readonly target: string | undefined;
}

/** The entry with a name; undefined when there is none. */
async function entryOf(folder: DfsDirectory, name: string): Promise<Entry | undefined> {
  try {
    const found = name === '.' ? { inode: folder.inode, target: undefined } : await folder.find(encodeByteText(name), 'stat');
    if (!found) return undefined;
    await using handle = handleOf({ folder, name, found }, 'r');
    // The inode of an open directory is the one that it was opened with.
    const stat = await (name === '.' ? handle.stat() : handle.statFrom(found.inode));
    await learnOwner(stat);
    return { folder, name, found, inode: found.inode, stat, target: found.target && decodeByteText(found.target) };
  } catch (error) {
    if (isDfsError(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** Opens an entry without a round trip; to be closed. */
export function handleOf({ folder, name, found }: Pick<Entry, 'folder' | 'name' | 'found'>, access: FileAccess): DfsHandle {
  return name === '.' ? folder.duplicate() : folder.anyHandleOf(folder.entryPlace(encodeByteText(name), 'open'), found, access);
}

/** Opens the directory that an entry is; to be closed. */
export function openFolder(entry: Entry): DfsDirectory {
  const handle = handleOf(entry, 'r');
  if (handle instanceof DfsDirectory) return handle;
  throw new DfsError('ENOTDIR', 'opendir', handle.path);
}

/** The names in a directory, in the order of their bytes. */
export async function namesIn(folder: DfsDirectory): Promise<string[]> {
  const names: Buffer[] = [];
  for await (const { rawName } of folder.readdir()) names.push(rawName);
  return names.sort((a, b) => a.compare(b)).map(decodeByteText);
}

/** All entries of a directory by name; those that vanish meanwhile are left out. */
export async function entriesOf(folder: DfsDirectory): Promise<Entry[]> {
  const names = await namesIn(folder);
  const entries: Entry[] = [];
  for (let i = 0; i < names.length; i += STATS_IN_FLIGHT) {
    const found = await Promise.all(names.slice(i, i + STATS_IN_FLIGHT).map((name) => entryOf(folder, name)));
    entries.push(...found.filter((entry) => entry !== undefined));
  }
  return entries;
}

/** The entry that a path names; a symlink at its end is not followed. ENOENT when there is none. */
export async function entryAt(files: Dfs, path: string): Promise<Entry> {
  const { folder, name } = splitPath(path);
  let searched: DfsDirectory | undefined;
  for (let lookups = 0; lookups < LOOKUPS_MAX; lookups++) {
    const directory = await files.directory(encodeByteText(folder));
    if (searched && objectIdEquals(searched.oid, directory.oid)) throw new DfsError('ENOENT', 'stat', path);
    const entry = await entryOf((searched = directory), name);
    if (entry) return entry;
  }
  throw new DfsError('EAGAIN', 'stat', path, 'other clients keep replacing its directory');
}

/** The entry that an argument names. ENOTDIR when it is not a directory although the spelling requires one. */
export async function entryFor(files: Dfs, { path, text }: Place, use: PathUse): Promise<Entry> {
  const entry = await entryAt(files, followsLast(text, use) ? await followPath(files, path) : path);
  if (namesDirectory(text) && !entry.stat.isDirectory()) throw new DfsError('ENOTDIR', 'stat', path);
  return entry;
}

/** Follows symlinks at the end of a path. The result need not exist. */
export async function followPath(files: Dfs, path: string): Promise<string> {
  for (let at = path, symlinks = 0; symlinks <= SYMLINKS_MAX; symlinks++) {
    const { folder, name } = splitPath(at);
    const parent = name === '.' ? undefined : await files.directory(encodeByteText(folder)).catch(orMissing);
    const found = await parent?.find(encodeByteText(name), 'readlink');
    if (!found?.target) return at;
    // A trailing slash in the target requires a directory.
    const target = decodeByteText(found.target).replace(/\/$/, '/.');
    at = target.startsWith('/') ? target : pathBelow(folder, target);
  }
  throw new DfsError('ELOOP', 'stat', path);
}

/** Whether a path leads to a directory, through symlinks too. */
export async function isDirectoryAt(files: Dfs, path: string): Promise<boolean> {
  return (await files.directory(encodeByteText(path)).catch(orMissing)) !== undefined;
}

/** A rejection handler for a path that leads nowhere. */
export function orMissing(error: unknown): undefined {
  if (!isDfsError(error, 'ENOENT', 'ENOTDIR', 'ELOOP')) throw error;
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

/** The Gregorian calendar repeats every 400 years. */
const CYCLE_YEARS = 400n;
const CYCLE_SECONDS = 146_097n * 86_400n;
/** A `Date` ends 275,000 years from 1970; an inode's time reaches 2^63 seconds. */
const DATE_SECONDS_MAX = 8_000_000_000_000n;

/** A time as a `Date` and the whole calendar cycles, in years, that do not fit into one. */
function dateOf(timeNs: bigint): { readonly date: Date; readonly moreYears: bigint } {
  const { sec, nsec } = splitTime(timeNs);
  const cycles = sec > DATE_SECONDS_MAX || sec < -DATE_SECONDS_MAX ? sec / CYCLE_SECONDS : 0n;
  return { date: new Date(Number(sec - cycles * CYCLE_SECONDS) * 1000 + Math.floor(Number(nsec) / 1e6)), moreYears: cycles * CYCLE_YEARS };
}

/** Local time to the minute, as `ls -l` and `stat` of other systems show it: `2026-11-23 04:02`. */
export function timeText(timeNs: bigint, withSeconds = false): string {
  const { date: at, moreYears } = dateOf(timeNs);
  const two = (value: number): string => String(value).padStart(2, '0');
  const day = `${BigInt(at.getFullYear()) + moreYears}-${two(at.getMonth() + 1)}-${two(at.getDate())}`;
  const minute = `${day} ${two(at.getHours())}:${two(at.getMinutes())}`;
  return withSeconds ? `${minute}:${two(at.getSeconds())}.${String(splitTime(timeNs).nsec).padStart(9, '0')}` : minute;
}

/** ISO 8601 in UTC, with a signed year where four digits are not enough. */
function isoText(timeNs: bigint): string {
  const { date, moreYears } = dateOf(timeNs);
  const year = BigInt(date.getUTCFullYear()) + moreYears;
  return moreYears === 0n ? date.toISOString() : date.toISOString().replace(/^[-+]?\d+/, `${year > 0n ? '+' : ''}${year}`);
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
    links: stat.nlink,
    modified: isoText(stat.mtimeNs),
    ...(target !== undefined && { target }),
  };
}
