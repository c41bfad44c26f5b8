import { open, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';

import { fileSystemSpace, getLogger } from '@daos/gurt';

import { copyUnchanged } from '../integrity/index_copy.js';
import type { LastingStore } from '../lasting_store.js';
import { openEnv, openLmdb, usedBytesOf } from '../lmdb_store.js';
import type { Room } from './room.js';

export interface CompactionTuning {
  /** The file is compacted when it has twice the size of its used pages, and this much more. */
  readonly slackBytes: number;
  /** The delay before the first attempt. It doubles with each one that does not finish. */
  readonly delayMs: number;
}

const COMPACTION: CompactionTuning = { slackBytes: 16 * 1024 * 1024, delayMs: 20_000 };
const DELAY_MS_MAX = 3_600_000;
/** The copy must not fill the file system. */
const FREE_BYTES_MIN = 64 * 1024 * 1024;

/**
 * Returns the free pages of an index to the file system: LMDB reuses them, but never shrinks its file. The rows are copied to a new file,
 * which replaces the index. Only checkpoints and merges modify LMDB, and one that starts cancels the copy. So both files have the same
 * rows and the same log position, a crash may leave either, and no update waits for a compaction.
 */
export class Compactor {
  private readonly copyPath: string;
  private delayMs: number;
  private timer: NodeJS.Timeout | undefined;
  private attempt: AbortController | undefined;
  /** Never rejects. */
  private work: Promise<void>;
  private isSuspended = false;

  constructor(
    private readonly path: string,
    private readonly usableBytes: number,
    private readonly store: LastingStore,
    private readonly room: Room,
    private readonly tuning = COMPACTION,
  ) {
    this.copyPath = `${path}.compacted`;
    this.delayMs = tuning.delayMs;
    // A crash may have left one.
    this.work = this.removeCopy();
  }

  /** LMDB is not modified until `suspend` is called. */
  resume(): void {
    this.isSuspended = false;
    this.timer ??= setTimeout(() => {
      this.timer = undefined;
      if (this.isSuspended) return;
      const { signal } = (this.attempt ??= new AbortController());
      this.work = this.work.then(() => this.compactIfSparse(signal));
    }, this.delayMs).unref();
  }

  suspend(): void {
    this.isSuspended = true;
    this.attempt?.abort();
    this.attempt = undefined;
  }

  /** Resolves when the store is no longer in use. */
  stop(): Promise<void> {
    this.suspend();
    clearTimeout(this.timer);
    return this.work;
  }

  private async compactIfSparse(signal: AbortSignal): Promise<void> {
    try {
      const usedBytes = usedBytesOf(this.store);
      const { size } = await stat(this.path);
      if (size < 2 * usedBytes + this.tuning.slackBytes) return;
      const { freeBytes } = await fileSystemSpace(dirname(this.path));
      if (freeBytes < usedBytes + FREE_BYTES_MIN) throw new Error('the file system has no room for a copy');
      await this.writeCopy(signal);
      await this.adoptCopy(signal);
      this.delayMs = this.tuning.delayMs;
      getLogger('vos').info(`compacted the index ${this.path}, which used ${usedBytes} of its ${size} bytes`);
    } catch (error) {
      if (!signal.aborted) getLogger('vos').warn(`cannot compact the index ${this.path}: ${String(error)}`);
      this.delayMs = Math.min(2 * this.delayMs, DELAY_MS_MAX);
      await this.removeCopy();
      if (!this.isSuspended) this.resume();
    }
  }

  private async writeCopy(signal: AbortSignal): Promise<void> {
    // If its rename has failed, the lock file of the last copy is still in use by the index.
    await this.removeCopy();
    signal.throwIfAborted();
    const copy = openLmdb(this.copyPath, this.usableBytes, { isUnsynced: true });
    await copyUnchanged(this.store, copy, signal).finally(() => copy.close());
    const file = await open(this.copyPath);
    await file.sync().finally(() => file.close());
  }

  private async adoptCopy(signal: AbortSignal): Promise<void> {
    // The last close of the former file frees its blocks. This handle moves that off the target's thread.
    const former = await open(this.path);
    try {
      let unused = openEnv(this.copyPath, this.usableBytes);
      try {
        signal.throwIfAborted();
        unused = this.store.replace(unused, this.path);
      } finally {
        await unused.close();
      }
    } finally {
      await former.close();
    }
    await this.room.renew();
  }

  private async removeCopy(): Promise<void> {
    try {
      for (const file of [this.copyPath, `${this.copyPath}-lock`]) await rm(file, { force: true });
    } catch (error) {
      getLogger('vos').warn(`cannot remove ${this.copyPath}: ${String(error)}`);
    }
  }
}
