import { MOUNT_USER_XATTR } from '@daos/dfs';
import { ROOT_ID, type Reference } from '@daos/dfs/vfs';

import type { KernelFeatures } from '../protocol/session.js';
import type { Losses } from './losses.js';
import { kernelNodeOf, partOf, vfsNodeOf } from './node_ids.js';
import type { Volume } from './volume.js';

/** Names of extended attributes that are about the mount. Nothing of that name is ever stored. */
const RESERVED = 'user.dfuse';
const QUERY = 'user.dfuse.query';
const EVICT = 'user.dfuse.evict';
const LOSSES = /^user\.dfuse\.losses\.(\d{1,9})$/;
/** Space for what the mount says of itself. */
export const OWN_BYTES_MAX = 32 * 1024;

/** Where the kernel sees something: a name in a folder. */
export interface Entrance {
  readonly parent: bigint;
  readonly name: Buffer;
}

/** Tells the kernel, of itself, to look again. */
export interface Notifier {
  forgetName(parent: bigint, name: Buffer): Promise<void>;
  expireName(parent: bigint, name: Buffer): Promise<void>;
  prune(nodes: readonly bigint[]): Promise<void>;
  /** Resolves with false when the kernel does not know the node. */
  forgetAttributes(node: bigint): Promise<boolean>;
  forgetContent(node: bigint, offset?: bigint, length?: number): Promise<void>;
  extendSize(node: bigint, size: bigint): Promise<void>;
  /** See `Session.receiveReleases`. */
  receiveReleases(node: bigint): Promise<void>;
  features(): KernelFeatures;
  /** Requests so far, by what they ask. */
  counts(): Readonly<Record<string, number>>;
}

interface Holdings {
  readonly losses: Losses;
  volumes(): readonly Volume[];
  pools(): number;
  entranceOf(root: bigint): Entrance | undefined;
}

export function isReservedXattr(name: string): boolean {
  return name.startsWith(RESERVED);
}

/**
 * What `daos filesystem query` and `evict` ask, as values of attributes: `user.dfuse.query` or `user.dfuse.query.INODE`,
 * `user.dfuse.losses.INDEX` for the discarded changes from an index on, and `user.dfuse.evict`, which makes the kernel forget the file that it is asked of, or all that is in the root.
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
    const first = LOSSES.exec(name)?.[1];
    if (first !== undefined) return JSON.stringify(this.holdings.losses.page(Number(first), OWN_BYTES_MAX - 2));
    const inode = new RegExp(`^${QUERY}\\.(\\d{1,20})$`).exec(name)?.[1];
    if (inode === undefined) return undefined;
    return JSON.stringify({ ...this.usage(), resident: this.findInode(BigInt(inode)), statistics: this.notifier.counts() });
  }

  private usage() {
    const volumes = this.holdings.volumes();
    const sum = (count: (volume: Volume) => number): number => volumes.reduce((total, volume) => total + count(volume), 0);
    return {
      inodes: sum(({ mounted }) => 1 + mounted.vfs.references().length),
      open_files: sum(({ mounted }) => mounted.files.size),
      pools: this.holdings.pools(),
      containers: volumes.length,
      ...(this.holdings.losses.count > 0 && { discarded_changes: this.holdings.losses.count }),
    };
  }

  private findInode(ino: bigint): boolean {
    return this.holdings
      .volumes()
      .some(
        ({ mounted }) => ino === BigInt(mounted.source.number) + 1n || mounted.vfs.references().some(({ oid }) => mounted.ino(oid) === ino),
      );
  }

  /** The inode's number, as text: it need not fit a number of JSON. */
  private async evict(node: bigint): Promise<string> {
    const mounted = this.holdings.volumes().find(({ number }) => number === partOf(node))?.mounted;
    if (!mounted) return '0';
    const id = vfsNodeOf(node);
    const ino = mounted.ino(mounted.vfs.identify(id).oid);
    const entrance = this.holdings.entranceOf(node);
    if (entrance) await this.notifier.forgetName(entrance.parent, entrance.name);
    else
      for (const one of mounted.vfs.references()) if (one[id === ROOT_ID ? 'parent' : 'node'] === id) await this.forget(partOf(node), one);
    return ino.toString();
  }

  private async forget(part: number, { node, parent, name, isDirectory }: Reference): Promise<void> {
    if (!isDirectory) await this.notifier.forgetContent(kernelNodeOf(part, node));
    if (parent !== 0) await this.notifier.forgetName(kernelNodeOf(part, parent), name);
  }
}
