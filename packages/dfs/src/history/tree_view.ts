import type { Container, DaosObject, Tx } from '@daos/client';
import { isDaosError, objectIdToString, objectIdType, type Epoch, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { directoryEpochs } from '../directory_times.js';
import { unlessDer } from '../error.js';
import { OTYPE_DIRECTORY, type Inode } from '../layout.js';
import { Fields, isEntry, lookUp } from '../namespace/lookup.js';
import { firstName, namesOf, pagesOf, walkTree } from '../namespace/walk.js';

export const QUERIES_IN_FLIGHT = 32;

/** An entry of a directory, or of the superblock's object, which holds the root's entry and the shared inodes. */
export interface StoredEntry {
  readonly directory: ObjectId;
  readonly name: Buffer;
  readonly inode: Inode;
}

/** The objects of a file system at a snapshot or now, without a mount. Damaged entries are left out, so it works before a repair. */
export class TreeView {
  constructor(
    readonly container: Container,
    readonly at: Tx | undefined,
    readonly signal: AbortSignal,
    /** Counts the entries that `walk` visits. */
    private readonly progress: { searched?: number } = {},
  ) {}

  /** All entries, or those of these names that exist, page by page. */
  async *entries(directory: ObjectId, names?: readonly Uint8Array[]): AsyncGenerator<StoredEntry[]> {
    const [object, { signal }] = [this.open(directory), this];
    for await (const page of names ? pagesOf(names.map((name) => Buffer.from(name))) : namesOf(object, { signal })) {
      yield (await lookUp(object, page, Fields.INODE, { signal })).filter(isEntry).map(({ name, inode }) => ({ directory, name, inode }));
    }
  }

  /** As `entries`, for a walk: the ID in a damaged entry may be invalid, and that directory has no entries. */
  async *list(directory: ObjectId): AsyncGenerator<StoredEntry[]> {
    try {
      yield* this.entries(directory);
    } catch (error) {
      if (!isDaosError(error, 'INVAL')) throw error;
    }
  }

  /** Visits the entries breadth first, until `isDone`. An inode does not know its entries, so this is the only way to find them. It does not enter the directories with the `skipped` IDs. */
  async walk(
    superblock: ObjectId,
    visit: (entry: StoredEntry) => void,
    isDone: () => boolean = () => false,
    skipped: Iterable<string> = [],
  ): Promise<void> {
    if (isDone()) return;
    await walkTree<StoredEntry>(superblock, {
      order: 'breadthFirst',
      seen: new Set(skipped),
      list: (oid) => this.list(oid),
      visit: (entries) => {
        for (const entry of entries) visit(entry);
        this.progress.searched = (this.progress.searched ?? 0) + entries.length;
        return isDone();
      },
    });
  }

  async hasKeys(oid: ObjectId): Promise<boolean> {
    return (await firstName(this.open(oid), undefined)) !== undefined;
  }

  /** The highest epoch of each object; 0 for one that was never written, or whose ID is invalid. */
  async maxEpochs(oids: readonly ObjectId[]): Promise<Epoch[]> {
    const { container, at, signal } = this;
    const shared = container.maxEpochs && (await unlessDer('INVAL', container.maxEpochs(at, oids, { signal })));
    return this.queryEach(oids, async (oid, i) => shared?.[i] ?? this.open(oid).queryMaxEpoch(at, { signal }));
  }

  /** The epochs from which the times of files and directories derive. */
  async modifiedEpochs(oids: readonly ObjectId[]): Promise<Epoch[]> {
    const files = oids.filter((oid) => objectIdType(oid) !== OTYPE_DIRECTORY);
    const ofFiles = new Map((await this.maxEpochs(files)).map((epoch, i) => [files[i], epoch]));
    return this.queryEach(oids, async (oid) => ofFiles.get(oid) ?? (await directoryEpochs(this.open(oid), this.at)).modifiedEpoch);
  }

  private async queryEach(oids: readonly ObjectId[], query: (oid: ObjectId, i: number) => Promise<Epoch>): Promise<Epoch[]> {
    const epochs: Epoch[] = [];
    await forEachLimit(
      oids.entries(),
      QUERIES_IN_FLIGHT,
      async ([i, oid]) => (epochs[i] = (await unlessDer('INVAL', query(oid, i))) ?? 0n),
    );
    return epochs;
  }

  open(oid: ObjectId): DaosObject {
    this.signal.throwIfAborted();
    return this.container.objOpen(oid, { mode: 'ro', at: this.at });
  }
}

export function groupsByDirectory(entries: Iterable<StoredEntry>): Iterable<{ directory: ObjectId; all: StoredEntry[] }> {
  const groups = new Map<string, { directory: ObjectId; all: StoredEntry[] }>();
  for (const entry of entries) {
    const { directory } = entry;
    const group = groups.get(objectIdToString(directory)) ?? { directory, all: [] };
    groups.set(objectIdToString(directory), group);
    group.all.push(entry);
  }
  return groups.values();
}
