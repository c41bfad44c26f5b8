import { BufferPool } from '@daos/cart';

/** As much as a few dozen operations of 1 MiB need at a time. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

const pool = new BufferPool(KEPT_BYTES_MAX);

/** Memory for the cells of one operation. New memory for each would cost more than the code does. */
export class Scratch {
  private readonly taken: Buffer[] = [];

  /** Bytes of any content. */
  readonly take = (length: number): Uint8Array => {
    if (length > KEPT_BYTES_MAX) return Buffer.allocUnsafeSlow(length);
    const buffer = pool.take(length);
    this.taken.push(buffer);
    return buffer;
  };

  /** Nobody looks at any of it any more. A caller that is not sure of that leaves it to the garbage collector. */
  release(): void {
    for (const buffer of this.taken.splice(0)) pool.give(buffer);
  }
}

/** As `Promise.all`, but a failure waits for the others: until they have ended, their data may still come into memory that is used again. */
export async function allEnded<T>(reads: readonly Promise<T>[]): Promise<T[]> {
  return (await Promise.allSettled(reads)).map((outcome) => {
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  });
}
