// Streaming transfers. Each has a few blocks in flight, and fewer when the process runs many transfers, which bounds its memory.
import type { ArrayObject } from '@daos/client';

export const BLOCK_BYTES = 1_048_576;
const WINDOW_BLOCKS_MAX = 4;
/** Shared among all transfers; each gets at least one. */
const BUDGET_BLOCKS = 48;

const spareBlocks: Buffer[] = [];
let transfers = 0;

function windowBlocks(): number {
  return Math.max(1, Math.min(WINDOW_BLOCKS_MAX, Math.floor(BUDGET_BLOCKS / transfers)));
}

function takeBlock(): Buffer {
  return spareBlocks.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES);
}

/** Only after success: a failed RPC may still refer to its block. */
function recycle(block: Buffer): void {
  if (spareBlocks.length < BUDGET_BLOCKS) spareBlocks.push(block);
}

/** A queued promise may fail before it is awaited. */
export function queued<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => undefined);
  return promise;
}

/** Writes a stream at an offset, and returns its length. No write is in flight when it returns or throws. */
export async function writeBlocks(array: ArrayObject, offset: number, source: AsyncIterable<Uint8Array>): Promise<number> {
  const writes: Promise<void>[] = [];
  let [position, filled] = [offset, 0];
  let block: Buffer | undefined;
  const flush = (full: Buffer): void => {
    const write = array.write({ idx: BigInt(position), nr: BigInt(filled) }, full.subarray(0, filled));
    writes.push(queued(write.then(() => recycle(full))));
    [position, filled, block] = [position + filled, 0, undefined];
  };
  transfers++;
  try {
    for await (const data of source) {
      for (let from = 0; from < data.length;) {
        block ??= takeBlock();
        const free = BLOCK_BYTES - (position % BLOCK_BYTES) - filled;
        const length = Math.min(free, data.length - from);
        block.set(data.subarray(from, from + length), filled);
        [from, filled] = [from + length, filled + length];
        if (length === free) flush(block);
        while (writes.length > windowBlocks()) await writes.shift();
      }
    }
    if (block) flush(block);
    await Promise.all(writes);
    return position - offset;
  } finally {
    transfers--;
    await Promise.allSettled(writes);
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
  const readAhead = (): void => {
    while (position < end && reads.length < windowBlocks()) {
      const block = takeBlock();
      const data = block.subarray(0, Math.min(BLOCK_BYTES - (position % BLOCK_BYTES), end - position));
      reads.push(queued(read(data, position).then(() => ({ block, data }))));
      position += data.length;
    }
  };
  transfers++;
  try {
    readAhead();
    for (let next = reads.shift(); next; next = reads.shift()) {
      const { block, data } = await next;
      readAhead();
      yield data;
      recycle(block);
    }
  } finally {
    transfers--;
    await Promise.allSettled(reads);
  }
}
