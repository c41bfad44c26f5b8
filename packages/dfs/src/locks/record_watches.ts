import { LeaseLevel, type Container, type ObjectLease } from '@daos/client';
import { pause, type ObjectId } from '@daos/common';

/** A waiter also looks again after this long, because a holder that dies changes no record. */
const WATCH_MS = 2500;
/** Watches that nobody waits for are dropped beyond this number. */
const WATCHES_MAX = 256;

interface Watch {
  readonly lease: ObjectLease;
  changedAt: number;
  readonly waiters: Set<() => void>;
}

const watchesOf = new WeakMap<Container, RecordWatches>();

/** Waits for changes of the lock records of a container. A shared lease on a record is recalled before another client modifies it. */
export class RecordWatches {
  private readonly watches = new Map<string, Watch>();

  private constructor(
    private readonly container: Container,
    private readonly oid: ObjectId,
  ) {}

  /** One per container handle, because the modifications of a handle recall none of its own leases. */
  static of(container: Container, oid: ObjectId): RecordWatches {
    let watches = watchesOf.get(container);
    if (!watches) watchesOf.set(container, (watches = new RecordWatches(container, oid)));
    return watches;
  }

  /** The moment before a record is read. */
  now(): number {
    return this.container.leaseSession().tick();
  }

  /**
   * Resolves when the record may have changed since it was read at `readAt`. While it is contended, and with servers that grant no leases,
   * that is after `pauseMs`.
   */
  async changed(dkey: Buffer, readAt: number, pauseMs: number): Promise<void> {
    const session = this.container.leaseSession();
    const watch = this.watchOf(dkey);
    const { lease } = watch;
    if (lease.level === LeaseLevel.NONE && session.mayGet(lease, LeaseLevel.SHARED)) await session.acquire([lease], LeaseLevel.SHARED);
    if (lease.heldSince < readAt && watch.changedAt < readAt) {
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          clearTimeout(timer);
          watch.waiters.delete(wake);
          resolve();
        };
        const timer = setTimeout(wake, WATCH_MS).unref();
        watch.waiters.add(wake);
      });
    }
    // A recall precedes its modification, and waiters that come back at once would keep others out.
    await pause(pauseMs * (0.5 + Math.random() / 2));
  }

  /** The record has been modified through this handle. */
  modified(dkey: Buffer): void {
    const watch = this.watches.get(dkey.toString());
    if (watch) this.wake(watch);
  }

  private wake(watch: Watch): undefined {
    watch.changedAt = this.now();
    for (const wake of [...watch.waiters]) wake();
  }

  private watchOf(dkey: Buffer): Watch {
    const known = this.watches.get(dkey.toString());
    if (known) return known;
    const session = this.container.leaseSession();
    for (const [key, { lease, waiters }] of this.watches.size >= WATCHES_MAX ? this.watches : []) {
      if (waiters.size === 0 && this.watches.delete(key)) session.forget(lease);
    }
    const watch: Watch = { lease: session.lease(this.oid, dkey, { recalled: () => this.wake(watch) }), changedAt: 0, waiters: new Set() };
    this.watches.set(dkey.toString(), watch);
    return watch;
  }
}
