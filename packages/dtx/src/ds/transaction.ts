import type { Epoch } from '@daos/common';
import type { DtxHandle, DtxId, VosObjects } from '@daos/vos';

import type { DtxPlace } from './host.js';
import type { DtxParticipant } from './participants.js';

/** What the leader tells the other participants. */
export interface DtxOrder {
  readonly epoch: Epoch;
  /** An earlier try may have left something with them. */
  readonly isResent: boolean;
}

/** A transaction as each of its participants knows it. */
interface DtxShared {
  readonly id: DtxId;
  readonly place: DtxPlace;
  /** All targets that write, or that hold something which was read; the leader first. */
  readonly participants: readonly DtxParticipant[];
  /** Version of the pool map. */
  readonly version: number;
  /**
   * It has read something, or writes more than one group. Until it is decided, nobody else modifies what it has read or written;
   * modifications of one group go on side by side, since the clock of their leader puts them in order.
   */
  readonly isWide?: boolean;
  /**
   * Checks of what was read, and modifications, on this target; default 1. 0, on all participants: it only reads, and nothing of it is
   * kept.
   */
  readonly modificationCount?: number;
  /** See `DtxParams.isResolved`. */
  readonly isResolved?: boolean;
  /** Checks what was read here, then makes the modifications. It may be called again, at a later epoch. */
  readonly make: (handle: DtxHandle) => Promise<void>;
}

/** A transaction that this target leads. With no other participant it is solo. */
export interface DtxTransaction extends DtxShared {
  readonly isResent: boolean;
  /** The container on this target, for as long as it is open under the handle that the request came with. */
  readonly shard?: Pick<VosObjects, 'dtxMarkCommittable'> | undefined;
  /** Has another participant do its part. */
  readonly send: (to: DtxParticipant, order: DtxOrder) => Promise<unknown>;
}

/** The part of this target in a transaction that another one leads. */
export interface DtxTask extends DtxShared, DtxOrder {}
