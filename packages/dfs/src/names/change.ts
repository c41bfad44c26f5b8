import { integerKey, type ArrayObject, type DaosObject, type OpOptions, type Transaction } from '@daos/client';
import type { ObjectId } from '@daos/common';

import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import type { EntryPlace } from '../handles/handle.js';
import { isDirectory, isFile, type Inode } from '../layout.js';
import type { OpenInode } from '../open_inodes.js';
import { checkLinks, expectLinks, whileLinksHold, type FolderLink, type Link } from './link.js';

/** A file up to this size is stored in the commit that names it, or that checks its name. */
export const WHOLE_BYTES_MAX = 64 * 1024;
const FIRST_CHUNK_LIKELY = { likelyDkey: integerKey(1n) };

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
  /** The folder's own link and those of all above it. */
  readonly ancestry: () => readonly Link[];
}

/** One try of a change: its transaction, and what it opens for as long. */
export class Change {
  private readonly opened: (DaosObject | ArrayObject)[] = [];
  private readonly deferred: (() => Promise<void>)[] = [];
  private readonly guesses: Link[] = [];
  private readonly altered: EntryPlace[] = [];
  private readonly unlinked: { readonly open: OpenInode; readonly inode: Inode }[] = [];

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

  /** Lets the commit fail unless all guesses were right. */
  expectGuesses(): void {
    expectLinks(this.tx, this.guesses);
  }

  /** Finds out now. */
  checkGuesses(): Promise<void> {
    return checkLinks(this.tx, this.guesses);
  }

  /** Says that it writes to the entry of a place, which hears of the commit. */
  alters(place: EntryPlace): void {
    this.altered.push(place);
  }

  committed(): void {
    for (const { onChanged } of this.altered) onChanged?.(this.tx.epoch);
    for (const { open, inode } of this.unlinked) [open.place, open.inode] = [undefined, { ...inode, linkCount: 0 }];
  }

  /** For an inode that loses its last link. True when it is open in this client, which frees its object at the last close. */
  keepsOpen(inode: Inode): boolean {
    const open = this.fs.openInodes.find(inode.oid);
    if (!open) return false;
    // The change is a user too, so that a close before its commit does not leak the object.
    open.users++;
    this.unlinked.push({ open, inode });
    return isFile(inode);
  }

  openFolder(oid: ObjectId): DaosObject {
    const object = this.fs.openDirectoryObject(oid);
    this.opened.push(object);
    return object;
  }

  openFile(inode: Inode): ArrayObject {
    const array = this.fs.openFileArray(inode, 'rw');
    this.opened.push(array);
    return array;
  }

  /** Removes what an inode stands for, together with it. Only files and folders have an object. */
  async dropObject(inode: Inode): Promise<void> {
    if (isDirectory(inode) || isFile(inode)) await this.openFolder(inode.oid).punch(this.tx);
  }

  /**
   * As `dropObject`, for what loses its last name. Most files have one chunk, so most of their targets are spared the commit. What an open
   * file writes there meanwhile has no name, as if it had written after the commit.
   */
  async dropUnnamed(inode: Inode): Promise<void> {
    // what `writeFile` stores in one commit with the name must go with the name
    const isWholeInFirstChunk = isFile(inode) && this.fs.chunkSizeOf(inode) >= WHOLE_BYTES_MAX;
    if (isWholeInFirstChunk) await this.openFolder(inode.oid).punch(this.tx, FIRST_CHUNK_LIKELY);
    else await this.dropObject(inode);
  }

  /** Runs `action` when the change is over, whatever its outcome. */
  defer(action: () => Promise<void>): void {
    this.deferred.push(action);
  }

  async close(): Promise<void> {
    for (const action of this.deferred) await action();
    await Promise.all(this.opened.map((object) => object.close()));
    for (const { open } of this.unlinked) await this.fs.openInodes.release(open);
  }
}

type Make<T> = (change: Change) => Promise<T>;

/**
 * Makes one change of names, in one commit that fails unless `links` hold. The first try takes them for granted, which costs no
 * round trip. When somebody else was faster, the next one reads what it relies on. Throws what `make` throws when that was said of
 * folders that are there, else `BrokenLinks`. All in `make` that talks to servers belongs to the transaction.
 */
export async function changeNames<T>(fs: FileSystem, links: readonly Link[], make: Make<T>, options: OpOptions = {}): Promise<T> {
  const tries: Change[] = [];
  const attempt = (tx: Transaction): Promise<T> => {
    const change = new Change(fs, tx, tries.length === 0);
    tries.push(change);
    return change.mayGuess ? takenForGranted(change, links, make) : whileLinksHold(tx, links, () => make(change));
  };
  try {
    // all that is written stays as it is until the call is over
    const made = await fs.container.runTx(attempt, { ...options, zeroCopy: true });
    tries.at(-1)?.committed();
    return made;
  } finally {
    for (const change of tries) await change.close();
  }
}

/** As `changeNames`, for a change that makes or removes the name of a spot. */
export function changeNameAt<T>(fs: FileSystem, spot: Spot, make: Make<T>): Promise<T> {
  return changeNames(fs, spot.links, (change) => {
    change.alters(spot);
    return make(change);
  });
}

async function takenForGranted<T>(change: Change, links: readonly Link[], make: Make<T>): Promise<T> {
  await change.relyOn(links);
  try {
    const made = await make(change);
    change.expectGuesses();
    return made;
  } catch (error) {
    if (error instanceof DfsError) await change.checkGuesses();
    throw error;
  }
}
