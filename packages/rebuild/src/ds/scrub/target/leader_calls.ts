import { UUID_NIL, type Uuid } from '@daos/common';
import { orEarlier } from '@daos/common/internal';
import type { Xstream } from '@daos/engine';
import { dcRsvcCall } from '@daos/pool/dc';
import { POOL_SYSTEM } from '@daos/pool/ds';
import type { ServiceRpc } from '@daos/pool/rpc';

import { SCRUB_EXEMPT, SCRUB_REPORT_DAMAGE, SCRUB_REPORT_ERRORS } from '../../../scrub_rpc.js';

const TIMEOUT_MS = 20_000;

/** Calls the pool's leader from a target. Undefined if the leader runs 0.7.0, which keeps no record. */
export function callLeader<Req, Rep>(xs: Xstream, pool: Uuid, rpc: ServiceRpc<Req, Rep>, body: Req): Promise<Rep | undefined> {
  return xs.onSystem<{ pool: Uuid; body: Req }, Rep | undefined>(rpc.name, { pool, body });
}

/** Serves `callLeader` in the system xstream, which knows the replicas of the services. */
export function relayLeaderCalls(xs: Xstream): void {
  const system = xs.tls(POOL_SYSTEM);
  const relay = <Req, Rep>(rpc: ServiceRpc<Req, Rep>): void =>
    xs.operation(rpc.name, async ({ pool, body }: { pool: Uuid; body: Req }) => {
      const call = dcRsvcCall(system.peer(pool), rpc, UUID_NIL, body, { timeoutMs: TIMEOUT_MS, signal: system.stopping.signal });
      return (await orEarlier(call, () => undefined))?.body;
    });
  relay(SCRUB_REPORT_DAMAGE);
  relay(SCRUB_REPORT_ERRORS);
  relay(SCRUB_EXEMPT);
}
