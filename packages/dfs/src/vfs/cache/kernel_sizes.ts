import { andThen } from '@daos/gurt';

import { RolledBack, isDfsError } from '../../error.js';
import { isFile } from '../../layout.js';
import type { Context } from '../context.js';
import type { NodeId } from '../types.js';
import type { Node } from './node.js';

/** The size may need an unreachable target, and the notification can wait behind an invalidation, which waits for the pages of a read. */
const READ_WAIT_MS_MAX = 250;

/**
 * The size up to which the kernel reads and maps an open file. A reply cannot be relied on to set it: `fuse_change_attributes` discards
 * attributes if an invalidation, a write or another reply has come since they were requested, and the call goes on with the old size.
 * So the kernel's size is extended by a notification, before any reply reveals that the file has grown.
 *
 * `Node.kernelSize` is a lower bound. Only what the kernel cannot discard raises it, and every size that the kernel hears lowers it.
 *
 * A kernel that trusts its own sizes takes one only for a new inode. After a rollback its inodes of files therefore fail with ESTALE, and
 * the lookup that follows gives the file a new ID.
 */
export class KernelSizes {
  constructor(private readonly context: Context) {}

  /** The kernel may take this size. It has to if it does not know the inode. */
  told(node: Node, size: bigint): void {
    if (node.lookups === 0 || size < node.kernelSize) node.kernelSize = size;
  }

  /** A read that began at the tick `at` has found the end. A notification with a larger size from before that would make the kernel ignore it. */
  ended(node: Node, end: bigint, at: number): void {
    if (end < node.size) node.sizeRefutedAt = Math.max(node.sizeRefutedAt, at);
    this.told(node, end);
  }

  /** The kernel extends its size by a program's write, truncation or allocation. */
  written(node: Node, end: bigint): void {
    if (end > node.kernelSize) node.kernelSize = end;
  }

  /** Before the reply to a request that locks no pages. Undefined when the kernel's size is large enough. */
  extend(node: Node): Promise<void> | undefined {
    if (!this.isBehind(node)) return undefined;
    // The kernel drops its pages when a reply changes the size, but not when the notification does.
    return Promise.resolve(this.context.pages.revokeStale(node)).then(() => this.notify(node, 0n));
  }

  /** Before the reply to a full read that has locked pages up to `end`, whose data may tell a program to access a mapping beyond the old size. */
  beforePages(node: Node, end: bigint): Promise<void> | undefined {
    const { context } = this;
    const { kernel, usesLeases } = context.options;
    if (!kernel.extendSize) return undefined;
    // Without a lease, the data can be newer than the size in the cache.
    const loading = usesLeases ? context.read('read', (view) => view.contentWithoutLease(node)) : undefined;
    // The kernel locks the last page for the notification. If this read holds that lock, a mapping reaches the page already.
    const extending = andThen(loading, () => (this.isBehind(node) && node.size > end ? this.notify(node, end) : undefined));
    if (!extending) return undefined;
    return Promise.race([extending, context.pause(READ_WAIT_MS_MAX)]).catch((error: unknown) => {
      // The read has its data.
      if (!isDfsError(error)) throw error;
    });
  }

  /** A new generation of the container has begun. */
  invalidate(): void {
    const { cache, options } = this.context;
    if (options.kernel.trustsOwnSizes) for (const node of cache.nodes) node.isKernelStale = isFile(node.inode);
  }

  /** `id`: that of the kernel's inode from which a request has come. */
  requireCurrent(node: Node, id: NodeId, syscall: string): void {
    if (node.isKernelStale || id !== node.kernelId) throw new RolledBack(syscall, node.path);
  }

  /** Before the kernel gets an entry of the node. */
  renew(node: Node): void {
    const { cache, generations } = this.context;
    // A listing can still reply with a size from before the rollback.
    if (!node.isKernelStale || generations.entering || node.contentAt < generations.beganAt) return;
    node.isKernelStale = false;
    cache.addAlias(node);
  }

  private isBehind(node: Node): boolean {
    if (node.contentAt < node.sizeRefutedAt) return false;
    return node.openCount > 0 && node.size > node.kernelSize && isFile(node.inode) && this.context.options.kernel.extendSize !== undefined;
  }

  /** `lockedEnd`: the caller may hold the locks of pages before it, which it fills completely. */
  private async notify(node: Node, lockedEnd: bigint): Promise<void> {
    const { kernel } = this.context.options;
    // Pages that are read from now on have the data up to this size. The file may be truncated meanwhile.
    const { size, kernelSize } = node;
    // A page with the old end has zeros where the file goes on now.
    await kernel.invalidatePages(node.kernelId, kernelSize > lockedEnd ? kernelSize : lockedEnd);
    const extended = size < node.size ? size : node.size;
    if (!this.isBehind(node) || extended <= lockedEnd) return;
    await kernel.extendSize?.(node.kernelId, extended);
    this.written(node, extended < node.size ? extended : node.size);
  }
}
