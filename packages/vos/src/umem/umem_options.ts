import type { CheckpointPolicy } from './checkpoint/checkpoint_policy.js';
import type { LogFiles } from './log/log_files.js';
import type { LogWriteListener, UmemListener } from './umem_event.js';
import type { LmdbStore } from './lmdb_store.js';
import type { CompactionTuning } from './space/compactor.js';
import type { RoomReserve } from './space/room.js';
import type { UmemDataFile } from './umem.js';

/** Sizes that bound memory and the time of a recovery. Tests make them small. */
export interface UmemTuning {
  /** A checkpoint begins when this many entries are not in LMDB yet (not when checkpoints are disabled). */
  readonly checkpointEntries: number;
  /** A checkpoint begins when the log holds this much; without it the policy's threshold counts. */
  readonly checkpointLogBytes?: number;
  /** A checkpoint is written in slices: each holds the thread for about a millisecond, its commit none. A backlog enlarges them. */
  readonly sliceEntries: number;
  /**
   * A batch that has grown to this is closed with the next caller that waits for it, though another one may be on its way: it
   * keeps most records near this size, but is no limit.
   */
  readonly batchBytesMax: number;
  /** Limit of one log file: the log, since the other file only waits for its checkpoint. */
  readonly logBytesMax: number;
  /** Log files that have grown are compared with the load this often. Default 20 s. */
  readonly logShrinkMs?: number;
  readonly compaction?: CompactionTuning;
  /** A level takes new dkeys until it has this many: those of two full checkpoints. */
  readonly levelRowsMin: number;
  /** Levels that get hardly any new dkeys for this long are merged into the base. Default 60 s. */
  readonly levelIdleMs?: number;
}

export const UMEM_TUNING: UmemTuning = {
  checkpointEntries: 131_072,
  sliceEntries: 1024,
  batchBytesMax: 1024 * 1024,
  logBytesMax: 64 * 1024 * 1024,
  levelRowsMin: 131_072,
};

export interface UmemOptions extends Partial<UmemTuning> {
  readonly checkpoint?: CheckpointPolicy;
  /**
   * `full` (the default): an acknowledged batch survives a crash of the operating system. `none`: a batch is
   * acknowledged when the kernel has its log record; it survives the end of the process, but a crash of the
   * operating system loses the last moments: what the log's last flush, at the latest the last checkpoint, did
   * not cover. What is left is the state at some earlier moment, never a mixture.
   */
  readonly durability?: 'full' | 'none';
  /** Needed when modifications depend on data writes. */
  readonly dataFile?: UmemDataFile | undefined;
  /** The rows in LMDB carry checksums. This is a property of the file: it must be the same at every open. */
  readonly hasChecksums?: boolean;
  /** With `hasChecksums`: dkeys may be stored in levels. Once set, it must be set at every open. */
  readonly hasLevels?: boolean;
  /**
   * If the disk has no space for what the log holds, the index opens for reading, and accepts modifications once that is in LMDB.
   * Default: the open fails with DER_NOSPACE.
   */
  readonly defersReplay?: boolean;
  readonly onEvent?: UmemListener;
  readonly onLogWrite?: LogWriteListener;
  readonly logFiles?: LogFiles;
  readonly openStore?: (path: string, usableBytes: number) => LmdbStore;
  /** Blocks set aside for the index. Default: some behind its end, when `openStore` is left out. */
  readonly reserve?: RoomReserve;
}
