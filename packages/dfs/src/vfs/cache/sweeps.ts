import { LruMap } from '@daos/gurt';

import type { Context } from '../context.js';
import type { Holder, Node } from './node.js';

/** Misses in one directory that start its sweep. */
const MISSES_MIN = 3;
/** A directory is swept again after one miss for this many of its entries. */
const ENTRIES_PER_MISS = 4;
const SWEEPS_MAX = 4096;
/** A directory in which nothing was read for this long gives up its files. Exhausted credit is renewed as often. */
const IDLE_MS = 60_000;
/** Entries that may be loaded before any is used. */
const CREDIT_MIN = 512;
const CREDIT_MAX = 4096;
/** It is high because hits are rare at first: among 100,000 files, one read in 200 meets the first 512. */
const CREDIT_PER_HIT = 32;
const BALANCE_MAX = 64;
/** From this balance on, the first miss in a directory starts its sweep. */
const BALANCE_EAGER = 32;

/** One pass of the read-ahead over a directory whose files are read in an unpredictable order. */
export class Sweep {
  /** The files that it has loaded, or is loading, and that were not read yet. */
  readonly unread = new Set<Node>();
  /** The remaining names, while it is under way. */
  pages: AsyncIterator<Buffer[], Buffer[]> | undefined;
  isLoading = false;
  /** Entries that it has passed. */
  passed = 0;
  misses = 0;
  /** That of the directory's lease at the last miss. */
  heldSince: number;
  readMs = 0;

  constructor(readonly holder: Holder) {
    this.heldSince = holder.lease.heldSince;
  }
}

/**
 * Decides which directories `WalkAhead` sweeps, and how far. Each loaded entry costs credit, and only hits earn it. Credit and balance
 * belong to the mount, because a data set may have thousands of directories that are each too small to learn from.
 */
export class Sweeps {
  private readonly byHolder = new LruMap<Holder, Sweep>(SWEEPS_MAX, (_, sweep) => this.end(sweep));
  private credit = 0;
  private renewedMs = -Infinity;
  /** Recent hits, less the files that were given up unread. */
  private balance = 0;

  constructor(private readonly context: Context) {}

  get hasCredit(): boolean {
    return this.credit > 0;
  }

  /** For each hit or miss in a directory. */
  use(holder: Holder): Sweep {
    const { byHolder } = this;
    const nowMs = this.context.options.clock.monotonicMs();
    for (const oldest of byHolder.keys()) {
      const idle = byHolder.peek(oldest) as Sweep;
      if (nowMs - idle.readMs < IDLE_MS) break;
      byHolder.delete(oldest);
      this.end(idle);
    }
    if (nowMs - this.renewedMs >= IDLE_MS) [this.credit, this.renewedMs] = [Math.max(this.credit, CREDIT_MIN), nowMs];
    let sweep = byHolder.get(holder);
    if (!sweep) byHolder.set(holder, (sweep = new Sweep(holder)));
    sweep.readMs = nowMs;
    return sweep;
  }

  hit(): void {
    this.balance = Math.min(BALANCE_MAX, this.balance + 1);
    this.credit = Math.min(CREDIT_MAX, this.credit + (this.balance > 0 ? CREDIT_PER_HIT : 1));
  }

  /** Returns whether the sweep should start. Only misses since another client last changed the directory count. */
  miss(sweep: Sweep, isWalked: boolean): boolean {
    const { heldSince } = sweep.holder.lease;
    const hasChanged = sweep.heldSince !== heldSince;
    if (hasChanged) [sweep.heldSince, sweep.misses] = [heldSince, 0];
    if (sweep.pages) return false;
    const isEager = this.balance >= BALANCE_EAGER && sweep.passed === 0 && !hasChanged && !isWalked;
    if (++sweep.misses < Math.max(MISSES_MIN, sweep.passed / ENTRIES_PER_MISS) && !isEager) return false;
    sweep.misses = sweep.passed = 0;
    return true;
  }

  spend(entries: number): void {
    this.credit -= entries;
  }

  /** Keeps a file's inode, and its content when that comes, until `release`. */
  reserve(sweep: Sweep, node: Node): void {
    if (node.unreadIn || this.byHolder.peek(sweep.holder) !== sweep) return;
    node.unreadIn = sweep.unread.add(node);
    this.context.chunks.pin(node);
  }

  /** Returns whether it was reserved. */
  release(node: Node): boolean {
    if (!node.unreadIn?.delete(node)) return false;
    node.unreadIn = undefined;
    this.context.chunks.unpin(node);
    return true;
  }

  private end({ unread }: Sweep): void {
    this.balance = Math.max(-BALANCE_MAX, this.balance - unread.size);
    for (const node of unread) this.release(node);
  }
}
