import { MOUNT_USER_XATTR } from '@daos/dfs';

import type { Node } from './nodes/node_table.js';
import type { Volume } from './volume.js';

/** Names of extended attributes that are about the mount. Nothing of that name is ever stored. */
const RESERVED = 'user.dfuse';
const QUERY = 'user.dfuse.query';
const EVICT = 'user.dfuse.evict';

/** Where the kernel sees something: a name in a folder. */
export interface Entrance {
  readonly parent: bigint;
  readonly name: Buffer;
}

/** Tells the kernel, of itself, to look again. */
export interface Notifier {
  forgetName(parent: bigint, name: Buffer): Promise<void>;
  doubtName(parent: bigint, name: Buffer): Promise<void>;
  prune(nodes: readonly bigint[]): Promise<void>;
  forgetAttributes(node: bigint): Promise<void>;
  forgetContent(node: bigint, offset?: bigint, length?: number): Promise<void>;
  mapsAnyFile(): boolean;
  /** Requests so far, by what they ask. */
  counts(): Readonly<Record<string, number>>;
}

interface Holdings {
  volumes(): readonly Volume[];
  pools(): number;
  entranceOf(root: bigint): Entrance | undefined;
}

export function isReservedXattr(name: string): boolean {
  return name.startsWith(RESERVED);
}

/**
 * What `daos filesystem query` and `evict` ask, as values of attributes: `user.dfuse.query` or `user.dfuse.query.INODE` and
 * `user.dfuse.evict`, which makes the kernel forget the file that it is asked of, or all that is in the root.
 */
export class OwnXattrs {
  constructor(
    private readonly notifier: Notifier,
    private readonly holdings: Holdings,
  ) {}

  /** Undefined: there is none of that name. */
  async get(id: bigint, name: string): Promise<string | undefined> {
    if (name === MOUNT_USER_XATTR) return JSON.stringify({ uid: process.geteuid?.() ?? 0 });
    if (name === EVICT) {
      const inode = await this.evict(id);
      return JSON.stringify({ ...this.usage(), inode });
    }
    if (name === QUERY) return JSON.stringify({ ...this.usage(), statistics: this.notifier.counts() });
    const inode = new RegExp(`^${QUERY}\\.(\\d{1,20})$`).exec(name)?.[1];
    if (inode === undefined) return undefined;
    return JSON.stringify({ ...this.usage(), resident: this.findInode(BigInt(inode)), statistics: this.notifier.counts() });
  }

  private usage() {
    const volumes = this.holdings.volumes();
    const sum = (count: (volume: Volume) => number): number => volumes.reduce((total, volume) => total + count(volume), 0);
    return {
      inodes: sum(({ mounted }) => mounted.nodes.table.size),
      open_files: sum(({ mounted }) => mounted.files.size),
      pools: this.holdings.pools(),
      containers: volumes.length,
    };
  }

  private findInode(ino: bigint): boolean {
    return this.holdings.volumes().some(({ mounted }) => [...mounted.nodes.table.nodes()].some((node) => node.ino === ino));
  }

  /** The inode's number, as text: it need not fit a number of JSON. */
  private async evict(id: bigint): Promise<string> {
    for (const { mounted } of this.holdings.volumes()) {
      const { table, recent } = mounted.nodes;
      const node = table.get(id);
      if (!node) continue;
      for (const forgotten of node === table.root ? table.nodes() : [node]) recent.outdate(forgotten);
      if (node !== table.root) await this.forget(node, table.entrancesOf(node));
      else {
        const entrance = this.holdings.entranceOf(id);
        if (entrance) await this.notifier.forgetName(entrance.parent, entrance.name);
        else for (const child of table.childrenOfRoot()) await this.forget(child, table.entrancesOf(child));
      }
      return node.ino.toString();
    }
    return '0';
  }

  private async forget(node: Node, entrances: readonly Entrance[]): Promise<void> {
    if (!node.folder) await this.notifier.forgetContent(node.id);
    for (const { parent, name } of entrances) await this.notifier.forgetName(parent, name);
  }
}
