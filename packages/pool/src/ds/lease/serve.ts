import type { RpcRequest } from '@daos/cart';
import { DaosError } from '@daos/common';
import { engineTooOldError } from '@daos/common/internal';

import {
  POOL_DISCARDED,
  POOL_LEASE,
  POOL_LEASE_MUTUAL,
  POOL_LEAVE,
  POOL_LIST_DOUBTS,
  POOL_PROBE,
  POOL_REPORT_FAILURE,
} from '../../lease_rpc.js';
import { poolLeave } from '../faults/leave.js';
import { engineLevel } from '../level/engines.js';
import { VerifiedPeers } from '../level/verified_peers.js';
import { poolHandle } from '../ops/handles.js';
import { checkServer, servePoolRpc } from '../serve.js';
import type { PoolSystem } from '../system.js';

/** Serves leases and failure reports. */
export function serveLeases(system: PoolSystem): void {
  const { caller, xs } = system;
  const peers = new VerifiedPeers({
    incarnationOf: (rank) => (xs.group.has(rank) ? xs.group.incarnationOf(rank) : undefined),
    verify: (rank) => engineLevel(caller, rank),
  });
  caller.handle(POOL_LEASE, (request) => {
    const { pool, wantsMap, ...renewal } = request.input;
    const rank = senderOf(POOL_LEASE.name, request);
    if (rank !== xs.engine.rank) throw engineTooOldError(`rank ${rank}`);
    return system.lookup(pool).lease.grant(rank, renewal, wantsMap);
  });
  caller.handle(POOL_LEASE_MUTUAL, async (request) => {
    const { pool, wantsMap, witnessed, remembered, ...renewal } = request.input;
    const rank = senderOf(POOL_LEASE_MUTUAL.name, request);
    const { lease, map } = system.lookup(pool);
    // An excluded rank is refilled anyway, so what it remembers must not stop the service.
    if (map && map.hasTargetInService(rank)) lease.judge(witnessed);
    const reply = lease.grant(rank, renewal, wantsMap);
    const output = { ...reply.output, mark: lease.history.mark, isDiverged: lease.hasDivergedFrom(rank, remembered) };
    if (!peers.has(rank)) await peers.verify(rank);
    return { ...reply, output: { ...output, isGranted: output.isGranted && peers.has(rank) } };
  });
  caller.handle(POOL_PROBE, async (request) => {
    checkServer(POOL_PROBE.name, request);
    const { history, faults, isOutdated } = system.lookup(request.input.pool).lease;
    const failures = await Promise.all(request.input.peers.map((rank) => system.peers.probe(rank)));
    const state = { isVerified: history.state !== 'unverified', isRolledBack: isOutdated, isLeaving: system.isLeaving };
    const unreachable = failures.flatMap((failure) => (failure ? [{ rank: failure.rank, tag: failure.tag }] : []));
    return { output: { ...state, stalled: faults.report().stalled, unreachable } };
  });
  caller.handle(POOL_DISCARDED, async (request) => {
    checkServer(POOL_DISCARDED.name, request);
    await system.lookup(request.input.pool).lease.discarded();
    return { output: {} };
  });
  servePoolRpc(system, POOL_LEAVE, async ({ service, body }) => ({ body: { mapVersion: await poolLeave(service, body.rank) } }), {
    serverOnly: true,
  });
  servePoolRpc(
    system,
    POOL_LIST_DOUBTS,
    async ({ service }) => ({ body: service.duties?.failures?.doubts() ?? { count: 0, doubts: [] } }),
    {
      serverOnly: true,
    },
  );
  servePoolRpc(system, POOL_REPORT_FAILURE, async ({ service, request, body: { rank } }) => {
    const { machineName } = await service.read((tx) => poolHandle(tx, request.handle).user);
    if (!service.map.rankDomain(rank)) throw new DaosError('NONEXIST', `rank ${rank} is not in pool ${service.uuid}`);
    service.duties?.failures?.clientFailed(rank, machineName);
    return { body: {} };
  });
}

function senderOf(name: string, request: RpcRequest<unknown>): number {
  checkServer(name, request);
  return request.srcRank ?? 0;
}
