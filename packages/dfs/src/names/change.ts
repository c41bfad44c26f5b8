import { integerKey, type OpOptions, type Transaction } from '@daos/client';

import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import type { EntryPlace } from '../handles/handle.js';
import { isDirectory, isFile, type Inode } from '../layout.js';
import { checkLinks, expectLinks, whileLinksHold, type FolderLink, type Link } from './link.js';

/** A file up to this size is stored in the commit that names it, or that checks its name. */
export const WHOLE_BYTES_MAX = 64 * 1024;
export const FIRST_CHUNK = integerKey(1n);

/** Which redundancy groups of a file hold data: only that of the first chunk, likely only that, or any. */
export type Spread = 'first' | 'likely' | 'any';

/**
 * Frees the object of an inode; only files and directories have one. Most files have one chunk, so most of their targets are spared the
 * commit. What an open file writes there meanwhile has no name, as if it had written after the commit.
 */
export async function freeObject(fs: FileSystem, tx: Transaction, inode: Inode, spread: Spread): Promise<void> {
  if (!isDirectory(inode) && !isFile(inode)) return;
  const object = fs.openDirectoryObject(inode.oid);
  // What `writeFile` stores in one commit with the name must go with the name.
  if (spread === 'any' || isDirectory(inode) || fs.chunkSizeOf(inode) < WHOLE_BYTES_MAX) await object.punch(tx);
  else await object.punch(tx, spread === 'first' ? { soleDkey: FIRST_CHUNK } : { likelyDkey: FIRST_CHUNK });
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

/** One attempt of a change, in its transaction. */
export class Change {
  private readonly releases: (() => Promise<void>)[] = [];
  private readonly guesses: Link[] = [];
  private readonly altered: EntryPlace[] = [];
  private readonly unlinked: Inode[] = [];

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

  /** Says that it writes to the entry of a place, which hears of the commit. */
  alters(place: EntryPlace): void {
    this.altered.push(place);
  }

  committed(): void {
    for (const { onChanged } of this.altered) onChanged?.(this.tx.epoch);
    for (const inode of this.unlinked) this.fs.openInodes.unlinked(inode);
  }

  /** For an inode that loses its last link. A file that this client holds open becomes an orphan; any other object is freed. */
  async unlink(inode: Inode, spread: Spread): Promise<void> {
    const { fs, tx } = this;
    this.unlinked.push(inode);
    if (!isFile(inode) || !fs.orphans.isHeld(inode.oid)) return freeObject(fs, tx, inode, spread);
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
 * round trip. When somebody else was faster, the next one reads what it relies on. Throws what `make` throws when that was said of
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

/** As `changeNames`, for a change that makes or removes the name of a spot. */
export function changeNameAt<T>(fs: FileSystem, spot: Spot, make: Make<T>): Promise<T> {
  return changeNames(fs, spot.links, (change) => {
    change.alters(spot);
    return make(change);
  });
}
