import { DaosError } from '@daos/common';

import type { Umem } from './umem/umem.js';

/** In the place of a number: something may have changed anywhere. */
const ANYWHERE = 0;

/** In the place of the number of a dkey that never was. */
export const NO_DKEY = -1;

/**
 * What was written and is not durable yet. All reads see it at once; a crash would take it back. So a reader that tells others what
 * it has read waits for it first. One that has read something older does not.
 */
export class FreshWrites {
  /** Numbers of objects and dkeys in the batch that is being collected; an object of which anything may have changed as its negative. */
  private collected = new Set<number>();
  /** The object that was added to it last: mostly the next one, too. */
  private lastObject = ANYWHERE;
  /** The same of batches on their way to the disk, oldest first. */
  private readonly leaving: Set<number>[] = [];

  constructor(private readonly umem: Pick<Umem, 'durable'>) {}

  get isEmpty(): boolean {
    return this.collected.size === 0 && this.leaving.length === 0;
  }

  /** A dkey or something below it was modified, or without one the object as a whole, and that shows at once. */
  wrote(object: number, dkey?: number): void {
    this.collected.add(dkey ?? -object);
    if (object === this.lastObject) return;
    this.collected.add(object);
    this.lastObject = object;
  }

  /** Several modifications show from now on. */
  wroteAnywhere(): void {
    this.collected.add(ANYWHERE);
  }

  /** The batch ends. Asked now, the umem tells what becomes of it. */
  batchEnds(): void {
    if (this.collected.size === 0) return;
    this.leaving.push(this.collected);
    this.collected = new Set();
    this.lastObject = ANYWHERE;
    void this.dropWhenDurable();
  }

  private async dropWhenDurable(): Promise<void> {
    try {
      await this.umem.durable();
    } catch {
      // what a failed index has lost never becomes durable
      return;
    }
    this.leaving.shift();
  }

  /**
   * For what was read in this turn: of an object, of one of its dkeys, or without an object of the container. Undefined: it is durable.
   * DER_INPROGRESS when that does not come.
   */
  durable(object?: number, dkey?: number): Promise<void> | undefined {
    if (this.isEmpty || !this.has(object, dkey)) return undefined;
    return this.umem.durable().catch((error: unknown) => {
      throw new DaosError('INPROGRESS', 'the data read is not durable yet', { cause: error });
    });
  }

  private has(object: number | undefined, dkey: number | undefined): boolean {
    if (object === undefined || isIn(this.collected, object, dkey)) return true;
    for (const batch of this.leaving) if (isIn(batch, object, dkey)) return true;
    return false;
  }
}

function isIn(batch: ReadonlySet<number>, object: number, dkey: number | undefined): boolean {
  if (batch.has(ANYWHERE)) return true;
  return dkey === undefined ? batch.has(object) : batch.has(-object) || (dkey !== NO_DKEY && batch.has(dkey));
}
