import { isNoRoom } from '@daos/common';
import { assert } from '@daos/gurt';

import type { LogFile, LogFiles } from './log_files.js';
import { SECTOR_BYTES } from './log_record.js';
import type { Room } from '../space/room.js';

/**
 * One of the two files of an index's write-ahead log. Records lie back to back from the start of the file (see
 * `log_record.ts`). Generations alternate between the files; a file is begun anew with its next generation when
 * all that it holds is durable in the index. Sequence numbers run on from one generation to the next: a record
 * counts only when all before it are there.
 */

/** Blocks are written with zeros ahead of the log, so that a flush need not wait for the file system's journal. */
export const BYTES_FIRST = 256 * 1024;
/** So many at a time: each flush of the log beside them takes them, too. */
const STEP_BYTES = 512 * 1024;
/** When less is left and the log has not gone on in its other file, this one gets blocks while it is written. */
const LEFT_BYTES_MIN = 32 * 1024;
/** Growth and truncation start at a multiple of this, because file systems serialize direct writes to parts of new blocks. */
const ALIGNMENT_BYTES = 64 * 1024;

const ZEROS = new Uint8Array(STEP_BYTES);

export class Wal {
  private position = 0;
  /** Up to here blocks are wanted. */
  private wanted = 0;
  /** False from a failure to the next generation: the disk may be full. */
  private canGrow = true;
  private growing: Promise<void> | undefined;
  private revokedAt = Infinity;
  private readonly appends = new Set<Promise<void>>();

  private constructor(
    private readonly file: LogFile,
    private readonly bytesMax: number,
    /** Up to here the file has blocks: an append need not wait for the file system to find some. */
    private allocatedBytes: number,
    private readonly room: Pick<Room, 'retryWhileFull'>,
  ) {}

  static async create(files: LogFiles, path: string): Promise<void> {
    const file = await files.create(path);
    try {
      await file.writeDurably(ZEROS, BYTES_FIRST, 0);
    } finally {
      await file.close();
    }
  }

  /** For new records in an open file, which this object owns now; call `restart` before the first. `room` is asked when there is none. */
  static async open(
    file: LogFile,
    bytesMax: number,
    room: Pick<Room, 'retryWhileFull'> = { retryWhileFull: (write) => write() },
  ): Promise<Wal> {
    let size = await file.size();
    if (size > bytesMax + STEP_BYTES) {
      // the limit was higher when it grew; nothing in it counts any more
      await file.truncate(bytesMax);
      size = bytesMax;
    }
    return new Wal(file, bytesMax, size, room);
  }

  /** Bytes logged in this generation. */
  get bytes(): number {
    return this.position;
  }

  /** Bytes that the file has blocks for. */
  get blockBytes(): number {
    return this.allocatedBytes;
  }

  get isGrowing(): boolean {
    return this.growing !== undefined;
  }

  /** True when the log will soon need more blocks than it has. */
  get isNearlyFull(): boolean {
    return this.position * 4 > this.allocatedBytes * 3 && this.allocatedBytes < this.bytesMax;
  }

  hasRoomFor(recordBytes: number): boolean {
    return this.position + recordBytes <= (this.canGrow ? this.bytesMax : this.allocatedBytes);
  }

  /**
   * Undefined when a record finds its blocks here, or none can be had; else resolves when the file has got more, or has not: ask again.
   * A record that is sent on its way and then finds no room would hold up all others, also those that make some.
   */
  blocksFor(recordBytes: number): Promise<void> | undefined {
    const end = this.position + recordBytes;
    if (end <= this.allocatedBytes || !this.canGrow) return undefined;
    this.reserve(end);
    return this.growing;
  }

  /**
   * Begins another generation; what the file held must not be needed any more, and no append be under way.
   */
  restart(): void {
    assert(this.appends.size === 0, 'a log file is reused only when no write to it is in flight');
    this.position = 0;
    this.canGrow = true;
  }

  /** Logs a sealed record. Resolves when it is durable; `buffer` must not change before. */
  async append(buffer: Uint8Array, bytes: number): Promise<void> {
    const at = this.advance(bytes);
    // zeros on their way must not land on top of a record
    const growing = this.position > this.allocatedBytes ? this.growing : undefined;
    const written = this.writeRecord(buffer, bytes, at, growing);
    if (!growing) {
      this.allocatedBytes = Math.max(this.allocatedBytes, this.position);
      if (this.position + LEFT_BYTES_MIN > this.allocatedBytes) this.reserve(this.allocatedBytes + STEP_BYTES);
    }
    this.appends.add(written);
    try {
      await written;
    } finally {
      this.appends.delete(written);
    }
  }

  /**
   * Logs a sealed record in this turn; it is durable after the next `sync`. When there is no room for it the result resolves when it
   * is logged; `buffer` must not change before.
   */
  appendNow(buffer: Uint8Array, bytes: number): Promise<void> | undefined {
    const at = this.advance(bytes);
    if (at + bytes > this.allocatedBytes) this.allocatedBytes = at + bytes;
    try {
      this.file.writeNow(buffer, bytes, at);
      return undefined;
    } catch (error) {
      if (!isNoRoom(error)) throw error;
    }
    return this.room.retryWhileFull(() => this.file.write(buffer, bytes, at));
  }

  /** Resolves when all that was appended before is durable. */
  sync(): Promise<void> {
    return this.file.sync();
  }

  /** `close` erases the record at this position, which ends the log there. It must not have been acknowledged. */
  revoke(at: number): void {
    this.revokedAt = Math.min(this.revokedAt, at);
  }

  /** Waits for what is under way: a descriptor that is closed below a write may by then be another file's. */
  async close(): Promise<void> {
    this.wanted = 0;
    await Promise.allSettled(this.appends);
    await this.growing;
    // if this fails too, recovery still verifies the record's data
    if (this.revokedAt < Infinity) await this.file.writeDurably(ZEROS, SECTOR_BYTES, this.revokedAt).catch(() => undefined);
    await this.file.close();
  }

  /** Gives the file blocks up to `end`, in the background; what it holds stays. */
  reserve(end: number): void {
    // nothing is logged behind the limit
    this.wanted = Math.max(this.wanted, Math.min(end, this.bytesMax));
    this.growStep();
  }

  /**
   * Returns the blocks behind `end` to the file system, in the background; none of this generation's records. A file that is not the
   * active one must not be needed any more. Appends behind the new end wait as they do for growth.
   */
  shrink(end: number): void {
    const bytes = Math.ceil(Math.max(end, this.position + LEFT_BYTES_MIN) / ALIGNMENT_BYTES) * ALIGNMENT_BYTES;
    if (this.growing || bytes >= this.allocatedBytes) return;
    this.allocatedBytes = bytes;
    this.wanted = 0;
    // a file that keeps its length has more blocks than are counted on, and holds only older generations there
    const truncated = this.file.truncate(bytes).catch(() => undefined);
    this.resize(truncated);
  }

  /** Returns where the record goes. */
  private advance(bytes: number): number {
    // or the next record would share a sector with this one, and a torn write could damage it after it was acknowledged
    assert(bytes > 0 && bytes % SECTOR_BYTES === 0, 'a record has sectors of its own');
    const at = this.position;
    this.position += bytes;
    return at;
  }

  private async writeRecord(buffer: Uint8Array, bytes: number, at: number, after: Promise<void> | undefined): Promise<void> {
    if (after) await after;
    await this.room.retryWhileFull(() => this.file.writeDurably(buffer, bytes, at));
  }

  private growStep(): void {
    // records that wait for this step, or go on behind the blocks that there are, must not be overwritten by the next
    const from = Math.ceil(Math.max(this.allocatedBytes, this.position) / ALIGNMENT_BYTES) * ALIGNMENT_BYTES;
    if (this.growing || !this.canGrow || from >= this.wanted) return;
    const bytes = Math.min(STEP_BYTES, Math.ceil((this.wanted - from) / SECTOR_BYTES) * SECTOR_BYTES);
    const grown = this.file.writeDurably(ZEROS, bytes, from).then(
      () => {
        this.allocatedBytes = Math.max(this.allocatedBytes, from + bytes);
      },
      () => {
        // no failure of the log yet: the append that needs the space will tell
        this.canGrow = false;
      },
    );
    this.resize(grown);
  }

  private resize(done: Promise<void>): void {
    this.growing = done.then(() => {
      this.growing = undefined;
      this.growStep();
    });
  }
}
