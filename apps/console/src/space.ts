import { poolContainerUsage, poolQueryTargets, targetStateName, type ControlClient } from '@daos/control';
import { Semaphore } from '@daos/gurt';
import type { PoolQueryTargetInfo, StorageTargetUsage } from '@daos/proto/mgmt/pool';

import type { ContainerSpace, HealthReport, RankSpace, SpaceReport, TargetSpace, Usage } from './reports.js';

const RANK_TIMEOUT_MS = 3_000;
const QUERIES_IN_FLIGHT_MAX = 16;
/** As many as the health of a pool lists, because the page joins the two. */
const CONTAINERS_MAX = 256;

/** `dmg pool query-targets` for every joined rank of every pool that responds, and the use of its containers. */
export async function querySpace(client: ControlClient, { pools, ranks }: HealthReport, signal: AbortSignal): Promise<SpaceReport> {
  const joined = new Set(ranks.filter(({ state }) => state === 'Joined').map(({ rank }) => rank));
  const slots = new Semaphore(QUERIES_IN_FLIGHT_MAX);
  const rankSpace = async (uuid: string, rank: number): Promise<RankSpace> => {
    if (!joined.has(rank)) return { rank };
    const query = () => poolQueryTargets(client, uuid, { rank, targets: [] }, { signal, timeoutMs: RANK_TIMEOUT_MS });
    return slots.run(query).then(
      ({ infos }) => ({ rank, targets: infos.map(targetOf) }),
      () => ({ rank }),
    );
  };
  const spaces = pools.map(async ({ uuid, details }) => {
    const containers = details?.containerCount ? slots.run(() => queryContainers(client, uuid, signal)) : [];
    return { uuid, ranks: await Promise.all((details?.ranks ?? []).map((rank) => rankSpace(uuid, rank))), containers: await containers };
  });
  return { pools: await Promise.all(spaces) };
}

async function queryContainers(client: ControlClient, pool: string, signal: AbortSignal): Promise<ContainerSpace[]> {
  const listed = await poolContainerUsage(client, pool, { signal, timeoutMs: RANK_TIMEOUT_MS }).catch(() => undefined);
  const containers = (listed?.containers ?? []).flatMap(
    ({ uuid, label, usedBytes, quotaBytes, retainedBytes = 0n, totalQuotaBytes = 0n }) =>
      usedBytes === undefined
        ? []
        : [
            {
              name: label || uuid,
              usedBytes: Number(usedBytes),
              quotaBytes: Number(quotaBytes),
              retainedBytes: Number(retainedBytes),
              totalQuotaBytes: Number(totalQuotaBytes),
            },
          ],
  );
  const share = ({ usedBytes, quotaBytes, retainedBytes, totalQuotaBytes }: ContainerSpace): number =>
    Math.max(usedBytes / (quotaBytes || Infinity), (usedBytes + retainedBytes) / (totalQuotaBytes || Infinity));
  return containers
    .sort((a, b) => share(b) - share(a) || b.usedBytes + b.retainedBytes - a.usedBytes - a.retainedBytes)
    .slice(0, CONTAINERS_MAX);
}

function targetOf({ state, space: [metadata, data] }: PoolQueryTargetInfo): TargetSpace {
  return { state: targetStateName(state), metadata: usageOf(metadata), data: usageOf(data) };
}

function usageOf(tier: StorageTargetUsage | undefined): Usage {
  const { total = 0n, free = 0n } = tier ?? {};
  return { usedBytes: Number(total - free), totalBytes: Number(total) };
}
