// The times that stat shows derive from the epochs of objects (`effectiveTimes`), and a copy of an object has new epochs. A copy of a whole
// container therefore reads the times of the original, and stores them in the copy's inodes as `utimens` would.
import type { Container, FetchedValue, Tx } from '@daos/client';
import { isDaosError, objectIdToString, type Epoch, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { directoryEpochs } from './directory_times.js';
import { ENTRY_IODS, entryChange, entryOf, inodeOf } from './entry.js';
import { unlessDer } from './error.js';
import { annotationOfCopy } from './keyspace/annotation.js';
import { FILE_IODS, Xattr } from './keyspace/entries.js';
import { isDirectory, isFile, type Inode } from './layout.js';
import { effectiveTimes, type Times } from './stat.js';

const PAGE_ENTRIES = 512;
const QUERIES_IN_FLIGHT = 32;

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

interface Walk {
  readonly container: Container;
  readonly snapshot: Tx;
  readonly signal: AbortSignal;
  readonly emit: (times: DirectoryTimes) => Promise<void>;
}

/**
 * Emits the times of all files and directories of a snapshot that depend on an epoch. The entries of a directory precede the directory's
 * own entry. Damaged entries are left out, so that a file system can be copied before it is repaired.
 */
export function dfsReadTimes(superblock: ObjectId, walk: Walk): Promise<void> {
  return readDirectory(superblock, walk, new Set());
}

/**
 * Makes stat show the times. Call it when all data has been copied, one call at a time and in the order of `dfsReadTimes`: it modifies the
 * directory, whose own entry is then tied to the new epoch. So is the annotation of a key that described the original.
 */
export async function dfsWriteTimes(container: Container, { directory, entries }: DirectoryTimes, signal: AbortSignal): Promise<void> {
  const object = container.objOpen(directory);
  const names = entries.map(({ name }) => name);
  // A transaction waits for the commits that have just written these entries. A plain read would retry each entry on its own.
  const stored = await container.runTx((tx) => object.fetchMany(names, FILE_IODS, { signal, tx }), { signal, readOnly: true });
  const epochs = await maxEpochsOf(entries, { container, signal });
  await container.runTx(
    (tx) =>
      forEachLimit(entries.entries(), QUERIES_IN_FLIGHT, async ([i, { name, oid, ...times }]) => {
        const objectHlc = epochs.get(oid) ?? (await container.objOpen(oid).queryMaxEpoch(undefined, { signal }));
        const [record, old] = stored[i] ?? [];
        const inode = old?.size ? inodeOf(record) : undefined;
        const annotation = old && inode && annotationOfCopy(Buffer.from(old.data), inode, times, objectHlc);
        await entryChange(tx, object, Buffer.from(name), { ...times, objectHlc }, annotation && [[Xattr.annotation, annotation]]);
      }),
    { signal },
  );
}

async function readDirectory(directory: ObjectId, walk: Walk, ancestors: Set<string>): Promise<void> {
  const { container, snapshot, signal, emit } = walk;
  const id = objectIdToString(directory);
  if (ancestors.has(id)) return;
  ancestors.add(id);
  const object = container.objOpen(directory, { mode: 'ro', at: snapshot });
  let anchor: Uint8Array | undefined;
  do {
    signal.throwIfAborted();
    const page = await object.listDkeys(undefined, { anchor, limit: PAGE_ENTRIES, signal });
    const values = await object.fetchMany(page.items, ENTRY_IODS, { signal });
    const inodes = values.map(intactInode);
    const files = inodes.filter((inode) => inode !== undefined).filter(isFile);
    const epochs = await maxEpochsOf(files, walk);
    const entries: EntryTimes[] = [];
    const subdirectories: ObjectId[] = [];
    await forEachLimit(page.items.entries(), QUERIES_IN_FLIGHT, async ([i, name]) => {
      const inode = inodes[i];
      const times = inode && (await unlessDer('INVAL', derivedTimes(inode, epochs.get(inode.oid), walk)));
      if (times) entries.push({ name, oid: inode.oid, ...times });
      if (times && isDirectory(inode)) subdirectories.push(inode.oid);
    });
    for (const oid of subdirectories) await readDirectory(oid, walk, ancestors);
    if (entries.length > 0) await emit({ directory, entries });
    anchor = page.next;
  } while (anchor);
  ancestors.delete(id);
}

/** The highest epochs that shared requests return, by the identity of the IDs; none if one ID is invalid. */
async function maxEpochsOf(
  entries: readonly { readonly oid: ObjectId }[],
  { container, snapshot, signal }: Pick<Walk, 'container' | 'signal'> & { readonly snapshot?: Tx },
): Promise<Map<ObjectId, Epoch | undefined>> {
  const oids = entries.map(({ oid }) => oid);
  const epochs = container.maxEpochs && (await unlessDer('INVAL', container.maxEpochs(snapshot, oids, { signal })));
  return new Map(oids.map((oid, i) => [oid, epochs?.[i]]));
}

function intactInode([inode, link]: readonly FetchedValue[]): Inode | undefined {
  try {
    return entryOf(inode, link)?.inode;
  } catch (error) {
    if (isDaosError(error, 'IO')) return undefined;
    throw error;
  }
}

/** Undefined when the inode's own times apply: its object was never written. DER_INVAL when its ID is invalid. */
async function derivedTimes(inode: Inode, known: Epoch | undefined, { container, snapshot, signal }: Walk): Promise<Times | undefined> {
  if (!isFile(inode) && !isDirectory(inode)) return undefined;
  const object = container.objOpen(inode.oid, { mode: 'ro' });
  const { epoch, modifiedEpoch } = isDirectory(inode)
    ? await directoryEpochs(object, snapshot)
    : { epoch: known ?? (await object.queryMaxEpoch(snapshot, { signal })), modifiedEpoch: undefined };
  return epoch === 0n ? undefined : effectiveTimes(inode, epoch, modifiedEpoch);
}
