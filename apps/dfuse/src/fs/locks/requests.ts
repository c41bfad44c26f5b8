import { objectIdToKey } from '@daos/common';
import { LOCK_END_MAX, type LockRequest } from '@daos/dfs';
import type { NodeId } from '@daos/dfs/vfs';

import { Opcode } from '../../protocol/opcodes.js';
import { lockReply } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import type { Answer, Handler } from '../../protocol/session.js';
import { ErrnoError } from '../errno.js';
import type { Mounted } from '../mounted.js';
import type { Locks } from './local_locks.js';

/** Types of a lock, as `fcntl` numbers them. */
const F_RDLCK = 0;
const F_WRLCK = 1;
const F_UNLCK = 2;
const IS_FLOCK = 1;

/** A lock as the kernel describes it, whoever wants to know, have or free it. */
interface KernelLock {
  /** The open file that it comes through. */
  readonly handle: bigint;
  readonly type: number;
  readonly request: LockRequest;
}

/** Requests about locks. */
export class LockRequests {
  private readonly locks: Locks;
  /** By file: who may have locks of ranges, and through which open file. */
  private readonly rangeOwners = new Map<bigint, Map<string, bigint>>();
  /** By file: ends when the kernel shows what the previous holder of its locks has written. */
  private readonly catchingUp = new Map<NodeId, Promise<void>>();

  constructor(private readonly mounted: Mounted) {
    this.locks = mounted.locks;
  }

  handlers(): [number, Handler][] {
    return [
      [Opcode.GETLK, (request) => this.get(request)],
      [Opcode.SETLK, (request) => this.set(request, false)],
      [Opcode.SETLKW, (request) => this.set(request, true)],
    ];
  }

  /** A process has closed one of its descriptors of a file, which releases its locks of ranges. Undefined: it can have none. */
  closed(node: bigint, process: bigint): Promise<void> | undefined {
    const owner = process.toString(16);
    return this.rangeOwners.size > 0 && this.forgetOwner(node, owner) ? this.unlockAll(node, [{ kind: 'range', owner }]) : undefined;
  }

  /**
   * The last descriptor of an open file is closed, which releases its `flock` and its F_OFD_SETLK locks. The kernel does not name the owner
   * of those. It is whoever has locked through this open file and not closed it, which each process has by now.
   */
  released(node: bigint, handle: bigint, flockOwner: bigint | undefined): Promise<void> | undefined {
    const held: Pick<LockRequest, 'kind' | 'owner'>[] = flockOwner === undefined ? [] : [{ kind: 'flock', owner: flockOwner.toString(16) }];
    for (const [owner, through] of this.rangeOwners.get(node) ?? []) {
      if (through === handle && this.forgetOwner(node, owner)) held.push({ kind: 'range', owner });
    }
    return held.length === 0 ? undefined : this.unlockAll(node, held);
  }

  private forgetOwner(node: bigint, owner: string): boolean {
    const owners = this.rangeOwners.get(node);
    const wasKnown = owners?.delete(owner) === true;
    if (owners?.size === 0) this.rangeOwners.delete(node);
    return wasKnown;
  }

  private async unlockAll(node: bigint, held: readonly Pick<LockRequest, 'kind' | 'owner'>[]): Promise<void> {
    const { vfs } = this.mounted;
    const id = this.mounted.id(node);
    const { oid } = vfs.identify(id);
    await vfs.publish(id);
    await Promise.all(held.map((lock) => this.locks.unlock(oid, { ...lock, start: 0n, end: LOCK_END_MAX })));
  }

  private async get(request: Request): Promise<Answer> {
    const { oid } = this.mounted.vfs.identify(this.mounted.id(request.node));
    const found = await this.locks.find(oid, lockOf(request).request);
    if (!found) return lockReply({ start: 0n, end: 0n, type: F_UNLCK, pid: 0 });
    return lockReply({ ...found, type: found.isExclusive ? F_WRLCK : F_RDLCK });
  }

  private async set(request: Request, waits: boolean): Promise<Answer> {
    const { locks, rangeOwners, catchingUp } = this;
    const { vfs, sharedLocks } = this.mounted;
    const { node } = request;
    const id = this.mounted.id(node);
    const { oid } = vfs.identify(id);
    const { handle, type, request: wanted } = lockOf(request);
    if (wanted.kind === 'range' && type !== F_UNLCK)
      rangeOwners.set(node, (rangeOwners.get(node) ?? new Map<string, bigint>()).set(wanted.owner, handle));
    // The next holder reads what was written under the lock. A shared lock may take the place of an exclusive one.
    if (type !== F_WRLCK) await vfs.publish(id);
    if (type === F_UNLCK) {
      await locks.unlock(oid, wanted);
      return undefined;
    }
    // No undo: if the caller is killed, the close of its file follows this request and releases the lock.
    if (!waits) {
      if (await locks.tryLock(oid, wanted)) throw new ErrnoError('EAGAIN', 'another process holds a conflicting lock');
    } else if (!(await locks.lock(oid, wanted, () => !request.isInterrupted && !request.isAbandoned)))
      throw new ErrnoError('EINTR', 'the wait for a lock was interrupted');
    if (sharedLocks.delete(objectIdToKey(oid))) {
      const catching = vfs.catchUp(id).finally(() => catchingUp.get(id) === catching && catchingUp.delete(id));
      catching.catch(() => sharedLocks.add(objectIdToKey(oid)));
      catchingUp.set(id, catching);
    }
    await catchingUp.get(id);
    return undefined;
  }
}

function lockOf(request: Request): KernelLock {
  const handle = request.u64();
  const owner = request.u64().toString(16);
  const [start, end] = [request.u64(), request.u64()];
  const [type, pid, flags] = [request.u32(), request.u32(), request.u32()];
  const kind = (flags & IS_FLOCK) !== 0 ? 'flock' : 'range';
  return { handle, type, request: { owner, kind, isExclusive: type === F_WRLCK, start, end, pid } };
}
