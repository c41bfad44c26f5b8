import { DaosError } from '@daos/common';
import type { FabricEndpoint } from '@daos/native/internal';

import { CREDITS, HEADER_BYTES, MESSAGE_BYTES, Tag, remoteKeyIn, writeHeader } from './message.js';
import type { PostQueue } from './post_queue.js';

/** Smaller blocks are copied into messages: that costs less than a registration and a round trip. */
export const RMA_BYTES_MIN = 128 * 1024;

interface Offer {
  /** The number of the message that carries it. */
  readonly message: number;
  readonly region: number;
  /** Its position in the stream. */
  readonly start: number;
}

/**
 * The sending half of a channel. The life of a large block:
 * 1. It is registered for remote reads, and a message offers its key.
 * 2. The peer reads it, and returns the message's credit.
 * 3. The key is revoked, and only then is the block's owner told.
 */
export class Outbox {
  /** Whether a part of the stream was sent since this was last cleared. */
  hasSent = false;
  private readonly region: number;
  private readonly messages: Buffer[] = [];
  private readonly freeSlots: number[] = [];
  /** From `head` on: what is neither copied nor offered. */
  private readonly blocks: Uint8Array[] = [];
  private head = 0;
  private readonly offers: Offer[] = [];
  private readonly waiters: { readonly position: number; readonly done: () => void }[] = [];
  /** Positions in the stream. */
  private queued = 0;
  private posted = 0;
  /** Counts of messages that take a credit. */
  private sent = 0;
  private consumed = 0;
  private creditsOwed = 0;
  private isMessageDue = false;
  private isPingDue = false;

  constructor(
    private readonly endpoint: FabricEndpoint,
    private readonly sends: PostQueue,
  ) {
    const memory = Buffer.alloc((Tag.READ - Tag.FIRST_SEND) * MESSAGE_BYTES);
    this.region = endpoint.register(memory);
    for (let at = 0; at < memory.length; at += MESSAGE_BYTES) {
      this.freeSlots.push(this.messages.length);
      this.messages.push(memory.subarray(at, at + MESSAGE_BYTES));
    }
  }

  get unsentBytes(): number {
    return this.queued - this.released;
  }

  get isIdle(): boolean {
    return this.unsentBytes === 0 && this.freeSlots.length === this.messages.length;
  }

  add(blocks: readonly Uint8Array[]): void {
    for (const block of blocks) {
      if (block.length > 0) this.blocks.push(block);
      this.queued += block.length;
    }
  }

  /** `notify` calls it when all blocks so far are released. */
  wait(done: () => void): void {
    this.waiters.push({ position: this.queued, done });
  }

  notify(): void {
    while (this.waiters[0] && this.waiters[0].position <= this.released) this.waiters.shift()?.done();
  }

  /** A credit goes back with the next message. `isUrgent`: the peer's memory is waiting for it. */
  owe(isUrgent: boolean): void {
    if (++this.creditsOwed >= CREDITS / 2 || isUrgent) this.isMessageDue = true;
  }

  /** Makes `post` send a message even if it is empty. */
  demandMessage(isPing: boolean): void {
    this.isMessageDue = true;
    this.isPingDue ||= isPing;
  }

  /** DER_PROTO for credits that were never taken. */
  returned(credits: number): void {
    this.consumed += credits;
    if (this.consumed > this.sent) throw new DaosError('PROTO', 'the peer has returned too many credits');
    while (this.offers[0] && this.offers[0].message < this.consumed) {
      this.endpoint.revoke(this.offers[0].region);
      this.offers.shift();
    }
  }

  completed(tag: number): void {
    this.freeSlots.push(tag - Tag.FIRST_SEND);
  }

  /** Sends as much as buffers and credits allow. */
  post(): void {
    while (this.isMessageDue || this.maySend) {
      const slot = this.freeSlots.pop();
      if (slot === undefined) break;
      this.postMessage(slot);
    }
    if (this.head * 2 < this.blocks.length) return;
    this.blocks.splice(0, this.head);
    this.head = 0;
  }

  /** The endpoint is closed, which has released every block. */
  closed(): void {
    this.blocks.length = this.offers.length = this.head = 0;
    this.posted = this.queued;
  }

  private get released(): number {
    return this.offers[0]?.start ?? this.posted;
  }

  private get maySend(): boolean {
    return this.posted < this.queued && this.sent - this.consumed < CREDITS;
  }

  private postMessage(slot: number): void {
    const message = this.messages[slot] as Buffer;
    let [length, offeredBytes] = [HEADER_BYTES, 0];
    if (this.maySend) {
      length = this.copyInto(message);
      offeredBytes = this.offerIn(message);
      this.sent++;
      this.hasSent = true;
    }
    writeHeader(message, { isPing: this.isPingDue, credits: this.creditsOwed, offeredBytes });
    this.isMessageDue = this.isPingDue = false;
    this.creditsOwed = 0;
    this.sends.post(() => this.endpoint.send(Tag.FIRST_SEND + slot, this.region, slot * MESSAGE_BYTES, length));
  }

  /** Returns the length of the message. */
  private copyInto(message: Buffer): number {
    let length = HEADER_BYTES;
    while (length < MESSAGE_BYTES) {
      const block = this.blocks[this.head];
      if (!block || block.length >= RMA_BYTES_MIN) break;
      const part = block.length <= MESSAGE_BYTES - length ? block : block.subarray(0, MESSAGE_BYTES - length);
      message.set(part, length);
      length += part.length;
      if (part === block) this.head++;
      else this.blocks[this.head] = block.subarray(part.length);
    }
    this.posted += length - HEADER_BYTES;
    return length;
  }

  /** Offers the next block if it is large, and returns its length. */
  private offerIn(message: Buffer): number {
    const block = this.blocks[this.head];
    if (!block || block.length < RMA_BYTES_MIN) return 0;
    this.offers.push({ message: this.sent, region: this.endpoint.expose(block, remoteKeyIn(message)), start: this.posted });
    this.head++;
    this.posted += block.length;
    return block.length;
  }
}
