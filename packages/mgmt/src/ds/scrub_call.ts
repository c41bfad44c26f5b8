import { objectIdToString } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { dsPoolSvcScrub } from '@daos/pool/internal';
import { DAMAGE_STATE_NAMES } from '@daos/pool/rpc';
import type { PoolScrubReq, PoolScrubResp } from '@daos/proto/mgmt/pool';

import { svcTarget } from './pool_call.js';

/** Serves POOL_SCRUB. The actions have the same numbers in both protocols. */
export async function poolScrub(xs: Xstream, request: PoolScrubReq): Promise<Partial<PoolScrubResp>> {
  const { run, objects, omittedState, devices } = await dsPoolSvcScrub(xs, svcTarget(request), request.action);
  return {
    run: run && {
      ...{ state: run.state, reason: run.reason, ranks: [...run.ranks], startedMs: BigInt(run.startedMs), seconds: run.seconds },
      ...{ objects: BigInt(run.objects), totalObjects: BigInt(run.totalObjects), bytes: BigInt(run.bytes) },
      ...{ repaired: BigInt(run.repaired), unverified: BigInt(run.unverified) },
    },
    objects: objects.map(({ container, label, oid, state }) => ({
      ...{ container, label, oid: objectIdToString(oid), state: DAMAGE_STATE_NAMES[state] ?? 'lost' },
    })),
    omittedState: DAMAGE_STATE_NAMES[omittedState] ?? '',
    devices: devices.map(({ rank, device, checksum, io, repaired }) => ({
      ...{ rank, uuid: device, checksumErrors: BigInt(checksum), ioErrors: BigInt(io), repaired: BigInt(repaired) },
    })),
  };
}
