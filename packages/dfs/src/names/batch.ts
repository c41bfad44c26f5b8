import type { Epoch } from '@daos/common';
import { encodeByteText, forEachLimit } from '@daos/gurt';

import { entryChange, entryExpect, entryWrite, type FoundEntry, type InodeChange, type StoredXattr } from '../entry.js';
import { DfsError, dfsCall } from '../error.js';
import { checkInodeFields, nowNs, type FileSystem } from '../file_system.js';
import type { DfsDirectory } from '../handles/directory.js';
import type { EntryPlace } from '../handles/handle.js';
import { S_IFMT, XATTR_NAME_BYTES_MAX, XATTR_PREFIX, XATTR_VALUE_BYTES_MAX, isDirectory, type Inode } from '../layout.js';
import type { PathLike } from '../name.js';
import { changeNames, type Change, type Spot } from './change.js';
import { NameTaken, fitsCommit, newFile, newFolder, newSymlink, permissions, writeWhole, type OwnerOptions } from './create.js';
import { Inheritance } from './inheritance.js';
import { unlessGone } from './link.js';
import { findEntry } from './shared_inodes.js';

const READS_IN_FLIGHT = 64;

export interface EntryAttributes extends OwnerOptions {
  /** Permission bits; a symlink has none. */
  readonly mode?: number;
  /** Unix nanoseconds. */
  readonly mtimeNs?: bigint;
  /** By name, as byte text. */
  readonly xattrs?: ReadonlyMap<string, Uint8Array>;
}

export type EntryBody =
  | { readonly kind: 'file'; readonly content: Uint8Array }
  | { readonly kind: 'symlink'; readonly target: PathLike }
  | { readonly kind: 'directory' };

export interface NewEntry {
  readonly directory: DfsDirectory;
  readonly name: PathLike;
  readonly body: EntryBody;
  /** A file with content shows the time of the commit until `update` sets its `mtimeNs`, which is bound to the epoch of the content. */
  readonly attributes: EntryAttributes;
}

export interface CreatedEntry {
  readonly directory: DfsDirectory;
  readonly place: EntryPlace;
  readonly inode: Inode;
  /** The epoch at which the content was written; 0 without content. */
  readonly contentEpoch: Epoch;
}

export interface EntryUpdate {
  readonly entry: CreatedEntry;
  /** Those that are absent stay. */
  readonly attributes: EntryAttributes;
}

/** A new entry that has passed all checks which need no server. */
interface Prepared extends FoundEntry {
  readonly directory: DfsDirectory;
  readonly spot: Spot;
  readonly inheritance: Inheritance;
  readonly content: Uint8Array | undefined;
  readonly xattrs: readonly StoredXattr[];
}

/**
 * Changes to many entries, in any directories of one mount, in one commit: all of them or none. The caller bounds a batch; one that exceeds
 * the limits of a transaction fails.
 */
export class EntryBatches {
  constructor(private readonly fs: FileSystem) {}

  /** True when a file with this content can be created in a batch: it has at most 64 KiB and 16 chunks. */
  fits(directory: DfsDirectory, content: Uint8Array): boolean {
    return fitsCommit(this.fs, directory.inode, content);
  }

  /**
   * Creates entries with their content and attributes, and returns them in the same order. EEXIST when a name is taken or occurs twice,
   * EFBIG for content that does not fit, ENOENT when a directory is not where it was opened.
   */
  async create(entries: readonly NewEntry[]): Promise<CreatedEntry[]> {
    const [first] = entries;
    if (!first) return [];
    return this.call('create', first.directory.path, async () => {
      const batch = await this.prepare(entries);
      const links = new Set(batch.flatMap(({ inheritance }) => inheritance.links));
      const { tx, written } = await changeNames(this.fs, [...links], async (change) => {
        await requireFree(change, batch);
        return { tx: change.tx, written: await write(change, batch) };
      });
      return written.map(({ directory, spot, inode, content, target }) => {
        this.fs.metrics?.count(isDirectory(inode) ? 'MKDIR' : target ? 'SYMLINK' : 'CREATE');
        if (content) this.fs.metrics?.transferred('WRITE', content.length);
        return { directory, place: spot, inode, contentEpoch: content?.length ? tx.epoch : 0n };
      });
    });
  }

  /**
   * Sets attributes of entries that `create` returned. ENOENT when one was removed, renamed or replaced. An update modifies the directory
   * that holds the entry, so set that directory's time in a later batch.
   */
  async update(updates: readonly EntryUpdate[]): Promise<void> {
    const [first] = updates;
    if (!first) return;
    await this.call('setattr', first.entry.place.path, async () => {
      const changes: { place: EntryPlace; fields: InodeChange; xattrs: StoredXattr[] }[] = [];
      await forEachLimit(updates, READS_IN_FLIGHT, async (update) => {
        const { place } = update.entry;
        changes.push({ place, fields: await changedFields(update), xattrs: storedXattrs(update.attributes, place.path) });
      });
      const links = updates.map(({ entry: { place, inode } }) => ({ folder: place.folder, name: place.name, oid: inode.oid }));
      await changeNames(this.fs, links, async (change) => {
        for (const { place, fields, xattrs } of changes) {
          const iods = xattrs.map(({ akey, value }) => ({ akey, type: 'single' as const, value }));
          await entryChange(change.tx, place.folder, place.name, fields, iods);
          change.alters(place);
        }
      });
    });
    for (const _ of updates) this.fs.metrics?.count('SETATTR');
  }

  private call<T>(syscall: string, path: string, run: () => Promise<T>): Promise<T> {
    this.fs.requireWritable(syscall, path);
    return unlessGone(syscall, path, () => dfsCall(syscall, path, run));
  }

  private async prepare(entries: readonly NewEntry[]): Promise<Prepared[]> {
    const batch: Prepared[] = [];
    const names = new Set<string>();
    for (const { directory, name, body, attributes } of entries) {
      const spot = directory.spot(directory.entryPlace(name, 'create'));
      const key = `${directory.oid.hi}.${directory.oid.lo}/${spot.name.toString('latin1')}`;
      if (names.has(key)) throw new DfsError('EEXIST', 'create', spot.path, 'the name occurs twice in the batch');
      names.add(key);
      const { inode: made, target } = await this.newEntry(spot, body, attributes);
      const inode = { ...made, mtimeNs: attributes.mtimeNs ?? made.mtimeNs };
      checkInodeFields(inode, 'create', spot.path);
      const content = body.kind === 'file' ? body.content : undefined;
      if (content && !fitsCommit(this.fs, inode, content)) {
        throw new DfsError('EFBIG', 'create', spot.path, `${content.length} bytes are too many for a batch; use writeFile`);
      }
      const inheritance = new Inheritance(spot, attributes.gid === undefined);
      batch.push({ directory, spot, inheritance, inode, target, content, xattrs: storedXattrs(attributes, spot.path) });
    }
    return batch;
  }

  private async newEntry(spot: Spot, body: EntryBody, attributes: EntryAttributes): Promise<FoundEntry> {
    if (body.kind === 'symlink') return newSymlink(this.fs, spot, body.target, attributes);
    return { inode: await (body.kind === 'file' ? newFile : newFolder)(this.fs, spot, attributes), target: undefined };
  }
}

/** The first attempt assumes that the names are free and the directories unchanged, and the commit verifies it. A retry reads both. */
async function requireFree({ fs, tx, mayGuess }: Change, batch: readonly Prepared[]): Promise<void> {
  if (mayGuess) {
    for (const { spot } of batch) entryExpect(tx, spot.folder, spot.name, undefined);
    return;
  }
  await forEachLimit(batch, READS_IN_FLIGHT, async ({ spot, inheritance }) => {
    const [found] = await Promise.all([findEntry(fs, spot.folder, spot.name, tx), inheritance.refresh(tx)]);
    if (found) throw new NameTaken('create', spot.path, found);
  });
}

/** Returns the entries with the inodes that are stored. */
async function write(change: Change, batch: readonly Prepared[]): Promise<Prepared[]> {
  const written = batch.map((entry) => ({ ...entry, inode: entry.inheritance.apply(entry.inode) }));
  for (const { spot, inode, target, xattrs, content } of written) {
    await entryWrite(change.tx, spot.folder, spot.name, { inode, target, xattrs });
    if (content?.length) await writeWhole(change, inode, content);
    change.alters(spot);
  }
  return written;
}

async function changedFields({ entry, attributes }: EntryUpdate): Promise<InodeChange> {
  const { mode, uid, gid, mtimeNs } = attributes;
  const { path } = entry.place;
  checkInodeFields(attributes, 'setattr', path);
  return {
    ctimeNs: nowNs(),
    ...(mode !== undefined && { mode: (entry.inode.mode & S_IFMT) | permissions(mode, 'setattr', path) }),
    ...(uid !== undefined && { uid }),
    ...(gid !== undefined && { gid }),
    ...(mtimeNs !== undefined && { mtimeNs, objectHlc: await contentEpochOf(entry) }),
  };
}

/** A directory has been filled since it was created. A file that has been written since then shows the time of that write. */
async function contentEpochOf({ directory, place, inode, contentEpoch }: CreatedEntry): Promise<Epoch> {
  if (!isDirectory(inode)) return contentEpoch;
  await using opened = directory.child(place, inode);
  return (await opened.statFrom(inode)).content.epoch ?? 0n;
}

function storedXattrs({ xattrs }: EntryAttributes, path: string): StoredXattr[] {
  return [...(xattrs ?? [])].map(([name, value]) => {
    const bytes = encodeByteText(name);
    if (bytes.length === 0 || bytes.length > XATTR_NAME_BYTES_MAX || value.length > XATTR_VALUE_BYTES_MAX) {
      const limits = `a name of 1 to ${XATTR_NAME_BYTES_MAX} bytes and a value of at most ${XATTR_VALUE_BYTES_MAX}`;
      throw new DfsError('EINVAL', 'setxattr', path, `attribute "${name}" must have ${limits}`);
    }
    return { akey: Buffer.concat([XATTR_PREFIX, bytes]), value: Buffer.from(value) };
  });
}
