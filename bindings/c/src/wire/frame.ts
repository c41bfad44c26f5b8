import { Buffer } from 'node:buffer';

import { DaosError } from '@daos/common';

import { WIRE } from '../api/types/wire.js';
import type { Session } from './session.js';

const HEADER = WIRE.structs['struct daos_wire_frame'];
const SLOT = WIRE.structs['struct daos_wire_slot'];
const [OPCODE_AT, STATUS_AT] = [HEADER.fields.opcode[1], HEADER.fields.status[1]];
const [CAPACITY_AT, WRITTEN_AT] = [SLOT.fields.capacity[1], SLOT.fields.written[1]];

/** The memory that a process shares with the bridge. */
export class SharedMemory {
  /** Its accessors are intrinsics, whereas those of `Buffer` are functions that check their arguments. */
  readonly words: DataView;

  constructor(mapping: ArrayBufferLike) {
    this.words = new DataView(mapping);
  }
}

/** One call in the shared memory, as lib/daos/frame.c lays it out. Its slots are read in order. */
export class Frame {
  private next: number;

  constructor(
    private readonly memory: SharedMemory,
    private readonly offset: number,
    readonly session: Session,
  ) {
    this.next = offset + HEADER.size;
  }

  get opcode(): number {
    return this.memory.words.getUint32(this.offset + OPCODE_AT, true);
  }

  setStatus(status: number): void {
    this.memory.words.setInt32(this.offset + STATUS_AT, status, true);
  }

  bigint(): bigint {
    return this.memory.words.getBigUint64(this.take(), true);
  }

  /** Exact up to 2^53; a signed C value keeps its sign. */
  number(): number {
    const slot = this.take();
    return this.memory.words.getInt32(slot + 4, true) * 2 ** 32 + this.memory.words.getUint32(slot, true);
  }

  region(): Region {
    return new Region(this.memory, this.take());
  }

  /** A length, and then that many items. */
  list<T>(read: () => T): T[] {
    return Array.from({ length: this.number() }, read);
  }

  private take(): number {
    return (this.next += SLOT.size) - SLOT.size;
  }
}

/** A buffer of the caller. Its bytes are shared memory that the next call reuses: copy what is kept after the reply. */
export class Region {
  readonly isNull: boolean;
  readonly capacity: number;
  private readonly offset: number;
  private view: Buffer | undefined;

  constructor(
    private readonly memory: SharedMemory,
    private readonly slot: number,
  ) {
    this.offset = memory.words.getUint32(slot, true);
    this.isNull = this.offset === 0;
    this.capacity = memory.words.getUint32(slot + CAPACITY_AT, true);
  }

  get bytes(): Buffer {
    return (this.view ??= Buffer.from(this.memory.words.buffer, this.offset, this.capacity));
  }

  copy(): Buffer {
    return Buffer.from(this.bytes);
  }

  /** Returns the first `length` bytes to the caller, who otherwise gets none. */
  commit(length = this.capacity): void {
    this.memory.words.setUint32(this.slot + WRITTEN_AT, length, true);
  }

  /** Returns these bytes, unless the caller gave NULL. DER_TRUNC if they do not fit. */
  write(data: Uint8Array): void {
    if (this.isNull) return;
    if (data.length > this.capacity) throw new DaosError('TRUNC', `${data.length} bytes do not fit a buffer of ${this.capacity}`);
    this.bytes.set(data);
    this.commit(data.length);
  }
}
