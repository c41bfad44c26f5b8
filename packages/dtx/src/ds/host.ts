import type { Epoch, Uuid } from '@daos/common';
import type { Clock } from '@daos/gurt';
import type { DtxId, VosContainer } from '@daos/vos';

import type { DtxParticipant } from './participants.js';

/** A container, each of whose targets keeps its own transactions. */
export interface DtxPlace {
  readonly pool: Uuid;
  readonly container: Uuid;
}

/** A modification that is sent again may be tried at several epochs: one of them counts at the most. */
export interface DtxTry {
  readonly id: DtxId;
  readonly epoch: Epoch;
}

/** How far a try is on one target, as it tells others. */
export const DtxStanding = {
  /** It was never here, or was aborted. */
  UNKNOWN: 0,
  /** Something is going on with it: ask again. */
  UNDECIDED: 1,
  /** This target has done its part, and does not know of the others. */
  PREPARED: 2,
  /** It counts. */
  COMMITTED: 3,
  /** It is older than what this target remembers. To a participant that still holds it that means `UNKNOWN`: commits are kept for those. */
  FORGOTTEN: 4,
} as const;
export type DtxStanding = (typeof DtxStanding)[keyof typeof DtxStanding];

/** A transaction that is not decided on this target. */
export interface OpenDtx extends DtxTry {
  readonly participants: readonly DtxParticipant[];
  /** See `DtxTransaction.isWide`. */
  readonly isWide?: boolean;
  /** Of the pool map under which it was prepared. */
  readonly version?: number;
  /** A rebuild has brought it here. This target has no vote, and only learns the outcome. */
  readonly isCopy?: boolean;
  /** From before a restart of this engine. */
  readonly isReindexed: boolean;
  /** It counts, and somebody may not have heard of it. */
  readonly isCommitted: boolean;
}

/** A container's transactions on this target. */
export type DtxShard = Pick<VosContainer, 'dtxCommit' | 'dtxAbort' | 'dtxCheck' | 'dtxMarkCommittable'> & {
  /** Those that are prepared, and not committed everywhere yet; `among`: only of these. */
  dtxOpen(among?: readonly DtxId[]): readonly OpenDtx[];
  /** Newest clock reading in the ids of transactions that were forgotten. */
  readonly newestForgotten: Epoch;
  /** Resolves when all that was done so far is durable. */
  flush(): Promise<void>;
};

/** Calls to other targets. They throw what a CaRT call throws. */
export interface DtxPeers {
  commit(to: DtxParticipant, place: DtxPlace, ids: readonly DtxId[]): Promise<void>;
  abort(to: DtxParticipant, place: DtxPlace, tried: DtxTry): Promise<void>;
  check(to: DtxParticipant, place: DtxPlace, tries: readonly DtxTry[]): Promise<readonly DtxStanding[]>;
}

/** A target in service. `since`: the map version at which it last entered the pool; it has not been emptied after that. */
export interface DtxMember extends DtxParticipant {
  readonly since: number;
}

/** What the protocol needs of the target that it runs on. */
export interface DtxHost {
  readonly clock: Clock;
  readonly peers: DtxPeers;
  /** A fresh epoch. */
  now(): Epoch;
  /** Version of the pool map that this target knows. */
  mapVersion(place: DtxPlace): number;
  isHere(participant: DtxParticipant): boolean;
  /** Those that the pool counts on, in their order. */
  inService(place: DtxPlace, participants: readonly DtxParticipant[]): Promise<readonly DtxParticipant[]>;
  /** All targets that the pool counts on. A host whose shards are never rebuilt needs none. */
  members?(place: DtxPlace): Promise<readonly DtxMember[]>;
  /** `DtxMember.since` of this target. Undefined if it is not in service. */
  inServiceSince?(place: DtxPlace): Promise<number | undefined>;
  /** Whether more targets have failed than the container's redundancy covers. Rejects when that cannot be told now. */
  isUnclean(place: DtxPlace): Promise<boolean>;
  /** Works with a container, which stays open meanwhile. DER_NONEXIST when it is not, or no longer, on this target. */
  withShard<T>(place: DtxPlace, work: (shard: DtxShard) => T | Promise<T>): Promise<T>;
}

/** Whether a participant that says this has not committed the try, and never will. */
export function isAbsent(standing: DtxStanding | undefined): boolean {
  return standing === DtxStanding.UNKNOWN || standing === DtxStanding.FORGOTTEN;
}
