import { integerKey, type ArrayObject, type OpOptions, type Transaction, type TxIntent } from '@daos/client';
import { objectIdToKey, type ObjectId } from '@daos/common';
import { assert, forEachLimit } from '@daos/gurt';

import { entryChange, entryWrite, type EpochPlace, type FoundEntry, type WholeEntry } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import type { EntryPlace } from '../handles/handle.js';
import { isDirectory, isFile, type Inode } from '../layout.js';
import { checkLinks, expectLinks, whileLinksHold, type FolderLink, type Link } from './link.js';
import { Fields, intact, lookUp } from './lookup.js';
import { isReference, sharedName } from './shared_inodes.js';
import { firstName } from './walk.js';

/** A file up to this size is stored in the commit that names it, or that checks its name. */
export const WHOLE_BYTES_MAX = 64 * 1024;
const FIRST_CHUNK = integerKey(1n);
const LISTINGS_IN_FLIGHT = 64;

/** Which redundancy groups of a file hold data: only that of the first chunk, likely only that, or any. */
export type Spread = 'first' | 'likely' | 'any';

/** Where an entry is stored, and who hears of its commit. */
type Place = Pick<EntryPlace, 'folder' | 'name' | 'onChanged'>;
/** What an entry names, whether or not its hard link was resolved. */
type Named = Pick<FoundEntry, 'inode' | 'sharedId'>;

export interface Extent {
  readonly offset: bigint;
  readonly data: Uint8Array;
}

/** A name in a folder, where something is to change. */
export interface Spot extends EntryPlace {
  /** The folder as it was when it was opened: what new entries inherit from. */
  readonly parent: Inode;
  /** What has to hold for the folder to be there, and to be the one that is meant. */
  readonly links: readonly Link[];
  /** The path ends in a slash. */
  readonly mustBeDirectory?: boolean;
  /** The directory's own entry; undefined when that is unknown because another client has renamed the open directory. */
  readonly parentLink?: FolderLink | undefined;
  /** The directory's entry where it was opened. */
  readonly openedLink: FolderLink;
  /** The folder's own link and those of all above it. */
  readonly ancestry: () => readonly Link[];
}

/** One attempt of a commit. Its reads do not see its own modifications. */
export class Change {
  private readonly releases: (() => Promise<void>)[] = [];
  private readonly guesses: Link[] = [];
  private readonly altered: Place[] = [];
  private readonly unlinked: Inode[] = [];
  private hasCountedLinks = false;
  private intent: TxIntent | undefined;
  private readonly effects = new Set<'removes' | 'adds'>();

  constructor(
    readonly fs: FileSystem,
    readonly tx: Transaction,
    /** A guess costs nothing yet: when the commit finds it wrong, there is another try. */
    readonly mayGuess: boolean,
  ) {}

  /** Goes on only if links hold: that is a guess, or read now (`BrokenLinks`). */
  async relyOn(links: readonly Link[]): Promise<void> {
    if (this.mayGuess) this.guesses.push(...links);
    else await checkLinks(this.tx, links);
  }

  /** Runs the attempt that guesses: its commit checks the guesses, or else a read does before a refusal counts. */
  async guessing<T>(links: readonly Link[], make: Make<T>): Promise<T> {
    this.guesses.push(...links);
    try {
      const made = await make(this);
      expectLinks(this.tx, this.guesses);
      return made;
    } catch (error) {
      if (error instanceof DfsError) await checkLinks(this.tx, this.guesses);
      throw error;
    }
  }

  /** By default, a change that removes entries or data and adds none intends to free space. */
  intend(intent: TxIntent): void {
    this.tx.intend((this.intent = intent));
  }

  /** Says that it writes to the entry of a place, which hears of the commit. */
  alters(place: Place): void {
    this.altered.push(place);
  }

  committed(): void {
    for (const { onChanged } of this.altered) onChanged?.(this.tx.epoch);
    for (const inode of this.unlinked) this.fs.openInodes.unlinked(inode);
  }

  /** Stores an entry under a name that is free, or that this change has erased, together with the content of a new file. */
  async add(place: Place, entry: WholeEntry, content?: Uint8Array, epoch?: EpochPlace): Promise<void> {
    this.alters(place);
    this.note('adds');
    await entryWrite(this.tx, place.folder, place.name, entry, epoch);
    if (content?.length) await this.write(this.fs.openFileArray(entry.inode, 'rw'), [{ offset: 0n, data: content }]);
  }

  /** Removes an entry, but not what it names: the caller moves that, or counts its links itself. */
  erase(place: Place): Promise<void> {
    this.alters(place);
    this.note('removes');
    return place.folder.punchDkey(this.tx, place.name);
  }

  /** Removes entries with what they name. `below` is all that their directories hold, whose entries go with the directories' objects. */
  async remove(entries: readonly (Place & Named)[], below: readonly Named[] = []): Promise<void> {
    for (const entry of entries) await this.erase(entry);
    // Several files lie on most targets, which are not worth asking then.
    const spread = entries.length + below.length === 1 ? 'likely' : 'any';
    const links: ObjectId[] = [];
    for (const { inode, sharedId } of [...entries, ...below]) {
      if (sharedId ?? isReference(inode)) links.push(sharedId ?? inode.oid);
      else await this.unlink(inode, spread);
    }
    if (links.length > 0) await this.dropLinks(links, spread);
  }

  /** Those of the directories that hold an entry besides the `removed` ones. The commit conflicts with additions to the others. */
  async occupied<T extends Named>(candidates: readonly T[], removed: readonly Place[] = []): Promise<T[]> {
    const directories = candidates.filter(({ inode }) => isDirectory(inode));
    if (directories.length === 0) return [];
    const ignored = new Map(directories.map(({ inode }) => [objectIdToKey(inode.oid), new Set<string>()]));
    for (const { folder, name } of removed) ignored.get(objectIdToKey(folder.oid))?.add(name.toString('latin1'));
    const found: T[] = [];
    await forEachLimit(directories, LISTINGS_IN_FLIGHT, async (directory) => {
      const { oid } = directory.inode;
      if (await firstName(this.fs.openDirectoryObject(oid), this.tx, ignored.get(objectIdToKey(oid)))) found.push(directory);
    });
    return found;
  }

  /** Several extents share an update, for which they are copied. */
  write(array: ArrayObject, extents: readonly Extent[]): Promise<void> {
    this.note('adds');
    const ranges = extents.map(({ offset, data }) => ({ idx: offset, nr: BigInt(data.length) }));
    const buffers = extents.map(({ data }) => data);
    return array.write(ranges, buffers.length === 1 ? (buffers[0] as Uint8Array) : Buffer.concat(buffers), { tx: this.tx });
  }

  /** Empties a file that stays. Without a modification of its first chunk, the punch would tell other clients that it was removed. */
  async empty(array: ArrayObject, writesFirstChunk: boolean): Promise<void> {
    this.note('removes');
    await this.fs.openDirectoryObject(array.oid).punch(this.tx);
    if (!writesFirstChunk) await array.punch({ idx: 0n, nr: 1n }, { tx: this.tx });
  }

  /**
   * Frees the object of an inode; only files and directories have one. Most files have one chunk, so most of their targets are spared the
   * commit. What an open file writes there meanwhile has no name, as if it had written after the commit.
   */
  async free(inode: Inode, spread: Spread): Promise<void> {
    if (!isDirectory(inode) && !isFile(inode)) return;
    const { fs, tx } = this;
    const object = fs.openDirectoryObject(inode.oid);
    this.note('removes');
    // What `writeFile` stores in one commit with the name must go with the name.
    if (spread === 'any' || isDirectory(inode) || fs.chunkSizeOf(inode) < WHOLE_BYTES_MAX) await object.punch(tx);
    else await object.punch(tx, spread === 'first' ? { soleDkey: FIRST_CHUNK } : { likelyDkey: FIRST_CHUNK });
  }

  private note(effect: 'removes' | 'adds'): void {
    this.effects.add(effect);
    this.tx.intend(this.intent ?? (this.effects.has('adds') ? undefined : 'free'));
  }

  private async dropLinks(ids: readonly ObjectId[], spread: Spread): Promise<void> {
    assert(!this.hasCountedLinks, 'the hard links of a change are removed together');
    this.hasCountedLinks = true;
    const { fs, tx } = this;
    const counts = new Map<string, number>();
    for (const key of ids.map((id) => sharedName(id).toString())) counts.set(key, (counts.get(key) ?? 0) + 1);
    const names = [...counts.keys()].map((key) => Buffer.from(key));
    for (const entry of (await lookUp(fs.shared, names, Fields.INODE, { tx })).map(intact)) {
      if (!entry) throw new DfsError('EIO', 'link', '/', 'the inode of a hard link is missing');
      const linkCount = (entry.inode.linkCount ?? 1) - (counts.get(entry.name.toString()) ?? 0);
      if (linkCount > 0) await entryChange(tx, fs.shared, entry.name, { linkCount, ctimeNs: nowNs() });
      else {
        await this.erase(entry);
        await this.unlink(entry.inode, spread);
      }
    }
  }

  /** For an inode that loses its last link. A file that this client holds open becomes an orphan; any other object is freed. */
  private async unlink(inode: Inode, spread: Spread): Promise<void> {
    const { fs, tx } = this;
    this.unlinked.push(inode);
    if (!isFile(inode) || !fs.orphans.isHeld(inode.oid)) return this.free(inode, spread);
    // The change holds it too, because the last reader may finish before the commit.
    this.releases.push(fs.orphans.hold(inode.oid, true));
    await fs.orphans.join();
    await fs.orphans.record(tx, inode.oid, true);
  }

  async close(): Promise<void> {
    for (const release of this.releases) await release();
  }
}

type Make<T> = (change: Change) => Promise<T>;

/**
 * Makes one change of names, in one commit that fails unless `links` hold. The first try takes them for granted, which costs no
 * round trip. After a conflict, the next one reads what it relies on. Throws what `make` throws when that was said of
 * folders that are there, else `BrokenLinks`. All in `make` that talks to servers belongs to the transaction.
 */
export async function changeNames<T>(fs: FileSystem, links: readonly Link[], make: Make<T>, options: OpOptions = {}): Promise<T> {
  const tries: Change[] = [];
  const attempt = (tx: Transaction): Promise<T> => {
    const change = new Change(fs, tx, tries.length === 0);
    tries.push(change);
    return change.mayGuess ? change.guessing(links, make) : whileLinksHold(tx, links, () => make(change));
  };
  try {
    // all that is written stays as it is until the call is over
    const made = await fs.container.runTx(attempt, { zeroCopy: true, ...options });
    tries.at(-1)?.committed();
    return made;
  } finally {
    for (const change of tries) await change.close();
  }
}
