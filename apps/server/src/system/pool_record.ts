export type PoolState = 'Creating' | 'Ready' | 'Destroying';

/** A pool as the management service knows it; its own service holds everything else. */
export interface PoolRecord {
  readonly uuid: string;
  readonly label: string;
  readonly state: PoolState;
  /** Ranks of the pool service's replicas. */
  readonly replicas: readonly number[];
  /** Term of the report that `replicas` come from; an older report changes nothing. */
  readonly replicasVersion: number;
  /** Ranks that it was created on, and the bytes it takes on each of them, per tier. */
  readonly ranks: readonly number[];
  readonly tierBytes: readonly number[];
  /** The total size that the last resize asked for, or 0. */
  readonly requestedBytes?: number;
  /** Control address of the server that led when it was created, whose engine did the work. */
  readonly creator?: string;
  /**
   * UUIDs of the engines that were absent when the checker restored the pool service. Their replicas could form a second service, so
   * they join only in check mode until a check has retired those replicas.
   */
  readonly fencedEngines?: readonly string[];
  /** RFC 3339. */
  readonly lastUpdate: string;
}
