import type { Counter } from '@daos/gurt';

import { INLINE_BYTES_MAX } from '../limits.js';
import type { SharedRegion } from '../provider/provider.js';
import { BodyWriter } from './body_writer.js';
import { FrameHeader, HEADER_BYTES } from './frame.js';
import { traceFrame } from './frame_trace.js';

/** Data blocks up to this length are copied behind the body: cheaper than one more entry of a gather list. */
const COPY_MAX = 16 * 1024;

/**
 * Bytes that are sent before the turn of the event loop is over, while there is room in the slab; it is then written anew.
 */
const EARLY_BYTES = 192 * 1024;

/** Writes frames into slabs and gathers what belongs behind them. */
export class FrameWriter {
  readonly header = new FrameHeader();
  private readonly out = new BodyWriter();
  /** Bytes of data that wait to be taken, not counting what was copied. */
  attachedBytes = 0;
  /** Takes bulk data while it has free space. */
  region: SharedRegion | undefined;
  private unsentFrames = 0;

  constructor(
    private readonly frames?: Counter,
    private readonly sharedBytes?: Counter,
  ) {}

  /** Frames that wait to be taken. */
  get frameCount(): number {
    return this.unsentFrames;
  }

  get isEmpty(): boolean {
    return this.unsentFrames === 0;
  }

  /** Enough is written for a send of its own. */
  get isWorthSending(): boolean {
    return this.out.pendingBytes >= EARLY_BYTES;
  }

  /**
   * Starts a frame and returns where its body goes. The caller fills in `header`, writes the body, and calls `end`.
   * Should the body throw, the next `begin` forgets the frame.
   */
  begin(): BodyWriter {
    this.out.begin();
    this.out.ensure(HEADER_BYTES);
    this.out.pos += HEADER_BYTES;
    return this.out;
  }

  /** Finishes the frame with `dataLength` bytes of `data` behind it. Long blocks are not copied, except to shared memory. */
  end(data: readonly Uint8Array[] = [], dataLength = 0): void {
    const { out, header } = this;
    header.bodyLength = out.pos - out.start - HEADER_BYTES;
    header.dataLength = dataLength;
    header.slots = dataLength > INLINE_BYTES_MAX ? this.share(data, dataLength) : 0;
    this.unsentFrames++;
    this.frames?.increment();
    traceFrame('sent', header);
    header.write(out.view, out.start);
    if (dataLength > 0 && dataLength <= COPY_MAX) for (const block of data) out.encoded(block);
    out.end();
    if (dataLength <= COPY_MAX || header.slots !== 0) return;
    this.attachedBytes += dataLength;
    for (const block of data) if (block.length > 0) out.attach(block);
  }

  private share(data: readonly Uint8Array[], dataLength: number): number {
    // If the caller has detached a block since, what the slots held before would pass for its data.
    const slots = this.region && totalLength(data) === dataLength ? this.region.put(data) : 0;
    if (slots !== 0) this.sharedBytes?.increment(dataLength);
    return slots;
  }

  take(): Uint8Array[] {
    this.attachedBytes = 0;
    this.unsentFrames = 0;
    return this.out.take();
  }

  /** Starts over at the beginning of the slab. Only when everything taken has left the process. */
  recycle(): void {
    this.out.recycle();
  }
}

export function totalLength(blocks: readonly Uint8Array[] | undefined): number {
  if (blocks === undefined) return 0;
  if (blocks.length === 1) return (blocks[0] as Uint8Array).length;
  let total = 0;
  for (const block of blocks) total += block.length;
  return total;
}

/** The part [offset, offset + length) of blocks that lie one behind the other, as views. */
export function sliceBlocks(blocks: readonly Uint8Array[], offset: number, length: number): Uint8Array[] {
  const out: Uint8Array[] = [];
  let skip = offset;
  let left = length;
  for (const block of blocks) {
    if (left === 0) break;
    if (skip >= block.length) {
      skip -= block.length;
      continue;
    }
    const part = block.subarray(skip, Math.min(block.length, skip + left));
    skip = 0;
    left -= part.length;
    out.push(part);
  }
  return out;
}
