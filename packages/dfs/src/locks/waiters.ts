import { objectIdToString, pause, type ObjectId } from '@daos/common';

import { DfsError } from '../error.js';
import type { Lock } from './lock_list.js';

/** Pauses between two looks at a lock that others hold. */
const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 500;

/** An attempt that is blocked, by a paused client or an unreachable engine, is checked for cancellation at this interval. */
const CANCEL_CHECK_MS = 100;

type Holder = Pick<Lock, 'session' | 'owner'>;

/**
 * One attempt to get a lock: undefined on success, else the conflicting holder. If it can block, it calls `commit` before it takes the lock.
 * That throws if the wait has been cancelled; otherwise the attempt can no longer be cancelled.
 */
export type LockTry = (commit: () => void) => Promise<Holder | undefined>;

interface Waiter {
  readonly file: string;
  readonly owner: string;
  /** The owner in this session that is known to be in its way. */
  behind?: string | undefined;
  /** The locks of its file have changed since its last try began. */
  isOutdated?: boolean;
  wake?: () => void;
}

/** Those who wait for locks in one session. */
export class LockWaiters {
  private readonly waiters = new Set<Waiter>();

  constructor(private readonly session: () => string) {}

  /** Tries until it works; false: `isWanted` said no, and no lock was taken. EDEADLK when owners of this session would wait for each other's ranges in a circle. */
  async wait(
    oid: ObjectId,
    { owner, kind }: Pick<Lock, 'owner' | 'kind'>,
    tryLock: LockTry,
    isWanted: () => boolean,
    /** Resolves when another session may have changed the locks; by default after the given time. */
    changed: (pauseMs: number) => Promise<void> = (pauseMs) => pause(pauseMs * (0.5 + Math.random() / 2)),
  ): Promise<boolean> {
    const waiter: Waiter = { file: objectIdToString(oid), owner };
    this.waiters.add(waiter);
    try {
      for (let pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(PAUSE_MS_MAX, pauseMs * 2)) {
        const holder = await this.tryAs(waiter, tryLock, isWanted);
        if (!holder) return true;
        if (holder === 'cancelled' || !isWanted()) return false;
        if (waiter.isOutdated) continue;
        waiter.behind = undefined;
        if (kind === 'range' && holder.session === this.session()) this.standBehind(waiter, holder.owner);
        let timer: NodeJS.Timeout | undefined;
        await new Promise<void>((resolve, reject) => {
          timer = setInterval(() => isWanted() || resolve(), CANCEL_CHECK_MS);
          waiter.wake = resolve;
          changed(pauseMs).then(resolve, reject);
        }).finally(() => clearInterval(timer));
        if (!isWanted()) return false;
      }
    } finally {
      this.waiters.delete(waiter);
    }
  }

  /** This session has changed the locks of a file. `wakes`: its waiters try at once, which they must not where that keeps other sessions out. */
  changed(oid: ObjectId, wakes: boolean): void {
    if (this.waiters.size === 0) return;
    const file = objectIdToString(oid);
    for (const waiter of this.waiters) {
      if (waiter.file !== file) continue;
      waiter.behind = undefined;
      waiter.isOutdated = true;
      if (wakes) waiter.wake?.();
    }
  }

  private tryAs(waiter: Waiter, tryLock: LockTry, isWanted: () => boolean): Promise<Holder | 'cancelled' | undefined> {
    waiter.isOutdated = false;
    return new Promise((resolve, reject) => {
      let isCancelled = false;
      const timer = setInterval(() => {
        if (isWanted()) return;
        isCancelled = true;
        clearInterval(timer);
        resolve('cancelled');
      }, CANCEL_CHECK_MS);
      const commit = (): void => {
        if (isCancelled) throw new Error('the wait for the lock was cancelled');
        clearInterval(timer);
      };
      void tryLock(commit)
        .then(resolve, reject)
        .finally(() => clearInterval(timer));
    });
  }

  private standBehind(waiter: Waiter, holder: string): void {
    const ahead = new Set([holder]);
    for (const owner of ahead) for (const other of this.waiters) if (other.owner === owner && other.behind) ahead.add(other.behind);
    if (ahead.has(waiter.owner))
      throw new DfsError('EDEADLK', 'lock', waiter.file, 'its holder is waiting for a lock that the caller holds');
    waiter.behind = holder;
  }
}
