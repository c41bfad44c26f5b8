import { hostname } from 'node:os';

import type { Impostor } from '@daos/cart';
import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { encodeMessage } from '@daos/proto';
import { ClusterEventReq } from '@daos/proto/shared/event';

import type { SystemXstream } from './xstream/system_xstream.js';
import type { TargetXstream } from './types.js';

const MODULE_SRV = 3;
const CLUSTER_EVENT = 304;
const RAISE = 'engine.raiseEvent';
/** Nobody can act on more at a time; what comes beyond is in the log alone. */
const PENDING_MAX = 64;

/** Events that engines raise, with DAOS's numbers. */
export const RasId = {
  ENGINE_CLOCK_DRIFT: 4,
  ENGINE_SELF_TERMINATED: 5,
  POOL_CORRUPTION_DETECTED: 6,
  POOL_REBUILD_STARTED: 7,
  POOL_REBUILD_FINISHED: 8,
  POOL_REBUILD_FAILED: 9,
  POOL_REPLICAS_UPDATED: 10,
  POOL_FORMAT_INCOMPATIBLE: 11,
  POOL_START_FAILED: 13,
  RDB_FORMAT_INCOMPATIBLE: 15,
  SWIM_RANK_DEAD: 17,
  DEVICE_SET_FAULTY: 20,
  DEVICE_MEDIA_ERROR: 21,
  DEVICE_REPLACE: 24,
  /** Not in DAOS. */
  ENGINE_IMPOSTOR: 1001,
  POOL_CORRUPTION_REPAIRED: 1010,
  POOL_FAULT_DETECTED: 1011,
  POOL_FAULT_CLEARED: 1012,
  POOL_STORAGE_ROLLED_BACK: 1013,
} as const;
export const RasType = { STATE_CHANGE: 1, INFO: 2 } as const;
export const RasSeverity = { ERROR: 1, WARNING: 2, NOTICE: 3 } as const;

/** An event for the administrator. */
export interface RasNotice {
  readonly id: number;
  readonly type: number;
  readonly severity: number;
  readonly msg: string;
  /** Whom it is about; default: the engine that raises it. */
  readonly rank?: number;
  readonly incarnation?: bigint;
  /** The engine that has declared `rank` dead. */
  readonly reporter?: { readonly rank: number; readonly incarnation: bigint };
  readonly hwId?: string;
  readonly poolUuid?: string;
  readonly contUuid?: string;
  readonly objId?: string;
  /** Where the replicas of a pool's service are since a term. */
  readonly poolService?: { readonly ranks: readonly number[]; readonly term: number };
}

const log = getLogger('server');

/** Raises an event from any xstream: a line in the engine's log, and daos_server is told. Never fails. */
export function raiseRas(xs: TargetXstream, notice: RasNotice): void {
  void raiseRasDone(xs, notice);
}

/** A peer says that it is an engine of this system and does not prove it. */
export function raiseImpostor(xs: TargetXstream, { rank, peer }: Impostor): void {
  raiseRas(xs, {
    id: RasId.ENGINE_IMPOSTOR,
    type: RasType.INFO,
    severity: RasSeverity.WARNING,
    msg: `rejected ${peer}: it claims to be rank ${rank} but failed to authenticate`,
  });
}

/** As `raiseRas`; resolves when daos_server knows, or cannot be told. */
export async function raiseRasDone(xs: TargetXstream, notice: RasNotice): Promise<void> {
  log.warn(`RAS event ${notice.id}: ${notice.msg}`);
  try {
    await xs.onSystem<RasNotice, void>(RAISE, notice);
  } catch (error) {
    log.info(`cannot notify daos_server of RAS event ${notice.id}: ${String(error)}`);
  }
}

/** Sends events of all xstreams to daos_server. */
export function serveRas(xs: SystemXstream): void {
  let pending = 0;
  let sequence = 0n;
  xs.operation(RAISE, async ({ poolService, ...notice }: RasNotice) => {
    checkNotice(notice, poolService);
    if (pending >= PENDING_MAX) return log.warn(`${pending} RAS events are queued for daos_server; dropping event ${notice.id}`);
    pending++;
    try {
      const event = {
        rank: xs.engine.rank,
        ...notice,
        timestamp: new Date().toISOString().replace('Z', '+00:00'),
        hostname: hostname().split('.')[0] ?? '',
        procId: BigInt(process.pid),
        ...(poolService && { extendedInfo: poolServiceInfo(poolService) }),
      };
      await xs.callServer(
        MODULE_SRV,
        CLUSTER_EVENT,
        encodeMessage(ClusterEventReq, ClusterEventReq.fromPartial({ sequence: ++sequence, event })),
      );
    } finally {
      pending--;
    }
  });
}

/** Throws DER_INVAL for an event that would tell the administrator nothing. */
function checkNotice({ id, msg, poolUuid }: RasNotice, poolService: RasNotice['poolService']): void {
  if (id === 0 || msg === '') throw new DaosError('INVAL', 'a RAS event requires an ID and a message');
  if (poolService && (!poolUuid || poolService.ranks.length === 0)) {
    throw new DaosError('INVAL', `RAS event ${id} has pool service information but no pool UUID or no replicas`);
  }
}

function poolServiceInfo({ ranks, term }: NonNullable<RasNotice['poolService']>) {
  return { $case: 'poolSvcInfo' as const, value: { svcReps: [...ranks], version: BigInt(term) } };
}
