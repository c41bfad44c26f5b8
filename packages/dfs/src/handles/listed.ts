import type { DaosObject, SmallArray } from '@daos/client';

import { FileLink, INODE_IOD, entriesFetchLinked, entryFetchMany, inodeOf } from '../entry.js';
import { dfsCall } from '../error.js';
import type { FileSystem } from '../file_system.js';
import type { Inode } from '../layout.js';
import { findEntry, isReference } from '../names/shared_inodes.js';

const INODES_IN_FLIGHT = 32;
/** Up to 8 MiB of content. */
const CONTENTS_IN_FLIGHT = 128;
const WHOLE_ENTRY = { ...FileLink.CONTENT, findsOtherAkeys: true };

/** A name in a folder. `name` is the text; `rawName` the stored bytes, which need not be UTF-8. */
export interface DirectoryEntry {
  readonly name: string;
  readonly rawName: Buffer;
}

export interface DirectoryEntryPlus extends DirectoryEntry {
  readonly inode: Inode;
}

export interface DirectoryEntryWithContent extends DirectoryEntryPlus {
  /** The data of a small file; undefined when the file has to be opened for it. A file that is being removed may appear empty. */
  readonly small: SmallArray | undefined;
  /** False when the entry is known to have no extended attributes. */
  readonly mayHaveXattrs: boolean;
}

/** As `withInodes`, with the content of small files. */
export async function* withContents(
  fs: FileSystem,
  folder: DaosObject,
  path: string,
  entries: AsyncIterable<DirectoryEntry>,
): AsyncGenerator<DirectoryEntryWithContent> {
  const read = async (batch: readonly DirectoryEntry[]): Promise<DirectoryEntryWithContent[]> => {
    const names = batch.map(({ rawName }) => rawName);
    const found = await entriesFetchLinked(folder, names, [INODE_IOD], WHOLE_ENTRY, undefined);
    const all = found.map(async ({ values, isOnlyAkey, array: small }, i) => {
      const { name, rawName } = batch[i] as DirectoryEntry;
      const named = inodeOf(values[0]);
      const inode = await resolved(fs, folder, rawName, named);
      if (small?.content) fs.metrics?.transferred('READ', small.content.length);
      return inode ? [{ name, rawName, inode, small, mayHaveXattrs: !isOnlyAkey || inode !== named }] : [];
    });
    return (await Promise.all(all)).flat();
  };
  for await (const batch of inBatches(entries, CONTENTS_IN_FLIGHT)) yield* await dfsCall('readdir', path, () => read(batch));
}

/** Listed names of a folder with their inodes; those that were removed meanwhile are left out. `path`: the folder's, for messages. */
export async function* withInodes(
  fs: FileSystem,
  folder: DaosObject,
  path: string,
  entries: AsyncIterable<DirectoryEntry>,
  batchSize = INODES_IN_FLIGHT,
): AsyncGenerator<DirectoryEntryPlus> {
  for await (const batch of inBatches(entries, batchSize)) {
    const inodes = await dfsCall('readdir', path, () => inodesOf(fs, folder, batch));
    for (const [i, entry] of batch.entries()) {
      const inode = inodes[i];
      if (inode) yield { ...entry, inode };
    }
  }
}

export async function* inBatches<T>(entries: AsyncIterable<T>, size: number): AsyncGenerator<T[]> {
  const batch: T[] = [];
  for await (const entry of entries) if (batch.push(entry) === size) yield batch.splice(0);
  yield batch;
}

async function inodesOf(fs: FileSystem, folder: DaosObject, entries: readonly DirectoryEntry[]): Promise<(Inode | undefined)[]> {
  const names = entries.map(({ rawName }) => rawName);
  const inodes = await entryFetchMany(folder, names);
  return Promise.all(names.map((name, i) => resolved(fs, folder, name, inodes[i])));
}

async function resolved(fs: FileSystem, folder: DaosObject, name: Buffer, inode: Inode | undefined): Promise<Inode | undefined> {
  return inode && isReference(inode) ? (await findEntry(fs, folder, name))?.inode : inode;
}
