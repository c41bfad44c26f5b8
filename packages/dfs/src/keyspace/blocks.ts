// Streaming transfers. Each has a few blocks in flight. When the process runs many, they get fewer and smaller ones, which bounds its memory.
import type { ArrayObject } from '@daos/client';

export const BLOCK_BYTES = 1_048_576;
const SMALL_BLOCK_BYTES = 65_536;
const WINDOW_BLOCKS_MAX = 4;
/** Shared among the windows of all transfers; each gets at least one. */
const BUDGET_BLOCKS = 48;
/** Of full size. Transfers that stall keep theirs, and the others go on with small ones. */
const LENT_BLOCKS_MAX = 80;
const SPARE_SMALL_BLOCKS_MAX = 256;

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

const spareBlocks: Buffer[] = [];
const spareSmallBlocks: Buffer[] = [];
let [transfers, lentBlocks] = [0, 0];

/** The blocks of one transfer. */
class Loan {
  private count = 0;

  constructor() {
    transfers++;
  }

  get windowBlocks(): number {
    return Math.max(1, Math.min(WINDOW_BLOCKS_MAX, Math.floor(BUDGET_BLOCKS / transfers)));
  }

  take(): Buffer {
    if (lentBlocks >= LENT_BLOCKS_MAX) return spareSmallBlocks.pop() ?? Buffer.allocUnsafeSlow(SMALL_BLOCK_BYTES);
    [this.count, lentBlocks] = [this.count + 1, lentBlocks + 1];
    return spareBlocks.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES);
  }

  /** Only after success: a failed RPC may still refer to its block. */
  recycle(block: Buffer): void {
    if (block.length < BLOCK_BYTES) return void (spareSmallBlocks.length < SPARE_SMALL_BLOCKS_MAX && spareSmallBlocks.push(block));
    [this.count, lentBlocks] = [this.count - 1, lentBlocks - 1];
    // A block is allocated only when none is spare, so `LENT_BLOCKS_MAX` bounds both kinds together.
    spareBlocks.push(block);
  }

  end(): void {
    [transfers, lentBlocks] = [transfers - 1, lentBlocks - this.count];
  }
}

/** A queued promise may fail before it is awaited. */
export function queued<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => undefined);
  return promise;
}

/** Writes a stream at an offset, and returns its length. No write is in flight when it returns or throws. */
export async function writeBlocks(array: ArrayObject, offset: number, source: Chunks): Promise<number> {
  const writes: Promise<void>[] = [];
  let [position, filled] = [offset, 0];
  let block: Buffer | undefined;
  const loan = new Loan();
  const flush = (full: Buffer): void => {
    const write = array.write({ idx: BigInt(position), nr: BigInt(filled) }, full.subarray(0, filled));
    writes.push(queued(write.then(() => loan.recycle(full))));
    [position, filled, block] = [position + filled, 0, undefined];
  };
  try {
    for await (const data of source) {
      for (let from = 0; from < data.length;) {
        block ??= loan.take();
        const free = block.length - (position % block.length) - filled;
        const length = Math.min(free, data.length - from);
        block.set(data.subarray(from, from + length), filled);
        [from, filled] = [from + length, filled + length];
        if (length === free) flush(block);
        while (writes.length > loan.windowBlocks) await writes.shift();
      }
    }
    if (block) flush(block);
    await Promise.all(writes);
    return position - offset;
  } finally {
    await Promise.allSettled(writes);
    loan.end();
  }
}

/** Reads a range ahead of its consumer. A block is valid until the next one is requested. */
export async function* readBlocks(
  offset: number,
  length: number,
  read: (into: Buffer, offset: number) => Promise<void>,
): AsyncGenerator<Buffer> {
  const reads: Promise<{ block: Buffer; data: Buffer }>[] = [];
  const end = offset + length;
  let position = offset;
  const loan = new Loan();
  const readAhead = (): void => {
    while (position < end && reads.length < loan.windowBlocks) {
      const block = loan.take();
      const data = block.subarray(0, Math.min(block.length - (position % block.length), end - position));
      reads.push(queued(read(data, position).then(() => ({ block, data }))));
      position += data.length;
    }
  };
  try {
    readAhead();
    for (let next = reads.shift(); next; next = reads.shift()) {
      const { block, data } = await next;
      readAhead();
      yield data;
      loan.recycle(block);
    }
  } finally {
    await Promise.allSettled(reads);
    loan.end();
  }
}
