// What the cache of a keyspace keeps, and how that is read in batches.
import type { DaosObject, ObjectState, Tx } from '@daos/client';
import { readSmallArrays } from '@daos/client/internal';
import { objectIdEquals, type Epoch, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { NO_XATTRS } from '../../entry.js';
import type { FileSystem } from '../../file_system.js';
import { ROOT_NAME } from '../../layout.js';
import { WHOLE_BYTES_MAX } from '../../namespace/change.js';
import { NO_CONTENT } from '../annotation.js';
import { FILE_FIELDS, fetchEntries, fetchEntry, kindOf, type Entry } from '../entries.js';
import type { ByteString } from '../key.js';

/** The objects of an entry and of its two leases take 2.9 KB of Node.js 24's heap, a trace takes 0.6 KB, and the heap needs room to grow. */
export const FACT_BYTES = 6144;
const NAME_BYTES = 32;
const READS_IN_FLIGHT = 16;

export interface EntryFact {
  readonly entry: Entry;
  readonly stat: { readonly size: bigint; readonly maxEpoch: Epoch };
  readonly content: Buffer | undefined;
}

export interface NamesFact {
  readonly names: readonly ByteString[];
}

export interface WantedEntry {
  readonly name: ByteString;
  /** The file that it has named, which is leased. Undefined for a directory. */
  readonly file: ObjectId | undefined;
  /** Of that file, under its lease. */
  readonly state: ObjectState | undefined;
  /** The content is read too, if it has at most so many bytes. */
  readonly contentBytesMax: number;
}

export function bytesOf(fact: EntryFact | NamesFact): number {
  if ('names' in fact) return fact.names.reduce((sum, { length }) => sum + NAME_BYTES + length, FACT_BYTES);
  return fact.entry.dkey.buffer.byteLength + FACT_BYTES;
}

/** Reads files or subdirectories of one directory. Undefined for a name that has become something else, or a hard link. */
export async function readFacts(
  fs: FileSystem,
  directory: DaosObject,
  wanted: readonly WantedEntry[],
  tx: Tx,
): Promise<(EntryFact | undefined)[]> {
  const names = wanted.map(({ name }) => Buffer.from(name, 'latin1'));
  const entries = names[0]?.equals(ROOT_NAME)
    ? [await fetchEntry(fs, directory, ROOT_NAME, tx)]
    : await fetchEntries(fs, directory, names, tx, wanted.every(({ file }) => file) ? FILE_FIELDS : undefined);
  const found = wanted.flatMap((one, i) => {
    const entry = entries[i];
    if (!entry || entry.named.sharedId || kindOf(entry) !== (one.file ? 'file' : 'directory')) return [];
    return !one.file || objectIdEquals(entry.inode.oid, one.file) ? { ...one, i, entry } : [];
  });
  const small = found.filter(({ contentBytesMax }) => contentBytesMax > 0 && contentBytesMax <= WHOLE_BYTES_MAX);
  const contents = await readSmallArrays(
    fs.container,
    small.map(({ entry }) => entry.inode.oid),
    undefined,
  );
  const batched = new Map(small.map(({ i }, j) => [i, contents[j]]));
  const facts = Array<EntryFact | undefined>(wanted.length);
  await forEachLimit(found, READS_IN_FLIGHT, async ({ i, entry, file, state, contentBytesMax }) => {
    const array = file && fs.openFileArray(entry.inode, 'ro');
    const stat = !array ? NO_CONTENT : state ? array.statOf(state) : await array.stat({ tx });
    const size = Number(stat.size);
    let content = size <= contentBytesMax ? (batched.get(i) ?? Buffer.alloc(size)) : undefined;
    if (content && size > 0 && !batched.get(i)) await array?.read({ idx: 0n, nr: stat.size }, content, { tx });
    if (content?.length !== size) content = undefined;
    facts[i] = packed({ entry, stat: { size: stat.size, maxEpoch: stat.maxEpoch }, content });
  });
  return facts;
}

/** Copies the bytes of a fact into one allocation. A part of a reply, or of Node's buffer pool, would keep all of that alive. */
function packed({ entry, stat, content }: EntryFact): EntryFact {
  const parts = [entry.dkey, entry.annotation, entry.acl, entry.mark, entry.defaultAcl, entry.named.record, content];
  const bytes = Buffer.allocUnsafeSlow(parts.reduce((sum, part) => sum + (part?.length ?? 0), 0));
  let end = 0;
  const [name, annotation, acl, mark, defaultAcl, record, kept] = parts.map(
    (part) => part && bytes.subarray(end, (end += part.copy(bytes, end))),
  );
  const named = { ...entry.named, name: name as Buffer, xattrs: NO_XATTRS, record };
  return { entry: { ...entry, named, dkey: named.name, annotation, acl, mark, defaultAcl }, stat, content: kept };
}
