import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, isDaosError } from '@daos/common';
import { DrpcModule, SrvMethod } from '@daos/drpc';
import { MsHealthResp } from '@daos/proto/srv/srv';

import { POOL_QUERY_HEALTH } from '../../membership_rpc.js';
import { POOL_TGT_QUERY_MAP } from '../../rpc.js';
import { POOL_SCRUB, ScrubAction } from '../../scrub_rpc.js';
import { POOL_REBUILD_NONE, type PoolHealth } from '../../types.js';
import { serveOnlyCopies } from '../devices/only_copy.js';
import { faultyDevicesOf, serveFaultyDevices } from '../faults/faulty_devices.js';
import { rebuildHoldMs } from '../membership/rebuild_hold.js';
import { idleReplicas } from '../replicas/idle_replicas.js';
import { checkPoolHandle, servePoolRpc } from '../serve.js';
import { poolLabel } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';
import { assessHealth, type HealthFacts } from './assessment.js';
import { scrubStatusOf } from './damage.js';
import { ranksInUse, toleranceFacts } from './facts.js';

const PROBE_TIMEOUT_MS = 3000;

export function serveHealth(system: PoolSystem): void {
  serveFaultyDevices(system);
  serveOnlyCopies(system);
  servePoolRpc(system, POOL_QUERY_HEALTH, async (context) => {
    await checkPoolHandle(context);
    return { body: await poolHealth(system, context.service) };
  });
  servePoolRpc(system, POOL_SCRUB, async (context) => {
    const { service, body, fromServer } = context;
    await checkPoolHandle(context);
    if (body.action !== ScrubAction.QUERY && !fromServer) throw new DaosError('NO_PERM', 'only an administrator can control a scrub');
    if (!service.scrub) throw new DaosError('NOSYS', 'this engine has no scrubber');
    await service.scrub.act(body.action);
    return { body: await service.read((tx) => scrubStatusOf({ damage: service.scrub?.damage, containers: service.listContainers(tx) })) };
  });
}

async function poolHealth(system: PoolSystem, service: PoolService): Promise<PoolHealth> {
  const [deadRanks, faultyDevices, idle, management, returns = []] = await Promise.all([
    silentRanks(system, service),
    faultyDevicesOf(
      system,
      service.map.ranks().filter((rank) => service.host.isMember(rank)),
      { skipsSilent: true },
    ),
    idleReplicas(service),
    managementReplicas(system),
    service.duties?.reintegration.pending(),
    service.scrub?.act(ScrubAction.QUERY),
  ]);
  if (idle.missing.length > 0) service.duties?.upkeep.request();
  return service.read((tx) =>
    assessHealth({
      ...toleranceFacts(service, tx, deadRanks),
      faultyDevices,
      idleReplicas: idle,
      containers: service.containerStates(tx),
      name: poolLabel(tx) ?? service.uuid,
      isAlive: (rank) => service.host.isMember(rank),
      returns,
      wasStopped: (rank) => service.duties?.failures?.watch.holders.get(rank)?.report.isLeaving ?? false,
      faults: service.duties?.failures?.faults ?? [],
      holdMs: rebuildHoldMs(tx),
      rebuild: service.rebuild?.status ?? POOL_REBUILD_NONE,
      management,
    }),
  );
}

/** Failure detection takes many seconds, so the ranks are probed. One that replies without the pool is as good as dead. */
async function silentRanks({ caller }: PoolSystem, service: PoolService): Promise<number[]> {
  const ranks = ranksInUse(service);
  const input = { pool: service.uuid, version: service.mapVersion };
  const probe = (rank: number) => caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_QUERY_MAP, input, { timeoutMs: PROBE_TIMEOUT_MS });
  const members = ranks.filter((rank) => service.host.isMember(rank));
  const replies = await Promise.allSettled(members.map(probe));
  return ranks.filter((rank) => replies[members.indexOf(rank)]?.status !== 'fulfilled');
}

/** Undefined when this engine's server cannot be asked. */
async function managementReplicas({ xs }: PoolSystem): Promise<HealthFacts['management']> {
  try {
    return MsHealthResp.decode(await xs.callServer(DrpcModule.SRV, SrvMethod.MS_HEALTH, new Uint8Array(0)));
  } catch (error) {
    if (isDaosError(error)) return undefined;
    throw error;
  }
}
