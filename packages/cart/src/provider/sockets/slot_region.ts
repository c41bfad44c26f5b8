import { DaosError } from '@daos/common';
import { unmapSharedMemory } from '@daos/native/internal';

import { SHARED_REGION_BYTES } from '../../limits.js';
import { totalLength } from '../../wire/frame_writer.js';
import type { SharedRegion } from '../provider.js';

/** In each direction: one for each bit of a header's `slots`. */
const SLOT_COUNT = 16;
const ALL_SLOTS = 2 ** SLOT_COUNT - 1;
const DIRECTION_BYTES = SHARED_REGION_BYTES / 2;
export const SLOT_BYTES = DIRECTION_BYTES / SLOT_COUNT;
/** A page with one word for each direction precedes the slots. */
const CONTROL_BYTES = 4096;
const CACHE_LINE_BYTES = 64;
export const MAPPED_BYTES = CONTROL_BYTES + SHARED_REGION_BYTES;

interface Direction {
  /** Written by the receiver only, which flips a slot's bit when it has copied the data. */
  readonly released: Int32Array;
  readonly slots: Uint8Array;
}

/**
 * The shared memory of one connection, as slots of equal size. A frame's data fills the slots that its header names, in ascending order.
 *
 * The peer can rewrite the memory at any time, so no length or address is read from it, and nothing waits for it. A false `released` word
 * only overwrites data for that peer, or diverts it to the socket.
 */
export class SlotRegion implements SharedRegion {
  private readonly outgoing: Direction;
  private readonly incoming: Direction;
  /** A slot's bit flips when it is filled: it is in use while this differs from the peer's `released`. */
  private filled = 0;
  private released = 0;

  /** `memory` is new, and has MAPPED_BYTES. */
  constructor(
    private readonly memory: ArrayBuffer,
    end: 'client' | 'server',
  ) {
    this.outgoing = directionOf(memory, end === 'client' ? 0 : 1);
    this.incoming = directionOf(memory, end === 'client' ? 1 : 0);
  }

  put(blocks: readonly Uint8Array[]): number {
    const free = ~(this.filled ^ Atomics.load(this.outgoing.released, 0)) & ALL_SLOTS;
    // The lowest are the most likely to be in the CPU cache, and the pages of the others may never be allocated.
    const slots = lowestSlots(free, Math.ceil(totalLength(blocks) / SLOT_BYTES));
    if (slots === 0) return 0;
    this.filled ^= slots;
    let rest = slots;
    let used = 0;
    for (const block of blocks) {
      for (let at = 0; at < block.length;) {
        const length = Math.min(block.length - at, SLOT_BYTES - used);
        this.outgoing.slots.set(block.subarray(at, at + length), firstOffset(rest) + used);
        at += length;
        used = (used + length) % SLOT_BYTES;
        if (used === 0) rest &= rest - 1;
      }
    }
    return slots;
  }

  take(slots: number, length: number, into: Uint8Array | undefined): void {
    if (lowestSlots(slots & ALL_SLOTS, Math.ceil(length / SLOT_BYTES)) !== slots) {
      throw new DaosError('PROTO', `the slots 0x${slots.toString(16)} of shared memory do not match ${length} bytes of data`);
    }
    for (let rest = slots, at = 0; into && rest !== 0; rest &= rest - 1, at += SLOT_BYTES) {
      const start = firstOffset(rest);
      into.set(this.incoming.slots.subarray(start, start + Math.min(SLOT_BYTES, length - at)), at);
    }
    this.released ^= slots;
    Atomics.store(this.incoming.released, 0, this.released);
  }

  close(): void {
    unmapSharedMemory(this.memory);
  }
}

function directionOf(memory: ArrayBuffer, index: number): Direction {
  return {
    released: new Int32Array(memory, index * CACHE_LINE_BYTES, 1),
    slots: new Uint8Array(memory, CONTROL_BYTES + index * DIRECTION_BYTES, DIRECTION_BYTES),
  };
}

/** The lowest `count` of the slots, or 0 if there are fewer. */
function lowestSlots(slots: number, count: number): number {
  let rest = slots;
  for (let i = 0; i < count; i++) {
    if (rest === 0) return 0;
    rest &= rest - 1;
  }
  return slots ^ rest;
}

function firstOffset(slots: number): number {
  return (31 - Math.clz32(slots & -slots)) * SLOT_BYTES;
}
