/** The locks of one file, as a value: what POSIX says of `fcntl` and `flock`, and nothing of where they are kept. */

/** The last byte that a lock can cover; also stands for "to the end, however far that moves". */
export const LOCK_END_MAX = 2n ** 63n - 1n;

export interface Lock {
  /** A mount, or another program that uses the container. */
  readonly session: string;
  /** Within the session. An owner never conflicts with itself. */
  readonly owner: string;
  /** The open file through which the owner took it. It plays no part in conflicts; a release can be limited to it. */
  readonly handle?: string;
  /** Locks of `flock` and of `fcntl` do not see each other. */
  readonly kind: 'flock' | 'range';
  readonly isExclusive: boolean;
  readonly start: bigint;
  /** The last byte. */
  readonly end: bigint;
  /** For those who ask who is in their way. */
  readonly pid: number;
  /** Its open file may be closed already. See `ClosingLocks`. */
  readonly closing?: { readonly asked: number; readonly answered: number };
}

/** Of the locks that are in the way of a wanted one, that which begins first: programs walk through them so. Undefined: none. */
export function conflictOf(locks: readonly Lock[], wanted: Lock): Lock | undefined {
  let first: Lock | undefined;
  for (const lock of locks) if (hinders(lock, wanted) && (!first || lock.start < first.start)) first = lock;
  return first?.handle === undefined ? first : joined(locks, first);
}

/** The list with a lock that nothing is in the way of: it replaces what its owner had in its range. */
export function withLock(locks: readonly Lock[], wanted: Lock): Lock[] {
  const { handle, ...replaced } = wanted;
  const rest = withoutRange(locks, replaced);
  let { start, end } = wanted;
  const apart = rest.filter((lock) => {
    const joins = isAlike(lock, wanted) && lock.handle === handle && lock.start <= end + 1n && start <= lock.end + 1n;
    if (!joins) return true;
    if (lock.start < start) start = lock.start;
    if (lock.end > end) end = lock.end;
    return false;
  });
  return [...apart, { ...wanted, start, end }];
}

/** The list without what an owner has in a range; with a handle, without what it took through that. A lock that covers more is cut. */
export function withoutRange(locks: readonly Lock[], freed: Omit<Lock, 'isExclusive' | 'pid'>): Lock[] {
  return locks.flatMap((lock) => {
    if (!isSameOwner(lock, freed) || lock.kind !== freed.kind || lock.end < freed.start || freed.end < lock.start) return [lock];
    if (freed.handle !== undefined && lock.handle !== freed.handle) return [lock];
    const before = lock.start < freed.start ? [{ ...lock, end: freed.start - 1n }] : [];
    const after = lock.end > freed.end ? [{ ...lock, start: freed.end + 1n }] : [];
    return [...before, ...after];
  });
}

/** A lock together with the adjacent ones that differ only by their handles: to programs they are one. */
function joined(locks: readonly Lock[], lock: Lock): Lock {
  const others = locks.filter((other) => other !== lock && isAlike(other, lock)).sort((a, b) => Number(a.start - b.start));
  let { start, end } = lock;
  for (const other of others) if (other.start === end + 1n) end = other.end;
  for (const other of others.reverse()) if (other.end + 1n === start) start = other.start;
  return { ...lock, start, end };
}

function hinders(lock: Lock, wanted: Lock): boolean {
  const overlaps = lock.start <= wanted.end && wanted.start <= lock.end;
  return overlaps && lock.kind === wanted.kind && !isSameOwner(lock, wanted) && (lock.isExclusive || wanted.isExclusive);
}

function isSameOwner(a: Pick<Lock, 'session' | 'owner'>, b: Pick<Lock, 'session' | 'owner'>): boolean {
  return a.session === b.session && a.owner === b.owner;
}

function isAlike(a: Lock, b: Lock): boolean {
  return isSameOwner(a, b) && a.kind === b.kind && a.isExclusive === b.isExclusive;
}
