import { isDaosError, type Epoch } from '@daos/common';
import type { DtxId } from '@daos/vos';

import { DtxStanding, type DtxShard, type DtxTry } from './host.js';

/** What a target itself knows of a transaction, whatever its try. */
export interface DtxKnown {
  readonly standing: DtxStanding;
  /** Of the try that is here; 0 without one. */
  readonly epoch: Epoch;
  /** See `OpenDtx.isCopy`. */
  readonly isCopy?: boolean;
}

export function dtxKnown(shard: DtxShard, id: DtxId): DtxKnown {
  try {
    const { state, epoch, isCopy } = shard.dtxCheck(id);
    if (state === 'inited') return { standing: DtxStanding.UNDECIDED, epoch };
    return { standing: state === 'prepared' ? DtxStanding.PREPARED : DtxStanding.COMMITTED, epoch, ...(isCopy && { isCopy }) };
  } catch (error) {
    // An ORPHAN mark says only that the transaction has been prepared for a long time.
    const [orphan] = isDaosError(error, 'TX_UNCERTAIN') ? shard.dtxOpen([id]) : [];
    if (orphan) return { standing: orphan.isCommitted ? DtxStanding.COMMITTED : DtxStanding.PREPARED, epoch: orphan.epoch };
    const isForgotten = isDaosError(error, 'NONEXIST') ? id.hlc <= shard.newestForgotten : isDaosError(error, 'DATA_LOSS');
    if (isForgotten) return { standing: DtxStanding.FORGOTTEN, epoch: 0n };
    return { standing: isDaosError(error, 'NONEXIST') ? DtxStanding.UNKNOWN : DtxStanding.UNDECIDED, epoch: 0n };
  }
}

/** What a target answers when it is asked for a try; epoch 0 stands for any. `isUnderWay`: something goes on with the transaction here. */
export function dtxStanding(shard: DtxShard, { id, epoch: tried }: DtxTry, isUnderWay: boolean): DtxStanding {
  const { standing, epoch, isCopy } = dtxKnown(shard, id);
  if (epoch !== 0n && tried !== 0n && epoch !== tried) return DtxStanding.UNKNOWN;
  // A copy of what others have prepared is no vote: this target's own part is missing.
  if (isCopy && tried !== 0n && !isUnderWay) return DtxStanding.UNKNOWN;
  return isUnderWay && standing !== DtxStanding.COMMITTED ? DtxStanding.UNDECIDED : standing;
}
