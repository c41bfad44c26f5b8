import { isDaosError } from '@daos/common';

import type { FileSystem } from '../file_system.js';
import type { Inode } from '../layout.js';
import { changeNames, type Spot } from '../namespace/change.js';
import type { Entry } from '../namespace/lookup.js';
import { entriesOf, walkTree } from '../namespace/walk.js';
import { BrokenLinks, type Link } from '../namespace/link.js';

/** Entries per commit. A commit occupies the targets that it touches, and a conflict repeats all of it. */
export const REMOVAL_BATCH_ENTRIES_MAX = 512;

/** An entry to remove, as it was read outside the transaction. */
interface Removal {
  readonly link: Entry;
  /** The links of the directories above it. An entry that was moved out of the tree with one of them must stay. */
  readonly above: readonly Link[];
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
  await walkTree<Entry>(inode.oid, {
    order: 'childrenFirst',
    list: (oid) => entriesOf(fs.openDirectoryObject(oid)),
    visit: (entries, { path }) => remover.add(entries, path),
  });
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

  async add(entries: readonly Entry[], above: readonly Link[]): Promise<void> {
    for (const link of entries) if (this.batch.push({ link, above }) === REMOVAL_BATCH_ENTRIES_MAX) await this.flush();
  }

  flush(): Promise<void> {
    return this.remove(this.batch.splice(0));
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
    const entries = batch.map(({ link }) => link);
    await changeNames(this.fs, [...links], async (change) => {
      const occupied = await change.occupied(entries, entries);
      if (occupied.length > 0) throw new NotEmpty(occupied);
      await change.remove(entries);
      this.checkGeneration();
    });
    for (const _ of batch) this.fs.metrics?.count('UNLINK');
  }
}
