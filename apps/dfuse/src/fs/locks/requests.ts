import { objectIdToKey, type ObjectId } from '@daos/common';
import { LOCK_END_MAX, isDfsError, type LockRequest } from '@daos/dfs';
import type { NodeId, Vfs } from '@daos/dfs/vfs';

import { Opcode } from '../../protocol/opcodes.js';
import { lockReply } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import type { Answer, Handler } from '../../protocol/session.js';
import { ErrnoError } from '../errno.js';
import type { Mounted } from '../mounted.js';
import { Holders, type Holding } from './holders.js';

/** Types of a lock, as `fcntl` numbers them. */
const F_RDLCK = 0;
const F_WRLCK = 1;
const F_UNLCK = 2;
const IS_FLOCK = 1;

/** What lock requests need of a mounted container. */
export interface LockedFiles extends Pick<Mounted, 'id' | 'locks' | 'sharedLocks'> {
  readonly vfs: Pick<Vfs, 'identify' | 'publish' | 'catchUp'>;
}

/** The lock that a request tests, takes or releases. */
interface KernelLock {
  /** The open file that it comes through. */
  readonly handle: string;
  readonly type: number;
  readonly lock: LockRequest;
}

/** Requests about locks. `close` does not wait for the RELEASE of its file, so no request is refused before earlier ones have taken effect. */
export class LockRequests {
  private readonly holders = new Holders();
  /** By file: ends when the locks of all closes so far are released. */
  private readonly releasing = new Map<bigint, Promise<unknown>>();
  /** By file: ends when the kernel shows what the previous holder of its locks has written. */
  private readonly catchingUp = new Map<NodeId, Promise<void>>();

  constructor(
    private readonly mounted: LockedFiles,
    /** See `Session.receiveReleases`. */
    private readonly receiveReleases: (node: bigint) => Promise<void>,
  ) {}

  handlers(): [number, Handler][] {
    return [
      [Opcode.GETLK, (request) => this.get(request)],
      [Opcode.SETLK, (request) => this.set(request, false)],
      [Opcode.SETLKW, (request) => this.set(request, true)],
    ];
  }

  /** FLUSH: a process has closed a descriptor, which releases all its POSIX locks of the file. Undefined: it has none. */
  closed(node: bigint, handle: bigint, process: bigint): Promise<void> | undefined {
    if (this.holders.isEmpty) return undefined;
    const releasing = this.release(node, this.holders.closed(node, handle.toString(16), process.toString(16)));
    const marking = this.markClosing(node, handle.toString(16));
    return releasing && marking ? Promise.all([releasing, marking]).then(() => undefined) : (releasing ?? marking);
  }

  /** RELEASE: the last descriptor of an open file is closed, which releases its `flock` and its OFD locks. Undefined: it has none. */
  released(node: bigint, handle: bigint): Promise<void> | undefined {
    return this.holders.isEmpty ? undefined : this.release(node, this.holders.released(node, handle.toString(16)));
  }

  /** A failure is no reason to fail the `close`: another mount may then find the lock a little longer. */
  private markClosing(node: bigint, handle: string): Promise<void> | undefined {
    const { vfs, locks } = this.mounted;
    const holder = this.holders.locking(node, handle);
    if (!holder) return undefined;
    return (holder.marking ??= locks
      .markClosing?.(vfs.identify(this.mounted.id(node)).oid, handle, () => this.earlierCloses(node, ''))
      .catch(() => (holder.marking = undefined)));
  }

  private release(node: bigint, holdings: readonly Holding[]): Promise<void> | undefined {
    if (holdings.length === 0) return undefined;
    const { releasing } = this;
    const unlocking = this.unlockAll(node, holdings);
    const all: Promise<unknown> = Promise.allSettled([releasing.get(node), unlocking]).then(
      () => releasing.get(node) === all && releasing.delete(node),
    );
    releasing.set(node, all);
    return unlocking;
  }

  private async unlockAll(node: bigint, holdings: readonly Holding[]): Promise<void> {
    const { vfs, locks } = this.mounted;
    const id = this.mounted.id(node);
    const { oid } = vfs.identify(id);
    await vfs.publish(id);
    await Promise.all(holdings.map((holding) => locks.unlock(oid, { ...holding, start: 0n, end: LOCK_END_MAX })));
  }

  /** Resolves when the open files that were closed before a request through `handle` have lost their locks. */
  private async earlierCloses(node: bigint, handle: string): Promise<void> {
    if (this.holders.mayAwaitRelease(node, handle)) await this.receiveReleases(node);
    await this.releasing.get(node);
  }

  private async get(request: Request): Promise<Answer> {
    const { vfs, locks } = this.mounted;
    const { oid } = vfs.identify(this.mounted.id(request.node));
    const { handle, lock } = lockOf(request);
    await this.earlierCloses(request.node, handle);
    const found = await locks.find(oid, lock);
    if (!found) return lockReply({ start: 0n, end: 0n, type: F_UNLCK, pid: 0 });
    return lockReply({ ...found, type: found.isExclusive ? F_WRLCK : F_RDLCK });
  }

  private async set(request: Request, waits: boolean): Promise<Answer> {
    const { vfs, locks } = this.mounted;
    const id = this.mounted.id(request.node);
    const { oid } = vfs.identify(id);
    const { handle, type, lock } = lockOf(request);
    const holder = this.holders.of(request.node, handle);
    // The next holder reads what was written under the lock. A shared lock may take the place of an exclusive one.
    if (type !== F_WRLCK) await vfs.publish(id);
    // As on Linux, a waiting `flock` gives up its shared lock first: two that upgrade would otherwise wait for each other.
    const upgrades = waits && lock.kind === 'flock' && lock.isExclusive && holder.flock === 'shared';
    if (type === F_UNLCK || upgrades) {
      await locks.unlock(oid, lock);
      if (lock.kind === 'flock') holder.flock &&= 'unlocked';
      if (!upgrades) return undefined;
    }
    // No undo: if the caller is killed, the close of its file follows this request and releases the lock.
    try {
      await (waits ? this.wait(request, oid, { ...lock, handle }) : this.take(request, oid, { ...lock, handle }));
      if (lock.kind === 'flock') holder.flock = lock.isExclusive ? 'exclusive' : 'shared';
    } finally {
      // Only now, because another thread's close may have come during the wait. A failed call may have taken the lock too.
      if (lock.kind === 'range') holder.rangeOwners.add(lock.owner);
      holder.marking = undefined;
    }
    await this.catchUp(id, oid);
    return undefined;
  }

  private async take({ node }: Request, oid: ObjectId, lock: Required<LockRequest>): Promise<void> {
    await this.earlierCloses(node, lock.handle);
    if (await this.mounted.locks.tryLock(oid, lock)) throw new ErrnoError('EAGAIN', 'another process holds a conflicting lock');
  }

  private async wait(request: Request, oid: ObjectId, lock: Required<LockRequest>): Promise<void> {
    const attempt = (): Promise<boolean> => this.mounted.locks.lock(oid, lock, () => !request.isInterrupted && !request.isAbandoned);
    const isGranted = await attempt().catch(async (error: unknown) => {
      if (!isDfsError(error, 'EDEADLK')) throw error;
      // The cycle may lead through a closed file, whose owner ID a new one has.
      await this.earlierCloses(request.node, lock.handle);
      return attempt();
    });
    if (!isGranted) throw new ErrnoError('EINTR', 'the wait for a lock was interrupted');
  }

  private catchUp(id: NodeId, oid: ObjectId): Promise<void> | undefined {
    const { catchingUp } = this;
    const { vfs, sharedLocks } = this.mounted;
    if (sharedLocks.delete(objectIdToKey(oid))) {
      const catching = vfs.catchUp(id).finally(() => catchingUp.get(id) === catching && catchingUp.delete(id));
      catching.catch(() => sharedLocks.add(objectIdToKey(oid)));
      catchingUp.set(id, catching);
    }
    return catchingUp.get(id);
  }
}

function lockOf(request: Request): KernelLock {
  const [handle, address] = [request.u64().toString(16), request.u64().toString(16)];
  const [start, end] = [request.u64(), request.u64()];
  const [type, pid, flags] = [request.u32(), request.u32(), request.u32()];
  const kind = (flags & IS_FLOCK) !== 0 ? 'flock' : 'range';
  return { handle, type, lock: { owner: kind === 'flock' ? handle : address, kind, isExclusive: type === F_WRLCK, start, end, pid } };
}
