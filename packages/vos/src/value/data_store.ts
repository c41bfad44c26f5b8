import type { BioDevice, BioFile } from '@daos/bio';
import { DaosError, isDaosError } from '@daos/common';
import { crc32c } from '@daos/native';
import { VEA_BLOCK_BYTES, VeaIoStream, type Vea, type VeaHint, type VeaReservation, type VeaTx } from '@daos/vea';

import { ownCopy } from '../layout/bytes.js';
import { FULL_REMEDY, TierFullError } from '../tier.js';
import type { VosLoan } from '../types.js';
import { withDataRetries } from '../umem/space/room.js';
import type { Umem } from '../umem/umem.js';
import type { DataGeneration } from './data_generation.js';
import { LoggedWrites, type DataRun } from './logged_writes.js';
import { Trimmer } from './trimmer.js';
import type { DataPiece, ValueRecord } from './value_record.js';

/** Values of at least this size go to the data file. */
export const FILE_BYTES_MIN = 4096;
/** A smaller value would waste too much of a block to gain anything in the index. */
const SMALL_BYTES_MIN = 512;
/** Values up to this size go into the log, too: their update waits for one flush instead of two. */
const LOGGED_BYTES_MAX = 16 * 1024;

/** Windows of data that aggregation may be rewriting at a time. */
const AGGREGATION_WINDOWS = 5;
const AGGREGATION_WINDOW_BYTES = 8 * 1024 * 1024;

/** Bytes of a value and their blocks. */
export interface DataPart {
  readonly reservation: VeaReservation;
  readonly bytes: Uint8Array;
  /** So many of them were passed to `writeEarly`: whole blocks, or all. */
  earlyBytes: number;
  /** CRC-32C of these. */
  earlyCrc: number;
}

/**
 * The data file of a pool and its free space. A value is placed (memory only), written, made durable, and
 * then published together with the index record that points at it.
 */
export class DataStore {
  /** Number of the container of the pool's last update, if that had much for the data file; else 0. */
  lastLargeOf = 0;
  /** Values below the threshold go to the file too, unless that says that none does. */
  takesSmallValues = false;
  private fileBytesMin = FILE_BYTES_MIN;
  private published: VeaReservation[] = [];
  private freed: { block: number; blocks: number }[] = [];
  private bytesInFlight = 0;
  /** Blocks of the shard's size; the allocator has more when there is an overdraft. */
  private sizeBlocks = Infinity;
  /** What is written beside a batch, by its first block, until the data file has it: a write that found no room is in no queue there. */
  private readonly alongside = new Map<number, Uint8Array>();
  private readonly logged = new LoggedWrites((runs) => this.writeLogged(runs));
  /** All containers write into one stream. */
  private readonly hint: VeaHint | undefined;
  private readonly trimmer: Trimmer | undefined;

  constructor(
    private readonly umem: Umem,
    /** Undefined: the pool has no data file, everything lives in the index. */
    private readonly file: BioFile | undefined,
    private readonly vea: Vea | undefined,
    private readonly device?: BioDevice,
    readonly generation?: DataGeneration,
  ) {
    this.hint = vea?.hint(VeaIoStream.GENERIC);
    this.trimmer = file && vea && new Trimmer(umem, file, vea);
    umem.onBatchEnd(() => this.endBatch());
    umem.onDataFlush(() => this.logged.drain());
  }

  get totalBytes(): number {
    return Math.min(this.vea?.totalBlocks ?? 0, this.sizeBlocks) * VEA_BLOCK_BYTES;
  }

  /** Capacity beyond `totalBytes`. */
  get overdraftBytes(): number {
    return (this.vea?.totalBlocks ?? 0) * VEA_BLOCK_BYTES - this.totalBytes;
  }

  get usedBytes(): number {
    return this.vea ? (this.vea.totalBlocks - this.vea.freeBlocks) * VEA_BLOCK_BYTES : 0;
  }

  /** What aggregation needs to rewrite data: not for clients. */
  get reserveBytes(): number {
    const wanted = AGGREGATION_WINDOWS * AGGREGATION_WINDOW_BYTES;
    return this.totalBytes >= 2 * wanted ? wanted : 0;
  }

  get freeBytes(): number {
    return Math.max(0, this.totalBytes - this.usedBytes);
  }

  /** Freed blocks cannot be reserved until the batch that freed them is sealed. */
  get hasUnsettledFrees(): boolean {
    return this.freed.length > 0 || (this.vea?.unsettledBlocks ?? 0) > 0;
  }

  /** Bytes on their way to the data file. */
  get pendingBytes(): number {
    return this.bytesInFlight;
  }

  /** Capacity beyond this counts as overdraft. */
  setSize(bytes: number): void {
    this.sizeBlocks = Math.floor(bytes / VEA_BLOCK_BYTES);
  }

  async growFile(capacityBytes: number): Promise<void> {
    await this.file?.grow(capacityBytes);
  }

  /** Makes the space that `growFile` has added available. Resolves when that is durable. */
  async growAllocator(capacityBytes: number): Promise<void> {
    const blocks = Math.floor(capacityBytes / VEA_BLOCK_BYTES);
    if (!this.vea || blocks <= this.vea.totalBlocks) return;
    this.umem.touch();
    this.vea.grow(blocks);
    await this.umem.durable();
  }

  /** From now on values of at least this size go to the data file. */
  setThreshold(bytes: number): void {
    this.fileBytesMin = bytes;
  }

  takes(bytes: number): boolean {
    if (!this.vea) return false;
    return bytes >= this.fileBytesMin || (this.takesSmallValues && bytes >= SMALL_BYTES_MIN && this.fileBytesMin < Infinity);
  }

  get isServing(): boolean {
    return this.file !== undefined && !this.device?.refusal('a read');
  }

  /** DER_NVME_IO when the device does not serve, DER_OVERLOAD_RETRY when too much waits for it. */
  checkDevice(bytes: number): void {
    const refusal = this.device?.refusal('an update') ?? this.file?.canQueue(bytes);
    if (refusal) throw refusal;
  }

  /** Sets space aside. DER_NOSPACE. */
  reserve(bytes: number): VeaReservation {
    try {
      return this.open().vea.reserve(blocksFor(bytes), this.hint);
    } catch (error) {
      // a reservation can write rows, which a full file system refuses with the same code
      const isFull = isDaosError(error, 'NOSPACE') && !this.umem.shortage;
      throw isFull ? new TierFullError('nvme', `the data tier (NVMe) is full: ${error.detail}; ${FULL_REMEDY}`, { cause: error }) : error;
    }
  }

  /** Whether so many bytes could be reserved, if need be block by block. */
  hasRoomFor(bytes: number): boolean {
    const { vea } = this.open();
    return blocksFor(bytes) <= vea.freeBlocks - vea.unsettledBlocks;
  }

  cancel(reservations: readonly VeaReservation[]): void {
    if (reservations.length > 0) this.open().vea.cancel(reservations);
  }

  write(reservation: VeaReservation, bytes: Uint8Array): Promise<void> {
    return this.counted(bytes.length, this.open().file.write(reservation.offset * VEA_BLOCK_BYTES, [bytes]));
  }

  /** Writes from `start` bytes into a reservation, for a value that is still being received. It does not count as pending. */
  writeEarly(reservation: VeaReservation, start: number, bytes: Uint8Array): Promise<void> {
    return this.open().file.write(reservation.offset * VEA_BLOCK_BYTES + start, [bytes]);
  }

  startWriteback(): void {
    this.open().file.startWriteback();
  }

  /** Writes what `early` has not, and flushes. When it settles, no write is in flight. `early`: see `Placement`. */
  writeDurably(parts: readonly DataPart[], early: Promise<boolean> | undefined): Promise<void> {
    const bytes = parts.reduce((sum, part) => sum + part.bytes.length, 0);
    return this.counted(bytes, this.writeRest(parts, early));
  }

  /** Tries to make `hasBlocks` true. Never rejects. */
  allocate({ offset, blocks }: VeaReservation): Promise<void> {
    return this.open().file.allocate(offset * VEA_BLOCK_BYTES, blocks * VEA_BLOCK_BYTES);
  }

  /** True when `writeAlongside` puts so many bytes into the log. */
  fitsLog(bytes: number): boolean {
    return bytes <= LOGGED_BYTES_MAX;
  }

  /** True when writing there cannot find the file system full. */
  hasBlocks({ offset, blocks }: VeaReservation): boolean {
    return this.open().file.isAllocated(offset * VEA_BLOCK_BYTES, blocks * VEA_BLOCK_BYTES);
  }

  /** True when `writeAlongside` can write so many bytes there, and needs no flush for them. */
  isLogged(reservation: VeaReservation, bytes: number): boolean {
    return this.fitsLog(bytes) && this.hasBlocks(reservation);
  }

  /**
   * Writes beside the batch that is being collected: that is durable only when these bytes are. Should they not get
   * there, the index takes no more modifications: only for space that `hasBlocks`, after `checkDevice`. The promise need
   * not be looked at, and `bytes` may change after the call: a caller that waits for the batch may be refused while they are still to
   * be written. A value that goes into the log needs no write yet, and has no promise.
   */
  writeAlongside(reservation: VeaReservation, bytes: Uint8Array): Promise<void> | undefined {
    // an index that takes nothing more says so before something is on its way that nobody waits for
    this.umem.touch();
    const offset = reservation.offset * VEA_BLOCK_BYTES;
    if (this.fitsLog(bytes.length)) {
      if (!this.logged.fits(bytes.length)) this.umem.waitFor(this.logged.drain());
      this.umem.logData(offset, bytes);
      this.alongside.set(reservation.offset, this.logged.add(offset, bytes));
      return undefined;
    }
    const done = this.writeHeld([runOf(reservation, this.hold(reservation, ownCopy(bytes)))]);
    this.umem.dependsOn({ offset, bytes: bytes.length, crc: crc32c(bytes), done });
    return done;
  }

  /**
   * As `writeAlongside` for all parts of a large update, with one flush and without a copy: the bytes must stay as they are until what is
   * added to `borrowed` has resolved. `early`: see `Placement`.
   */
  writeBorrowed(parts: readonly DataPart[], early: Promise<boolean> | undefined, borrowed: Promise<unknown>[]): Promise<void> | undefined {
    this.umem.touch();
    for (const { reservation, bytes } of parts) if (this.fitsLog(bytes.length)) void this.writeAlongside(reservation, bytes);
    const flushed = parts.filter(({ bytes }) => !this.fitsLog(bytes.length));
    if (flushed.length === 0) return undefined;
    const done = this.writeOrCopy(flushed, early, borrowed);
    for (const { reservation, bytes, earlyBytes, earlyCrc } of flushed) {
      const crc = crc32c(bytes.subarray(earlyBytes), earlyCrc);
      this.umem.dependsOn({ offset: reservation.offset * VEA_BLOCK_BYTES, bytes: bytes.length, crc, done });
    }
    return done;
  }

  /** The caller's bytes are read for one try. What has to wait for room goes on with a copy. */
  private async writeOrCopy(parts: readonly DataPart[], early: Promise<boolean> | undefined, borrowed: Promise<unknown>[]): Promise<void> {
    const tried = this.writeBorrowedOnce(parts, early);
    borrowed.push(tried.catch(() => undefined));
    const copies = await tried;
    if (copies) await this.writeHeld(copies);
  }

  /** When the disk is full, returns copies of the parts, which are held in their place. */
  private async writeBorrowedOnce(parts: readonly DataPart[], early: Promise<boolean> | undefined): Promise<DataRun[] | undefined> {
    const runs = parts.map(({ reservation, bytes }) => runOf(reservation, this.hold(reservation, bytes)));
    try {
      await this.writeRest(parts, early);
      return undefined;
    } catch (error) {
      if (!isDaosError(error, 'NOSPACE')) throw error;
    } finally {
      this.letGo(runs);
    }
    return parts.map(({ reservation, bytes }) => runOf(reservation, this.hold(reservation, ownCopy(bytes))));
  }

  private async writeRest(parts: readonly DataPart[], early: Promise<boolean> | undefined): Promise<void> {
    const isEarlyKept = early !== undefined && (await early);
    const left = isEarlyKept ? parts.filter(({ bytes, earlyBytes }) => earlyBytes < bytes.length) : parts;
    const runs = left.map(({ reservation, bytes, earlyBytes }) => runOf(reservation, bytes, isEarlyKept ? earlyBytes : 0));
    await this.writeOnce(runs, true);
  }

  /** Reads are served from these bytes until `letGo`. */
  private hold(reservation: VeaReservation, bytes: Uint8Array): Uint8Array {
    this.alongside.set(reservation.offset, bytes);
    this.bytesInFlight += bytes.length;
    return bytes;
  }

  /** Resolves when what was written before is durable. */
  flush(): Promise<void> {
    return this.generation?.flushUpdates() ?? this.open().file.flush();
  }

  /** What was reserved belongs to the index from this batch on. */
  publish(reservation: VeaReservation): void {
    // an index that refuses modifications for now throws: then nothing may be remembered
    this.umem.touch();
    this.published.push(reservation);
    this.trimmer?.allocated(reservation.blocks);
  }

  /** Gives back the space of a record that leaves the index in this batch. */
  free(record: ValueRecord): void {
    if (record.block < 0) return;
    this.umem.touch();
    const pieces = record.pieces ?? [{ block: record.block, bytes: record.dataBytes }];
    for (const { block, bytes } of pieces) {
      this.freed.push({ block, blocks: blocksFor(bytes) });
      if (bytes > LOGGED_BYTES_MAX) continue;
      this.umem.forgetData(block * VEA_BLOCK_BYTES);
      // its write must not land on the next value in these blocks
      if (this.alongside.has(block)) this.umem.waitFor(this.logged.drain());
    }
  }

  /**
   * Bytes of a record from `from` bytes into it; at once when they are in memory. With `loans` what comes from the data
   * file is in a buffer on loan, added there, as long as there are any.
   */
  read(record: ValueRecord, from: number, bytes: number, loans?: VosLoan[]): Uint8Array | Promise<Uint8Array> {
    if (record.block < 0) return record.data.subarray(from, from + bytes);
    if (record.pieces) return this.readPieces(record.pieces, from, bytes);
    const coming = this.alongside.get(record.block);
    if (coming) return ownCopy(coming.subarray(from, from + bytes));
    const { file } = this.open();
    const offset = record.block * VEA_BLOCK_BYTES + from;
    if (!loans) return file.readNow(offset, bytes) ?? file.read(offset, bytes);
    const lease = file.readLeaseNow(offset, bytes);
    if (!lease) return this.readOnLoan(offset, bytes, loans);
    loans.push(lease);
    return lease.bytes;
  }

  /**
   * When these writes find the file system full in any company, it copies what is written, and the blocks that they have do not help: then
   * they have to wait for room.
   */
  private writePatiently(runs: readonly DataRun[], flush: boolean): Promise<void> {
    return withDataRetries(() => this.writeOnce(runs, flush), this.umem);
  }

  private async writeHeld(runs: readonly DataRun[]): Promise<void> {
    try {
      await this.writePatiently(runs, true);
    } finally {
      this.letGo(runs);
    }
  }

  /** These values are acknowledged, so after a failure they stay readable from memory. */
  private async writeLogged(runs: readonly DataRun[]): Promise<void> {
    for (const { buffers } of runs) for (const { length } of buffers) this.bytesInFlight += length;
    await this.writePatiently(runs, false);
    this.letGo(runs);
  }

  private letGo(runs: readonly DataRun[]): void {
    for (const { offset, buffers } of runs) {
      let block = offset / VEA_BLOCK_BYTES;
      for (const { length } of buffers) {
        this.alongside.delete(block);
        this.bytesInFlight -= length;
        block += blocksFor(length);
      }
    }
  }

  private writeOnce(runs: readonly DataRun[], flush: boolean): Promise<void> {
    const { file } = this.open();
    const writes = runs.map(({ offset, buffers }) => file.write(offset, buffers));
    if (flush) writes.push(this.flush());
    return writes.length === 1 ? (writes[0] as Promise<void>) : allEnded(writes);
  }

  private counted(bytes: number, written: Promise<void>): Promise<void> {
    this.bytesInFlight += bytes;
    return written.finally(() => (this.bytesInFlight -= bytes));
  }

  private async readOnLoan(offset: number, bytes: number, loans: VosLoan[]): Promise<Uint8Array> {
    const { file } = this.open();
    const lease = await file.tryReadLease(offset, bytes);
    // a long loan, such as to a slow client, must not keep others waiting
    if (!lease) return file.read(offset, bytes);
    loans.push(lease);
    return lease.bytes;
  }

  /** Reads what lies in several places into one buffer. */
  private async readPieces(pieces: readonly DataPiece[], from: number, bytes: number): Promise<Uint8Array> {
    const { file } = this.open();
    const into = Buffer.allocUnsafeSlow(bytes);
    const reads: Promise<unknown>[] = [];
    let start = 0;
    for (const piece of pieces) {
      const lo = Math.max(from, start);
      const hi = Math.min(from + bytes, start + piece.bytes);
      const coming = this.alongside.get(piece.block);
      if (lo < hi && coming) into.set(coming.subarray(lo - start, hi - start), lo - from);
      else if (lo < hi) reads.push(file.read(piece.block * VEA_BLOCK_BYTES + (lo - start), hi - lo, into.subarray(lo - from, hi - from)));
      start += piece.bytes;
    }
    await Promise.all(reads);
    return into;
  }

  async close(): Promise<void> {
    this.trimmer?.stop();
    this.generation?.stop();
    await this.file?.close();
  }

  private endBatch(): void {
    if (!this.vea || (this.published.length === 0 && this.freed.length === 0)) return;
    const { published, freed } = this;
    this.published = [];
    this.freed = [];
    const tx: VeaTx = this.vea.begin();
    if (published.length > 0) this.vea.publish(published, tx);
    for (const { block, blocks } of freed) {
      this.vea.free(block, blocks, tx);
      this.trimmer?.freed(block, blocks);
    }
    tx.seal();
    void this.commitWhenDurable(tx, freed.length > 0);
  }

  private async commitWhenDurable(tx: VeaTx, hasFrees: boolean): Promise<void> {
    try {
      // a block may be written again only when no recovery looks at its old content any more
      await (hasFrees ? this.umem.sealed() : this.umem.durable());
    } catch {
      // after a failed batch the pool takes no more modifications, so nothing has to be undone
      return;
    }
    tx.commit();
  }

  private open(): { readonly file: BioFile; readonly vea: Vea } {
    const { file, vea } = this;
    if (!file || !vea) throw new DaosError('NVME_IO', 'the shard is open without a data file');
    return { file, vea };
  }
}

function runOf(reservation: VeaReservation, bytes: Uint8Array, start = 0): DataRun {
  return { offset: reservation.offset * VEA_BLOCK_BYTES + start, buffers: [start > 0 ? bytes.subarray(start) : bytes] };
}

export function blocksFor(bytes: number): number {
  return Math.ceil(bytes / VEA_BLOCK_BYTES);
}

/** As `Promise.all`, but a failure waits for the others: until then they read their buffers. */
async function allEnded(writes: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(writes)) if (result.status === 'rejected') throw result.reason;
}
