import { LeaseLevel } from '@daos/client';
import { BufferPool } from '@daos/cart';

import { DfsError, errorOfCall } from '../error.js';
import { ChunkCache } from './cache/chunk_cache.js';
import { InodeCache } from './cache/inode_cache.js';
import { KernelCoherence } from './cache/kernel_coherence.js';
import { KernelPages } from './cache/kernel_pages.js';
import { KernelSizes } from './cache/kernel_sizes.js';
import { Loader } from './cache/loader.js';
import { Node, type Holder } from './cache/node.js';
import { WalkAhead } from './cache/walk_ahead.js';
import { Generations, requireCurrent } from './generations.js';
import { Change } from './journal/change.js';
import { BUFFERED_BYTES_MAX, Journal } from './journal/journal.js';
import { Streams } from './journal/streams.js';
import { Conflict, type VfsStore } from './store/store.js';
import type { Maybe, VfsOptions } from './types.js';
import { Miss, View, waitFor } from './view.js';

/** Each attempt but the first follows a read, a commit, or a change by another client. */
const ATTEMPTS_MAX = 1000;

/** Decides a change from the view, and returns how to make the result once it is applied. */
export type Plan<T> = (view: View, change: Change) => () => T;

/** The parts of a Vfs, and the loop that runs its operations. */
export class Context {
  /** For the copies of large writes. */
  readonly buffers = new BufferPool(BUFFERED_BYTES_MAX);
  readonly store: VfsStore;
  readonly cache: InodeCache;
  readonly loader: Loader;
  readonly chunks: ChunkCache;
  readonly kernel = new KernelCoherence(this);
  readonly pages = new KernelPages(this);
  readonly sizes = new KernelSizes(this);
  readonly journal = new Journal(this);
  readonly streams = new Streams(this);
  readonly ahead = new WalkAhead(this);
  readonly generations = new Generations(this);

  constructor(readonly options: VfsOptions) {
    this.store = options.store;
    this.cache = new InodeCache(options, (subject, level, isLost) => this.recalled(subject, level, isLost));
    this.chunks = new ChunkCache(this);
    this.loader = new Loader(this.cache, this.chunks, this.store, options.isImmutable ?? false);
  }

  /** Runs a function of the view until it lacks nothing. `startedAt`: what was read after this tick is recent enough. */
  read<T>(syscall: string, read: (view: View) => Maybe<T>, startedAt?: number): Maybe<T> {
    const view = new View(this, syscall, startedAt);
    try {
      const result = this.attempt(view, read);
      return result instanceof Promise ? this.retry(view, read, () => result) : result;
    } catch (error) {
      return this.retry(view, read, () => Promise.reject(error as Error));
    }
  }

  /**
   * Makes a change. Under exclusive leases and with granted space it goes into the cache and the journal, and is committed by the time
   * that `change.isDurable` demands. Otherwise it is committed at once, on the condition that what it has read is unchanged, and planned again otherwise.
   */
  change<T>(syscall: string, plan: Plan<T>): Maybe<T> {
    const { journal } = this;
    const generation = this.generations.current;
    let hasFlushed = false;
    return this.read(syscall, (view) => {
      requireCurrent(generation, syscall);
      const change = new Change(this, view);
      const finish = plan(view, change);
      if (change.isEmpty) {
        if (view.hasGuessed) throw new Conflict();
        return finish();
      }
      const isLeased = change.isLeased;
      const preceding = isLeased || hasFlushed ? undefined : journal.preceding();
      hasFlushed ||= !isLeased;
      const wait = preceding ?? journal.obstacleTo(change, isLeased);
      if (wait) waitFor(wait);
      const batch = journal.apply(change, isLeased);
      if (isLeased && !change.isDurable) return finish();
      return journal.commit(batch).then(finish);
    });
  }

  /** Fails with EIO if this client has lost the locks of a file. After a pause that is unknown until its session has been renewed. */
  fence(node: Node): Promise<void> | undefined {
    if (node.isFenced) throw new DfsError('EIO', 'lock', node.path, "this client's session has expired; close the file and open it again");
    return this.options.confirmLocks?.(node.oid)?.then(() => this.fence(node));
  }

  /** Before buffered data is sent: finds out whether its locks or its lease were lost during a pause. */
  async confirm(node: Node): Promise<void> {
    const { leases } = this.cache;
    await this.fence(node);
    if (node.lease && !leases.holds(node.lease, LeaseLevel.EXCLUSIVE)) await leases.renew(node.lease, LeaseLevel.EXCLUSIVE);
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.options.clock.setTimer(ms, resolve));
  }

  private attempt<T>(view: View, read: (view: View) => Maybe<T>): Maybe<T> {
    const { entering } = this.generations;
    return entering ? waitFor(entering) : read(view);
  }

  private async retry<T>(view: View, read: (view: View) => Maybe<T>, first: () => Promise<T>): Promise<T> {
    try {
      for (let attempts = 1; attempts <= ATTEMPTS_MAX; attempts++) {
        try {
          if (attempts === 1) return await first();
          view.reset();
          return await this.attempt(view, read);
        } catch (error) {
          if (error instanceof Miss) await error.wait;
          else if (error instanceof Conflict || (error instanceof DfsError && view.hasGuessed)) view.distrust();
          else throw error;
        }
      }
    } catch (error) {
      throw errorOfCall(error, view.syscall, '');
    }
    throw new DfsError('ESTALE', view.syscall, '', 'other clients keep changing the same entries');
  }

  /** The lease is lowered already, so nothing more is buffered or answered under it. */
  private recalled(subject: Node | Holder, level: LeaseLevel, isLost: boolean): Promise<void> | undefined {
    const node = subject instanceof Node ? subject : undefined;
    const waits = [
      this.journal.recalled(subject, isLost),
      node && this.streams.recalled(node, isLost),
      ...(level === LeaseLevel.NONE ? [this.kernel.leaseEnded(subject), node && this.pages.revoke(node)] : []),
    ].filter((wait) => wait !== undefined);
    return waits.length === 0 ? undefined : Promise.all(waits).then(() => undefined);
  }
}
