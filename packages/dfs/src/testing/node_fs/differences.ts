import { dirname, resolve } from 'node:path/posix';

import { NOT_UTF8, type Call } from './calls.js';
import { binaryPath, localStat, lookupError, routeOf } from './local_tree.js';
import type { Tree } from './subject.js';

/** A call in the state of the local tree before it. Paths have one character per byte. */
interface Situation {
  readonly name: string;
  readonly args: readonly unknown[];
  readonly options: Readonly<Record<string, unknown>>;
  readonly tree: Tree;
  readonly path: string;
  readonly dest: string;
  /** The entries that the lookup of a path visits, ending with the one that it reaches. */
  readonly route: (path: string) => readonly string[];
  /** The entry that `path` reaches and all below it. */
  readonly subtree: readonly string[];
}

const COPIES_OWNER = process.versions.uv.localeCompare('1.49', 'en', { numeric: true }) >= 0;

const isDirectory = (path: string, follow = true): boolean => localStat(path, follow)?.isDirectory() === true;
const isSymlink = (path: string): boolean => localStat(path, false)?.isSymbolicLink() === true;
const isWithin = (ancestor: string, path: string): boolean => `${path}/`.startsWith(`${ancestor}/`);
const isRaw = (text: string): boolean => text.includes(NOT_UTF8.toString('latin1'));
const isRecursive = ({ name, options }: Situation, ...names: string[]): boolean => names.includes(name) && options.recursive === true;

/**
 * The calls that are not compared, each with its reason: Node loses data, fails needlessly, or differs between its releases.
 * promises_differences.test.ts states what the library does in these cases.
 */
const DIFFERENCES: Readonly<Record<string, (situation: Situation) => boolean>> = {
  'copyFile of a directory: Node deletes the destination': ({ name, path }) => name === 'copyFile' && isDirectory(path),
  'a copy among entries of several owners: libuv 1.49 and later also copy the owner': ({ name, tree }) =>
    ['copyFile', 'cp'].includes(name) && COPIES_OWNER && new Set(Object.values(tree).map(({ uid, gid }) => [uid, gid].join())).size > 1,
  'rm of a path that passes through the removed tree: Node stops halfway': (situation) => {
    const route = situation.route(situation.path);
    const end = route.at(-1) ?? '';
    return isRecursive(situation, 'rm') && (/\/\.\.\/*$/.test(situation.path) || route.some((entry) => entry.startsWith(`${end}/`)));
  },
  'two faulty paths: which error comes first is not specified': ({ name, path, dest }) =>
    ['rename', 'cp'].includes(name) && lookupError(path) !== undefined && (dest === '' || (lookupError(dest) ?? 'ENOENT') !== 'ENOENT'),
  'rename of a file onto its ancestor, with a trailing slash: the error depends on the kernel': ({ name, path, dest, route }) =>
    name === 'rename' &&
    [path, dest].some((given) => given.endsWith('/')) &&
    route(path)
      .slice(0, -2)
      .includes(route(dest).at(-1) ?? ''),
  'lutimes of a symlink that its own path follows, which updates its access time': ({ name, path, route }) =>
    name === 'lutimes' && route(path).some((entry, i, entries) => isSymlink(entry) && entries.indexOf(entry) < i),
  "mkdtemp with an empty prefix, which names the process's working directory": ({ name, args }) => name === 'mkdtemp' && args[0] === '',
  'a Buffer path where Node needs a string': (situation) => {
    const { name, args } = situation;
    return (
      (name === 'cp' || name === 'mkdtemp' || isRecursive(situation, 'readdir', 'opendir')) && args.some((arg) => Buffer.isBuffer(arg))
    );
  },
  'bytes that are not UTF-8, which Node replaces while it walks a tree': (situation) =>
    (situation.name === 'cp' || isRecursive(situation, 'readdir', 'opendir')) &&
    [situation.path, ...situation.subtree].some((entry) => situation.route(entry).some(isRaw)),
  'a recursive walk that follows symlinks to directories: Node repeats a cycle 40 times': (situation) => {
    const { name, options, subtree, route } = situation;
    const isFollowing = name === 'readdir' ? !options.withFileTypes : options.dereference === true;
    const links = subtree.filter(isSymlink);
    const staysInside = (link: string): boolean => subtree.includes(route(link).at(-1) ?? '') && !isWithin(route(link).at(-1) ?? '', link);
    // A dangling symlink may come to point into the copy.
    const isLeaf = (link: string): boolean =>
      isDirectory(link) ? name === 'readdir' && links.length === 1 && staysInside(link) : name === 'readdir' || !!localStat(link, true);
    return isRecursive(situation, 'readdir', 'cp') && isFollowing && !links.every(isLeaf);
  },
  'cp into the source through a symlink or "..": Node recurses until the path is too long': ({ name, path, dest, route }) =>
    name === 'cp' &&
    isDirectory(path) &&
    !isWithin(resolve(path), resolve(dest)) &&
    route(dest).some((entry) => isWithin(route(path).at(-1) ?? '', entry)),
  'cp of a directory that Node refuses only after it has created the parents': ({ name, options, path, dest }) =>
    name === 'cp' && options.recursive !== true && isDirectory(path) && !localStat(dirname(dest), true),
  'cp with errorOnExist onto a directory: Node 20 merges, later releases fail': ({ name, options, path, dest }) =>
    name === 'cp' && options.errorOnExist === true && isDirectory(path) && isDirectory(dest),
  'cp of a symlink to no directory onto a symlink: Node 20 fails if the targets are equal or missing': ({
    name,
    path,
    dest,
    subtree,
    route,
  }) => {
    const top = route(path).at(-1) ?? '';
    const pairs = [[path, dest], ...subtree.map((entry) => [entry, dest + entry.slice(top.length)])];
    return name === 'cp' && pairs.some(([from = '', to = '']) => isSymlink(from) && isSymlink(to) && !isDirectory(from));
  },
};

/** Why a call is left out; undefined when it is compared. */
export function reasonToSkip({ name, args, slot }: Call, root: string, tree: Tree): string | undefined {
  if (slot !== undefined && name !== 'open') return undefined;
  const hasTwoPaths = ['rename', 'link', 'symlink', 'copyFile', 'cp'].includes(name);
  const [path = '', dest = ''] = [name === 'symlink' ? undefined : args[0], hasTwoPaths ? args[1] : undefined].map(binaryPath);
  const paths = [path, dest].filter((given) => given !== '');
  // Node's cp and recursive listings also resolve paths by their text.
  if (paths.some((given) => !routeOf(root, given) || !routeOf(root, resolve(given)))) return 'the path leaves the test directory';
  const route = (given: string): string[] => routeOf(root, given) ?? [];
  const top = path === '' ? undefined : route(path).at(-1);
  const subtree = Object.keys(tree)
    .map((relative) => root + relative)
    .filter((entry) => top !== undefined && isWithin(top, entry));
  const options = { ...(args[hasTwoPaths ? 2 : 1] as object | undefined) };
  return Object.entries(DIFFERENCES).find(([, applies]) => applies({ name, args, options, tree, path, dest, route, subtree }))?.[0];
}
