import type { DaosError } from '@daos/common';

import { IndexKey } from '../layout/index_key.js';
import { Space } from '../layout/spaces.js';
import type { CheckpointPolicy } from './checkpoint/checkpoint_policy.js';
import type { Checkpointer } from './checkpoint/checkpointer.js';
import { CommitPipeline } from './commit/commit_pipeline.js';
import type { CheckedStore } from './integrity/checked_store.js';
import { Layers } from './layers.js';
import type { LmdbStore } from './lmdb_store.js';
import type { Room } from './space/room.js';
import type { Umem, UmemDataWrite, UmemEntry, UmemPeek, UmemRange } from './umem.js';
import { umemFilesCreate, umemFilesOpen, type LmdbUmemPaths, type UmemFiles } from './umem_files.js';
import type { UmemOptions } from './umem_options.js';

export type { LmdbUmemPaths } from './umem_files.js';
export type { UmemTuning } from './umem_options.js';

/**
 * LMDB under a memory overlay, with a write-ahead log. A modification goes into the overlay, where all reads see it, and into the log
 * record of the open batch. `CommitPipeline` makes the batches durable, and checkpoints the overlay to LMDB.
 */
export class LmdbUmem implements Umem {
  private readonly store: LmdbStore;
  private readonly checked: CheckedStore | undefined;
  private readonly room: Room;
  private readonly layers: Layers;
  private readonly pipeline: CommitPipeline;
  private readonly checkpointer: Checkpointer;
  private readonly dataKey = new IndexKey();

  private constructor(files: UmemFiles, path: string, usableBytes: number, options: UmemOptions) {
    const { store, checked, room, event, unapplied } = files;
    this.store = store;
    this.checked = checked;
    this.room = room;
    this.layers = new Layers(store, store.getStats().pageSize);
    if (unapplied) this.layers.active = unapplied;
    this.pipeline = new CommitPipeline({ path, usableBytes, layers: this.layers }, files, options);
    this.checkpointer = this.pipeline.checkpointer;
    void room.renew();
    options.onEvent?.(event);
    checked?.watch((error) => (error.der === 'CSUM' ? this.pipeline.corrupted(error) : this.pipeline.fail(error)));
  }

  static create(paths: LmdbUmemPaths, usableBytes: number, options: UmemOptions = {}): Promise<void> {
    return umemFilesCreate(paths, usableBytes, options);
  }

  /**
   * Opens an index and brings it to what was acknowledged. DER_DF_INVAL when it is damaged, DER_DF_INCOMPT for a
   * log of an unknown version (nothing is changed), DER_NOSPACE when the disk has no room for what the log holds (see
   * `defersReplay`), DER_INVAL for an impossible checkpoint policy, DER_CSUM when the log position is corrupt.
   */
  static open(paths: LmdbUmemPaths, usableBytes: number, options: UmemOptions = {}): Promise<LmdbUmem> {
    return umemFilesOpen(paths, usableBytes, options, (files) => new LmdbUmem(files, paths.index, usableBytes, options));
  }

  get(key: IndexKey): Uint8Array | undefined {
    return this.layers.get(key);
  }

  peek(key: IndexKey): UmemPeek | undefined {
    return this.layers.peek(key);
  }

  has(key: IndexKey): boolean {
    return this.layers.has(key);
  }

  findLast(from: IndexKey, to: IndexKey): UmemEntry | undefined {
    return this.layers.findLast(from, to);
  }

  range(range: UmemRange): Iterable<UmemEntry> {
    return this.layers.range(range);
  }

  touch(): void {
    this.pipeline.checkWritable();
    this.pipeline.batch();
  }

  checkWritable(): void {
    this.pipeline.checkWritable();
  }

  get shortage(): DaosError | undefined {
    return this.room.shortage;
  }

  retryWhileFull(write: () => Promise<void>): Promise<void> {
    return this.room.retryWhileFull(write);
  }

  put(key: IndexKey, value: Uint8Array, start = 0, end = value.length): void {
    const { buffer } = this.pipeline.batch();
    buffer.put(key, value, start, end);
    this.layers.active.put(key, value, start, end);
  }

  remove(key: IndexKey): boolean {
    if (!this.has(key)) return false;
    const { buffer } = this.pipeline.batch();
    buffer.remove(key);
    this.layers.active.put(key, undefined);
    return true;
  }

  dependsOn({ offset, bytes, crc, done }: UmemDataWrite): void {
    const batch = this.pipeline.batch();
    batch.buffer.dependsOn({ offset, bytes, crc: crc >>> 0 });
    batch.hasDataFlush = true;
    batch.await(done);
  }

  logData(offset: number, bytes: Uint8Array): void {
    const { buffer } = this.pipeline.batch();
    buffer.put(this.dataKey.space(Space.LOGGED_DATA).u48(offset), bytes);
    this.checkpointer.hasLoggedData = true;
  }

  waitFor(write: Promise<void>): void {
    this.pipeline.batch().await(write);
  }

  onDataFlush(drain: () => Promise<void>): void {
    this.checkpointer.drainData = drain;
  }

  forgetData(offset: number): void {
    const { buffer } = this.pipeline.batch();
    buffer.remove(this.dataKey.space(Space.LOGGED_DATA).u48(offset));
  }

  durable(): Promise<void> {
    return this.pipeline.durable();
  }

  durableLater(): Promise<void> {
    return this.pipeline.durableLater();
  }

  sealed(): Promise<void> {
    return this.pipeline.sealed();
  }

  async absorb(): Promise<void> {
    // a checkpoint that is under way may have begun before
    await this.checkpointer.underWay;
    this.pipeline.checkpointNow();
    await this.checkpointer.underWay;
  }

  onBatchEnd(callback: () => void): void {
    this.pipeline.onBatchEnd(callback);
  }

  usedBytes(): number {
    return this.checkpointer.storeBytes + this.layers.active.bytes + (this.layers.frozen?.bytes ?? 0);
  }

  get isAwaited(): boolean {
    return this.pipeline.isAwaited;
  }

  pendingBytes(): number {
    return this.pipeline.pendingBytes;
  }

  /** From now on checkpoints are made so. DER_INVAL. */
  setCheckpointPolicy(policy: CheckpointPolicy): void {
    this.checkpointer.setPolicy(policy);
    this.pipeline.checkpointIfDue();
  }

  verify(): AsyncIterable<number> | undefined {
    return this.checked?.verify();
  }

  async settled(): Promise<void> {
    while (this.checkpointer.underWay) await this.checkpointer.underWay;
  }

  async close(): Promise<void> {
    if (this.pipeline.isShuttingDown) return;
    await this.pipeline.shutDown();
    try {
      await this.pipeline.closeLog();
    } finally {
      await this.store.close();
    }
  }
}
