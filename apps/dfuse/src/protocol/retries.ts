import { Opcode } from './opcodes.js';
import type { Request } from './request.js';

/** What the kernel asks, or gives back, on its way along a path. */
const OF_WALK = new Set<number>([Opcode.LOOKUP, Opcode.GETATTR, Opcode.READLINK, Opcode.GETXATTR, Opcode.FORGET, Opcode.BATCH_FORGET]);
/** A call that does not come again within so long has ended. */
const AGAIN_MS = 1000;

/** After an ESTALE the kernel looks each name of the path up anew, and makes the call once more. A second ESTALE would reach the program. */
export class Retries {
  /** Threads that were told ESTALE, and when; the oldest first. */
  private readonly toldMs = new Map<number, number>();

  toldStale({ thread }: Pick<Request, 'thread'>, nowMs: number): void {
    this.toldMs.delete(thread);
    this.toldMs.set(thread, nowMs);
  }

  get isEmpty(): boolean {
    return this.toldMs.size === 0;
  }

  /** To be asked once of each request. */
  isRetry({ thread, opcode }: Pick<Request, 'thread' | 'opcode'>, nowMs: number): boolean {
    for (const [told, ms] of this.toldMs) {
      if (nowMs - ms <= AGAIN_MS) break;
      this.toldMs.delete(told);
    }
    return OF_WALK.has(opcode) ? this.toldMs.has(thread) : this.toldMs.delete(thread);
  }

  walkEnded({ thread }: Pick<Request, 'thread'>): void {
    this.toldMs.delete(thread);
  }
}
