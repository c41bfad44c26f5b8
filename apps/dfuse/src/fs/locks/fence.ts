import { Opcode } from '../../protocol/opcodes.js';
import type { Handler } from '../../protocol/session.js';
import { ErrnoError } from '../errno.js';
import type { Mounted } from '../mounted.js';
import type { Node } from '../nodes/node_table.js';

/** Requests that a program makes in the belief that its locks hold. */
const FENCED = new Set<number>([Opcode.READ, Opcode.WRITE, Opcode.FSYNC, Opcode.LSEEK, Opcode.FALLOCATE, Opcode.SETATTR]);

/**
 * Fails with EIO if this mount has lost locks of the file to another client. After a pause that is unknown until the lock lease has been
 * renewed, which the result waits for. Undefined: there is nothing to wait for.
 */
export function fence(locks: Mounted['locks'], node: Node): Promise<void> | undefined {
  if (node.hasLostLocks) throw new ErrnoError('EIO', `${node.path}: its locks have expired; close the file and open it again`);
  return locks.confirm(node.oid)?.then(() => fence(locks, node));
}

/** The handler for an opcode, behind `fence` if it needs one. */
export function fenced({ locks, nodes }: Mounted, opcode: number, handler: Handler): Handler {
  if (!FENCED.has(opcode)) return handler;
  return (request) => {
    const confirming = fence(locks, nodes.get(request.node));
    return confirming ? confirming.then(() => handler(request)) : handler(request);
  };
}
