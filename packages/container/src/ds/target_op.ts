import type { Epoch, Uuid } from '@daos/common';

/** Names of operations between the xstreams of an engine. */
export const ContTargetOp = {
  GRANT: 'cont.grant',
  REVOKE: 'cont.revoke',
  DESTROY: 'cont.destroy',
  /** On the system xstream: asks the leader about a handle. */
  FETCH: 'cont.fetchHandle',
  SNAPSHOT_TAKEN: 'cont.snapshotTaken',
  STATUS: 'cont.status',
  SNAPSHOT_DELETED: 'cont.snapshotDeleted',
  /** On the system xstream: asks the leader before an aggregation. */
  HISTORY: 'cont.fetchHistory',
  /** On the system xstream: asks the leader before objects are moved. */
  PLACEMENT: 'cont.fetchPlacement',
  /** On the system xstream: queries the leader for a container's health. */
  HEALTH: 'cont.fetchHealth',
  /** On the system xstream: reports to the leader that a container has lost an object. */
  REPORT_LOSS: 'cont.reportLoss',
  /** On the system xstream: reports to the leader that shards of an object share a fault domain. */
  REPORT_TOLERANCE: 'cont.reportTolerance',
  REWRITE_CHANGING: 'cont.rewriteChanging',
  /** On the system xstream: queries the leader for a container's rewrite. */
  REWRITE: 'cont.fetchRewrite',
  QUIESCE: 'cont.quiesce',
  DISCARD: 'cont.discard',
  /** On the system xstream: see `aggregationHistory`. */
  CHECK_SERVING: 'cont.checkServing',
  USAGE: 'cont.usage',
  CLASSES: 'cont.classes',
  /** On the system xstream: asks the leader whether a container is below its quota. */
  QUOTA: 'cont.fetchQuota',
} as const;

export interface ContUuids {
  readonly pool: Uuid;
  readonly container: Uuid;
}

export interface ContSnapshotTaken extends ContUuids {
  readonly epoch: Epoch;
}

export interface ContStatusChange extends ContUuids {
  readonly isUnclean: boolean;
}
