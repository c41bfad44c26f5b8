import type { Epoch, Uuid, PoolMap } from '@daos/common';
import type { VosObjects } from '@daos/vos';

import type { ContChecksum } from '../types.js';
import type { Allowance } from './quota/allowance.js';
import type { Standing } from './snapshot/generation.js';
import type { Rewrite } from './snapshot/rewrite.js';

/** An open container on one target, as the object service uses it. */
export interface DsContHandle {
  readonly handle: Uuid;
  readonly poolUuid: Uuid;
  readonly containerUuid: Uuid;
  readonly canRead: boolean;
  readonly canWrite: boolean;
  /** The container may have lost data, and the handle was not opened in spite of it: nothing is read or written. */
  readonly isRefused: boolean;
  /** Nothing is written to the pool for now (`reintegration:no_data_sync`). */
  readonly isPoolReadOnly: boolean;
  /** Of the map `poolMapVersion`. */
  readonly novelty?: PoolMap['novelty'];
  /** Another handle's rewrite: this one reads its snapshot in place of the present, gets no leases and writes nothing. */
  readonly frozenBy?: Rewrite | undefined;
  readonly standing?: Standing;
  readonly container: VosObjects;
  /** What the container's quota lets this target write. */
  readonly allowance?: Allowance;
  /** Version of the pool map this target knows now. */
  readonly poolMapVersion: number;
  readonly checksum: ContChecksum | undefined;
  /** While the container is unclean: the pool map version at which it was last healthy. */
  readonly uncleanSince?: number | undefined;
  /**
   * Resolves when the target has a lease for the request, the container's health is known for the request's pool map version, and
   * `checkEpoch` can decide about `epoch`. Undefined when all that holds already, which is the normal case. DER_UNREACH without a lease.
   */
  prepare?(mapVersion: number, epoch: Epoch | undefined, isWrite?: boolean): Promise<void> | undefined;
  /** DER_EP_OLD when aggregation may have removed what was visible at the epoch. Call it in the same turn as the read. */
  checkEpoch?(epoch: Epoch): void;
}
