import { BufferPool } from '@daos/cart';

/** As much as a few dozen operations of 1 MiB need at a time. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

const pool = new BufferPool(KEPT_BYTES_MAX);

/** Memory for the cells of one operation. New memory for each would cost more than the code does. */
export class Scratch {
  private readonly taken: Buffer[] = [];

  /** Bytes of any content. */
  readonly take = (length: number): Uint8Array => {
    const buffer = pool.take(length);
    this.taken.push(buffer);
    return buffer;
  };

  /** Nobody looks at any of it any more. Who is not sure of that leaves it to the garbage collector. */
  release(): void {
    for (const buffer of this.taken.splice(0)) pool.give(buffer);
  }
}
