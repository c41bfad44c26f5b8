import type { Epoch } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { entryChange, givenFields, type InodeChange, type Xattrs } from '../entry.js';
import { DfsError } from '../error.js';
import { checkInodeFields, nowNs, permissions, type FileSystem } from '../file_system.js';
import type { DfsDirectory } from '../handles/directory.js';
import type { EntryPlace } from '../handles/handle.js';
import { S_IFDIR, S_IFLNK, S_IFMT, S_IFREG, isDirectory, type Inode } from '../layout.js';
import { toBytes, type PathLike } from '../name.js';
import { checkXattr } from '../xattr.js';
import { changeNames } from '../namespace/change.js';
import { READS_IN_FLIGHT, blueprintOf, createEntries, fitsCommit, type Blueprint, type ModeOptions, type Planned } from './create.js';
import { unlessGone } from '../namespace/link.js';

const TYPES = { file: S_IFREG, symlink: S_IFLNK, directory: S_IFDIR } as const;

export interface EntryAttributes extends ModeOptions {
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

type Prepared = Planned & { readonly directory: DfsDirectory };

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
      const { entries: stored, epoch } = await createEntries(this.fs, 'create', batch);
      return stored.map(({ inode, target }, i) => {
        const { directory, spot, content } = batch[i] as Prepared;
        this.fs.metrics?.count(isDirectory(inode) ? 'MKDIR' : target ? 'SYMLINK' : 'CREATE');
        if (content) this.fs.metrics?.transferred('WRITE', content.length);
        return { directory, place: spot, inode, contentEpoch: content?.length ? epoch : 0n };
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
      const changes: { place: EntryPlace; fields: InodeChange; xattrs: Xattrs }[] = [];
      await forEachLimit(updates, READS_IN_FLIGHT, async (update) => {
        const { place } = update.entry;
        changes.push({ place, fields: await changedFields(update), xattrs: storedXattrs(update.attributes, place.path) });
      });
      const links = updates.map(({ entry: { place, inode } }) => ({ folder: place.folder, name: place.name, oid: inode.oid }));
      await changeNames(this.fs, links, async (change) => {
        for (const { place, fields, xattrs } of changes) {
          await entryChange(change.tx, place.folder, place.name, fields, xattrs);
          change.alters(place);
        }
      });
    });
    for (const _ of updates) this.fs.metrics?.count('SETATTR');
  }

  private async call<T>(syscall: string, path: string, run: () => Promise<T>): Promise<T> {
    this.fs.requireWritable(syscall, path);
    return unlessGone(syscall, path, run);
  }

  private async prepare(entries: readonly NewEntry[]): Promise<Prepared[]> {
    const batch: Prepared[] = [];
    const names = new Set<string>();
    for (const { directory, name, body, attributes } of entries) {
      const spot = directory.spot(directory.entryPlace(name, 'create'));
      const key = `${directory.oid.hi}.${directory.oid.lo}/${spot.name.toString('latin1')}`;
      if (names.has(key)) throw new DfsError('EEXIST', 'create', spot.path, 'the name occurs twice in the batch');
      names.add(key);
      checkInodeFields(attributes, 'create', spot.path);
      const content = body.kind === 'file' ? body.content : undefined;
      if (content && !fitsCommit(this.fs, spot.parent, content)) {
        throw new DfsError('EFBIG', 'create', spot.path, `${content.length} bytes are too many for a batch; use writeFile`);
      }
      const target = body.kind === 'symlink' ? toBytes(body.target) : undefined;
      const plain = await blueprintOf(this.fs, spot, 'create', TYPES[body.kind], attributes, { target, bytes: content?.length });
      const xattrs = storedXattrs(attributes, spot.path);
      const blueprint: Blueprint = (parent) => {
        const { inode, xattrs: inherited } = plain(parent);
        return { inode: { ...inode, mtimeNs: attributes.mtimeNs ?? inode.mtimeNs }, target, xattrs: new Map([...inherited, ...xattrs]) };
      };
      batch.push({ directory, spot, blueprint, content });
    }
    return batch;
  }
}

async function changedFields({ entry, attributes }: EntryUpdate): Promise<InodeChange> {
  const { mode, uid, gid, mtimeNs } = attributes;
  const { path } = entry.place;
  checkInodeFields(attributes, 'setattr', path);
  const typed = mode === undefined ? mode : (entry.inode.mode & S_IFMT) | permissions(mode, 'setattr', path);
  const objectHlc = mtimeNs === undefined ? undefined : await contentEpochOf(entry);
  return givenFields({ ctimeNs: nowNs(), mode: typed, uid, gid, mtimeNs, objectHlc });
}

/** A directory has been filled since it was created. A file that has been written since then shows the time of that write. */
async function contentEpochOf({ directory, place, inode, contentEpoch }: CreatedEntry): Promise<Epoch> {
  return isDirectory(inode) ? ((await directory.child(place, inode).statFrom(inode)).content.epoch ?? 0n) : contentEpoch;
}

function storedXattrs({ xattrs = new Map() }: EntryAttributes, path: string): Xattrs {
  for (const [name, value] of xattrs) checkXattr('setxattr', path, name, value);
  return new Map([...xattrs].map(([name, value]) => [name, Buffer.from(value)]));
}
