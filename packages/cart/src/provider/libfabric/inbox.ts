import { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';
import type { FabricEndpoint } from '@daos/native/internal';

import type { ChannelReceiver } from '../provider.js';
import { CREDITS, HEADER_BYTES, MESSAGE_BYTES, Tag, readHeader, remoteKeyIn } from './message.js';
import type { Outbox } from './outbox.js';
import type { PostQueue } from './post_queue.js';

/** A read cannot be stopped, and delays the messages behind it, so a block is read in parts. */
const READ_BYTES_MAX = 4 * 1024 * 1024;
/** For bytes without a landing place: large bodies, and the data of canceled calls. */
const SCRATCH_BYTES = 256 * 1024;

/** What is left of a message. */
interface Pending {
  bytes: Buffer | undefined;
  readonly remoteKey: Buffer;
  readonly offeredBytes: number;
  readBytes: number;
}

interface Read {
  readonly region: number;
  readonly length: number;
  /** Undefined when it goes to the landing place. */
  readonly scratch: Buffer | undefined;
}

/**
 * The receiving half of a channel. It delivers the stream in order, and reads each offered block to where the receiver wants it. Receive
 * buffers are always posted again at once, so credits and pings pass a paused receiver.
 */
export class Inbox {
  isPaused = false;
  private isClosed = false;
  private readonly region: number;
  private readonly slots: { readonly message: Buffer; readonly payload: Buffer }[] = [];
  private readonly pending: Pending[] = [];
  private read: Read | undefined;

  constructor(
    private readonly endpoint: FabricEndpoint,
    private readonly receives: PostQueue,
    private readonly reads: PostQueue,
    private readonly outbox: Outbox,
  ) {
    const memory = Buffer.alloc(Tag.FIRST_SEND * MESSAGE_BYTES);
    this.region = endpoint.register(memory);
    for (let slot = Tag.FIRST_RECEIVE; slot < Tag.FIRST_SEND; slot++) {
      const message = memory.subarray(slot * MESSAGE_BYTES, (slot + 1) * MESSAGE_BYTES);
      this.slots.push({ message, payload: message.subarray(HEADER_BYTES) });
      this.post(slot);
    }
  }

  /** A read into the receiver's landing place is in flight. */
  get isLanding(): boolean {
    return this.read !== undefined && !this.read.scratch;
  }

  /** DER_PROTO. */
  received(slot: number, length: number, receiver: ChannelReceiver): void {
    const { outbox, pending } = this;
    const buffers = this.slots[slot];
    assert(buffers, 'the tag is that of a receive buffer');
    const { isPing, credits, offeredBytes } = readHeader(buffers.message, length);
    const payloadBytes = length - HEADER_BYTES;
    if (isPing) outbox.demandMessage(false);
    outbox.returned(credits);
    outbox.notify();
    if (this.isClosed) return;
    if (offeredBytes > 0 || (payloadBytes > 0 && (this.isPaused || pending.length > 0))) {
      if (pending.length === CREDITS) throw new DaosError('PROTO', 'the peer has exceeded its credits');
      const copy = Buffer.from(buffers.message.subarray(0, length));
      pending.push({ bytes: copy.subarray(HEADER_BYTES), remoteKey: remoteKeyIn(copy), offeredBytes, readBytes: 0 });
    } else if (payloadBytes > 0) {
      outbox.owe(false);
      receiver.receiveShared(buffers.payload, payloadBytes);
    }
    this.post(slot);
  }

  readCompleted(receiver: ChannelReceiver): void {
    const { read } = this;
    const [first] = this.pending;
    assert(read && first, 'a read belongs to the first pending message');
    this.endpoint.revoke(read.region);
    this.read = undefined;
    first.readBytes += read.length;
    // first, so that the credit is not behind a reply to these bytes
    if (first.readBytes === first.offeredBytes) this.consumed(first);
    if (read.scratch) receiver.receive(read.scratch);
    else receiver.receiveLanded(read.length);
  }

  /** Delivers pending messages, up to the next block that has to be read. */
  deliver(receiver: ChannelReceiver): void {
    for (let first = this.pending[0]; first && !this.read && !this.isPaused; first = this.pending[0]) {
      const { bytes } = first;
      if (!bytes) return this.startRead(first, receiver.landingPlace());
      first.bytes = undefined;
      if (first.offeredBytes === 0) this.consumed(first);
      receiver.receive(bytes);
    }
  }

  closed(): void {
    this.isClosed = true;
    this.pending.length = 0;
    this.read = undefined;
  }

  private startRead({ remoteKey, offeredBytes, readBytes }: Pending, place: Uint8Array | undefined): void {
    const length = Math.min(offeredBytes - readBytes, place?.length ?? SCRATCH_BYTES, READ_BYTES_MAX);
    const into = place?.subarray(0, length) ?? Buffer.alloc(length);
    const region = this.endpoint.register(into);
    this.read = { region, length, scratch: place ? undefined : (into as Buffer) };
    this.reads.post(() => this.endpoint.read(Tag.READ, region, 0, length, remoteKey, readBytes));
  }

  private consumed({ offeredBytes }: Pending): void {
    this.pending.shift();
    this.outbox.owe(offeredBytes > 0);
  }

  private post(slot: number): void {
    if (!this.isClosed) this.receives.post(() => this.endpoint.receive(slot, this.region, slot * MESSAGE_BYTES, MESSAGE_BYTES));
  }
}
