import { objectIdToString, pause, type ObjectId } from '@daos/common';
import { errorMessage, getLogger } from '@daos/gurt';

import type { Lock } from './lock_list.js';

/** Usually the close was the last one, and the lock is gone before its record is watched. */
const WATCH_AFTER_MS = 20;
const RETRY_MS = 1000;
/** A request that must not wait is refused if the holder is silent for this long. That is safe: the lock is still recorded. */
const ANSWER_WAIT_MS = 1500;

/** The lock records of a container, as one session uses them. */
export interface LockRecords {
  session(): string;
  /** Whether this session may have locks of the file. */
  hasLocks(oid: ObjectId): boolean;
  /** Stores the locks that `make` returns. If it returns one lock, so does this, unless that lock's session has died. */
  change(oid: ObjectId, make: (locks: readonly Lock[]) => readonly Lock[] | Lock): Promise<Lock | undefined>;
  /** Returns a function that resolves when the record may have changed since this call. */
  watch(oid: ObjectId): () => Promise<void>;
}

/**
 * Linux reports each `close` of a descriptor before it returns, but only afterwards that it was the last one, which releases the file's
 * `flock` and OFD locks. So that such a lock refuses no request that follows the `close`:
 *
 * 1. The holder marks the lock as `closing` before the first `close` returns.
 * 2. Another session that is about to be refused by it increments `asked`, and waits.
 * 3. The holder processes what its kernel has queued by then. If the lock is still there, it sets `answered`.
 *
 * Sessions of 0.7.0 and earlier keep the mark, and neither set it nor ask.
 */
export class ClosingLocks {
  /** By file, the number of marks so far. An entry exists while the record is watched. */
  private readonly marks = new Map<string, number>();

  constructor(private readonly records: LockRecords) {}

  /** Marks the locks that were taken through a handle. `settle` resolves when the closes that have returned have released their locks. */
  async mark(oid: ObjectId, handle: string, settle: () => Promise<void>): Promise<void> {
    const { records, marks } = this;
    const key = objectIdToString(oid);
    if (!records.hasLocks(oid)) return;
    const isNew = (lock: Lock): boolean => lock.session === records.session() && lock.handle === handle && !lock.closing;
    try {
      await records.change(oid, (locks) => update(locks, isNew, () => ({ asked: 0, answered: 0 })));
    } finally {
      const before = marks.get(key);
      marks.set(key, (before ?? 0) + 1);
      if (before === undefined) void this.answerAll(oid, key, settle);
    }
  }

  /** Repeats an attempt until the lock that is in its way, if any, is known to have been open when this was called. */
  async unlessClosed(oid: ObjectId, attempt: () => Promise<Lock | undefined>): Promise<Lock | undefined> {
    const asked = new Set<string>();
    for (;;) {
      const conflict = await attempt();
      if (!conflict?.closing || conflict.session === this.records.session() || asked.has(conflict.session)) return conflict;
      await this.ask(oid, conflict.session);
      asked.add(conflict.session);
    }
  }

  private async ask(oid: ObjectId, session: string): Promise<void> {
    const { records } = this;
    const isMarked = (lock: Lock): boolean => lock.session === session && lock.closing !== undefined;
    let asked = 0;
    await records.change(oid, (locks) => {
      asked = 1 + lastAsked(locks.filter(isMarked));
      return update(locks, isMarked, (closing) => ({ ...closing, asked }));
    });
    const isPending = (lock: Lock): boolean => isMarked(lock) && countsOf(lock).asked >= asked && countsOf(lock).answered < asked;
    for (const endMs = performance.now() + ANSWER_WAIT_MS; performance.now() < endMs;) {
      const changed = records.watch(oid);
      if (!(await records.change(oid, (locks) => locks.find(isPending) ?? locks))) return;
      await Promise.race([changed(), pause(Math.max(0, endMs - performance.now()))]);
    }
  }

  private async answerAll(oid: ObjectId, key: string, settle: () => Promise<void>): Promise<void> {
    await pause(WATCH_AFTER_MS);
    while (this.records.hasLocks(oid)) {
      const marks = this.marks.get(key);
      try {
        if (!(await this.answer(oid, settle)) && this.marks.get(key) === marks) break;
      } catch (error) {
        getLogger('dfs').debug(`cannot confirm a lock of file ${key}: ${errorMessage(error)}`);
        await pause(RETRY_MS);
      }
    }
    this.marks.delete(key);
  }

  /** Answers the questions so far, or waits for the next. False when this session has no marked lock. */
  private async answer(oid: ObjectId, settle: () => Promise<void>): Promise<boolean> {
    const { records } = this;
    const isMarked = (lock: Lock): boolean => lock.session === records.session() && lock.closing !== undefined;
    const changed = records.watch(oid);
    let marked: readonly Lock[] = [];
    await records.change(oid, (locks) => ((marked = locks.filter(isMarked)), locks));
    if (marked.length === 0) return false;
    const asked = lastAsked(marked);
    if (marked.every((lock) => countsOf(lock).answered === countsOf(lock).asked)) await changed();
    else {
      await settle();
      await records.change(oid, (locks) => update(locks, isMarked, (old) => ({ ...old, answered: Math.min(asked, old.asked) })));
    }
    return true;
  }
}

type Counts = NonNullable<Lock['closing']>;

function countsOf({ closing }: Lock): Counts {
  return closing ?? { asked: 0, answered: 0 };
}

function lastAsked(locks: readonly Lock[]): number {
  return Math.max(0, ...locks.map((lock) => countsOf(lock).asked));
}

/** The same list if no lock is chosen, which stores nothing. */
function update(locks: readonly Lock[], isChosen: (lock: Lock) => boolean, make: (counts: Counts) => Counts): readonly Lock[] {
  return locks.some(isChosen) ? locks.map((lock) => (isChosen(lock) ? { ...lock, closing: make(countsOf(lock)) } : lock)) : locks;
}
