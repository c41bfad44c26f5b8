import { UUID_NIL } from '@daos/common';
import type { Xstream } from '@daos/engine';

import { LeaderSearch } from '../dc/leader_search.js';
import { dcRsvcCall, type ServiceAnswer } from '../dc/service_call.js';
import type { ServiceRpc } from '../service_rpc.js';
import type { PoolSvcTarget } from './api.js';
import { POOL_SYSTEM } from './system.js';

/** Calls the leader of a pool's service in the name of the administrator, from the system xstream of any engine. */
export async function svcCall<Req, Rep>(xs: Xstream, pool: PoolSvcTarget, rpc: ServiceRpc<Req, Rep>, body: Req): Promise<Rep> {
  return (await svcAnswer(xs, pool, rpc, body)).body;
}

/** As `svcCall`, with the bytes behind the reply and the map version. */
export async function svcAnswer<Req, Rep>(
  xs: Xstream,
  pool: PoolSvcTarget,
  rpc: ServiceRpc<Req, Rep>,
  body: Req,
): Promise<ServiceAnswer<Rep>> {
  const system = xs.tls(POOL_SYSTEM);
  const peer = {
    cart: system.caller,
    hlc: xs.hlc,
    pool: pool.poolUuid,
    trustsGroup: true,
    search: system.withLeader(pool.poolUuid, new LeaderSearch(pool.svcRanks)),
  };
  return dcRsvcCall(peer, rpc, UUID_NIL, body, { timeoutMs: pool.timeoutMs });
}
