import { memoryBudget } from '@daos/gurt';

import { mapViews } from './compact.js';

/** Views that are shorter go as clones. */
const STAGED_BYTES_MIN = 32 * 1024;
const RETAINED_BYTES_MAX = 64 * 1024 * 1024;

/** A value whose long views of bytes lie in shared memory. */
export interface Staged {
  readonly value: unknown;
  readonly memory: readonly SharedArrayBuffer[];
}

/**
 * Shared memory through which long values reach other threads, by powers of two, kept for the next ones: copying to memory
 * that is used again takes a tenth of the time of a clone. A copy fills more than half of its memory, so that
 * `compactViews` leaves it alone.
 */
export class StagingMemory {
  private readonly free = new Map<number, SharedArrayBuffer[]>();
  private readonly retainedMax = memoryBudget(RETAINED_BYTES_MAX);
  private retained = 0;

  copy(value: unknown): Staged {
    const memory: SharedArrayBuffer[] = [];
    const staged = mapViews(value, (view) => {
      if (view.length < STAGED_BYTES_MIN) return view;
      const space = this.take(2 ** Math.ceil(Math.log2(view.length)));
      memory.push(space);
      const copy = new Uint8Array(space, 0, view.length);
      copy.set(view);
      return copy;
    });
    return { value: staged, memory };
  }

  /** Nobody looks at the copies any more. */
  release({ memory }: Staged): void {
    for (const space of memory) {
      if (this.retained + space.byteLength > this.retainedMax) return;
      this.retained += space.byteLength;
      const others = this.free.get(space.byteLength);
      if (others) others.push(space);
      else this.free.set(space.byteLength, [space]);
    }
  }

  private take(bytes: number): SharedArrayBuffer {
    const space = this.free.get(bytes)?.pop();
    if (!space) return new SharedArrayBuffer(bytes);
    this.retained -= bytes;
    return space;
  }
}
