import { DaosError } from '@daos/common';

import { WIRE } from '../api/types/wire.js';
import type { Session } from './session.js';

const HEADER = WIRE.structs['struct daos_wire_frame'];
const SLOT = WIRE.structs['struct daos_wire_slot'];
const [OPCODE_AT, STATUS_AT] = [HEADER.fields.opcode[1], HEADER.fields.status[1]];
const [CAPACITY_AT, WRITTEN_AT] = [SLOT.fields.capacity[1], SLOT.fields.written[1]];

/** One call in the shared memory, as lib/daos/frame.c lays it out. Its slots are read in order. */
export class Frame {
  private next: number;

  constructor(
    private readonly memory: Buffer,
    private readonly offset: number,
    readonly session: Session,
  ) {
    this.next = offset + HEADER.size;
  }

  get opcode(): number {
    return this.memory.readUInt32LE(this.offset + OPCODE_AT);
  }

  setStatus(status: number): void {
    this.memory.writeInt32LE(status, this.offset + STATUS_AT);
  }

  bigint(): bigint {
    return this.memory.readBigUInt64LE(this.take());
  }

  /** Exact up to 2^53; a signed C value keeps its sign. */
  number(): number {
    const slot = this.take();
    return this.memory.readInt32LE(slot + 4) * 2 ** 32 + this.memory.readUInt32LE(slot);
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
  readonly bytes: Buffer;

  constructor(
    private readonly memory: Buffer,
    private readonly slot: number,
  ) {
    const offset = memory.readUInt32LE(slot);
    this.isNull = offset === 0;
    this.bytes = memory.subarray(offset, offset + memory.readUInt32LE(slot + CAPACITY_AT));
  }

  get capacity(): number {
    return this.bytes.length;
  }

  copy(): Buffer {
    return Buffer.from(this.bytes);
  }

  /** Returns the first `length` bytes to the caller, who otherwise gets none. */
  commit(length = this.capacity): void {
    this.memory.writeUInt32LE(length, this.slot + WRITTEN_AT);
  }

  /** Returns these bytes, unless the caller gave NULL. DER_TRUNC if they do not fit. */
  write(data: Uint8Array): void {
    if (this.isNull) return;
    if (data.length > this.capacity) throw new DaosError('TRUNC', `${data.length} bytes do not fit a buffer of ${this.capacity}`);
    this.bytes.set(data);
    this.commit(data.length);
  }
}
