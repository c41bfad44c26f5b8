import { isFile } from '../../layout.js';
import type { Context } from '../context.js';
import type { Maybe } from '../types.js';
import type { Node } from './node.js';

/** The notification can wait behind an invalidation, which waits for the pages of a read. */
const READ_WAIT_MS_MAX = 250;

/**
 * The size up to which the kernel reads and maps an open file. A reply cannot be relied on to set it: `fuse_change_attributes` discards
 * attributes if an invalidation, a write or another reply has come since they were requested, and the call goes on with the old size.
 * So the kernel's size is extended by a notification, before any reply reveals that the file has grown.
 *
 * `Node.kernelSize` is a lower bound. Only what the kernel cannot discard raises it, and every size that the kernel hears lowers it.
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
  }

  /** The kernel extends its size by a program's write. */
  written(node: Node, end: bigint): void {
    if (end > node.kernelSize) node.kernelSize = end;
  }

  /** Before the reply to a request that locks no pages. Undefined when the kernel's size is large enough. */
  extend(node: Node): Promise<void> | undefined {
    if (!this.isBehind(node)) return undefined;
    // A page with the old end has zeros where the file goes on now.
    return Promise.resolve(this.context.pages.revokeStale(node)).then(() => this.notify(node));
  }

  /** After a read of pages that has not met the end. Without a lease, its data can be newer than the size in the cache. */
  refresh(node: Node): Maybe<void> {
    const { kernel, usesLeases } = this.context.options;
    return usesLeases && kernel.extendSize ? this.context.read('read', (view) => view.contentWithoutLease(node)) : undefined;
  }

  /** Before the reply to a read of pages up to `end`, whose data may tell a program to access a mapping beyond the old size. */
  beforePages(node: Node, end: bigint): Promise<void> | undefined {
    // The kernel locks the last page for the notification. If this read holds that lock, a mapping reaches the page already.
    if (!this.isBehind(node) || node.size <= end) return undefined;
    return Promise.race([this.notify(node), this.context.pause(READ_WAIT_MS_MAX)]);
  }

  private isBehind(node: Node): boolean {
    if (node.contentAt < node.sizeRefutedAt) return false;
    return node.openCount > 0 && node.size > node.kernelSize && isFile(node.inode) && this.context.options.kernel.extendSize !== undefined;
  }

  private async notify(node: Node): Promise<void> {
    const { size } = node;
    if (size > 0n) await this.context.options.kernel.extendSize?.(node.id, size);
    // It may have been truncated meanwhile.
    this.written(node, size < node.size ? size : node.size);
  }
}
