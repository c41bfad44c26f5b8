// The keys that have a history, in a hidden tree that lists them in order. Its directories are named with their slash, so names sort as keys
// do, and `a` can stand beside `a/b`. A key is a dkey without an inode.
import type { DaosObject } from '@daos/client';
import type { ObjectId } from '@daos/common';

import { entryChange } from '../../entry.js';
import type { FileSystem } from '../../file_system.js';
import type { Change } from '../../namespace/change.js';
import { Fields, intact, lookUp } from '../../namespace/lookup.js';
import { firstName } from '../../namespace/walk.js';
import { decodeImplicitMark } from '../annotation.js';
import { queued } from '../blocks.js';
import { Xattr, type Entry } from '../entries.js';
import type { ByteString, KeyPath } from '../key.js';
import { lowerBound, type NameIndex } from '../name_index.js';
import type { Paths, Reached, Walk } from '../paths.js';
import { decodeCustody, encodeCustody, passCustody, type Custody } from './custody.js';
import { retiredMsOf } from './kept.js';
import { addHiddenDirectory, historyTop, versioningOf } from './status.js';

/** The name of a key that ends in a slash, within its directory. It sorts first. */
const SELF = '\0';
const LEAF = [{ akey: 'key', type: 'single', value: Uint8Array.of(1) }] as const;
const DIRECTORIES_AHEAD = 16;

/** For a key whose history gains a version while it has the directories `above`. `isNew`: that is its first. */
export async function enterKey(walk: Walk, change: Change, path: KeyPath, above: readonly Entry[], isNew: boolean): Promise<void> {
  const { directory, above: found, missing } = await reach(walk, directoriesOf(path));
  const markAt = (depth: number, own: Entry | undefined): Buffer | undefined =>
    depth > path.parents.length ? undefined : changedMark(change, own, above[depth], above[depth]?.inode.oid);
  for (const [depth, own] of found.entries()) if (depth > 0) await setMark(change, own, markAt(depth, own));
  let [object, inode] = [directory.object, directory.entry.inode];
  for (const [i, name] of missing.entries()) {
    walk.adds(object, name);
    inode = await addHiddenDirectory(change, object, bytesOf(name), inode, { mark: markAt(found.length + i, undefined) });
    object = change.fs.openDirectoryObject(inode.oid);
  }
  if (!isNew) return;
  walk.adds(object, leafOf(path));
  await object.update(change.tx, bytesOf(leafOf(path)), LEAF);
}

/** Call it when a keyspace removes the directory `from`, or creates `to`, at a path. */
export async function replaceCustodian(
  walk: Walk,
  change: Change,
  names: readonly ByteString[],
  { from, to }: { readonly from?: Entry; readonly to?: ObjectId },
): Promise<void> {
  if (!(await versioningOf(walk))) return;
  const { directory, missing } = await reach(walk, names.map(withSlash));
  if (missing.length === 0) await setMark(change, directory.entry, changedMark(change, directory.entry, from, to));
}

/** For a write below directories that a mount may have made: they take over the paths that are vacant. */
export async function adoptVacant(walk: Walk, change: Change, parents: readonly ByteString[], above: readonly Entry[]): Promise<void> {
  const depthMax = above.findLastIndex(({ mark }) => !decodeImplicitMark(mark));
  if (depthMax < 1) return;
  for (const [depth, own] of (await reach(walk, parents.slice(0, depthMax).map(withSlash))).above.entries()) {
    const isVacant = depth > 0 && own.mark !== undefined && !decodeCustody(own.mark)?.holder;
    if (isVacant) await setMark(change, own, changedMark(change, own, above[depth], above[depth]?.inode.oid));
  }
}

/** Of the paths of a key's directories, below the root. */
export async function custodiesOf(walk: Walk, parents: readonly ByteString[]): Promise<(Custody | undefined)[]> {
  return parents.length === 0 ? [] : (await reach(walk, parents.map(withSlash))).above.slice(1).map(({ mark }) => decodeCustody(mark));
}

/** Undefined if it stays as it is. */
function changedMark({ tx }: Change, own: Entry | undefined, from: Entry | undefined, to: ObjectId | undefined): Buffer | undefined {
  const mark = encodeCustody(passCustody(decodeCustody(own?.mark), from, to, retiredMsOf(tx)));
  return own?.mark?.equals(mark) ? undefined : mark;
}

async function setMark({ tx }: Change, { holder, dkey }: Entry, mark: Buffer | undefined): Promise<void> {
  if (mark) await entryChange(tx, holder, dkey, {}, [[Xattr.mark, mark]]);
}

/** Call `pruneKeyTree` after the commit. */
export async function removeKey(walk: Walk, { tx }: Change, path: KeyPath): Promise<void> {
  const { directory, missing } = await reach(walk, directoriesOf(path));
  if (missing.length > 0) return;
  walk.removes(directory.object, leafOf(path));
  await directory.object.punchDkey(tx, bytesOf(leafOf(path)));
}

/** Removes the directories of a key that are empty. One that stays after a failure hides nothing, and shows nothing. */
export async function pruneKeyTree(paths: Paths, path: KeyPath): Promise<void> {
  const removeIfEmpty = async (walk: Walk, change: Change, names: readonly ByteString[]): Promise<boolean> => {
    const { directory, missing } = await reach(walk, names);
    if (missing.length > 0) return true;
    // A listing in the transaction would conflict with every change in a directory that is in use.
    if ((await firstName(directory.object, undefined)) || (await firstName(directory.object, change.tx))) return false;
    walk.removes(directory.entry.holder, names.at(-1) ?? '');
    await change.remove([directory.entry.named]);
    return true;
  };
  const names = directoriesOf(path);
  while (names.length > 0 && (await paths.change((walk, change) => removeIfEmpty(walk, change, names)))) names.pop();
}

/** What a scan returns. `after` may be raised while it runs. */
export interface KeyRange {
  readonly prefix: ByteString;
  after: ByteString;
  /** A directory for which it is true is returned as its key, and is not entered. */
  readonly isLeaf: (key: ByteString) => boolean;
}

interface Listed {
  readonly object: DaosObject;
  readonly names: readonly ByteString[];
}

/** Scans the tree in byte order. It may return keys whose history is empty by now. */
export class KeyScanner {
  /** Each directory is read once. */
  private readonly listed = new Map<ByteString, Promise<Listed | undefined>>();

  constructor(
    private readonly fs: FileSystem,
    private readonly index: NameIndex,
    top: DaosObject,
  ) {
    this.listed.set('', queued(this.list(top)));
  }

  async *keys(range: KeyRange, base: ByteString = ''): AsyncGenerator<ByteString> {
    const { prefix, isLeaf } = range;
    const directory = await this.listed.get(base);
    const names = directory?.names ?? [];
    const isEntered = (name: ByteString): boolean => name.endsWith('/') && !isLeaf(base + name) && overlaps(base + name, prefix);
    for (let at = 0; directory; at++) {
      const bound = range.after > prefix ? range.after : prefix;
      if (bound > base && !bound.startsWith(base)) return;
      const rest = bound > base ? bound.slice(base.length) : '';
      at = Math.max(at, lowerBound(names, rest.slice(0, rest.indexOf('/') + 1 || undefined)));
      const name = names[at];
      const key = name === SELF ? base : base + name;
      if (name === undefined || !overlaps(key, prefix)) return;
      if (isEntered(name)) {
        if (!this.listed.has(key)) this.readAhead(directory, base, names.slice(at, at + DIRECTORIES_AHEAD).filter(isEntered));
        yield* this.keys(range, key);
      } else if (key > range.after && key.startsWith(prefix)) yield key;
    }
  }

  private readAhead({ object }: Listed, base: ByteString, names: readonly ByteString[]): void {
    const entries = lookUp(object, names.map(bytesOf), Fields.INODE, {});
    for (const [i, name] of names.entries()) {
      const listed = entries.then((all) => intact(all[i])).then((entry) => entry && this.list(this.fs.openDirectoryObject(entry.oid)));
      this.listed.set(base + name, queued(listed));
    }
  }

  private async list(object: DaosObject): Promise<Listed> {
    return { object, names: await this.index.namesOf(object, undefined) };
  }
}

function overlaps(key: ByteString, prefix: ByteString): boolean {
  return key.startsWith(prefix) || prefix.startsWith(key);
}

async function reach(walk: Walk, names: readonly ByteString[]): Promise<Reached> {
  return walk.below(await historyTop(walk, 'keys'), names);
}

function directoriesOf({ parents, name, isDirectory }: KeyPath): ByteString[] {
  return (isDirectory ? [...parents, name] : parents).map(withSlash);
}

function withSlash(name: ByteString): ByteString {
  return `${name}/`;
}

function leafOf({ name, isDirectory }: KeyPath): ByteString {
  return isDirectory ? SELF : name;
}

function bytesOf(name: ByteString): Buffer {
  return Buffer.from(name, 'latin1');
}
