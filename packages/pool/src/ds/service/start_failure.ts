import { isDaosError, type Uuid } from '@daos/common';
import { errnoNameOf } from '@daos/common/internal';
import { RasId, RasSeverity, RasType, type RasNotice } from '@daos/engine';

/** What an engine opens of a pool when it starts: shards on all targets, then the replica of the metadata, if it has one. */
export type PoolPart = 'shards' | 'replica';

/** Tells the administrator of a pool that an engine could not start: its data there is out of reach. */
export function poolStartFailed(pool: Uuid, part: PoolPart, error: unknown): RasNotice {
  const what = part === 'replica' ? 'its service replica' : 'its shards';
  return {
    id: eventId(part, error),
    type: RasType.INFO,
    severity: RasSeverity.ERROR,
    poolUuid: pool,
    msg: `cannot start pool ${pool}: ${what} cannot be opened: ${String(error)}`,
  };
}

export function isIoError(error: unknown): boolean {
  return isDaosError(error, 'NVME_IO') || errnoNameOf(error) === 'EIO';
}

function eventId(part: PoolPart, error: unknown): number {
  if (part === 'replica' && isDaosError(error, 'DF_INCOMPT', 'ID_MISMATCH')) return RasId.RDB_FORMAT_INCOMPATIBLE;
  if (part === 'shards' && isDaosError(error, 'DF_INCOMPT')) return RasId.POOL_FORMAT_INCOMPATIBLE;
  return RasId.POOL_START_FAILED;
}
