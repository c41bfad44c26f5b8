import { LogLevel, type Counter } from '@daos/gurt';

import { BodyWriter } from './body_writer.js';
import { FrameHeader, HEADER_BYTES } from './frame.js';
import { frameLog, traceFrame } from './frame_trace.js';

/** Data blocks up to this length are copied behind the body: cheaper than one more entry of a gather list. */
const COPY_MAX = 16 * 1024;

/**
 * Bytes that are sent before the turn of the event loop is over, while there is room in the slab; it is then written anew.
 */
const EARLY_BYTES = 192 * 1024;
const NO_BLOCKS: readonly Uint8Array[] = [];

/** Writes frames into slabs and gathers what belongs behind them. */
export class FrameWriter extends BodyWriter {
  readonly header = new FrameHeader();
  /** Bytes of data that wait to be taken, not counting what was copied. */
  attachedBytes = 0;
  /** Frames that wait to be taken. */
  frameCount = 0;
  /** Enough is written for a send of its own. */
  isWorthSending = false;

  constructor(private readonly frames?: Counter) {
    super();
  }

  /**
   * Starts a frame. The caller fills in `header`, writes the body, and calls `end`. Should the body throw, the next `begin` forgets the frame.
   */
  override begin(): this {
    this.pos = this.start;
    if (this.pos + HEADER_BYTES > this.buf.length) this.nextSlab(HEADER_BYTES);
    this.pos += HEADER_BYTES;
    return this;
  }

  /** Finishes the frame with `dataLength` bytes of `data` behind it. Long blocks are not copied. */
  override end(data: readonly Uint8Array[] = NO_BLOCKS, dataLength = 0): void {
    const { header } = this;
    header.bodyLength = this.pos - this.start - HEADER_BYTES;
    header.dataLength = dataLength;
    this.frameCount++;
    this.frames?.increment();
    if (frameLog.enabled(LogLevel.DEBUG)) traceFrame('sent', header);
    header.write(this.view, this.start);
    if (dataLength > 0 && dataLength <= COPY_MAX) for (const block of data) this.encoded(block);
    this.start = this.pos;
    if (dataLength > COPY_MAX) {
      this.attachedBytes += dataLength;
      for (const block of data) if (block.length > 0) this.attach(block);
    }
    this.isWorthSending = this.start - this.taken >= EARLY_BYTES;
  }

  override take(): Uint8Array[] {
    this.attachedBytes = 0;
    this.frameCount = 0;
    this.isWorthSending = false;
    return super.take();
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
