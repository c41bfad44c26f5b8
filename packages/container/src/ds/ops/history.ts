import { ChecksumType, ContProp, DaosError, type Uuid } from '@daos/common';
import { decodeU64 } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';

import type { ContHistory } from '../aggregate/host.js';
import { contNumber } from '../cont_props.js';
import type { ContService } from '../cont_service.js';
import { ContKey, contPath } from '../layout.js';
import { snapshotsOf } from './snapshots.js';

/** Properties with which stored data is not what was written. */
const TRANSFORMING = [ContProp.DEDUP, ContProp.COMPRESS, ContProp.ENCRYPT];

/** What a target has to know before it aggregates a container. DER_NONEXIST when there is none, or it is being destroyed. */
export function contHistory(service: ContService, container: Uuid): Promise<ContHistory> {
  return service.snapshotLock.read(() => service.pool.read((tx) => historyIn(service, tx, container)));
}

function historyIn(service: ContService, tx: RdbTx, container: Uuid): ContHistory {
  service.checkExists(tx, container);
  if (service.isDestroying(tx, container)) throw new DaosError('NONEXIST', `container ${container} is being destroyed`);
  const deleted = tx.lookup(contPath(container), ContKey.SNAP_DELETED);
  return {
    // no snapshot is under way, so none with an earlier epoch comes after this
    now: service.pool.host.hlc.get(),
    snapshots: snapshotsOf(tx, { container }),
    snapshotDeleted: deleted ? decodeU64(deleted) : 0n,
    checksumType: scrubbedType(tx, container),
    isTransformed: TRANSFORMING.some((number) => contNumber(tx, container, number) !== 0n),
  };
}

function scrubbedType(tx: RdbTx, container: Uuid): number {
  const isDisabled = contNumber(tx, container, ContProp.SCRUBBER_DISABLED) !== 0n;
  return isDisabled ? ChecksumType.OFF : Number(contNumber(tx, container, ContProp.CSUM));
}
