import type { LockRequest } from '@daos/dfs';

import { Opcode } from '../../protocol/opcodes.js';
import { lockReply } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import type { Answer, Handler } from '../../protocol/session.js';
import { ErrnoError } from '../errno.js';
import type { Mounted } from '../mounted.js';
import type { Node } from '../nodes/node_table.js';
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

  private async get(request: Request): Promise<Answer> {
    const { oid } = this.mounted.nodes.get(request.node);
    const found = await this.locks.find(oid, lockOf(request).request);
    if (!found) return lockReply({ start: 0n, end: 0n, type: F_UNLCK, pid: 0 });
    return lockReply({ ...found, type: found.isExclusive ? F_WRLCK : F_RDLCK });
  }

  private async set(request: Request, waits: boolean): Promise<Answer> {
    const { locks } = this;
    const node = this.mounted.nodes.get(request.node);
    const { oid } = node;
    const { handle, type, request: wanted } = lockOf(request);
    if (wanted.kind === 'range' && type !== F_UNLCK) (node.rangeOwners ??= new Map()).set(wanted.owner, handle);
    // the next holder of the lock reads what was written under it
    await this.mounted.nodes.writes.settled(node);
    if (type === F_UNLCK) {
      await locks.unlock(oid, wanted);
      return undefined;
    }
    // no undo: if the caller is killed, the close of its file follows this request and releases the lock
    if (!waits) {
      if (await locks.tryLock(oid, wanted)) throw new ErrnoError('EAGAIN', 'another process holds a conflicting lock');
    } else if (!(await locks.lock(oid, wanted, () => !request.isInterrupted && !request.isAbandoned)))
      throw new ErrnoError('EINTR', 'the wait for a lock was interrupted');
    if (node.isOutdated) {
      node.isOutdated = false;
      node.forgetting = this.catchUp(node).catch((error: unknown) => {
        node.isOutdated = true;
        throw error;
      });
    }
    await node.forgetting;
    return undefined;
  }

  /**
   * The holder of a lock reads what the holder before has written, and finds what that has put in the place of the file. New attributes are not
   * enough: a mapping never asks for them.
   */
  private async catchUp(node: Node): Promise<void> {
    const { nodes, source } = this.mounted;
    nodes.recent.outdate(node);
    await Promise.all([source.surroundings.forgetContent(node.id), nodes.lostNames.doubtLost(node)]);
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
