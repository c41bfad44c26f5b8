import { DaosError, type Epoch } from '@daos/common';

import { copyBytes, viewOf } from '../layout/bytes.js';
import type { CommittedDtx } from './committed_table.js';

/**
 * A batch of committed transactions as one value, big endian: magic u32 | format u8 | zeros (3) | count u32 |
 * per entry: uuid (16) | hlc u64 | epoch u64 | commit time u32.
 */
const MAGIC = 0x2502191c;
const FORMAT = 1;
const HEAD_BYTES = 12;
const ENTRY_BYTES = 36;
const UUID_BYTES = 16;
/** Places in an entry. */
const HLC_AT = 16;
const EPOCH_AT = 24;
const TIME_AT = 32;
/** Entries of one blob; a commit has no more. */
export const COMMITTED_BLOB_ENTRIES_MAX = 4096;

export function committedBlobEncode(entries: readonly CommittedDtx[]): Uint8Array {
  const count = entries.length;
  if (count === 0 || count > COMMITTED_BLOB_ENTRIES_MAX) {
    throw new DaosError('INVAL', `invalid batch size of ${count} committed transactions: must be 1 to ${COMMITTED_BLOB_ENTRIES_MAX}`);
  }
  const batch = new CommittedBatch(count);
  for (const { uuid, hlc, epoch, commitTime } of entries) batch.add(uuid, hlc, epoch, commitTime);
  return batch.blob();
}

const BATCH_ENTRIES_MIN = 64;

/** A blob that grows with each transaction. It is used for one batch after the other, and keeps no objects. */
export class CommittedBatch {
  count = 0;
  private bytes: Uint8Array;
  private view: DataView;

  constructor(private room = BATCH_ENTRIES_MIN) {
    this.bytes = new Uint8Array(HEAD_BYTES + room * ENTRY_BYTES);
    this.view = viewOf(this.bytes);
    this.view.setUint32(0, MAGIC);
    this.bytes[4] = FORMAT;
  }

  /** No more go into one blob. */
  get isFull(): boolean {
    return this.count === COMMITTED_BLOB_ENTRIES_MAX;
  }

  add(uuid: Uint8Array, hlc: Epoch, epoch: Epoch, commitTime: number): void {
    if (this.count === this.room) this.grow();
    const { view } = this;
    const at = HEAD_BYTES + this.count++ * ENTRY_BYTES;
    copyBytes(uuid, 0, uuid.length, this.bytes, at);
    view.setBigUint64(at + HLC_AT, hlc);
    view.setBigUint64(at + EPOCH_AT, epoch);
    view.setUint32(at + TIME_AT, commitTime);
  }

  /** A view: changes with the next `add`. */
  blob(): Uint8Array {
    this.view.setUint32(8, this.count);
    return this.bytes.subarray(0, HEAD_BYTES + this.count * ENTRY_BYTES);
  }

  clear(): void {
    this.count = 0;
  }

  private grow(): void {
    const { bytes } = this;
    this.room *= 2;
    this.bytes = new Uint8Array(HEAD_BYTES + this.room * ENTRY_BYTES);
    this.bytes.set(bytes);
    this.view = viewOf(this.bytes);
  }
}

/** Reads a batch entry by entry, without an object for each. DER_IO for anything that `committedBlobEncode` does not make. */
export class CommittedBlobReader {
  /** Of the present entry: a view, and the same one as before when the entries have one client. */
  uuid: Uint8Array;
  hlc: Epoch = 0n;
  commitTime = 0;
  readonly count: number;
  private readonly view: DataView;
  /** Entries that were read. */
  private done = 0;
  private uuidAt = HEAD_BYTES;

  constructor(private readonly bytes: Uint8Array) {
    const view = viewOf(bytes);
    if (bytes.length < HEAD_BYTES || view.getUint32(0) !== MAGIC) throw damaged('bad header');
    if (bytes[4] !== FORMAT) throw damaged(`it has format ${bytes[4]}; this release supports format ${FORMAT}`);
    const count = view.getUint32(8);
    if (count === 0 || count > COMMITTED_BLOB_ENTRIES_MAX || bytes.length !== HEAD_BYTES + count * ENTRY_BYTES) {
      throw damaged(`it declares ${count} entries in ${bytes.length} bytes`);
    }
    this.view = view;
    this.count = count;
    this.uuid = bytes.subarray(HEAD_BYTES, HEAD_BYTES + UUID_BYTES);
  }

  /** When the last of them was committed. */
  get newestTime(): number {
    let newest = 0;
    for (let i = 0, at = HEAD_BYTES + TIME_AT; i < this.count; i++, at += ENTRY_BYTES) newest = Math.max(newest, this.view.getUint32(at));
    return newest;
  }

  get epoch(): Epoch {
    return this.view.getBigUint64(HEAD_BYTES + (this.done - 1) * ENTRY_BYTES + EPOCH_AT);
  }

  /** Goes on to the next entry; false when there is none. */
  next(): boolean {
    if (this.done === this.count) return false;
    const { view, bytes } = this;
    const at = HEAD_BYTES + this.done++ * ENTRY_BYTES;
    this.hlc = view.getBigUint64(at + HLC_AT);
    this.commitTime = view.getUint32(at + TIME_AT);
    if (this.hlc === 0n || this.epoch === 0n) throw damaged(`entry ${this.done - 1} has no transaction id or epoch`);
    for (let i = 0; i < UUID_BYTES; i++) {
      if (bytes[at + i] === bytes[this.uuidAt + i]) continue;
      this.uuidAt = at;
      this.uuid = bytes.subarray(at, at + UUID_BYTES);
      break;
    }
    return true;
  }
}

/** The batch; UUIDs are views of `bytes`. DER_IO as above. */
export function committedBlobDecode(bytes: Uint8Array): CommittedDtx[] {
  const entries: CommittedDtx[] = [];
  const reader = new CommittedBlobReader(bytes);
  while (reader.next()) {
    const { uuid, hlc, epoch, commitTime } = reader;
    entries.push({ uuid, hlc, epoch, commitTime });
  }
  return entries;
}

function damaged(why: string): DaosError {
  return new DaosError('IO', `damaged batch of committed transactions: ${why}`);
}
