import type { Container, DaosObject, Tx } from '@daos/client';
import { isDaosError, objectIdToString, pause, type ObjectId } from '@daos/common';
import { getLogger, systemClock } from '@daos/gurt';

import { DfsError, dfsCall, isDfsError } from '../error.js';
import { Session, type LeaseClock } from '../session/session.js';
import { ClosingLocks } from './closing_locks.js';
import { conflictOf, withLock, withoutRange, type Lock } from './lock_list.js';
import { decodeLocks, encodeLocks, type LockRecord } from './lock_record.js';
import { RecordWatches } from './record_watches.js';
import { LockWaiters, type LockTry } from './waiters.js';

const log = getLogger('dfs');

const AKEY_LOCKS = Buffer.from('locks');
/** Of one file. */
const LOCKS_MAX = 4096;
/** The pauses between two reads of a contended record. */
const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 50;
/** Files whose locks a program keeps by itself; it stops when it has none for so long. */
const KEPT_MAX = 64;
const KEPT_IDLE_MS = 2000;
/** For so long the locks of a file that others wanted are not kept again. */
const SHARED_MS = 10_000;
const RETRY_MS = 1000;

/** A lock as its owner describes it. */
export type LockRequest = Omit<Lock, 'session' | 'closing'>;

type Freed = Omit<LockRequest, 'isExclusive' | 'pid'>;

/** The new locks of a file; a lock that is in the way; or the same locks, when nothing is to change. */
type Change = (locks: readonly Lock[]) => readonly Lock[] | Lock;

/** Locks that this program keeps by itself. */
interface Kept {
  readonly oid: ObjectId;
  locks: readonly Lock[];
  usedMs: number;
  /** They may have been stored although that has failed, so they must not change here any more. */
  isLeaving?: true;
}

/**
 * Locks of files among all programs that use a container: one record per file beside the superblock, changed in transactions. They are
 * advisory. The only program that locks a file keeps its locks by itself, without a trip, until another one wants some. A program that dies
 * or pauses loses its locks with its `Session`: call `confirm` before each write that relies on one.
 */
export class FileLocks {
  readonly session: Session;
  /** Owners that have locks, by file. */
  private readonly owners = new Map<string, { readonly oid: ObjectId; readonly names: Set<string> }>();
  private readonly kept = new Map<string, Kept>();
  /** By file, what a failed call may have left locked. The next change of the file's locks frees it first. */
  private readonly abandoned = new Map<string, readonly Freed[]>();
  private readonly sharedUntil = new Map<string, number>();
  /** What this program does with the record of a file, one after the other. */
  private readonly turns = new Map<string, Promise<unknown>>();
  private readonly waiters = new LockWaiters(() => this.session.id);
  private readonly watches: RecordWatches;
  private readonly closing = new ClosingLocks({
    session: () => this.session.id,
    hasLocks: (oid) => this.owners.has(objectIdToString(oid)),
    change: (oid, make) => this.change(oid, make),
    watch: (oid) => {
      const readAt = this.watches.now();
      return () => this.watches.changed(dkeyOf(oid), readAt, PAUSE_MS_MIN * 2);
    },
  });

  /**
   * `lost` hears of files whose locks are gone because this program was silent for too long; `shared` of a file whose locks were asked for:
   * others may have had some, and have written, since this program had any. A `given` session stays the caller's.
   */
  constructor(
    private readonly container: Container,
    private readonly object: DaosObject,
    lost: (oids: readonly ObjectId[]) => void = () => undefined,
    private readonly shared: (oid: ObjectId) => void = () => undefined,
    clock: LeaseClock = systemClock,
    private readonly given?: Session,
  ) {
    this.session = given ?? new Session(container, object, clock);
    this.session.usesLease = true;
    this.session.onLost.add(() => {
      const files = [...this.owners.values()].map(({ oid }) => oid);
      this.owners.clear();
      this.kept.clear();
      this.abandoned.clear();
      lost(files);
    });
    this.watches = RecordWatches.of(container, object.oid);
  }

  /** Locks, or returns the lock that is in the way. */
  tryLock(oid: ObjectId, request: LockRequest): Promise<Lock | undefined> {
    return this.closing.unlessClosed(oid, () => this.acquire(oid, request, () => undefined));
  }

  /** Waits for a lock. False: `isWanted` said no meanwhile. EDEADLK when owners of this program would wait for each other for good. */
  lock(oid: ObjectId, request: LockRequest, isWanted: () => boolean = () => true): Promise<boolean> {
    let readAt = 0;
    const tryLock: LockTry = (commit) => {
      readAt = this.watches.now();
      return this.acquire(oid, request, commit);
    };
    const changed = (pauseMs: number): Promise<void> => this.watches.changed(dkeyOf(oid), readAt, Math.min(pauseMs, PAUSE_MS_MAX));
    return this.waiters.wait(oid, request, tryLock, isWanted, changed);
  }

  /** The lock that is in the way of a wanted one; undefined: none. */
  find(oid: ObjectId, request: LockRequest): Promise<Lock | undefined> {
    return this.closing.unlessClosed(oid, () =>
      this.change(oid, (locks) => conflictOf(locks, { ...request, session: this.session.id }) ?? locks),
    );
  }

  /** A descriptor of the open file `handle` is being closed, which may release its locks. See `ClosingLocks`. */
  markClosing(oid: ObjectId, handle: string, settle: () => Promise<void>): Promise<void> {
    return this.closing.mark(oid, handle, settle);
  }

  /** Frees a range. Nothing is asked of the system when the owner has no lock of the file. */
  async unlock(oid: ObjectId, freed: Freed): Promise<void> {
    if (!this.owners.get(objectIdToString(oid))?.names.has(ownerName(freed))) return;
    let isLast = false;
    await this.change(oid, (locks) => {
      const left = withoutRange(locks, { ...freed, session: this.session.id });
      isLast = !this.holdsAny(left, freed);
      return left;
    }).catch((error: unknown) => this.abandon(oid, freed, error));
    if (isLast) this.forget(oid, freed);
    this.freed(oid);
  }

  /**
   * Makes sure that this client's locks of a file still hold; if they do not, `lost` is called before the result resolves. Undefined when
   * that needs no RPC: the lease is valid, or the client has no lock of the file.
   */
  confirm(oid: ObjectId): Promise<void> | undefined {
    if (this.owners.size === 0 || this.session.hasLease) return undefined;
    const key = objectIdToString(oid);
    return this.owners.has(key) ? dfsCall('lock', key, () => this.session.renew()) : undefined;
  }

  /** Gives all locks back. */
  async close(): Promise<void> {
    const { id } = this.session;
    this.abandoned.clear();
    const files = new Map([...this.owners, ...this.kept].map(([key, { oid }]) => [key, oid]));
    for (const kept of this.kept.values()) kept.locks = [];
    for (const [key, oid] of files) {
      await this.inTurn(key, async () => {
        this.kept.delete(key);
        await this.store(oid, ({ locks, keeper }) => ({
          locks: locks.filter(({ session }) => session !== id),
          ...(keeper !== id && { keeper }),
        }));
      });
    }
    this.owners.clear();
    if (!this.given) await this.session.end();
  }

  /** `commit` is called just before the lock is taken, and may prevent that by throwing. */
  private async acquire(oid: ObjectId, request: LockRequest, commit: () => void): Promise<Lock | undefined> {
    let mayBeStored = false;
    const conflict = await this.change(oid, (locks) => {
      const wanted = { ...request, session: this.session.id };
      const found = conflictOf(locks, wanted);
      if (found) return found;
      if (locks.length >= LOCKS_MAX)
        throw new DfsError('ENOLCK', 'lock', objectIdToString(oid), `a file can have at most ${LOCKS_MAX} locks`);
      commit();
      mayBeStored = true;
      return withLock(locks, wanted);
    }).catch((error: unknown) => {
      // An owner with other locks of the file frees this one with them.
      if (!mayBeStored || this.owners.get(objectIdToString(oid))?.names.has(ownerName(request))) throw error;
      return this.abandon(oid, request, error);
    });
    if (conflict) return conflict;
    this.remember(oid, request);
    // it may have taken the place of an exclusive one
    if (!request.isExclusive) this.freed(oid);
    return undefined;
  }

  private holdsAny(locks: readonly Lock[], by: Freed): boolean {
    return locks.some(({ session, owner, kind }) => session === this.session.id && owner === by.owner && kind === by.kind);
  }

  private freed(oid: ObjectId): void {
    this.waiters.changed(oid, this.kept.has(objectIdToString(oid)));
  }

  /** A call has failed, and its process may never call again. The range is freed when the servers can be reached. Throws `error`. */
  private abandon(oid: ObjectId, freed: Freed, error: unknown): never {
    const key = objectIdToString(oid);
    const before = this.abandoned.get(key);
    this.abandoned.set(key, [...(before ?? []), freed]);
    const retry = (): void => {
      if (!this.abandoned.has(key)) return;
      this.change(oid, (locks) => locks).then(() => this.freed(oid), later);
    };
    const later = (): void => void setTimeout(retry, RETRY_MS).unref();
    if (before) throw error;
    log.warn(`a lock call on file ${key} has failed; its range is freed when the servers reply: ${String(error)}`);
    later();
    throw error;
  }

  /** Changes the locks of a file. Returns what was in the way, if that is alive. */
  private async change(oid: ObjectId, make: Change): Promise<Lock | undefined> {
    const key = objectIdToString(oid);
    const abandoned = this.abandoned.get(key);
    if (!abandoned) return this.changeAnywhere(oid, make);
    const free = (locks: readonly Lock[], freed: Freed): Lock[] => withoutRange(locks, { ...freed, session: this.session.id });
    // Each run of `make` sees what is abandoned then: an overlapping call may have freed it, and locked the range again.
    let left: readonly Lock[] = [];
    await this.changeAnywhere(oid, (locks) => (left = (this.abandoned.get(key) ?? []).reduce(free, locks)));
    if (this.abandoned.get(key) === abandoned) {
      this.abandoned.delete(key);
      for (const freed of abandoned) if (!this.holdsAny(left, freed)) this.forget(oid, freed);
    }
    return this.change(oid, make);
  }

  private async changeAnywhere(oid: ObjectId, make: Change): Promise<Lock | undefined> {
    const key = objectIdToString(oid);
    for (let pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(PAUSE_MS_MAX, pauseMs * 2)) {
      while (!this.session.hasLease) await dfsCall('lock', key, () => this.session.renew());
      const kept = this.kept.get(key);
      if (kept && !kept.isLeaving && !this.turns.has(key)) return changeKept(kept, make);
      const { id } = this.session;
      const readAt = this.watches.now();
      const result = await this.inTurn(key, () => this.changeStored(key, oid, make));
      // what a lost session was granted is void
      if (id !== this.session.id) continue;
      if (result === 'done') return undefined;
      const { session } = result;
      if (!(await this.session.isAlive(session))) await this.inTurn(key, () => this.store(oid, (record) => without(record, session)));
      else if ('owner' in result) return result;
      // its keeper stores the locks when it sees that somebody wants them
      else await this.watches.changed(dkeyOf(oid), readAt, pauseMs);
    }
  }

  /** The same in the stored record: what is in the way, the session that keeps the locks, or `done`. */
  private async changeStored(key: string, oid: ObjectId, make: Change): Promise<'done' | Lock | { readonly session: string }> {
    const already = this.kept.get(key);
    if (already?.isLeaving) await this.storeKept(key, already);
    else if (already) return changeKept(already, make) ?? 'done';
    const { id } = this.session;
    const mayKeep = this.kept.size < KEPT_MAX && performance.now() >= (this.sharedUntil.get(key) ?? 0);
    let result: 'done' | Lock | { readonly session: string } = 'done';
    let keeps: readonly Lock[] | undefined;
    await this.store(oid, (record) => {
      const { locks, keeper } = record;
      [result, keeps] = ['done', undefined];
      if (keeper !== undefined && keeper !== id) {
        result = { session: keeper };
        return record.isRecalled ? record : { ...record, isRecalled: true };
      }
      const made = make(locks);
      if (!Array.isArray(made)) {
        result = made as Lock;
        return record;
      }
      // Only with a first lock: if the reply to this commit is lost, no stored lock is gone, and `abandon` clears the keeper.
      if (!mayKeep || locks.length > 0 || made.length === 0) {
        return made === locks && keeper === undefined ? record : { locks: made as readonly Lock[] };
      }
      keeps = made as readonly Lock[];
      return { locks: [], keeper: id };
    });
    // only now: up to the commit others may have written
    this.shared(oid);
    if (keeps && id === this.session.id) this.keep(key, oid, keeps);
    return result;
  }

  private keep(key: string, oid: ObjectId, locks: readonly Lock[]): void {
    const kept = { oid, locks, usedMs: performance.now() };
    this.kept.set(key, kept);
    void this.keepUntilWanted(key, kept);
  }

  /** Stores the locks of a file when another session has asked for them in the record, or when there have been none for a while. */
  private async keepUntilWanted(key: string, kept: Kept): Promise<void> {
    const isKept = (): boolean => this.kept.get(key) === kept;
    for (let readAt = 0; isKept();) {
      try {
        await this.watches.changed(dkeyOf(kept.oid), readAt, PAUSE_MS_MAX);
        if (!isKept()) return;
        readAt = this.watches.now();
        const isIdle = kept.locks.length === 0 && performance.now() - kept.usedMs > KEPT_IDLE_MS;
        const isRecalled = !isIdle && (await this.read(kept.oid)).isRecalled === true;
        if (isRecalled) this.sharedUntil.set(key, performance.now() + SHARED_MS);
        if (isIdle || isRecalled || kept.isLeaving) await this.inTurn(key, () => this.storeKept(key, kept));
      } catch (error) {
        if (!isKept() || isDaosError(error, 'NO_HDL')) return;
        // During a rollback, or with a handle that one has left read-only.
        if (isDfsError(error) && isDaosError(error.cause, 'BUSY', 'NO_HDL')) await pause(RETRY_MS);
        else log.warn(`file locks: ${String(error)}`);
        readAt = 0;
      }
    }
    for (const [other, until] of this.sharedUntil) if (until < performance.now()) this.sharedUntil.delete(other);
  }

  private async storeKept(key: string, kept: Kept): Promise<void> {
    if (this.kept.get(key) !== kept) return;
    const { id } = this.session;
    kept.isLeaving = true;
    // during a pause of this client, others may have taken the record over
    await this.store(kept.oid, (record) => (record.keeper === id ? { locks: kept.locks } : record));
    this.kept.delete(key);
  }

  /** Changes the record of a file in one commit. `make` may run more than once. */
  private async store(oid: ObjectId, make: (record: LockRecord) => LockRecord): Promise<void> {
    const dkey = dkeyOf(oid);
    let isModified = false;
    await dfsCall('lock', objectIdToString(oid), () =>
      this.container.runTx(async (tx) => {
        const record = await this.read(oid, tx);
        const made = make(record);
        isModified = made !== record;
        if (made === record) await tx.abort();
        else if (made.locks.length === 0 && made.keeper === undefined) await this.object.punchDkey(tx, dkey);
        else await this.object.update(tx, dkey, [{ akey: AKEY_LOCKS, type: 'single', value: encodeLocks(made) }]);
      }),
    );
    if (isModified as boolean) this.watches.modified(dkey);
  }

  private async read(oid: ObjectId, tx?: Tx): Promise<LockRecord> {
    const [value] = await this.object.fetch(tx, dkeyOf(oid), [{ akey: AKEY_LOCKS, type: 'single' }]);
    return decodeLocks(value?.data ?? new Uint8Array(0));
  }

  private async inTurn<T>(key: string, work: () => Promise<T>): Promise<T> {
    const before = this.turns.get(key) ?? Promise.resolve();
    const turn = before.catch(() => undefined).then(work);
    this.turns.set(key, turn);
    try {
      return await turn;
    } finally {
      if (this.turns.get(key) === turn) this.turns.delete(key);
    }
  }

  private remember(oid: ObjectId, lock: Pick<Lock, 'owner' | 'kind'>): void {
    const key = objectIdToString(oid);
    const known = this.owners.get(key) ?? { oid, names: new Set() };
    known.names.add(ownerName(lock));
    this.owners.set(key, known);
  }

  private forget(oid: ObjectId, lock: Pick<Lock, 'owner' | 'kind'>): void {
    const key = objectIdToString(oid);
    const names = this.owners.get(key)?.names;
    names?.delete(ownerName(lock));
    if (names?.size === 0) this.owners.delete(key);
  }
}

function changeKept(kept: Kept, make: Change): Lock | undefined {
  kept.usedMs = performance.now();
  const made = make(kept.locks);
  if (!Array.isArray(made)) return made as Lock;
  kept.locks = made as readonly Lock[];
  return undefined;
}

/** A record without what a dead session has of it. */
function without({ locks, keeper, isRecalled }: LockRecord, dead: string): LockRecord {
  const left = locks.filter(({ session }) => session !== dead);
  return keeper === dead ? { locks: left } : { locks: left, keeper, isRecalled };
}

function ownerName({ owner, kind }: Pick<Lock, 'owner' | 'kind'>): string {
  return `${kind} ${owner}`;
}

function dkeyOf(oid: ObjectId): Buffer {
  return Buffer.from(`l:${objectIdToString(oid)}`);
}
