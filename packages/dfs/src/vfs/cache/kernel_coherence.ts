import { LeaseLevel } from '@daos/client';

import { LINK_XATTR } from '../../links/container_link.js';
import { ROOT_ID, type Absent, type Attributes, type Entry, type VfsOptions } from '../types.js';
import { keyOf, type InodeCache } from './inode_cache.js';
import { Node, type Dentry, type Holder } from './node.js';
import { statOf } from './stat_of.js';

/**
 * A recall waits this long for the kernel. It cannot wait for good: an invalidation needs locks that a call may hold while it waits for a
 * lease of the very client that is waiting for this one.
 */
const INVALIDATION_WAIT_MS = 250;
/** The kernel starts an entry's timeout when it gets the reply. */
const REPLY_DELAY_MS = 1000;

/**
 * What the kernel has been given, and when it must let go of that.
 * - It may cache a name only under a lease, whose recall expires the name.
 * - Pages that were read under a lease stay until its recall. Others are dropped after the attribute timeout, and at the next open.
 */
export class KernelCoherence {
  constructor(
    private readonly options: VfsOptions,
    private readonly cache: InodeCache,
  ) {}

  attributes(node: Node): Attributes {
    const { store, times } = this.options;
    node.hasNewContent = false;
    // The mtime of a buffered write may still move to that of its commit.
    const attributesMs = node.modifiedNs === undefined || node.directory ? times.attributesMs : 0;
    const isRemoved = node.state !== 'linked' || node.absence?.isRemoved === true;
    return { node: node.id, oid: node.oid, stat: statOf(node, store.chunkSizeOf(node.inode)), isRemoved, attributesMs };
  }

  /** Gives the kernel a reference to a node. `dentry`: the name that it has for it. */
  entry(node: Node, dentry: Dentry | undefined): Entry {
    const { times } = this.options;
    node.lookups++;
    node.isRecentlyUsed = true;
    const { oid, stat, isRemoved, attributesMs } = this.attributes(node);
    const nameMs = dentry?.node === node ? this.tell(dentry, node.directory ? times.directoryNameMs : times.nameMs) : 0;
    return { node: node.id, oid, stat, isRemoved, attributesMs, nameMs, containerLink: node.directory && node.xattrs.get(LINK_XATTR) };
  }

  absent(holder: Holder, name: Buffer): Absent {
    return { nameMs: this.tell(this.cache.dentry(holder, keyOf(name)), this.options.times.absentMs) };
  }

  /** The kernel moves its entries with their timeouts, also into a directory that is not leased. */
  renamed(...places: readonly { readonly parent: Node; readonly name: Buffer }[]): void {
    const dentries = places.flatMap(({ parent, name }) => (parent.directory ? [this.cache.dentry(parent.directory, keyOf(name))] : []));
    const toldUntilMs = Math.max(...dentries.map((dentry) => dentry.toldUntilMs));
    for (const dentry of dentries) {
      dentry.toldUntilMs = toldUntilMs;
      if (!this.options.times.trustsNames && !this.cache.isLeased(dentry.at, dentry.holder.lease)) void this.expire(dentry);
    }
  }

  /** The kernel has got pages of a file. `isLeased`: a lease has covered them since before they were read. */
  gotPages(node: Node, isLeased: boolean): void {
    node.hasPages = true;
    if (isLeased) return;
    node.hasUnleasedPages = true;
    const { clock, times, usesLeases } = this.options;
    // Without leases, the kernel asks for the attributes before each read, and compares them itself.
    if (node.isPageExpiryDue || !usesLeases) return;
    node.isPageExpiryDue = true;
    clock.setTimer(times.attributesMs, () => {
      node.isPageExpiryDue = false;
      if (node.hasUnleasedPages && node.openCount > 0) void this.dropPages(node);
    });
  }

  /** Whether the kernel may keep its pages of a file that it opens. If not, it drops them. */
  keepsPages(node: Node): boolean {
    if (this.options.times.keepsData && !node.hasUnleasedPages && this.isLeased(node)) return true;
    // A read through another handle may be about to add pages.
    if (node.openCount <= 1) node.hasPages = node.hasUnleasedPages = false;
    return false;
  }

  isLeased({ lease }: Node): boolean {
    return this.options.isImmutable === true || (lease !== undefined && this.cache.leases.holds(lease, LeaseLevel.SHARED));
  }

  dropPages(node: Node): Promise<void> {
    node.hasUnleasedPages = false;
    return this.options.kernel.invalidatePages(node.id);
  }

  /** Invalidates what a lease has covered. */
  leaseEnded(subject: Node | Holder): Promise<void> | undefined {
    const { kernel, clock } = this.options;
    const waits: Promise<void>[] = [];
    if (subject instanceof Node) {
      const { id, lookups, openCount, hasPages, directory } = subject;
      if (lookups === 0 && openCount === 0 && id !== ROOT_ID) return undefined;
      // No program can read the pages of a closed file before the next open has dropped them.
      subject.hasUnleasedPages ||= hasPages;
      waits.push(hasPages && openCount > 0 ? this.dropPages(subject) : kernel.invalidateAttributes(id));
      for (const dentry of directory?.entries.values() ?? []) waits.push(...this.expire(dentry));
    } else for (const { node } of subject.entries.values()) if (node) waits.push(kernel.invalidateAttributes(node.id));
    return new Promise((resolve) => {
      const timer = clock.setTimer(INVALIDATION_WAIT_MS, resolve);
      void Promise.all(waits).then(() => resolve(timer.cancel()));
    });
  }

  /** Makes the kernel look a name up again, if it may be relying on it. */
  expire(dentry: Dentry): Promise<void>[] {
    const { owner } = dentry.holder;
    if (!owner || dentry.toldUntilMs <= this.options.clock.monotonicMs()) return [];
    dentry.toldUntilMs = 0;
    return [this.options.kernel.expireName(owner.id, dentry.name)];
  }

  private tell(dentry: Dentry, validMs: number): number {
    const { clock, times } = this.options;
    const { lease } = dentry.holder;
    if (validMs === 0 || !(times.trustsNames || this.cache.isLeased(dentry.at, lease))) return 0;
    dentry.toldUntilMs = clock.monotonicMs() + validMs + REPLY_DELAY_MS;
    return validMs;
  }
}
