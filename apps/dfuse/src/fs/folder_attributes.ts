import type { DfsStat } from '@daos/dfs';

import { Opcode } from '../protocol/opcodes.js';
import type { Handler } from '../protocol/session.js';
import type { Node } from './nodes/node_table.js';

/** Requests that may change a folder in a way that its handle does not tell. */
const OTHER_CHANGES = new Set<number>([
  Opcode.SETATTR,
  Opcode.SETXATTR,
  Opcode.REMOVEXATTR,
  Opcode.RENAME,
  Opcode.RENAME2,
  Opcode.LINK,
  Opcode.RMDIR,
]);

export interface TimedStat {
  readonly stat: DfsStat;
  /** For how long the kernel may rely on it. */
  readonly validMs: number;
}

interface Known {
  readonly stat: DfsStat;
  readonly untilMs: number;
  /** `otherChanges` when it was asked for. */
  readonly otherChanges: number;
}

/**
 * The kernel asks for the attributes of a folder after each name that it has made or removed there, to check the next caller's rights. Only the
 * times have changed, and the change itself says how. So the store is asked no more often than for a folder that nobody changes.
 */
export class FolderAttributes {
  private readonly known = new WeakMap<Node, Known>();
  /** Those that have ended. */
  private otherChanges = 0;

  constructor(
    private readonly validMs: number,
    private readonly ask: (node: Node) => Promise<DfsStat>,
  ) {}

  async of(node: Node): Promise<TimedStat> {
    const { otherChanges, validMs } = this;
    const nowMs = performance.now();
    const known = this.known.get(node);
    if (known && known.untilMs > nowMs && known.otherChanges === otherChanges) {
      const stat = known.stat.afterChange(node.folder?.lastOwnChange ?? 0n);
      if (stat !== known.stat) {
        this.known.set(node, { stat, untilMs: known.untilMs, otherChanges });
        return { stat, validMs: Math.floor(known.untilMs - nowMs) };
      }
    }
    const stat = await this.ask(node);
    if (node.folder) this.known.set(node, { stat, untilMs: nowMs + validMs, otherChanges });
    return { stat, validMs };
  }

  /** The handler of a request, after which nothing is known that it may have changed. */
  watching(opcode: number, handler: Handler): Handler {
    if (!OTHER_CHANGES.has(opcode)) return handler;
    return async (request) => {
      try {
        return await handler(request);
      } finally {
        this.otherChanges++;
      }
    };
  }
}
