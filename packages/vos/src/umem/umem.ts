import type { DaosError } from '@daos/common';

import type { IndexKey } from '../layout/index_key.js';
import type { CheckpointPolicy } from './checkpoint/checkpoint_policy.js';

/** An entry of a scan; own copies. */
export interface UmemEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface UmemRange {
  /** Also for a reverse scan the lower end, inclusive. */
  readonly from: IndexKey;
  /** Upper end, exclusive. */
  readonly to: IndexKey;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/**
 * Bytes that are only lent: gone with the next call of the umem. `length` counts, not the length of `bytes`.
 */
export interface UmemPeek {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly length: number;
}

/** Bytes that were written to the data file and may not be durable yet. */
export interface UmemDataWrite {
  /** Byte offset in the data file. */
  readonly offset: number;
  readonly bytes: number;
  /** CRC-32C of the bytes (start and end inverted, as usual). */
  readonly crc: number;
  /** Resolves when they are durable. Its failure fails the index: there is no undo. */
  readonly done: Promise<void>;
}

/** What the index needs of the data file. */
export interface UmemDataFile {
  /** Nothing can be verified, so recovery keeps every record of the log. */
  readonly isLost?: boolean;
  /** Fewer bytes than asked for when the file ends before. */
  read(offset: number, bytes: number): Promise<Uint8Array>;
  write(offset: number, buffers: readonly Uint8Array[]): Promise<void>;
  /** Resolves when what was written before is durable. */
  flush(): Promise<void>;
  /** Of the row that says how recent the file must be. */
  readonly generationKey?: IndexKey;
  /** Recovery passes the newest value of that row before it changes anything, and fails with what this throws. */
  checkGeneration?(row: Uint8Array | undefined, hasCrashed: boolean): void;
}

/**
 * What VOS asks of the ordered, transactional memory that holds its index. Modifications are seen by all
 * later calls at once and belong to the batch that is being collected: a batch is durable as a whole or not
 * at all, and batches in order. There is no undo: callers check first and modify then.
 */
export interface Umem {
  /** The value, undefined when there is none; an own copy. */
  get(key: IndexKey): Uint8Array | undefined;
  /** The value without a copy; undefined when there is none. */
  peek(key: IndexKey): UmemPeek | undefined;
  has(key: IndexKey): boolean;
  /**
   * Opens a batch, when there is none, for a modification that its callbacks at the end will write. An index that takes no
   * more modifications throws why: ask before anything in memory is changed, or half of that would be seen.
   */
  touch(): void;
  /** Throws as `touch` does, and opens nothing. */
  checkWritable(): void;
  /** DER_NOSPACE while the disk has no room for updates; what frees space is taken as long as possible. */
  readonly shortage?: DaosError | undefined;
  /**
   * Makes a write to the data file that the batch depends on, and retries it while the disk is full. Callers that wait for the batch get
   * DER_NOSPACE meanwhile.
   */
  retryWhileFull?(write: () => Promise<void>): Promise<void>;
  /** Stores the bytes of `value` from `start` to before `end`: all when it does not say. */
  put(key: IndexKey, value: Uint8Array, start?: number, end?: number): void;
  /** True when there was something to remove. */
  remove(key: IndexKey): boolean;
  /** The entry with the greatest key from `from` to before `to`: the cheap form of a reverse range of one. */
  findLast(from: IndexKey, to: IndexKey): UmemEntry | undefined;
  /** Entries in key order. Lazy: finish with it before anything is modified, and in the same turn. */
  range(range: UmemRange): Iterable<UmemEntry>;
  /**
   * The batch that is being collected points at data that is on its way to the data file: the batch is durable
   * only when the data is, too. Index and data are so flushed side by side. A recovery verifies the sums of data that
   * may not have arrived. Blocks that are given back may be written again only after `sealed`.
   */
  dependsOn(write: UmemDataWrite): void;
  /**
   * The same for few bytes: the log record of the batch holds them, so that its flush is the only one. A recovery writes them
   * again, until a checkpoint has flushed the data file.
   * The caller writes them to that byte offset of the data file by the time of `onDataFlush`.
   */
  logData(offset: number, bytes: Uint8Array): void;
  /** Makes the batch that is being collected wait for a write. Its failure fails the index. */
  waitFor(write: Promise<void>): void;
  /** A checkpoint awaits `drain`, which writes all logged data, before it flushes the data file. A failure fails the index. */
  onDataFlush(drain: () => Promise<void>): void;
  /** Blocks that begin at a byte offset are given back: a recovery must not write there what the log holds of them. */
  forgetData(offset: number): void;
  /**
   * Resolves when everything modified so far is durable. Callers of one batch get one and the same promise. The batch
   * may be closed by this call: ask when all modifications that belong together are made. DER_NOSPACE: the log finds no room; what was
   * modified stays, and is durable when there is some, unless the process ends before. Asked while a batch closes, it tells the outcome.
   */
  durable(): Promise<void>;
  /** As `durable`, for who has time: the batch leaves when somebody else waits for it, or after some milliseconds. */
  durableLater?(): Promise<void>;
  /**
   * Resolves when everything modified so far is durable and a recovery will know that without looking at data:
   * from then on blocks that were given back up to now may be written again. Later than `durable` by one record,
   * which is written for it when no other is; for work in the background.
   */
  sealed(): Promise<void>;
  /**
   * Resolves when the index itself has what was modified up to now. Until then a scan passes over every entry that was removed: for
   * who has removed thousands where others read.
   */
  absorb(): Promise<void>;
  /** Called when a batch closes, with the last chance to add to it. */
  onBatchEnd(callback: () => void): void;
  /** When modifications go from the log into the index, from now on. DER_INVAL for an impossible policy. */
  setCheckpointPolicy(policy: CheckpointPolicy): void;
  /** Bytes of the pages that the index occupies, with an estimate for what is not in pages yet. */
  usedBytes(): number;
  /** True while a caller waits for a batch to become durable. */
  readonly isAwaited?: boolean;
  /** Bytes modified but not durable yet. */
  pendingBytes(): number;
  /** Verifies all stored rows against their checksums, one slice per step; undefined when they have none. DER_CSUM. */
  verify?(): AsyncIterable<number> | undefined;
  /** Resolves when no work goes on in the background. */
  settled(): Promise<void>;
  /** Makes everything durable and closes. */
  close(): Promise<void>;
}
