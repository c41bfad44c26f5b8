import { Opcode } from './opcodes.js';
import type { Request } from './request.js';

/** What the kernel asks, or gives back, on its way along a path. */
const OF_WALK = new Set<number>([Opcode.LOOKUP, Opcode.GETATTR, Opcode.READLINK, Opcode.GETXATTR, Opcode.FORGET, Opcode.BATCH_FORGET]);
/** Calls with these have no path, and are not made again. */
const OF_OPEN_FILE = new Set<number>([Opcode.READ, Opcode.WRITE, Opcode.LSEEK, Opcode.FALLOCATE, Opcode.FSYNC]);
/** A call that does not come again within so long has ended. */
const AGAIN_MS = 1000;

/** After an ESTALE the kernel looks each name of the path up anew, and makes the call once more. A second ESTALE would reach the program. */
export class Retries {
  /** Threads that were told ESTALE: when, and the node that they have looked up last since; the oldest first. */
  private readonly told = new Map<number, { readonly ms: number; found?: bigint }>();

  toldStale({ thread, opcode }: Pick<Request, 'thread' | 'opcode'>, nowMs: number): void {
    if (OF_OPEN_FILE.has(opcode)) return;
    this.told.delete(thread);
    this.told.set(thread, { ms: nowMs });
  }

  get isEmpty(): boolean {
    return this.told.size === 0;
  }

  /** To be asked once of each request. */
  isRetry({ thread, opcode }: Pick<Request, 'thread' | 'opcode'>, nowMs: number): boolean {
    for (const [other, { ms }] of this.told) {
      if (nowMs - ms <= AGAIN_MS) break;
      this.told.delete(other);
    }
    return OF_WALK.has(opcode) ? this.told.has(thread) : this.told.delete(thread);
  }

  /** Whether the second try has just come to the node of a request by a name. To be asked before `isRetry`. */
  hasFound({ thread, node }: Pick<Request, 'thread' | 'node'>): boolean {
    return this.told.get(thread)?.found === node;
  }

  found({ thread }: Pick<Request, 'thread'>, node: bigint): void {
    const told = this.told.get(thread);
    if (told) told.found = node;
  }

  walkEnded({ thread }: Pick<Request, 'thread'>): void {
    this.told.delete(thread);
  }
}
