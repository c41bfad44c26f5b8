import type { ObjectId } from '@daos/common';
import { LockWaiters, conflictOf, withLock, withoutRange, type FileLocks, type Lock, type LockRequest } from '@daos/dfs';

/** Locks of files, wherever they are kept. */
export type Locks = Pick<FileLocks, 'find' | 'lock' | 'tryLock' | 'unlock' | 'confirm' | 'close'> & Partial<Pick<FileLocks, 'markClosing'>>;

const SESSION = '';

/** Locks among the programs of this mount, for containers where nothing can be written. */
export class LocalLocks implements Locks {
  private readonly files = new Map<string, Lock[]>();
  private readonly waiters = new LockWaiters(() => SESSION);

  find(oid: ObjectId, request: LockRequest): Promise<Lock | undefined> {
    return Promise.resolve(conflictOf(this.of(oid), { ...request, session: SESSION }));
  }

  tryLock(oid: ObjectId, request: LockRequest): Promise<Lock | undefined> {
    const wanted = { ...request, session: SESSION };
    const conflict = conflictOf(this.of(oid), wanted);
    if (!conflict) this.keep(oid, withLock(this.of(oid), wanted));
    return Promise.resolve(conflict);
  }

  lock(oid: ObjectId, request: LockRequest, isWanted: () => boolean = () => true): Promise<boolean> {
    return this.waiters.wait(oid, request, () => this.tryLock(oid, request), isWanted);
  }

  unlock(oid: ObjectId, freed: Omit<LockRequest, 'isExclusive' | 'pid'>): Promise<void> {
    this.keep(oid, withoutRange(this.of(oid), { ...freed, session: SESSION }));
    return Promise.resolve();
  }

  /** Local locks do not expire. */
  confirm(): undefined {
    return undefined;
  }

  close(): Promise<void> {
    this.files.clear();
    return Promise.resolve();
  }

  private of(oid: ObjectId): readonly Lock[] {
    return this.files.get(keyOf(oid)) ?? [];
  }

  private keep(oid: ObjectId, locks: Lock[]): void {
    if (locks.length > 0) this.files.set(keyOf(oid), locks);
    else this.files.delete(keyOf(oid));
    this.waiters.changed(oid, true);
  }
}

function keyOf({ hi, lo }: ObjectId): string {
  return `${hi}.${lo}`;
}
