/** Keys of one level that were looked into, passed over because nothing in them had changed, or removed. */
export interface LevelStatistics {
  scanned: number;
  skipped: number;
  deleted: number;
}

/** What the aggregations of a pool have done since it was opened. */
export interface AggregateStatistics {
  readonly objs: Readonly<LevelStatistics>;
  readonly dkeys: Readonly<LevelStatistics>;
  readonly akeys: Readonly<LevelStatistics>;
  /** Versions of single values, and extents, that were removed. */
  readonly singvs: number;
  readonly recxs: number;
  /** Extents that went into merged ones, and the bytes of those. */
  readonly mergedRecs: number;
  readonly mergedBytes: number;
  readonly checksumErrors: number;
  /** Values of open transactions that were met. */
  readonly uncommitted: number;
  /** Aggregations that a discard kept out, and discards that an aggregation did. */
  readonly aggregationsBlocked: number;
  readonly discardsBlocked: number;
  readonly failures: number;
}

/** What was removed since the pool was opened or the numbers were reset. */
export interface GcStatistics {
  readonly conts: number;
  readonly objs: number;
  readonly dkeys: number;
  readonly akeys: number;
  readonly singvs: number;
  readonly recxs: number;
}

/** The distributed transactions in the open containers of a shard. */
export interface DtxStatistics {
  /** Neither committed nor aborted here. */
  readonly active: number;
  /** The active ones that are decided, and wait for their commit. */
  readonly committable: number;
  /** Remembered, to recognize a resent request. */
  readonly committed: number;
  /** The clock reading in the ID of the oldest active one. */
  readonly oldestHlc: bigint | undefined;
}
