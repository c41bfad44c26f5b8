// What the scrubber, which is a part of the rebuild module, shares with the containers of a target.
import type { Epoch, Uuid } from '@daos/common';
import { tlsKey, TlsTag, type TargetXstream } from '@daos/engine';
import type { ScrubPlace, ScrubValue } from '@daos/vos';

import type { ContHistory } from './aggregate/host.js';
import { isAborted, type Rewrite } from './snapshot/rewrite.js';
import { ContTargetOp, type ContUuids } from './target_op.js';

/** Asks others for the bytes of a damaged value; undefined: nobody has them. */
export type FindSoundBytes = (pool: Uuid, container: Uuid, value: ScrubValue) => Promise<Uint8Array | undefined>;

interface ScrubHooks {
  /** See `dsContSuspect`. */
  suspect?: (container: ContUuids, place: ScrubPlace) => void;
  /** See `dsContOnDamage`. */
  findSoundBytes?: FindSoundBytes;
}

export const SCRUB_HOOKS = tlsKey<ScrubHooks>('cont.scrubHooks', TlsTag.TGT);

/** The snapshots, ascending, and an epoch below which no other will be taken: asks the leader. DER_NONEXIST. */
export async function dsContViews(xs: TargetXstream, uuids: ContUuids): Promise<Epoch[]> {
  const { snapshots, now } = await xs.onSystem<ContUuids, ContHistory>(ContTargetOp.HISTORY, uuids);
  return [...snapshots, now];
}

/** Whether targets are discarding the epochs of an aborted rollback or restore, each in its own time: asks the leader. DER_NONEXIST. */
export async function dsContIsUndoing(xs: TargetXstream, uuids: ContUuids): Promise<boolean> {
  const rewrite = await xs.onSystem<ContUuids, Rewrite | undefined>(ContTargetOp.REWRITE, uuids);
  return rewrite !== undefined && isAborted(rewrite);
}
