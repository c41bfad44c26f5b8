import { LeaseLevel } from '@daos/client';

import type { Context } from '../context.js';
import type { WriteMode } from '../types.js';
import type { Node } from './node.js';

/** The interval at which the leases of open files are checked, which also keeps them renewed. */
const SWEEP_MS = 250;
/** A read waits so long for its lease, and less while an invalidation may be waiting for the read. */
const LEASE_WAIT_MS = 256;
const BLOCKING_WAIT_MS = 16;
const POLL_MS = 2;
const PAGE_BYTES_MIN = 4096;

/**
 * The kernel's page cache. Pages have no timeout, so they are read under a lease, even of a contended file, and its recall completes when
 * they are dropped. Pages that no lease could cover are dropped within `SWEEP_MS`.
 */
export class KernelPages {
  /** Open files with pages. */
  private readonly watched = new Set<Node>();
  private isSweepDue = false;

  constructor(private readonly context: Context) {}

  isLeased({ lease }: Node, forMs = 0): boolean {
    const { options, cache } = this.context;
    return options.isImmutable === true || (lease !== undefined && cache.leases.heldForMs(lease, LeaseLevel.SHARED) > forMs);
  }

  /** Whether the kernel may keep its pages of a file that it opens. If not, that open drops them before it returns. */
  keeps(node: Node): boolean {
    if (node.hasUnleasedPages) void this.drop(node);
    this.watch(node);
    return this.context.options.times.keepsData && !node.dropping && this.isLeased(node);
  }

  /** Before a read that fills pages. The kernel has locked them, so it must not wait long for anything that waits for a recall. */
  async lease(node: Node): Promise<void> {
    const { cache, loader, options, streams } = this.context;
    const { lease } = node;
    const startMs = options.clock.monotonicMs();
    const mayWait = (): boolean => options.clock.monotonicMs() - startMs < (node.dropping ? BLOCKING_WAIT_MS : LEASE_WAIT_MS);
    let asking: Promise<unknown> | undefined;
    while (lease && options.usesLeases && !this.isLeased(node) && cache.leases.isHealthy && mayWait()) {
      const ask = async (): Promise<void> => {
        await streams.settled(node);
        await loader.lease(lease, node, LeaseLevel.SHARED, true);
        if (!this.isLeased(node)) await this.context.pause(POLL_MS);
        asking = undefined;
      };
      asking ??= node.dropping ? undefined : ask().catch(() => undefined);
      await Promise.race([this.context.pause(POLL_MS), ...(asking ? [asking] : [])]);
    }
    node.hasPages = true;
  }

  /** The kernel is about to get pages by a read. `isLeased`: a lease has covered them since before they were read. */
  read(node: Node, isLeased: boolean, offset: bigint, length: number): void {
    // The invalidation in progress may have passed them. Another of the whole file would meet the next read, and so on.
    if (!isLeased && node.dropping) return void this.dropRange(node, offset, length);
    node.hasPages = true;
    node.hasUnleasedPages ||= !isLeased;
    this.watch(node);
  }

  /**
   * The kernel has put a write into its pages at `offset`, and it has landed `at`. The reply waits for the result. Only a misplaced append
   * delays it: an invalidation after the reply would make the kernel discard the true size, which the program's next read asks for.
   */
  written(node: Node, { isWriteBack }: WriteMode, offset: bigint, at: bigint, length: number): Promise<void> | undefined {
    const { kernel, usesLeases } = this.context.options;
    // A write to a part of a page does not make that page valid.
    if (isWriteBack || length >= PAGE_BYTES_MIN) node.hasPages = true;
    this.watch(node);
    if (!usesLeases) return undefined;
    if (at !== offset) return this.revoke(node);
    if (node.hasPages && !this.isLeased(node)) void kernel.invalidatePages(node.kernelId, offset, length);
    return undefined;
  }

  /** Resolves when the kernel has dropped all pages. */
  drop(node: Node): Promise<unknown> {
    node.hasPages = node.hasUnleasedPages = false;
    return this.dropRange(node);
  }

  /** Opens and recalls wait for it too. */
  dropRange(node: Node, offset?: bigint, length?: number): Promise<unknown> {
    const all: Promise<unknown> = Promise.all([
      node.dropping,
      this.context.options.kernel.invalidatePages(node.kernelId, offset, length),
    ]).then(() => {
      if (node.dropping === all) node.dropping = undefined;
    });
    return (node.dropping = all);
  }

  /**
   * Resolves when no page is left that is cached now. The exception is a file that this mount is writing at that moment: the write may wait for
   * this, or for a lease of the client that is waiting for this, while a page is locked by its call or by a read that waits for it.
   */
  revoke(node: Node): Promise<void> | undefined {
    if (node.hasPages) void this.drop(node);
    return node.dropping && this.dropped(node);
  }

  /** As `revoke`, unless a lease covers all pages. */
  revokeStale(node: Node): Promise<void> | undefined {
    return node.hasUnleasedPages || node.dropping || !this.isLeased(node) ? this.revoke(node) : undefined;
  }

  close(): void {
    this.watched.clear();
  }

  private async dropped(node: Node): Promise<void> {
    const { clock } = this.context.options;
    for (const startMs = clock.monotonicMs(); node.dropping;) {
      if (node.isBeingWritten && clock.monotonicMs() - startMs >= SWEEP_MS) return;
      await Promise.race([node.dropping, this.context.pause(SWEEP_MS)]);
    }
  }

  /** Without leases, the kernel asks for the attributes before each read, and compares them itself. */
  private watch(node: Node): void {
    const { clock, usesLeases, isImmutable } = this.context.options;
    if (!usesLeases || isImmutable || !node.hasPages) return;
    this.watched.add(node);
    if (this.isSweepDue) return;
    this.isSweepDue = true;
    clock.setTimer(SWEEP_MS, () => this.sweep());
  }

  private sweep(): void {
    this.isSweepDue = false;
    for (const node of this.watched) {
      const isRead = node.pageUserCount > 0 && node.hasPages;
      if (isRead && (node.hasUnleasedPages || !this.isLeased(node, SWEEP_MS))) void this.drop(node);
      if (isRead && node.hasPages) this.watch(node);
      else this.watched.delete(node);
    }
  }
}
