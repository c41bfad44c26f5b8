import type { Container } from '@daos/client';
import { Retry, isDaosError, objectIdToString, type Epoch, type ObjectId } from '@daos/common';

import { isDfsError } from '../error.js';
import { TreeView, type StoredEntry } from '../history/tree_view.js';
import { nameOfKey } from '../keyspace/versions/slot_list.js';
import { HISTORY_NAMES, ROOT_NAME, isDirectory } from '../layout.js';
import { sharedIdOf } from '../namespace/shared_inodes.js';
import { namesOf, walkTree } from '../namespace/walk.js';
import { readRoots } from '../mount.js';

/** For an object that the present lacks, and whose snapshot is not known. */
const SNAPSHOTS_MAX = 16;

/** How users know an object. */
export interface ObjectName {
  /** `file` and `directory` have a path, `version` has the S3 key whose history holds it, and `object` a name in its container. */
  readonly kind: 'file' | 'directory' | 'version' | 'object' | 'superblock';
  readonly name: string;
  /** Where it was found; undefined: in the present. */
  readonly snapshot?: Epoch | undefined;
}

/**
 * Finds a name for each object, in the present or in its `snapshot`, and yields it with the object's index. An inode does not know its
 * entries, so this walks the tree until all are found. It passes over what cannot be read.
 */
export async function* dfsNameObjects(
  container: Container,
  objects: readonly { readonly oid: ObjectId; readonly snapshot?: Epoch | undefined }[],
  signal: AbortSignal,
): AsyncGenerator<readonly [index: number, name: ObjectName]> {
  const left = new Map(objects.map(({ oid }, index) => [objectIdToString(oid), index]));
  const superblock = await superblockOf(container);
  if (!superblock) {
    for await (const { name, oid } of container.names({ signal })) {
      const index = left.get(objectIdToString(oid));
      if (index !== undefined) yield [index, { kind: 'object', name }];
    }
    return;
  }
  const snapshots = await container.listSnapshots({ signal });
  const known = objects.flatMap(({ snapshot }) => (snapshot && snapshots.includes(snapshot) ? snapshot : []));
  for (const snapshot of new Set([undefined, ...known, ...snapshots.slice(-SNAPSHOTS_MAX).reverse()])) {
    const isHere = (index: number): boolean => {
      const own = objects[index]?.snapshot;
      return own === undefined || own === snapshot || !known.includes(own);
    };
    const wanted = [...left.values()].filter(isHere).map((index) => objects[index]?.oid as ObjectId);
    const view = new TreeView(container, snapshot === undefined ? undefined : container.txOpenSnap(snapshot), signal);
    for (const [id, name] of wanted.length > 0 ? await namesIn(view, superblock, wanted) : []) {
      yield [left.get(id) as number, { ...name, snapshot }];
      left.delete(id);
    }
  }
}

/** Undefined unless it has a file system. */
async function superblockOf(container: Container): Promise<ObjectId | undefined> {
  try {
    return (await readRoots(container, container.label ?? container.uuid)).superblock;
  } catch (error) {
    if (isDfsError(error, 'EINVAL')) return undefined;
    throw error;
  }
}

async function namesIn(view: TreeView, superblock: ObjectId, oids: readonly ObjectId[]): Promise<Map<string, ObjectName>> {
  // The entries of a file with hard links have another ID.
  const wanted = new Map(oids.flatMap((oid) => [oid, sharedIdOf(oid)].map((id) => [objectIdToString(id), objectIdToString(oid)] as const)));
  const found = new Map<string, ObjectName>();
  const versions = new Map<string, string>();
  if (wanted.has(objectIdToString(superblock))) found.set(objectIdToString(superblock), { kind: 'superblock', name: '' });
  await walkTree<StoredEntry>(superblock, {
    order: 'breadthFirst',
    seen: new Set(),
    list: (oid) => readable(view.list(oid)),
    visit(entries, { path }) {
      for (const entry of entries) {
        const id = wanted.get(objectIdToString(entry.inode.oid));
        const [top, ...below] = [...path, entry].map(({ name }) => name);
        if (id === undefined || !top) continue;
        if (top.equals(ROOT_NAME)) found.set(id, { kind: isDirectory(entry.inode) ? 'directory' : 'file', name: `/${below.join('/')}` });
        else if (top.equals(HISTORY_NAMES.table) && below.length > 0) versions.set(id, entry.name.toString().split('.')[0] ?? '');
      }
      return found.size + versions.size >= oids.length;
    },
  });
  for await (const key of versions.size > 0 ? versionedKeys(view, superblock) : []) {
    for (const [id, hash] of versions)
      if (hash === nameOfKey(key)) found.set(id, { kind: 'version', name: Buffer.from(key, 'latin1').toString() });
  }
  return found;
}

/** As byte strings: see `key_tree.ts`. */
async function* versionedKeys(view: TreeView, directory: ObjectId, base?: string): AsyncGenerator<string> {
  for await (const entries of readable(view.entries(directory, base === undefined ? [HISTORY_NAMES.keys] : undefined))) {
    for (const { name, inode } of entries) yield* versionedKeys(view, inode.oid, base === undefined ? '' : base + name.toString('latin1'));
  }
  if (base === undefined) return;
  for await (const names of readable(namesOf(view.open(directory)))) yield* names.map((name) => base + name.toString('latin1'));
}

async function* readable<T>(pages: AsyncIterable<T>): AsyncGenerator<T> {
  try {
    yield* pages;
  } catch (error) {
    if (!Retry.isDamaged(error) && !isDaosError(error, 'EP_OLD')) throw error;
  }
}
