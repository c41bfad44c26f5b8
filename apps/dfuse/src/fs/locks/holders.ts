import type { LockRequest } from '@daos/dfs';

/** The locks that an owner has of a file; with a handle, those that it took through that. */
export type Holding = Pick<LockRequest, 'kind' | 'owner' | 'handle'>;

/** An open file through which locks have been requested. */
export interface Holder {
  /** Its last `flock` call that succeeded; undefined if it has never had that lock. */
  flock: 'shared' | 'exclusive' | 'unlocked' | undefined;
  /** The owners that may have locked ranges through it: itself, and processes. */
  readonly rangeOwners: Set<string>;
  /** One of its descriptors has been closed, which may have been the last. */
  isFlushed: boolean;
  /** Other mounts have been told of that, for all its locks. */
  marking?: Promise<void> | undefined;
}

/**
 * Which locks a close releases. The kernel identifies an owner by an address: that of the open file for `flock` and OFD locks, and that of
 * the process's descriptor table for POSIX locks. It can give a closed file's address to a new one before the RELEASE arrives. Handles are
 * ours, and stay unique until then. So:
 *
 * - A `flock` is owned by its handle.
 * - A range is owned by the address, because FUSE does not tell an OFD lock from a POSIX lock, which spans handles. It also records the
 *   handle that locked it last. FLUSH releases the ranges of its process's address; RELEASE those of its handle, and no others.
 *
 * A new file can therefore take over ranges of the closed one with its address. That is safe: their release is due.
 */
export class Holders {
  /** By node and handle. */
  private readonly files = new Map<bigint, Map<string, Holder>>();

  get isEmpty(): boolean {
    return this.files.size === 0;
  }

  /** It is kept until `released`. */
  of(node: bigint, handle: string): Holder {
    const holders = this.files.get(node) ?? new Map<string, Holder>();
    const holder = holders.get(handle) ?? { flock: undefined, rangeOwners: new Set(), isFlushed: false };
    this.files.set(node, holders.set(handle, holder));
    return holder;
  }

  /** A process has closed a descriptor. Returns what to release. */
  closed(node: bigint, handle: string, process: string): Holding[] {
    let hasLocked = false;
    for (const [through, holder] of this.files.get(node) ?? []) {
      if (through === handle) holder.isFlushed = true;
      if (holder.rangeOwners.delete(process)) hasLocked = true;
    }
    return hasLocked ? [{ kind: 'range', owner: process }] : [];
  }

  /** The open file, if it has locks that its RELEASE would free. */
  locking(node: bigint, handle: string): Holder | undefined {
    const holder = this.files.get(node)?.get(handle);
    return holder && (holder.flock === 'shared' || holder.flock === 'exclusive' || holder.rangeOwners.size > 0) ? holder : undefined;
  }

  /** The last descriptor of an open file has been closed. Returns what to release. */
  released(node: bigint, handle: string): Holding[] {
    const holders = this.files.get(node);
    const holder = holders?.get(handle);
    if (!holders || !holder) return [];
    holders.delete(handle);
    if (holders.size === 0) this.files.delete(node);
    const ranges = [...holder.rangeOwners].map((owner): Holding => ({ kind: 'range', owner, handle }));
    return holder.flock ? [{ kind: 'flock', owner: handle }, ...ranges] : ranges;
  }

  /** Whether an open file other than `handle` may have been closed with locks, and its RELEASE has not arrived. */
  mayAwaitRelease(node: bigint, handle: string): boolean {
    for (const [through, { flock, rangeOwners, isFlushed }] of this.files.get(node) ?? []) {
      if (through !== handle && isFlushed && (flock || rangeOwners.size > 0)) return true;
    }
    return false;
  }
}
