import type { Container, DaosObject, FetchedValue, Tx } from '@daos/client';
import { isDaosError, objectIdToString, objectIdType, type Epoch, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { directoryEpochs } from '../directory_times.js';
import { INODE_IOD, inodeOf } from '../entry.js';
import { unlessDer } from '../error.js';
import { OTYPE_DIRECTORY, isDirectory, type Inode } from '../layout.js';

const PAGE_ENTRIES = 512;
export const QUERIES_IN_FLIGHT = 32;
const DIRECTORIES_IN_FLIGHT = 8;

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
    const object = this.open(directory);
    for await (const page of names ? pagesOf(names) : this.names(object)) {
      const values = await object.fetchMany(page, [INODE_IOD], { signal: this.signal });
      yield page.flatMap((name, i) => {
        const inode = intactInode(values[i]?.[0]);
        return inode ? { directory, name: Buffer.from(name), inode } : [];
      });
    }
  }

  /** Visits the entries breadth first, until `isDone`. An inode does not know its entries, so this is the only way to find them. */
  async walk(superblock: ObjectId, visit: (entry: StoredEntry) => void, isDone: () => boolean = () => false): Promise<void> {
    const seen = new Set<string>();
    const next = [superblock];
    const read = async (directory: ObjectId): Promise<void> => {
      for await (const page of this.entries(directory)) {
        for (const entry of page) {
          visit(entry);
          const id = isDirectory(entry.inode) && objectIdToString(entry.inode.oid);
          if (id && seen.size < seen.add(id).size) next.push(entry.inode.oid);
        }
        this.progress.searched = (this.progress.searched ?? 0) + page.length;
        if (isDone()) return;
      }
    };
    while (next.length > 0)
      await forEachLimit(next.splice(0), DIRECTORIES_IN_FLIGHT, async (oid) => isDone() || unlessDer('INVAL', read(oid)));
  }

  async hasKeys(oid: ObjectId): Promise<boolean> {
    for await (const page of this.names(this.open(oid), 1)) if (page.length > 0) return true;
    return false;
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

  private async *names(directory: DaosObject, limit = PAGE_ENTRIES): AsyncGenerator<readonly Uint8Array[]> {
    let anchor: Uint8Array | undefined;
    do {
      const page = await directory.listDkeys(undefined, { anchor, limit, signal: this.signal });
      yield page.items;
      anchor = page.next;
    } while (anchor);
  }
}

export function* pagesOf<T>(items: readonly T[], size = PAGE_ENTRIES): Generator<T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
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

function intactInode(value: FetchedValue | undefined): Inode | undefined {
  try {
    return inodeOf(value);
  } catch (error) {
    if (isDaosError(error, 'IO')) return undefined;
    throw error;
  }
}
