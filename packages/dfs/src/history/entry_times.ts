// The times that stat shows derive from the epochs of objects (`effectiveTimes`), and a copy of an object has new epochs. A copy therefore
// stores the times of a file in its inode, as `utimens` would, and the epoch of a directory in the directory (`keepDirectoryTimes`).
import type { Container, Transaction, Tx } from '@daos/client';
import { objectIdToString, objectIdType, type Epoch, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { keepDirectoryTimes } from '../directory_times.js';
import { entryChange } from '../entry.js';
import { annotationOfCopy } from '../keyspace/annotation.js';
import { FILE_FIELDS, Xattr } from '../keyspace/entries.js';
import { OTYPE_DIRECTORY, isDirectory, isFile } from '../layout.js';
import { isEntry, lookUp } from '../namespace/lookup.js';
import { pagesOf, walkTree } from '../namespace/walk.js';
import { effectiveTimes } from '../stat.js';
import { idsOf, type TreeChanges } from './tree_changes.js';
import { QUERIES_IN_FLIGHT, TreeView, groupsByDirectory, type StoredEntry } from './tree_view.js';

const DIRECTORIES_PER_COMMIT = 128;

export interface EntryTimes {
  readonly name: Uint8Array;
  readonly oid: ObjectId;
  readonly mtimeNs: bigint;
  readonly ctimeNs: bigint;
}

/** Up to 512 entries of a directory, or of the superblock's object, which holds the root's entry and the shared inodes. */
export interface DirectoryTimes {
  readonly directory: ObjectId;
  readonly entries: readonly EntryTimes[];
}

/** The epoch from which the times of a file or directory derive. */
export interface ObjectEpoch {
  readonly oid: ObjectId;
  readonly epoch: Epoch;
}

/** The epochs are those of another container, whose snapshot `since` equals the snapshot `base` of this one. */
export interface CommonSnapshot {
  readonly since: Epoch;
  readonly base: Epoch;
}

interface TimesSink {
  readonly emit: (times: DirectoryTimes) => Promise<void>;
  /** If present, it gets the directories, in place of `emit`. */
  readonly emitEpochs?: (objects: readonly ObjectEpoch[]) => Promise<void>;
}

interface Walk extends TimesSink {
  readonly container: Container;
  readonly snapshot: Tx;
  readonly signal: AbortSignal;
}

/**
 * Emits the times of all files and directories of a snapshot that depend on an epoch. The entries of a directory precede the directory's
 * own entry. Damaged entries are left out, so that a file system can be copied before it is repaired.
 */
export async function dfsReadTimes(superblock: ObjectId, walk: Walk): Promise<void> {
  const view = new TreeView(walk.container, walk.snapshot, walk.signal);
  await walkTree<StoredEntry>(superblock, {
    order: 'childrenFirst',
    list: (oid) => view.list(oid),
    async visit(page, { oid: directory }) {
      const objects = page.filter(({ inode }) => isFile(inode) || isDirectory(inode));
      const written = (await withEpochs(objects, view)).filter(({ epoch }) => epoch !== 0n);
      const directories = written.filter(({ inode }) => isDirectory(inode));
      const entries = written.filter(({ inode }) => isFile(inode) || !walk.emitEpochs).map(timesOf);
      if (entries.length > 0) await walk.emit({ directory, entries });
      if (directories.length > 0) await walk.emitEpochs?.(directories.map(({ oid, epoch }) => ({ oid, epoch })));
    },
  });
}

/** As `dfsReadTimes`, for what has changed. A file whose entry has not changed is known only by its ID, and goes to `emitEpochs`. */
export async function readChangedTimes({ after, live }: TreeChanges, view: TreeView, sink: Required<TimesSink>): Promise<void> {
  const files = after.filter(({ inode }) => isFile(inode));
  for (const { directory, all } of groupsByDirectory(files)) {
    for (const page of pagesOf(all)) await sink.emit({ directory, entries: (await withEpochs(page, view)).map(timesOf) });
  }
  const emitted = idsOf(files);
  for (const oids of pagesOf([...live].flatMap(([id, oid]) => (emitted.has(id) ? [] : oid)))) {
    const epochs = await view.modifiedEpochs(oids);
    await sink.emitEpochs(oids.map((oid, i) => ({ oid, epoch: epochs[i] ?? 0n })));
  }
}

/**
 * Makes stat show the times. Call it when all data has been copied, one call at a time and in the order of `dfsReadTimes`: it modifies the
 * directory, whose own entry is then tied to the new epoch. So is the annotation of a key that described the original.
 */
export async function dfsWriteTimes(container: Container, { directory, entries }: DirectoryTimes, signal: AbortSignal): Promise<void> {
  const object = container.objOpen(directory);
  const names = entries.map(({ name }) => Buffer.from(name));
  // A transaction waits for the commits that have just written these entries. A plain read would retry each entry on its own.
  const stored = await container.runTx((tx) => lookUp(object, names, FILE_FIELDS, { signal, tx }), { signal, readOnly: true });
  const epochs = await new TreeView(container, undefined, signal).maxEpochs(entries.map(({ oid }) => oid));
  const write = async (tx: Transaction): Promise<void> => {
    for (const [i, { name, mtimeNs, ctimeNs }] of entries.entries()) {
      const change = { mtimeNs, ctimeNs, objectHlc: epochs[i] ?? 0n };
      const entry = isEntry(stored[i]) ? stored[i] : undefined;
      const old = entry?.xattrs.get(Xattr.annotation);
      const annotation = entry && old && annotationOfCopy(old, entry.inode, change, change.objectHlc);
      await entryChange(tx, object, Buffer.from(name), change, annotation && [[Xattr.annotation, annotation]]);
    }
  };
  await container.runTx(write, { signal });
}

/** Applies what `emitEpochs` was given. */
export class EpochWriter {
  private readonly files = new Map<string, ObjectEpoch>();

  constructor(private readonly view: TreeView) {}

  async add(objects: readonly ObjectEpoch[]): Promise<void> {
    const { container, signal } = this.view;
    const directories: ObjectEpoch[] = [];
    for (const object of objects) {
      if (objectIdType(object.oid) === OTYPE_DIRECTORY) directories.push(object);
      else this.files.set(objectIdToString(object.oid), object);
    }
    for (const page of pagesOf(directories, DIRECTORIES_PER_COMMIT)) {
      const write = async (tx: Transaction): Promise<void> => {
        for (const { oid, epoch } of page) await keepDirectoryTimes(tx, container.objOpen(oid), epoch);
      };
      await container.runTx(write, { signal });
    }
  }

  /** Searches the tree for the entries of the files, and stores their times. */
  async finish(superblock: ObjectId, common: CommonSnapshot | undefined): Promise<void> {
    const { view, files } = this;
    const unwritten = common && (await this.unwrittenEpochs(common));
    const found = new Map<StoredEntry, EntryTimes>();
    const visit = (entry: StoredEntry): void => {
      const id = objectIdToString(entry.inode.oid);
      const file = files.get(id);
      if (!file) return;
      files.delete(id);
      const own = unwritten?.get(id);
      const inode = common && own === undefined ? { ...entry.inode, objectHlc: common.since } : entry.inode;
      found.set(entry, timesOf({ ...entry, oid: file.oid, epoch: own ?? file.epoch, inode }));
    };
    await view.walk(superblock, visit, () => files.size === 0);
    await forEachLimit(groupsByDirectory(found.keys()), QUERIES_IN_FLIGHT, async ({ directory, all }) => {
      const [epoch = 0n] = await view.modifiedEpochs([directory]);
      for (const entries of pagesOf(all.flatMap((entry) => found.get(entry) ?? []))) {
        await dfsWriteTimes(view.container, { directory, entries }, view.signal);
      }
      await this.add([{ oid: directory, epoch }]);
    });
  }

  /** The change log also names files that were not written. They keep the times that they had here. */
  private async unwrittenEpochs({ since, base }: CommonSnapshot): Promise<Map<string, Epoch>> {
    const { container, signal } = this.view;
    const view = new TreeView(container, container.txOpenSnap(base), signal);
    const found = new Map<string, Epoch>();
    for (const oids of pagesOf([...this.files.values()].flatMap(({ oid, epoch }) => (epoch <= since ? oid : [])))) {
      const epochs = await view.maxEpochs(oids);
      oids.forEach((oid, i) => found.set(objectIdToString(oid), epochs[i] ?? 0n));
    }
    return found;
  }
}

async function withEpochs(entries: readonly StoredEntry[], view: TreeView): Promise<(StoredEntry & ObjectEpoch)[]> {
  const epochs = await view.modifiedEpochs(entries.map(({ inode }) => inode.oid));
  return entries.map((entry, i) => ({ ...entry, oid: entry.inode.oid, epoch: epochs[i] ?? 0n }));
}

function timesOf({ name, inode, epoch }: StoredEntry & ObjectEpoch): EntryTimes {
  return { name, oid: inode.oid, ...effectiveTimes(inode, epoch) };
}
