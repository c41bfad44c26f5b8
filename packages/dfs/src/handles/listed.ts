import type { ArrayLink, DaosObject, SmallArray } from '@daos/client';

import { dfsCall } from '../error.js';
import type { FileSystem } from '../file_system.js';
import type { Inode } from '../layout.js';
import { Fields, FileLink, existing, lookUp, type Entry } from '../namespace/lookup.js';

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
  for await (const batch of inBatches(entries, CONTENTS_IN_FLIGHT)) {
    for (const { name: rawName, inode, small, mayHaveXattrs } of await read(fs, folder, path, batch, WHOLE_ENTRY)) {
      if (small?.content) fs.metrics?.transferred('READ', small.content.length);
      yield { name: rawName.toString(), rawName, inode, small, mayHaveXattrs };
    }
  }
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
    for (const { name: rawName, inode } of await read(fs, folder, path, batch)) yield { name: rawName.toString(), rawName, inode };
  }
}

async function* inBatches<T>(entries: AsyncIterable<T>, size: number): AsyncGenerator<T[]> {
  const batch: T[] = [];
  for await (const entry of entries) if (batch.push(entry) === size) yield batch.splice(0);
  yield batch;
}

function read({ shared }: FileSystem, folder: DaosObject, path: string, batch: DirectoryEntry[], link?: ArrayLink): Promise<Entry[]> {
  const names = batch.map(({ rawName }) => rawName);
  return dfsCall('readdir', path, async () => existing(await lookUp(folder, names, Fields.INODE, { shared, link })));
}
