import { ContOpenFlag as OpenFlag, type Epoch, type Uuid } from '@daos/common';

export { ContCapability as ContCapa } from '@daos/common';

/** How a container is opened, numbered as in DAOS: exactly one of RO, RW, EX; the others modify it. */
export const ContOpenFlag = { ...OpenFlag, NEW_LAYOUT: 128 } as const;

/** Counters and times of a container. */
export interface ContInfo {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  readonly latestSnapshot: Epoch;
  readonly snapshotCount: number;
  readonly handleCount: number;
  /** HLC values. */
  readonly openTime: Epoch;
  readonly modifyTime: Epoch;
}

/** Checksum settings of a container; undefined where checksums are off. */
export interface ContChecksum {
  /** DAOS's checksum type number (crc16 1, crc32 2, ...). */
  readonly type: number;
  readonly chunkBytes: number;
  readonly serverVerify: boolean;
}

/** What containers can be chosen by, numbered as in DAOS. */
export const ContFilterKey = { OPEN_TIME: 0, MODIFY_TIME: 1, SNAPSHOTS: 2, HANDLES: 3 } as const;
export const ContFilterFunc = { EQ: 0, NE: 1, LT: 2, LE: 3, GT: 4, GE: 5 } as const;
export const FILTER_PARTS_MAX = 8;

export interface ContFilter {
  /** Conditions: `key` (ContFilterKey) compared by `func` (ContFilterFunc) with `value`. */
  readonly parts: readonly { readonly key: number; readonly func: number; readonly value: bigint }[];
  /** One condition is enough; otherwise all have to hold. */
  readonly matchAny: boolean;
}

/** Flags of the status that a caller sets; see `contStatusPack`. */
export const ContStatusFlag = {
  /** Not in DAOS: sets the container healthy although excluded targets hold its data, which is lost by that. */
  ACCEPT_LOSS: 1,
} as const;

export interface ContSnapshot {
  readonly epoch: Epoch;
  readonly name: string | undefined;
  /** The names of its holds; absent without any. */
  readonly holds?: readonly string[] | undefined;
}

/** Puts a hold on some snapshots and takes it off others, atomically. */
export interface HoldChange {
  readonly name: string;
  readonly add: readonly Epoch[];
  readonly release: readonly Epoch[];
}

/** A backup sets this hold unasked. It binds only the schedule, since scripts that do not know it destroy their snapshots themselves. */
export const LAST_BACKUP_HOLD = 'last-backup';

/** With its terminator, a name fits into DAOS_SNAPSHOT_MAX_LEN. */
export const SNAPSHOT_NAME_BYTES_MAX = 127;

export interface ContUsage {
  /** Of the current keys and values, without redundancy. */
  readonly usedBytes: number;
  /** Of snapshots and old versions, likewise. */
  readonly retainedBytes: number;
  /** The limit of both together; 0 for none. */
  readonly totalQuotaBytes: number;
  /** 0: the container has no quota. */
  readonly quotaBytes: number;
  /** False while a target is counting, as after an upgrade or a rebuild. */
  readonly isComplete: boolean;
}

/** Why targets are asked for their figures. EXACT: a write is about to be refused. They treat the others alike. */
export const UsageEffort = { ESTIMATE: 0, BACKGROUND: 1, FRESH: 2, EXACT: 3 } as const;

/** Among the capabilities that targets get with a handle: the container has a quota. Earlier releases ignore the bit. */
export const GRANT_HAS_QUOTA = 1 << 30;

/** Likewise: the container is being rewritten. */
export const GRANT_IN_REWRITE = 1 << 29;

/** Likewise, the handle's `Standing` if it is of an earlier generation. */
export const GRANT_IS_REPLACEABLE = 1 << 28;
export const GRANT_IS_READ_ONLY = 1 << 27;

/** Among the stored flags of a handle: it was opened by CONT_OPEN_RECONNECTING. */
export const OPEN_RECONNECTS = 1 << 30;

/** See `generationOf` and `restoredAt`. */
export interface ContGeneration {
  readonly id: Epoch;
  readonly restoredAt: Epoch;
}

/** What a rewrite does about other handles that may write. KEEP: they stay open, and their writes fail. EVICT also closes another's owner. */
export const OtherWriters = { refuse: 0, evict: 1, keep: 2 } as const;

/** How far the undo of an aborted rewrite is. */
export interface UndoStatus {
  /** The rewrite's snapshot; 0 if the request has found none. */
  readonly stable: Epoch;
  readonly isPending: boolean;
  /** What it is waiting for. */
  readonly failure?: string | undefined;
}
