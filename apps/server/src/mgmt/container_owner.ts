import { DaosError } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { ContSetOwnerReq } from '@daos/proto/mgmt/cont';
import { DaosResp } from '@daos/proto/mgmt/svc';

import type { ServerContext } from '../context.js';
import type { UnaryHandler } from '../grpc/chain.js';

/** Changes who owns a container, whatever its access control list says: it is the administrator who asks. */
export function setContainerOwner({ ms, harness }: ServerContext): UnaryHandler<ContSetOwnerReq, DaosResp> {
  return async (request, call) => {
    const pool = ms.requireReplica().findReadyPool(request.poolId);
    if (request.ownerUser === '' && request.ownerGroup === '') throw new DaosError('INVAL', 'no user or group specified');
    const engine = await harness.waitReadyClient();
    const filled = { ...request, poolId: pool.uuid, svcRanks: [...pool.replicas] };
    return engine.call(MgmtMethod.CONT_SET_OWNER, ContSetOwnerReq, filled, DaosResp, { signal: call.signal });
  };
}
