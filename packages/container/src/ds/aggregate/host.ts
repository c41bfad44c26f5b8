import type { Epoch, Uuid } from '@daos/common';
import type { SchedRequest } from '@daos/engine';
import type { ReclaimMode } from '@daos/pool/ds';
import type { VosPool } from '@daos/vos';

import type { StripeEncoding } from './encoding.js';

/** What the container's service says before a container is aggregated. */
export interface ContHistory {
  /** The leader's clock at that moment: every snapshot that is made later has a later epoch. */
  readonly now: Epoch;
  /** Ascending. */
  readonly snapshots: readonly Epoch[];
  /** When a snapshot was deleted last; 0: never. */
  readonly snapshotDeleted: Epoch;
  /** Deduplicated, compressed or encrypted: stays as it is. */
  readonly isTransformed: boolean;
  /** DAOS hash type; 0: values have no checksums, or the scrubber is to leave them alone. */
  readonly checksumType: number;
  /** Of the leader's pool map. */
  readonly mapVersion?: number;
  /** A rewrite is under way. */
  readonly mayBeUndone?: boolean;
}

/** What aggregation needs of its target. */
export interface AggregatorHost {
  readonly target: number;
  readonly vos: Pick<
    VosPool,
    | 'uuid'
    | 'containersChanged'
    | 'containersToBackfill'
    | 'containersToCompact'
    | 'containerOpen'
    | 'containerUsage'
    | 'query'
    | 'supersededEpoch'
    | 'hastenRelease'
  >;
  reclaim(): ReclaimMode;
  /** No client I/O keeps this target busy. */
  isIdle(): boolean;
  now(): Epoch;
  /** It is being destroyed. */
  isDeparting(container: Uuid): boolean;
  /** Asks the leader. DER_NONEXIST when the container is not known any more. */
  history(container: Uuid): Promise<ContHistory>;
  /** Records in a cell of erasure-coded arrays: fixed when the container is made. DER_NONEXIST as of `history`. */
  cellRecords(container: Uuid): Promise<number>;
  /** Tells the administrator that stored data is damaged, or contradicts itself. */
  alarm?(container: Uuid, message: string): void;
  /** Undefined where nobody encodes anything. */
  encoding?(): StripeEncoding | undefined;
  /** Takes turns with everything else on the target. */
  readonly turns: AggregatorTurns;
}

/** What aggregation needs of its request handle: see `SchedRequest`. */
export type AggregatorTurns = Pick<SchedRequest, 'yield' | 'pace' | 'sleep' | 'wakeup' | 'abort' | 'whileAsleep' | 'end'>;

export interface AggregatorTiming {
  /** Age, as a span of epochs, below which nothing is touched. */
  readonly gap: Epoch;
  readonly roundMs: number;
  readonly pressureRoundMs: number;
  /** Between the slices of a pass that waits for an idle target. */
  readonly lazyRestMs: number;
}
