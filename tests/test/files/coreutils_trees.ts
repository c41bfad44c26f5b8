import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  lchownSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';

import { objectIdToString } from '@daos/common';
import { S_IFDIR, S_IFLNK, S_IFMT, S_IFREG, type Dfs } from '@daos/dfs';
import { decodeByteText, encodeByteText, type Random } from '@daos/gurt';
import { fileXattrs, makeSpecialFile, setFileModified, setFileXattr } from '@daos/native';

export const IS_ROOT = process.getuid?.() === 0;
/** Few, so that commands collide. Two differ only in a byte that is not UTF-8. */
export const NAMES = ['a', 'b', 'c', 'caf\udce9', 'caf\udce8'];
/** `daos fs` does not enforce mode bits, so without root the owner keeps all permissions. */
export const MODES = [0o700, 0o750, 0o777, 0o1777, 0o2775, 0o4755, 0o6711, ...(IS_ROOT ? [0o644, 0o600, 0o444, 0o2640, 0o50] : [])];
/** Older times were set explicitly, and are compared. */
const RECENT_NS = 1_600_000_000_000_000_000n;

export function pick<T>(random: Random, items: readonly T[]): T {
  return items[random.below(items.length)] as T;
}

/** Fills a new directory with entries of all types, with random modes, owners, times and extended attributes. */
export function makeRandomTree(random: Random, root: string, depth = 0, files: Buffer[] = []): void {
  mkdirSync(encodeByteText(root));
  for (const name of NAMES) {
    const path = encodeByteText(`${root}/${name}`);
    const kind = pick(random, [
      'file',
      'file',
      'hard link',
      'symlink',
      'fifo',
      ...(depth < 2 ? ['directory', 'directory', 'directory'] : []),
    ]);
    if (random.below(2 + 4 * (2 - depth)) === 0) continue;
    if (kind === 'hard link' && files.length > 0) {
      linkSync(pick(random, files), path);
      continue;
    }
    if (kind === 'symlink') symlinkSync(encodeByteText(pick(random, ['', '', '../', 'a/']) + pick(random, NAMES)), path);
    else if (kind === 'fifo') makeSpecialFile(path, 0o010600, 0);
    else {
      if (kind === 'directory') makeRandomTree(random, `${root}/${name}`, depth + 1, files);
      else writeFileSync(files[files.push(path) - 1] as Buffer, random.bytes(random.below(6)));
      if (random.below(3) === 0) setFileXattr(path, `user.${pick(random, NAMES)}`, random.bytes(2));
    }
    if (IS_ROOT && random.below(3) === 0) lchownSync(path, 1000 + random.below(2), 2000 + random.below(2));
    if (kind !== 'symlink') chmodSync(path, pick(random, MODES));
    setFileModified(path, BigInt(random.below(2 ** 31) - 2 ** 30) * 1_000_000_007n);
  }
}

interface Described {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtimeNs: bigint;
  /** The same for all hard links to a file. */
  readonly id: string;
  /** Of a file, or the target of a symlink. */
  readonly content: Buffer | undefined;
  readonly xattrs: readonly (readonly [string, Uint8Array])[];
}

/** One line for each entry below a directory. */
async function describeTree(list: (path: string) => Promise<string[]>, look: (path: string) => Promise<Described>): Promise<string[]> {
  const firstLinks = new Map<string, string>();
  const walk = async (folder: string): Promise<string[]> => {
    const paths = (await list(folder)).sort().map((name) => `${folder}/${name}`);
    const lines: string[] = [];
    for (const [path, entry] of await Promise.all(paths.map(async (at) => [at, await look(at)] as const))) {
      const { mode, uid, gid, mtimeNs, id, content, xattrs } = entry;
      const isDirectory = (mode & S_IFMT) === S_IFDIR;
      if (!firstLinks.has(id)) firstLinks.set(id, path);
      // In a container, the time of a directory also changes with the attributes of its entries.
      const time = isDirectory || mtimeNs > RECENT_NS ? '-' : mtimeNs;
      const attributes = xattrs.map(([name, value]) => `${name}=${Buffer.from(value).toString('hex')}`).sort();
      const fields = [
        path,
        mode.toString(8),
        `${uid}:${gid}`,
        time,
        `inode of ${firstLinks.get(id)}`,
        content?.toString('hex'),
        ...attributes,
      ];
      lines.push(JSON.stringify(fields.join(' ')), ...(isDirectory ? await walk(path) : []));
    }
    return lines;
  };
  return walk('');
}

export function describeLocal(root: string): Promise<string[]> {
  return describeTree(
    async (path) => readdirSync(encodeByteText(root + path), 'buffer').map(decodeByteText),
    async (path) => {
      const bytes = encodeByteText(root + path);
      const stats = lstatSync(bytes, { bigint: true });
      const content = stats.isFile() ? readFileSync(bytes) : stats.isSymbolicLink() ? readlinkSync(bytes, 'buffer') : undefined;
      const xattrs = [...fileXattrs(bytes)].filter(([name]) => name.startsWith('user.'));
      const { mode, uid, gid, mtimeNs, ino } = stats;
      return { mode: Number(mode), uid: Number(uid), gid: Number(gid), mtimeNs, id: String(ino), content, xattrs };
    },
  );
}

export function describeContainer(files: Dfs, root: string): Promise<string[]> {
  const list = async (path: string): Promise<string[]> => {
    const names: string[] = [];
    for await (const { rawName } of files.readdir(encodeByteText(root + path))) names.push(decodeByteText(rawName));
    return names;
  };
  return describeTree(list, async (path) => {
    const bytes = encodeByteText(root + path);
    const slash = bytes.lastIndexOf('/');
    const [folder, name] = [await files.directory(bytes.subarray(0, slash)), bytes.subarray(slash + 1)];
    const store = folder.xattrsOf(name);
    const [{ mode, uid, gid, mtimeNs }, found, keys] = await Promise.all([files.lstat(bytes), folder.find(name, 'stat'), store.list()]);
    if (!found) throw new Error(`${path} has vanished`);
    const type = mode & S_IFMT;
    const content = type === S_IFREG ? await files.readFile(bytes) : type === S_IFLNK ? found.target : undefined;
    const xattrs = await Promise.all(keys.map(async (key) => [key, await store.get(key)] as const));
    return { mode, uid, gid, mtimeNs, id: objectIdToString(found.inode.oid), content, xattrs };
  });
}

/** Removes a tree, also one with names that are not UTF-8. */
export function removeTree(root: string): void {
  execFileSync('rm', ['-rf', '--one-file-system', root]);
}
