import type { Hlc } from '@daos/common';

import { expectMessage } from './busy_poll.js';
import { Crowd } from './crowd.js';
import type { FrameStamper } from '../frame_stamper.js';
import { wireTime } from '../wire/deadline.js';
import { FrameType } from '../wire/frame.js';
import type { FrameReceiver } from '../wire/frame_parser.js';
import { FrameParser } from '../wire/frame_parser.js';
import { FrameWriter } from '../wire/frame_writer.js';
import { UNSENT_BYTES_HIGH } from '../limits.js';
import type { NetMetrics } from '../net_metrics.js';
import type { Channel, ChannelReceiver, SharedRegion } from '../provider/provider.js';
import type { RegionQuota } from '../sharing/region_quota.js';
import type { SharingLink } from '../sharing/sharing.js';

/**
 * Of many requests that came at once, the first replies leave when they have waited so long, which is looked at after so many: the peer works on
 * them meanwhile. Else both take turns with all of them, and each is idle for half of the time.
 */
const PART_MS = 0.03;
const PART_FRAMES = 4;

/** Sends what the connections of a context wrote during one turn of the event loop. */
export class Flusher {
  private dirty: Connection[] = [];
  private readonly flush = (): void => {
    const connections = this.dirty;
    this.dirty = [];
    for (const connection of connections) connection.flush();
  };

  schedule(connection: Connection): void {
    if (this.dirty.push(connection) === 1) setImmediate(this.flush);
  }
}

/** What both kinds of connections need to know of their context. */
export interface ConnectionSide {
  readonly flusher: Flusher;
  /** The clock that messages move. */
  readonly hlc: Hlc | undefined;
  readonly metrics: NetMetrics;
  readonly regions: RegionQuota;
  readonly stamper: FrameStamper;
}

/** What the two ends of a connection have in common: a channel, a parser of what comes, a writer of what goes. */
export abstract class Connection implements FrameReceiver, ChannelReceiver, SharingLink {
  readonly writer: FrameWriter;
  protected readonly parser = new FrameParser(this);
  /** Wire time when the chunk came whose frames are being handled: the clock is read once for all of them. */
  protected receivedAt = 0;
  /** Frames of a chunk are being handled; what they make this side write leaves when the last of them is. */
  private isTaking = false;
  /** Since when frames are written and not sent, if a chunk is being handled. */
  private unsentSinceMs = 0;
  private readonly crowd = new Crowd();
  private scheduled = false;
  private closed = false;
  /** Whose memory waits in the writer: told when it is read no more. */
  private readonly lenders: (() => void)[] = [];

  constructor(
    protected readonly channel: Channel,
    private readonly common: ConnectionSide,
  ) {
    this.writer = new FrameWriter(common.metrics.frames, common.metrics.sharedBytes);
  }

  abstract onFrame: FrameReceiver['onFrame'];
  abstract landing: FrameReceiver['landing'];
  /** The bytes that came are no frames. */
  protected abstract onMalformed(error: Error): void;
  /** Called once, when nothing will come or go any more. */
  protected abstract onClosed(cause: Error | undefined): void;
  /** Unsent bytes fell below the limit. */
  abstract onDrain(): void;
  /** False when this side has nothing to write before more has come. */
  protected abstract readonly hasMoreToSay: boolean;

  /** Calls that are not answered yet. */
  protected abstract readonly callsUnderWay: number;

  get isClosed(): boolean {
    return this.closed;
  }

  /** True when so much is unsent that no more work should be taken on. */
  get isCongested(): boolean {
    return this.channel.unsentBytes + this.writer.attachedBytes > UNSENT_BYTES_HIGH;
  }

  /** Memory of others is being read, or will be, to be sent. */
  get isSending(): boolean {
    return this.channel.unsentBytes + this.writer.attachedBytes > 0;
  }

  /** Calls `done` when all that was written so far has left the process, or never will. */
  afterSent(done: () => void): void {
    if (!this.writer.isEmpty) this.sendWritten();
    this.channel.afterSent(done);
  }

  /** Calls `done` when no memory is read any more that was written so far: at once when all of it was copied. */
  protected afterRead(done: () => void): void {
    if (this.closed) done();
    else if (this.writer.attachedBytes > 0) this.lenders.push(done);
    else if (this.channel.unsentBytes > 0) this.channel.afterSent(done);
    else done();
  }

  /** A frame was written: it leaves at once if calls come one at a time, else with a part of many or at the end of this turn or chunk. */
  touch(): void {
    if (this.closed) return;
    if (this.writer.isWorthSending || this.isPartDue()) this.sendWritten();
    if (this.scheduled || this.isTaking) return;
    if (this.crowd.isAlone) {
      if (!this.writer.isEmpty) this.sendWritten();
      return;
    }
    this.scheduled = true;
    this.common.flusher.schedule(this);
  }

  flush(): void {
    this.scheduled = false;
    if (this.closed) return;
    if (!this.writer.isEmpty) this.sendWritten();
    if (this.channel.unsentBytes === 0) this.onDrain();
  }

  /** One more frame is written, and others may follow in this turn. */
  private isPartDue(): boolean {
    const frames = this.writer.frameCount;
    if (this.crowd.isHalf(frames, this.callsUnderWay)) return true;
    if (!this.isTaking) return false;
    // the second, so that a lone frame does not read the clock
    if (frames === 2) this.unsentSinceMs = performance.now();
    return frames % PART_FRAMES === 0 && performance.now() - this.unsentSinceMs > PART_MS;
  }

  private sendWritten(): void {
    this.channel.send(this.writer.take());
    const isQueued = this.channel.unsentBytes > 0;
    if (this.lenders.length > 0) this.tellLenders(isQueued);
    if (isQueued) return;
    // Nothing left in the stream: the provider has copied it all, the slab is free again.
    this.writer.recycle();
    expectMessage();
  }

  private tellLenders(isQueued: boolean): void {
    const lenders = this.lenders.splice(0);
    if (isQueued) this.channel.afterSent(() => callAll(lenders));
    else callAll(lenders);
  }

  /** Sends what was written and closes, whether or not the peer does. */
  closeAfterFlush(): void {
    this.flush();
    this.channel.closeAfterSent();
    this.close(undefined, false);
  }

  close(cause: Error | undefined, destroy = true): void {
    if (destroy) this.channel.close();
    if (this.closed) return;
    this.closed = true;
    this.parser.stop();
    callAll(this.lenders.splice(0));
    this.onClosed(cause);
  }

  receive(chunk: Buffer): void {
    this.take(() => this.parser.feed(chunk));
  }

  receiveShared(buffer: Buffer, length: number): void {
    this.take(() => this.parser.feedShared(buffer, length));
  }

  landingPlace(): Uint8Array | undefined {
    return this.parser.landingPlace();
  }

  receiveLanded(length: number): void {
    this.take(() => this.parser.landed(length));
  }

  /** Data that is landing in `place`, if it is, is thrown away from now on. False while a transfer still writes there. */
  abandonLanding(place: Uint8Array): boolean {
    return !this.parser.abandon(place) || this.channel.leaveLanding();
  }

  sendStep(step: number, ticket?: Uint8Array): void {
    const { header } = this.writer;
    this.writer.begin();
    this.common.stamper.stamp(header);
    header.type = FrameType.SHARE;
    header.value = step;
    this.writer.end(ticket && [ticket], ticket?.length ?? 0);
    this.touch();
  }

  useRegion(incoming: SharedRegion | undefined, outgoing: SharedRegion | undefined): void {
    this.parser.region = incoming;
    this.writer.region = outgoing;
  }

  /** Deadlines are told in the time that peers see in the HLC of messages, which may be ahead of the host's clock. */
  wireNow(): number {
    const { hlc } = this.common;
    return wireTime(hlc ? hlc.nowWallMs() : Date.now());
  }

  private take(parse: () => void): void {
    const { hlc } = this.common;
    this.receivedAt = wireTime(hlc ? hlc.hold() : Date.now());
    this.isTaking = true;
    try {
      parse();
    } catch (error) {
      this.parser.stop();
      this.onMalformed(error as Error);
    } finally {
      hlc?.release();
      this.isTaking = false;
    }
    if (this.writer.isEmpty) return;
    if (this.channel.isDrained && !this.hasMoreToSay) this.flush();
    else this.touch();
  }
}

function callAll(list: readonly (() => void)[]): void {
  for (const call of list) call();
}
