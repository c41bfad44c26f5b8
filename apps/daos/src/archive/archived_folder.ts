import type { FileHandle } from 'node:fs/promises';

import type { ArchivedEntry, ArchivedTree } from '@daos/archive/internal';
import { DaosError } from '@daos/common';
import { decodeByteText } from '@daos/gurt';

import { isAclXattr } from '../filesystem/copy/access.js';
import { SELF, nodeOfInode, type SourceFile, type SourceFolder, type TreeNode } from '../filesystem/copy/folder.js';
import { pathBelow } from '../place.js';

interface ArchivedNode extends TreeNode {
  readonly entry: ArchivedEntry;
}

export function archivedPath({ parent, name }: ArchivedEntry): string {
  return parent ? pathBelow(archivedPath(parent), decodeByteText(name)) : '/';
}

/** A directory in a chain of archives, as the source of a copy. */
export class ArchivedFolder implements SourceFolder {
  constructor(
    private readonly tree: ArchivedTree,
    private readonly archives: readonly FileHandle[],
    private readonly directory: ArchivedEntry,
  ) {}

  get path(): string {
    return archivedPath(this.directory);
  }

  at(directory: ArchivedEntry): ArchivedFolder {
    return new ArchivedFolder(this.tree, this.archives, directory);
  }

  nodeOf(entry: ArchivedEntry): ArchivedNode {
    return { ...nodeOfInode('archive', entry.name, entry.inode), size: entry.size, entry };
  }

  async *nodes(): AsyncGenerator<TreeNode> {
    for (const entry of this.tree.children(this.directory)) yield this.nodeOf(entry);
  }

  async node(name: Buffer): Promise<TreeNode | undefined> {
    const entry = name.equals(SELF) ? this.directory : this.tree.child(this.directory, name);
    return entry && this.nodeOf(entry);
  }

  /** No file in an archive can be the target of the copy. */
  async referent(): Promise<undefined> {
    return undefined;
  }

  async openFolder({ entry }: ArchivedNode): Promise<SourceFolder> {
    return this.at(entry);
  }

  async openSource({ entry }: ArchivedNode): Promise<SourceFile> {
    return {
      read: (into, offset) => this.read(entry, into, offset),
      size: async () => entry.size,
      nextData(offset) {
        const next = entry.extents[firstExtentFrom(entry, offset)];
        return next && Math.max(offset, next.offset);
      },
      close: () => Promise.resolve(),
    };
  }

  async readLink({ entry }: ArchivedNode): Promise<Buffer> {
    if (entry.target) return entry.target;
    throw new DaosError('DF_INVAL', 'the symlink has no target');
  }

  async modifiedNs({ entry }: ArchivedNode): Promise<bigint> {
    return entry.inode.mtimeNs;
  }

  async readXattrs({ entry }: ArchivedNode): Promise<ReadonlyMap<string, Uint8Array>> {
    return entry.xattrs;
  }

  async readAcls({ entry }: ArchivedNode): Promise<ReadonlyMap<string, Uint8Array>> {
    return new Map([...entry.xattrs].filter(([name]) => isAclXattr(name)));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private async read(entry: ArchivedEntry, into: Uint8Array, offset: number): Promise<number> {
    const end = Math.max(offset, Math.min(entry.size, offset + into.length));
    into.fill(0, 0, end - offset);
    for (const extent of entry.extents.slice(firstExtentFrom(entry, offset), firstExtentFrom(entry, end) + 1)) {
      const from = Math.max(offset, extent.offset);
      const length = Math.min(end, extent.offset + extent.length) - from;
      if (length <= 0) continue;
      const result = await this.archives[extent.archive]?.read(into, from - offset, length, extent.position + from - extent.offset);
      if (result?.bytesRead !== length) throw new DaosError('DF_INVAL', 'the archive was truncated while it was being read');
    }
    return end - offset;
  }
}

/** The index of the first extent that ends after an offset. */
function firstExtentFrom({ extents }: ArchivedEntry, offset: number): number {
  let [low, high] = [0, extents.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const extent = extents[middle];
    if (extent && extent.offset + extent.length <= offset) low = middle + 1;
    else high = middle;
  }
  return low;
}
