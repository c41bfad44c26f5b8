import { assert } from '@daos/gurt';
import { BufferPool } from '@daos/gurt/internal';

/** An answer with one value of 1 MiB, as files have them, fits. */
const BUFFER_BYTES = 2 * 1024 * 1024;
const IDLE_MAX = 8;

/** Memory for long answers that is used again: fresh memory has to be zeroed, and each MiB of it brings the next garbage collection. */
export class ReplyMemory {
  private readonly buffers = new BufferPool(IDLE_MAX * BUFFER_BYTES);

  /** For one answer, whose parts are counted. */
  lend(): LentReply {
    return new LentReply(this.buffers);
  }
}

/** The memory of one answer. It is used again when nobody refers to any part of the answer. */
export class LentReply {
  private buffer: Buffer | undefined;
  private users = 1;

  constructor(private readonly memory: BufferPool) {}

  /** Where the answer lands. */
  readonly sink = (bytes: number): Uint8Array | undefined => {
    if (bytes > BUFFER_BYTES) return undefined;
    this.buffer ??= this.memory.take(BUFFER_BYTES);
    return this.buffer.subarray(0, bytes);
  };

  /** One more refers to it; whoever lent it does from the beginning. */
  use(): void {
    assert(this.users > 0, 'memory is not used after it was given back');
    this.users++;
  }

  /** One refers to it no more. */
  release(): void {
    assert(this.users > 0, 'memory is given back once');
    if (--this.users > 0 || !this.buffer) return;
    this.memory.give(this.buffer);
    this.buffer = undefined;
  }
}
