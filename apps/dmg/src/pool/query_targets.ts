import { formatTargetInfo, poolQuery, poolQueryTargets, targetInfoJson, targetStateName, type TargetInfo } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { StorageMediaType, type PoolQueryTargetInfo } from '@daos/proto/mgmt/pool';

import { failAs, poolArgument, unwrapSetup, withControl } from '../session.js';

/** `dmg pool query-targets`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const id = poolArgument(context);
  const rank = Number(context.options.rank);
  const wanted = context.options.targetIdx;
  const response = await withControl(context, async (client) => {
    const targets = Array.isArray(wanted) ? (wanted as number[]) : await allTargets(() => poolQuery(client, id, []));
    return poolQueryTargets(client, id, { rank, targets });
    // JSON output shows the bare failure.
  }).catch(context.json ? unwrapSetup : failAs('pool query targets failed'));
  const infos = response.infos.map(targetInfo);
  context.io.print(infos.map(formatTargetInfo).join(''));
  return { json: { status: 0, Infos: infos.map(targetInfoJson) } };
}

async function allTargets(query: () => Promise<{ totalTargets: number; totalEngines: number }>): Promise<number[]> {
  const pool = await query();
  const perEngine = pool.totalEngines === 0 ? 0 : Math.floor(pool.totalTargets / pool.totalEngines);
  return Array.from({ length: perEngine }, (_, index) => index);
}

function targetInfo({ state, space, memFileBytes, mdOnSsdActive }: PoolQueryTargetInfo): TargetInfo {
  return {
    state: targetStateName(state),
    tiers: space.map(({ mediaType, total, free }) => ({
      mediaType: mediaType === StorageMediaType.NVME ? 'nvme' : 'scm',
      totalBytes: total,
      freeBytes: free,
    })),
    memFileBytes,
    mdOnSsd: mdOnSsdActive,
  };
}
