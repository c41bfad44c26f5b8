import { PoolProp } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import { poolRetiredRanks } from '../membership/retirement.js';
import { poolPropNumber } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import { type ToleranceFacts } from './tolerance.js';

/** Ranks with targets in service or a replica of the pool service, in ascending order. */
export function ranksInUse(service: PoolService): number[] {
  const serving = service.map.targetsInService().map(({ rank }) => rank);
  return [...new Set([...serving, ...service.serviceRanks()])].sort((a, b) => a - b);
}

/** Those of them that failure detection has declared dead. */
export function deadRanksInUse(service: PoolService): number[] {
  return ranksInUse(service).filter((rank) => !service.host.isMember(rank));
}

export function toleranceFacts(service: PoolService, tx: RdbTx, deadRanks: readonly number[]): Omit<ToleranceFacts, 'containers'> {
  return {
    map: service.map,
    deadRanks,
    retiredRanks: poolRetiredRanks(tx),
    damage: service.scrub?.damage,
    serviceRanks: service.serviceRanks(),
    serviceFactor: poolPropNumber(tx, PoolProp.SVC_REDUN_FAC),
  };
}
