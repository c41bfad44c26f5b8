import { BIO_BLOCK_BYTES, type BioFile } from '@daos/bio';
import { StaleDataError } from '@daos/bio/internal';
import { errorMessage, getLogger } from '@daos/gurt';

import { getU48, setU48, viewOf } from '../layout/bytes.js';
import { IndexKey } from '../layout/index_key.js';
import { Meta, Space } from '../layout/spaces.js';
import type { Umem, UmemDataFile } from '../umem/umem.js';

/** Flushes of updates raise the generation at most this often: it adds a block to their write. */
const INTERVAL_MS = 100;
/** After a flush that has not raised it, it gets a flush of its own unless another one does within this time. */
const IDLE_MS = 1000;
/** The generation u48, and the capacity of the file in bytes, a double. */
const ROW_BYTES = 14;

/**
 * Detects a data file that is older than its index.
 *
 * 1. A flush of data takes along a new generation, in the superblock of the file.
 * 2. When that is durable, the index records it. So no crash leaves the index ahead of the file.
 * 3. Recovery compares the two, before it changes anything.
 *
 * A generation is at least the Unix time in ms, so the file of a shard that has since been replaced or rolled back is older, too.
 */
export class DataGeneration implements UmemDataFile {
  readonly generationKey = new IndexKey().space(Space.META).u8(Meta.DATA_GENERATION);
  /** Undefined during recovery, and in a read-only shard. */
  private umem: Umem | undefined;
  private recorded = 0;
  private raisedMs = -Infinity;
  /** A copy of the file could have the recorded generation, and yet lack data. */
  private isBehind = false;
  private idleTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly file: BioFile,
    private readonly path: string,
    private readonly acceptsStale: boolean,
  ) {}

  checkGeneration(row: Uint8Array | undefined, hasCrashed: boolean): void {
    this.isBehind = hasCrashed;
    if (row?.length !== ROW_BYTES) return;
    this.recorded = getU48(viewOf(row), 0);
    const { generation, capacityBytes } = this.file;
    // Releases before 0.7.0 erase the generation when they grow the file. They delete the row, unless they start on a full disk.
    const isErased = generation === 0 && capacityBytes > viewOf(row).getFloat64(6);
    if (generation === undefined || generation >= this.recorded || isErased || this.acceptsStale) return;
    throw new StaleDataError(
      `${this.path} is older than its index, and lacks the writes up to ${new Date(this.recorded).toISOString()}: ` +
        'put back the current disk, or restore both tiers from the same backup',
    );
  }

  /** Call it after recovery, if the shard is writable. */
  start(umem: Umem, hasData: boolean): void {
    this.umem = umem;
    const isUnprotected = this.isBehind || this.recorded === 0;
    this.isBehind = (hasData && isUnprotected) || (this.file.generation ?? 0) < this.recorded;
    if (this.isBehind) this.raiseWhenIdle();
  }

  read(offset: number, bytes: number): Promise<Uint8Array> {
    return this.file.read(offset, bytes);
  }

  write(offset: number, buffers: readonly Uint8Array[]): Promise<void> {
    return this.file.write(offset, buffers);
  }

  /** Flushes the file with a new generation. */
  async flush(): Promise<void> {
    const { file, umem } = this;
    // a full queue must not fail the flush
    if (!umem || file.canQueue(BIO_BLOCK_BYTES)) return file.flush();
    this.cancelTimer();
    this.raisedMs = performance.now();
    this.isBehind = true;
    const generation = Math.max(Date.now(), (file.generation ?? 0) + 1, this.recorded + 1);
    await file.flushWithGeneration(generation);
    this.record(umem, generation);
  }

  /** Flushes the file, with a new generation if one is due. */
  flushUpdates(): Promise<void> {
    if (!this.umem || performance.now() - this.raisedMs >= INTERVAL_MS) return this.flush();
    this.raiseWhenIdle();
    return this.file.flush();
  }

  /** Call it before the index is closed. Never rejects. */
  async catchUp(): Promise<void> {
    if (this.umem && this.isBehind) await this.flush().catch((error: unknown) => this.skipped(error));
  }

  stop(): void {
    this.umem = undefined;
    this.cancelTimer();
  }

  private record(umem: Umem, generation: number): void {
    if (generation <= this.recorded) return;
    const row = new Uint8Array(ROW_BYTES);
    setU48(viewOf(row), 0, generation);
    viewOf(row).setFloat64(6, this.file.capacityBytes);
    try {
      umem.touch();
    } catch (error) {
      return this.skipped(error);
    }
    umem.put(this.generationKey, row);
    this.recorded = generation;
  }

  /** The device and the index report their own failures, and the data is durable without a generation. */
  private skipped(error: unknown): void {
    getLogger('vos').debug(`the generation of ${this.path} was not recorded: ${errorMessage(error)}`);
  }

  private raiseWhenIdle(): void {
    this.idleTimer ??= setTimeout(() => void this.catchUp(), IDLE_MS).unref();
  }

  private cancelTimer(): void {
    clearTimeout(this.idleTimer);
    this.idleTimer = undefined;
  }
}
