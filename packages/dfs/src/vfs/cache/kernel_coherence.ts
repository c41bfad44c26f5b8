import { LeaseLevel } from '@daos/client';
import { assert } from '@daos/gurt';

import { LINK_XATTR } from '../../links/container_link.js';
import type { Context } from '../context.js';
import type { Absent, Attributes, Entry } from '../types.js';
import { keyOf } from './inode_cache.js';
import { Node, type Dentry, type Holder } from './node.js';
import { statOf } from './stat_of.js';

/** The kernel starts a timeout when it gets the reply, and rounds it up. */
const REPLY_DELAY_MS = 100;
/** The timeouts that leases allow have passed after this long. */
const RECALL_WAIT_MS_MAX = 2000;
/** After a recall, the next one is likely to follow soon. It then need not wait for the directory's lock. */
const NAMES_CONTENDED_MS = 3000;

/**
 * The names and attributes that the kernel has been given. It may cache them only under a lease, and only for as long as the targets are
 * certain to honor that, so they expire in time even if this process is paused.
 */
export class KernelCoherence {
  /** New files whose attributes the kernel may not cache and has not been given again, with the threads that have created them. */
  private readonly creators = new WeakMap<Node, number>();

  constructor(private readonly context: Context) {}

  /** As `entry`, for a file that a thread is creating with `open`. */
  created(node: Node, thread: number): Entry {
    const entry = this.entry(node, node.home);
    if (thread !== 0 && entry.attributesMs === 0) this.creators.set(node, thread);
    return entry;
  }

  /**
   * Whether a request for attributes is the permission check that ends the `open` of a new file. Linux has to ask if it has none cached.
   * The creation belongs to the same call, so its attributes are recent enough.
   */
  isCreating(node: Node, thread: number): boolean {
    return node.openCount > 0 && this.creators.get(node) === thread;
  }

  attributes(node: Node): Attributes {
    const { cache, options, store } = this.context;
    const { home, lease, state } = node;
    node.hasNewContent = false;
    this.creators.delete(node);
    const recordMs = state !== 'linked' ? Infinity : home.node === node ? cache.leasedForMs(home.at, home.holder.lease) : 0;
    const leasedMs = Math.min(recordMs, lease ? cache.leasedForMs(node.contentAt, lease) : Infinity);
    // The mtime of a buffered write may still move to that of its commit.
    const attributesMs = this.tell(node, node.modifiedNs === undefined || node.directory ? options.times.attributesMs : 0, leasedMs);
    const isRemoved = state !== 'linked' || node.absence?.isRemoved === true || node.absence?.isOrphan === true;
    this.context.sizes.told(node, node.size);
    return { node: node.kernelId, oid: node.oid, stat: statOf(node, store.chunkSizeOf(node.inode)), isRemoved, attributesMs };
  }

  /** Gives the kernel a reference to a node. `dentry`: the name that it has for it. */
  entry(node: Node, dentry: Dentry | undefined): Entry {
    const { times } = this.context.options;
    this.context.sizes.renew(node);
    const { oid, stat, isRemoved, attributesMs } = this.attributes(node);
    node.lookups++;
    node.currentLookups++;
    node.isRecentlyUsed = true;
    const nameMs = dentry?.node === node ? this.tellName(dentry, node.directory ? times.directoryNameMs : times.nameMs) : 0;
    return {
      node: node.kernelId,
      oid,
      stat,
      isRemoved,
      attributesMs,
      nameMs,
      containerLink: node.directory && node.xattrs.get(LINK_XATTR),
    };
  }

  absent(holder: Holder, name: Buffer): Absent {
    const dentry = this.context.cache.dentry(holder, keyOf(name));
    return { nameMs: dentry.node ? 0 : this.tellName(dentry, this.context.options.times.absentMs) };
  }

  /** The kernel moves its entries with their timeouts, also into a directory that is not leased. */
  renamed(...places: readonly { readonly parent: Node; readonly name: Buffer }[]): void {
    const { cache, options } = this.context;
    const dentries = places.flatMap(({ parent, name }) => (parent.directory ? [cache.dentry(parent.directory, keyOf(name))] : []));
    const toldUntilMs = Math.max(...dentries.map((dentry) => dentry.toldUntilMs));
    for (const dentry of dentries) {
      dentry.toldUntilMs = toldUntilMs;
      if (options.times.trustsNames || cache.isLeased(dentry.at, dentry.holder.lease)) continue;
      for (const told of dentry.node ? [dentry, dentry.node] : [dentry]) void this.expire(told);
    }
  }

  /**
   * Resolves when the names and attributes that a lease has covered are invalidated, or have timed out. The latter ends a deadlock: expiring
   * a name takes its directory's lock, which a call may hold while it waits for a lease of the client that is waiting for this one.
   */
  leaseEnded(subject: Node | Holder): Promise<void> | undefined {
    const { clock } = this.context.options;
    const nowMs = clock.monotonicMs();
    const holder = subject instanceof Node ? subject.directory : subject;
    const covered: (Node | Dentry)[] = subject instanceof Node ? [subject] : [];
    if (holder) holder.contendedUntilMs = nowMs + NAMES_CONTENDED_MS;
    for (const dentry of holder?.entries.values() ?? []) covered.push(dentry, ...(dentry.node?.home === dentry ? [dentry.node] : []));
    const told = covered.filter(({ toldUntilMs }) => toldUntilMs > nowMs);
    if (told.length === 0) return undefined;
    const untilMs = told.reduce((last, { toldUntilMs }) => Math.max(last, toldUntilMs), 0);
    return new Promise((resolve) => {
      const timer = clock.setTimer(Math.min(untilMs - nowMs, RECALL_WAIT_MS_MAX), resolve);
      void Promise.all(told.map((one) => this.expire(one))).then(() => resolve(timer.cancel()));
    });
  }

  /** Makes the kernel ask for a name or for attributes again, if it may be relying on them. */
  async expire(told: Node | Dentry): Promise<void> {
    const { clock, kernel } = this.context.options;
    const { toldUntilMs } = told;
    const isTold = (): boolean => toldUntilMs > clock.monotonicMs();
    if (told instanceof Node) {
      // The kernel does not know an inode until it has processed the reply that introduces it.
      while (isTold() && (await kernel.invalidateAttributes(told.kernelId)) === false && told.currentLookups > 0)
        await this.context.pause(1);
    } else if (told.holder.owner && isTold()) await kernel.expireName(told.holder.owner.id, told.name);
    if (told.toldUntilMs === toldUntilMs) told.toldUntilMs = 0;
  }

  private tellName(dentry: Dentry, wantedMs: number): number {
    const { cache, options } = this.context;
    const { lease, contendedUntilMs } = dentry.holder;
    const validMs = this.tell(dentry, wantedMs, options.clock.monotonicMs() < contendedUntilMs ? 0 : cache.leasedForMs(dentry.at, lease));
    const needsLease = validMs > 0 && !options.times.trustsNames && !options.isImmutable;
    assert(!needsLease || lease.level > LeaseLevel.NONE, 'the kernel caches a name only under a lease');
    return validMs;
  }

  /** Returns the kernel's timeout. */
  private tell(told: Node | Dentry, wantedMs: number, leasedMs: number): number {
    const { clock, times } = this.context.options;
    const validMs = times.trustsNames ? wantedMs : Math.max(0, Math.floor(Math.min(wantedMs, leasedMs - REPLY_DELAY_MS)));
    // It always grows, so that `expire` sees that it was told again.
    if (validMs > 0) told.toldUntilMs = Math.max(told.toldUntilMs + 0.001, clock.monotonicMs() + validMs + REPLY_DELAY_MS);
    return validMs;
  }
}
