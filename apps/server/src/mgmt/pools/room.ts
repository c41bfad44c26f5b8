import { DaosError, isDaosError } from '@daos/common';
import { formatBytes } from '@daos/control';

import type { ServerContext } from '../../context.js';
import { rankUsage, type RankUsage } from '../../system/capacity.js';
import type { Member } from '../../system/member.js';
import { checkRoom, type TierBytes } from './size.js';

/** By rank. */
export async function usagesOf({ ms, harness, transport }: ServerContext, members: readonly Member[]): Promise<Map<number, RankUsage>> {
  const { pools } = ms.requireLeader().state;
  return new Map(
    await Promise.all(members.map(async (member) => [member.rank, await rankUsage(member, pools, harness, transport)] as const)),
  );
}

/** Without the ranks all of whose data devices are faulty, unless no other is left. */
export function withoutFaulty(usages: ReadonlyMap<number, RankUsage>): ReadonlyMap<number, RankUsage> {
  const working = new Map([...usages].filter(([, { isFaulty }]) => !isFaulty));
  return working.size > 0 ? working : usages;
}

/** As `checkRoom` for each rank. With `single_file_system`, the free space of that file system decides beyond the configured sizes. */
export async function requireRoom(
  context: ServerContext,
  usages: ReadonlyMap<number, RankUsage>,
  wanted: TierBytes,
  hint = '',
): Promise<void> {
  for (const [rank, { isFaulty }] of usages) {
    if (isFaulty) throw new DaosError('NVME_IO', `every data device of rank ${rank} is faulty: replace it with "dmg storage replace nvme"`);
  }
  try {
    for (const [rank, usage] of usages) checkRoom(rank, wanted, usage, hint);
  } catch (cause) {
    const [engine] = context.harness.instances;
    if (!context.config.isSingleFileSystem || !engine || !isDaosError(cause, 'NOSPACE')) throw cause;
    const [{ freeBytes }, neededBytes] = [await engine.storage.scmCapacity(), (wanted[0] + wanted[1]) * BigInt(usages.size)];
    if (neededBytes <= freeBytes) return;
    const lack = `the disk has ${formatBytes(freeBytes)} free, but the pool needs ${formatBytes(neededBytes)} more`;
    throw new DaosError('NOSPACE', `${lack}: choose a smaller size, or free up space`, { cause });
  }
}
