import type { Pool, PoolTargetInfo } from '@daos/client';
import { isDaosError } from '@daos/common';
import { ContextError, formatTargetInfo, targetInfoJson, type TargetInfo } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { failAs, withPool } from '../session.js';

/** `daos pool query-targets`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const id = context.args[0];
  const found = await withPool(context, id, { mode: 'ro' }, (pool) =>
    queryTargets(context, pool).catch(failAs(`failed to query targets for pool ${id ?? ''}`)),
  );
  const infos = found.map(targetInfo);
  context.io.print(infos.map(formatTargetInfo).join(''));
  return { json: infos.map(targetInfoJson) };
}

/** Without `--target-idx`, the first index that does not exist ends the list. */
async function queryTargets({ options, signal }: VerbContext, pool: Pool): Promise<PoolTargetInfo[]> {
  const rank = Number(options.rank);
  const wanted = options.targetIdx as readonly number[] | undefined;
  const infos: PoolTargetInfo[] = [];
  for (const target of wanted ?? Array((await pool.query({ signal })).targetCount).keys()) {
    try {
      infos.push(await pool.queryTarget(rank, target, { signal }));
    } catch (error) {
      if (!wanted && target > 0 && isDaosError(error, 'NONEXIST')) break;
      throw new ContextError(`failed to query rank:target ${rank}:${target}`, error);
    }
  }
  return infos;
}

function targetInfo(info: PoolTargetInfo): TargetInfo {
  const tiers = (['scm', 'nvme'] as const).map((mediaType) => ({
    mediaType,
    totalBytes: BigInt(info[mediaType].totalBytes),
    freeBytes: BigInt(info[mediaType].freeBytes),
  }));
  return { state: info.state, tiers, memFileBytes: 0n, mdOnSsd: false };
}
