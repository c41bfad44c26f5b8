import { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import { FrameHeader, HEADER_BYTES } from './frame.js';
import { traceFrame } from './frame_trace.js';
import { BODY_BYTES_MAX, DATA_BYTES_MAX, INLINE_BYTES_MAX } from '../limits.js';
import type { SharedRegion } from '../provider/provider.js';

/** Data longer than this is written to where it is wanted as it arrives. */
export const LANDING_MIN = 32 * 1024;
/** Less than this is taken along with what comes behind it. */
const READ_MIN = 8 * 1024;

export interface FrameReceiver {
  /**
   * A whole frame. The body starts at `bodyStart` in `buf`, of which `view` is a view. Data of up to LANDING_MIN bytes lies
   * behind it, longer data in `landed`: what `landing` returned, undefined when nobody wanted it. When `isShared`, `buf` is
   * overwritten after this call: what is kept of it has to be copied.
   */
  onFrame(header: FrameHeader, buf: Buffer, view: DataView, bodyStart: number, landed: Uint8Array | undefined, isShared: boolean): void;
  /**
   * Where long data of the frame shall land: a buffer of at least that length, or undefined to throw the data away.
   * Throws to refuse the frame.
   */
  landing(header: FrameHeader): Uint8Array | undefined;
  /** So many bytes of the frame's long data have landed, and more are to come. */
  onLanded?(header: FrameHeader, bytes: number): void;
}

/** The shared buffer of this thread, with its view: to make one for each chunk costs as much as a frame. */
const shared: { buffer: Buffer; view: DataView } = { buffer: Buffer.alloc(0), view: new DataView(new ArrayBuffer(0)) };

/**
 * Cuts a stream of chunks into frames. Frames that lie whole in a chunk are looked at where they are; a frame that spans
 * chunks is put together in a buffer of its own; long data goes to its destination, each byte copied once.
 */
export class FrameParser {
  /** Where the data of frames with `slots` is. */
  region: SharedRegion | undefined;
  private readonly header = new FrameHeader();
  private stopped = false;

  /** Start of a frame that is not whole yet: header, body and short data. */
  private held: Buffer | undefined;
  private heldLength = 0;

  /** Frame whose long data is arriving: its first part, its body, the destination. */
  private landingBuf: Buffer | undefined;
  private landingView: DataView | undefined;
  private landingBody = 0;
  private target: Uint8Array | undefined;
  private landedBytes = 0;
  private landingLeft = 0;

  constructor(private readonly receiver: FrameReceiver) {}

  /** No more frames are handed on. */
  stop(): void {
    this.stopped = true;
    this.held = undefined;
    this.target = undefined;
    this.landingBuf = undefined;
    this.landingView = undefined;
  }

  /**
   * Throws away what is still to come of data that is landing in `target`, which is then no longer written to. False when
   * nothing lands there.
   */
  abandon(target: Uint8Array): boolean {
    if (this.target !== target) return false;
    this.target = undefined;
    return true;
  }

  /** Where the next bytes of the stream belong, when that is the middle of long data; `landed` tells how many came. */
  landingPlace(): Uint8Array | undefined {
    if (!this.target || this.landingLeft < READ_MIN) return undefined;
    return this.target.subarray(this.landedBytes, this.landedBytes + this.landingLeft);
  }

  /** The next `length` bytes of the stream are where `landingPlace` said. */
  landed(length: number): void {
    this.landedBytes += length;
    this.landingLeft -= length;
    if (this.landingLeft === 0) this.finishLanding();
    else if (this.target) this.receiver.onLanded?.(this.header, this.landedBytes);
  }

  /**
   * Takes the next bytes of the stream. Throws DER_PROTO, after which nothing more may be fed, when the bytes are no frames
   * within the limits.
   */
  feed(chunk: Buffer): void {
    this.cut(chunk, new DataView(chunk.buffer, chunk.byteOffset, chunk.length), chunk.length, false);
  }

  /** As `feed`, of the first `length` bytes of a buffer that is overwritten afterwards, and is the same most of the time. */
  feedShared(buffer: Buffer, length: number): void {
    if (buffer !== shared.buffer) {
      shared.buffer = buffer;
      shared.view = new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
    }
    this.cut(buffer, shared.view, length, true);
  }

  private cut(chunk: Buffer, view: DataView, end: number, isShared: boolean): void {
    let pos = 0;
    while (pos < end && !this.stopped) {
      if (this.landingLeft > 0) {
        pos = this.land(chunk, pos, end);
      } else if (this.held) {
        pos = this.fill(this.held, chunk, pos, end);
      } else {
        const needed = end - pos < HEADER_BYTES ? HEADER_BYTES : this.readHeader(view, pos);
        if (end - pos < needed) return this.hold(chunk, pos, end, needed);
        pos = this.deliver(chunk, view, pos, needed, isShared);
      }
    }
  }

  /** Reads a header and returns how many bytes from its start must lie in one buffer. */
  private readHeader(view: DataView, at: number): number {
    const header = this.header;
    if (!header.read(view, at)) throw new DaosError('PROTO', 'not a CaRT frame');
    if (header.bodyLength > BODY_BYTES_MAX) {
      throw new DaosError('PROTO', `a body of ${header.bodyLength} bytes exceeds the limit of ${BODY_BYTES_MAX}`);
    }
    if (header.dataLength > DATA_BYTES_MAX) {
      throw new DaosError('PROTO', `data of ${header.dataLength} bytes exceeds the limit of ${DATA_BYTES_MAX}`);
    }
    // Inline data needs no permission, so with slots each header of 64 bytes would make a server allocate 128 KiB.
    if (header.slots !== 0 && (!this.region || header.dataLength <= INLINE_BYTES_MAX)) {
      throw new DaosError('PROTO', 'unexpected data in shared memory');
    }
    const data = header.dataLength <= LANDING_MIN ? header.dataLength : 0;
    return HEADER_BYTES + header.bodyLength + data;
  }

  private hold(chunk: Buffer, pos: number, end: number, needed: number): void {
    this.held = Buffer.allocUnsafeSlow(needed);
    this.heldLength = chunk.copy(this.held, 0, pos, end);
  }

  private fill(held: Buffer, chunk: Buffer, pos: number, end: number): number {
    const taken = chunk.copy(held, this.heldLength, pos, end);
    this.heldLength += taken;
    if (this.heldLength < held.length) return pos + taken;
    const view = new DataView(held.buffer, held.byteOffset, held.length);
    const needed = this.readHeader(view, 0);
    if (needed > held.length) {
      this.hold(held, 0, held.length, needed);
    } else {
      this.held = undefined;
      this.deliver(held, view, 0, needed, false);
    }
    return pos + taken;
  }

  /** Hands on the frame that starts at `at`, or starts the landing of its data. Returns where the next bytes are. */
  private deliver(buf: Buffer, view: DataView, at: number, length: number, isShared: boolean): number {
    const header = this.header;
    const bodyStart = at + HEADER_BYTES;
    if (header.slots !== 0) {
      const target = this.receiver.landing(header);
      if (this.stopped) return at + length;
      assert(this.region, 'the header was checked');
      this.region.take(header.slots, header.dataLength, target);
      traceFrame('received', header);
      this.receiver.onFrame(header, buf, view, bodyStart, target?.subarray(0, header.dataLength), isShared);
    } else if (header.dataLength > LANDING_MIN) {
      this.keepBody(buf, view, bodyStart, isShared);
      this.target = this.receiver.landing(header);
      this.landedBytes = 0;
      this.landingLeft = header.dataLength;
    } else {
      traceFrame('received', header);
      this.receiver.onFrame(header, buf, view, bodyStart, undefined, isShared);
    }
    return at + length;
  }

  /** The body is looked at when the data behind it has come. */
  private keepBody(buf: Buffer, view: DataView, bodyStart: number, isShared: boolean): void {
    if (isShared) {
      const body = Buffer.from(buf.subarray(bodyStart, bodyStart + this.header.bodyLength));
      this.landingBuf = body;
      this.landingView = new DataView(body.buffer, body.byteOffset, body.length);
      this.landingBody = 0;
    } else {
      this.landingBuf = buf;
      this.landingView = view;
      this.landingBody = bodyStart;
    }
  }

  private land(chunk: Buffer, pos: number, end: number): number {
    const length = Math.min(this.landingLeft, end - pos);
    if (this.target) chunk.copy(this.target, this.landedBytes, pos, pos + length);
    this.landed(length);
    return pos + length;
  }

  private finishLanding(): void {
    const { landingBuf, landingView, target } = this;
    this.landingBuf = undefined;
    this.landingView = undefined;
    this.target = undefined;
    if (!landingBuf || !landingView) return;
    traceFrame('received', this.header);
    this.receiver.onFrame(this.header, landingBuf, landingView, this.landingBody, target?.subarray(0, this.header.dataLength), false);
  }
}
