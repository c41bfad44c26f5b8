import type { Uuid } from '@daos/common';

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
  /** The containers of which the failed targets hold no object that their reintegration would lose. */
  audit(targets: readonly Required<RankTargets>[], containers: readonly ContainerAudit[]): Promise<Uuid[]>;
  /** Empties what targets hold of the pool, before they are taken into it: their data are copied anew. */
  discard(targets: readonly Required<RankTargets>[], options?: PoolDiscardOptions): Promise<void>;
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
