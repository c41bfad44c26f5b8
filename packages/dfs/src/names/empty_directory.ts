import type { DaosObject } from '@daos/client';
import { isDaosError } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { entryFetchMany, entryRemove, firstName } from '../entry.js';
import type { FileSystem } from '../file_system.js';
import { inBatches } from '../handles/listed.js';
import { isDirectory, type Inode } from '../layout.js';
import { changeNames, type Change, type Spot } from './change.js';
import { dropNamed } from './hard_link.js';
import { BrokenLinks, type Link } from './link.js';

/** Entries per commit. A commit occupies the targets that it touches, and a conflict repeats all of it. */
export const REMOVAL_BATCH_ENTRIES_MAX = 512;
/** Entries that are read together. Per level of the tree, one page and the first pages of its subdirectories are in memory. */
const PAGE_ENTRIES = 64;
const LISTINGS_IN_FLIGHT = 16;

type Page = readonly { readonly name: Buffer; readonly inode: Inode | undefined }[];

/** A directory whose first page has been read ahead. */
interface Listing {
  readonly folder: DaosObject;
  readonly first: IteratorResult<Page>;
  readonly pages: AsyncIterator<Page>;
}

/** An entry to remove, as it was read outside the transaction. */
interface Removal {
  readonly link: Link;
  readonly inode: Inode;
  /** The links of the directories above it. An entry that was moved out of the tree with one of them must stay. */
  readonly above: readonly Link[];
  /** The object of a directory. */
  readonly object: DaosObject | undefined;
}

/** Directories of a batch that hold entries which are not in the batch. */
class NotEmpty extends Error {
  constructor(readonly links: readonly Link[]) {
    super('entries were added concurrently');
  }
}

/**
 * Removes everything below the directory at `spot`, children before their parents and many entries per commit, so that a crash leaves a
 * smaller tree and no orphans. Entries that other clients add or replace meanwhile stay, with the directories above them. Throws
 * `BrokenLinks` when the directory is no longer at `spot`.
 */
export async function emptyDirectory(fs: FileSystem, spot: Spot, inode: Inode): Promise<void> {
  const remover = new BatchRemover(fs, [...spot.links, { folder: spot.folder, name: spot.name, oid: inode.oid }]);
  await remover.addChildren(await remover.list(inode), []);
  await remover.flush();
}

class BatchRemover {
  private readonly batch: Removal[] = [];
  private readonly checkGeneration: () => void;

  constructor(
    private readonly fs: FileSystem,
    /** The links that lead to the directory being emptied. */
    private readonly top: readonly Link[],
  ) {
    this.checkGeneration = fs.generationCheck();
  }

  async list(directory: Inode): Promise<Listing> {
    const folder = this.fs.openDirectoryObject(directory.oid);
    const pages = pagesOf(folder);
    return { folder, pages, first: await pages.next() };
  }

  async addChildren({ folder, first, pages }: Listing, above: readonly Link[]): Promise<void> {
    for (let page = first; !page.done; page = await pages.next()) await this.addPage(folder, page.value, above);
  }

  flush(): Promise<void> {
    return this.remove(this.batch.splice(0));
  }

  private async addPage(folder: DaosObject, page: Page, above: readonly Link[]): Promise<void> {
    const listings = new Map<Buffer, Listing>();
    await forEachLimit(page, LISTINGS_IN_FLIGHT, async ({ name, inode }) => {
      if (inode && isDirectory(inode)) listings.set(name, await this.list(inode));
    });
    for (const { name, inode } of page) {
      if (!inode) continue;
      const link = { folder, name, oid: inode.oid };
      const listing = listings.get(name);
      if (listing) await this.addChildren(listing, [...above, link]);
      if (this.batch.push({ link, inode, above, object: listing?.folder }) === REMOVAL_BATCH_ENTRIES_MAX) await this.flush();
    }
  }

  /** Every retry has fewer entries. */
  private async remove(batch: readonly Removal[]): Promise<void> {
    for (let rest = batch; rest.length > 0;) {
      try {
        return await this.commit(rest);
      } catch (error) {
        if (isDaosError(error, 'OVERFLOW') && rest.length > 1) {
          const half = Math.floor(rest.length / 2);
          await this.remove(rest.slice(0, half));
          rest = rest.slice(half);
        } else if (error instanceof NotEmpty) {
          rest = rest.filter(({ link }) => !error.links.includes(link));
        } else if (error instanceof BrokenLinks && !error.links.some((link) => this.top.includes(link))) {
          const broken = new Set(error.links);
          rest = rest.filter(({ link, above }) => !broken.has(link) && !above.some((parent) => broken.has(parent)));
        } else throw error;
      }
    }
  }

  private async commit(batch: readonly Removal[]): Promise<void> {
    const links = new Set([...this.top, ...batch.flatMap(({ link, above }) => [link, ...above])]);
    const inodes = batch.map(({ inode }) => inode);
    await changeNames(this.fs, [...links], async (change) => {
      await requireEmptied(change, batch);
      for (const { link } of batch) await entryRemove(change.tx, link.folder, link.name);
      await dropNamed(change, inodes);
      this.checkGeneration();
    });
    for (const _ of batch) this.fs.metrics?.count('UNLINK');
  }
}

async function* pagesOf(folder: DaosObject): AsyncGenerator<Page> {
  for await (const keys of inBatches(folder.dkeys(), PAGE_ENTRIES)) {
    const names = keys.map((key) => Buffer.from(key));
    const inodes = await entryFetchMany(folder, names);
    yield names.map((name, i) => ({ name, inode: inodes[i] }));
  }
}

/** Throws `NotEmpty` unless the batch removes all that its directories hold. The transaction conflicts with later additions. */
async function requireEmptied({ tx }: Change, batch: readonly Removal[]): Promise<void> {
  const removed = new Map<DaosObject, Set<string>>();
  for (const { link } of batch) removed.set(link.folder, (removed.get(link.folder) ?? new Set<string>()).add(link.name.toString('latin1')));
  const notEmpty: Link[] = [];
  await forEachLimit(batch, PAGE_ENTRIES, async ({ link, object }) => {
    if (object && (await firstName(object, tx, removed.get(object)))) notEmpty.push(link);
  });
  if (notEmpty.length > 0) throw new NotEmpty(notEmpty);
}
