import { performance } from 'node:perf_hooks';

import { DaosError, IodType, type Iod } from '@daos/common';
import { VEA_BLOCK_BYTES, type VeaReservation } from '@daos/vea';

import { EMPTY, partOf } from '../../layout/bytes.js';
import { TierFullError } from '../../tier.js';
import type { VosUpdate } from '../../types.js';
import { blocksFor, type DataPart, type DataStore } from '../../value/data_store.js';
import { PIECES_MAX, type DataPiece, type ValueRecord } from '../../value/value_record.js';

/** A larger single value is stored in pieces of this size, which need not lie together. */
const GANG_PIECE_BYTES = 8 * 1024 * 1024;

/** Space for one value or extent in the data file; undefined: it goes into the index. */
export type Place = readonly DataPart[] | undefined;

/** A part of an update, and where it starts in the update's values, taken back to back. */
export interface PlacedPart extends DataPart {
  readonly start: number;
}

/**
 * The blocks that one update has reserved in the data file. Life cycle:
 *
 * 1. The constructor reserves them. An `Intake` may write to them while the values are being received.
 * 2. `writeAlongside` or `writeDurably` writes the rest.
 * 3. The update publishes `places`, or calls `cancel`.
 */
export class Placement {
  /** One for each single value and extent, in the order of the update. */
  readonly places: Place[] = [];
  readonly parts: PlacedPart[] = [];
  /** Resolves when the early writes have ended: false when one failed, so that all have to be repeated. */
  early: Promise<boolean> | undefined;
  /** Of all values that were placed, also in the index. */
  private valueBytes = 0;

  /** DER_NOSPACE, DER_REC2BIG; nothing stays reserved then. */
  constructor(
    private readonly data: DataStore,
    { iods, values }: Pick<VosUpdate, 'iods' | 'values'>,
  ) {
    try {
      for (let i = 0; i < iods.length; i++) {
        const iod = iods[i] as Iod;
        const value = values[i] ?? EMPTY;
        if (iod.size === 0) continue;
        if (iod.type === IodType.SINGLE) this.place(value, true);
        let at = 0;
        for (const { nr } of iod.recxs) {
          const bytes = Number(nr) * iod.size;
          if (bytes > 0) this.place(partOf(value, at, at + bytes), false);
          at += bytes;
        }
      }
    } catch (error) {
      this.cancel();
      throw error;
    }
  }

  /** Of `parts`. */
  get bytes(): number {
    return this.parts.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** True when writing cannot find the file system full. */
  get hasBlocks(): boolean {
    return this.parts.every(({ reservation }) => this.data.hasBlocks(reservation));
  }

  /** Tries to make `hasBlocks` true, without a flush. Never rejects. */
  async allocate(): Promise<void> {
    await Promise.all(this.parts.map(({ reservation }) => this.data.allocate(reservation)));
  }

  /**
   * Starts to write; the batch that is being collected is durable only when the data is, too, and a failure is the batch's. Requires
   * `hasBlocks`. With `borrowed` the values are not copied: see `DataStore.writeBorrowed`.
   */
  writeAlongside({ onFileIo }: VosUpdate, borrowed?: Promise<unknown>[]): void {
    const { data, parts } = this;
    let written: Promise<void> | undefined;
    if (borrowed) written = data.writeBorrowed(parts, this.early, borrowed);
    // the data file ends flushes in the order in which they were asked for
    else for (const { reservation, bytes } of parts) written = data.writeAlongside(reservation, bytes) ?? written;
    if (!written || !onFileIo) return;
    const startMs = performance.now();
    written.then(
      () => onFileIo(this.bytes, startMs),
      () => undefined,
    );
  }

  /** Writes and flushes. When it settles, no write is in flight. */
  async writeDurably({ onFileIo }: VosUpdate): Promise<void> {
    const startMs = performance.now();
    await this.data.writeDurably(this.parts, this.early);
    onFileIo?.(this.bytes, startMs);
  }

  /** Frees the blocks as soon as no early write to them is in flight. Not after `writeAlongside`. */
  cancel(): void {
    const cancel = (): void => this.data.cancel(this.parts.map(({ reservation }) => reservation));
    if (this.early) void this.early.then(cancel);
    else cancel();
  }

  private place(bytes: Uint8Array, isSingle: boolean): void {
    const { data, parts } = this;
    const first = parts.length;
    const isInFile = data.takes(bytes.length);
    if (isInFile) reserveValue(data, bytes, isSingle, parts, this.valueBytes);
    this.places.push(isInFile ? parts.slice(first) : undefined);
    this.valueBytes += bytes.length;
  }
}

/**
 * Sets space aside for a value that starts at `start`, and adds its pieces to `parts`, also those before a failure. Where free space is
 * fragmented, the pieces get smaller until they fit. DER_NOSPACE, DER_REC2BIG.
 */
export function reserveValue(data: DataStore, bytes: Uint8Array, isSingle: boolean, parts: PlacedPart[], start = 0): void {
  let pieceBytes = isSingle && bytes.length > GANG_PIECE_BYTES ? GANG_PIECE_BYTES : bytes.length;
  if (bytes.length > pieceBytes * PIECES_MAX) throw new DaosError('REC2BIG', `single value of ${bytes.length} bytes is too large`);
  const partsMax = parts.length + PIECES_MAX;
  for (let at = 0; at < bytes.length;) {
    const part = partOf(bytes, at, at + pieceBytes);
    let reservation: VeaReservation;
    try {
      reservation = data.reserve(part.length);
    } catch (error) {
      pieceBytes = Math.ceil(blocksFor(part.length) / 2) * VEA_BLOCK_BYTES;
      const left = bytes.length - at;
      const canSplit = pieceBytes < part.length && left <= (partsMax - parts.length) * pieceBytes && data.hasRoomFor(left);
      if (error instanceof TierFullError && canSplit) continue;
      throw error;
    }
    parts.push({ reservation, bytes: part, start: start + at, earlyBytes: 0, earlyCrc: 0 });
    at += part.length;
  }
}

/** The record with what few have: an owner, or data in several pieces. */
export function ownedBy(record: ValueRecord, owner: number, pieces: readonly DataPiece[] | undefined): ValueRecord {
  const isGang = pieces !== undefined && pieces.length > 1;
  if (owner === 0 && !isGang) return record;
  return record.with({ owner, pieces: isGang ? pieces : undefined });
}
