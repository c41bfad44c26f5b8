import type { Epoch, Uuid } from '@daos/common';

import type { RankTargets } from '../../membership_rpc.js';
import type { PoolRebuildStatus } from '../../types.js';

/** Moves the data of a pool when its members have changed, for as long as its service leads. */
export interface PoolRebuild {
  readonly status: PoolRebuildStatus;
  /** Where and why it failed; a later leader knows only the status. */
  readonly failureDetail?: string | undefined;
  /** Goes on, after it was stopped or where it waits for something else; undefined: where policies hold it back, it goes on waiting. */
  start(delayMs: number | undefined): Promise<void>;
  /**
   * Stops it until it is started, or members change again. DER_NONEXIST when there is nothing to stop, DER_BUSY when it is about to end,
   * DER_NO_PERM when another change waits behind it.
   */
  stop(options: { readonly force: boolean }): Promise<void>;
  /**
   * Runs `work`, which changes what was stored in the past, while no engine copies data. A rebuild that was copying starts over afterwards.
   * DER_CANCELED.
   */
  withoutCopying?(work: () => Promise<void>, signal: AbortSignal): Promise<void>;
  /** Stores the duty to delete the shards that the map does not count on, which then happens in the background. */
  reclaim?(): Promise<void>;
  /** The pool's record of damage has no lost data any more. */
  lossesEnded?(): Promise<void>;
  /** The containers of which the failed targets hold no object that their reintegration would lose. */
  audit(targets: readonly Required<RankTargets>[], containers: readonly ContainerAudit[]): Promise<Uuid[]>;
  /** Empties what targets hold of the pool, before they are taken into it: their data are copied anew. */
  discard(targets: readonly Required<RankTargets>[], options?: PoolDiscardOptions): Promise<void>;
  /**
   * Decides all transactions and makes the shards of each group agree, after ranks were restored from images of different `moments`. Other
   * ranks are not called. No client I/O may run, and the rebuild leader need not. Idempotent, and durable when it resolves.
   *
   * `complete`: the ranks whose images have all shards that the map gives them. Only what these lack counts as deleted. Default: all
   * ranks if the pool has never moved data, and otherwise those of the highest moment.
   */
  reconcile(moments: ReadonlyMap<number, Epoch>, signal: AbortSignal, complete?: ReadonlySet<number>): Promise<ReconciledContainer[]>;
}

export interface ReconciledContainer {
  readonly uuid: Uuid;
  /** The newest modification on any target, punches and the encoding of stripes included; 0 if there is none. */
  readonly lastModified: Epoch;
  /** Objects with something that could not be reconciled. */
  readonly lostObjects: number;
}

export interface PoolDiscardOptions {
  /** Objects with replicas stay as they are: only what has changed since is copied. */
  readonly keepsReplicas?: boolean;
}

/** An unclean container whose objects are audited on returning targets. */
export interface ContainerAudit {
  readonly uuid: Uuid;
  /** Failures after this map version count. */
  readonly since: number;
  readonly faultLevel: number;
}

/** `PoolRebuild.audit` for given targets. */
export type AuditTargets = (containers: readonly ContainerAudit[]) => Promise<Uuid[]>;
