import { DaosError } from '@daos/common';
import { formatBinaryBytes, formatBytes } from '@daos/control';
import type { PoolCreateReq, PoolResizeReq } from '@daos/proto/mgmt/pool';

import { faultMemRatioWithoutRoles, faultNvmeTooSmall, faultScmTooSmall } from '../../faults.js';
import type { RankUsage } from '../../system/capacity.js';

const SCM_RATIO_DEFAULT = 0.06;
const MB = 1e6;
const GB = 1e9;
const MIB = 1024n * 1024n;
/** Least SCM space of one target. */
const SCM_BYTES_MIN_PER_TARGET = 16n * MIB;
const NVME_BYTES_MIN_PER_TARGET = 16n * MIB;

/** What the ranks of a pool have in common. */
export interface RankShape {
  readonly count: number;
  readonly targets: number;
  readonly hasData: boolean;
  /** Their configuration has `bdev_roles`, for which `dmg` sends a memory ratio. */
  readonly hasRoles?: boolean | undefined;
}

/** Bytes per rank of the tiers: SCM, NVMe. */
export type TierBytes = readonly [bigint, bigint];

/**
 * The sizes that a request asks for on each rank: given per rank, or as a total with a ratio. DER_INVAL for size 0,
 * faults 604, 605, 619.
 */
export function requestedTierBytes(request: PoolCreateReq, ranks: RankShape): TierBytes {
  const { targets, hasData } = ranks;
  if (request.memRatio > 0 && !ranks.hasRoles) throw faultMemRatioWithoutRoles();
  const [scm, nvme] = request.tierBytes.length > 0 ? explicitBytes(request, hasData) : ratioBytes(request, ranks.count, hasData);
  const least: TierBytes = [SCM_BYTES_MIN_PER_TARGET * BigInt(targets), nvme === 0n ? 0n : NVME_BYTES_MIN_PER_TARGET * BigInt(targets)];
  if (scm < least[0]) throw faultScmTooSmall(SCM_BYTES_MIN_PER_TARGET, adviceOf(request, least, ranks, 'SCM'));
  if (nvme < least[1]) throw faultNvmeTooSmall(NVME_BYTES_MIN_PER_TARGET, adviceOf(request, least, ranks, 'NVMe'));
  return [scm, nvme];
}

/** `dmg` sends its default ratio whether the administrator has given one or not. */
export function hasDefaultSplit({ tierBytes, tierRatio }: PoolCreateReq): boolean {
  return tierBytes.length === 0 && tierRatio[0] === SCM_RATIO_DEFAULT;
}

/** The least size that works, in what the user gave: the total, or the tier's size on each rank. */
function adviceOf(request: PoolCreateReq, least: TierBytes, ranks: RankShape, tier: 'SCM' | 'NVMe'): string {
  if (request.tierBytes.length > 0)
    return `at least ${formatBinaryBytes(least[tier === 'SCM' ? 0 : 1])} of ${tier} on each rank${tier === 'NVMe' ? ', or with none' : ''}`;
  const totals = tierRatios(request, ranks.hasData).map((ratio, index) => (ratio === 0 ? 0 : (Number(least[index]) / ratio) * ranks.count));
  return `a pool size of at least ${roundedSize(Math.max(...totals), 'up')}`;
}

function explicitBytes(request: PoolCreateReq, hasData: boolean): TierBytes {
  const [scm = 0n, nvme = 0n, ...more] = request.tierBytes;
  if (more.length > 0) throw new DaosError('INVAL', 'more than two tier sizes given');
  if (scm + nvme === 0n) throw new DaosError('INVAL', 'pool size is 0');
  if (nvme > 0n && !hasData) throw new DaosError('INVAL', 'NVMe size given, but the ranks have zero bdevs');
  return [scm, nvme];
}

function ratioBytes(request: PoolCreateReq, rankCount: number, hasData: boolean): TierBytes {
  if (request.totalBytes === 0n) throw new DaosError('INVAL', 'pool size is 0');
  if (!hasData) return [request.totalBytes / BigInt(rankCount), 0n];
  const part = (ratio: number) => BigInt(Math.floor((Number(request.totalBytes) * ratio) / rankCount));
  const [scmRatio, nvmeRatio] = tierRatios(request, hasData);
  return [part(scmRatio), part(nvmeRatio)];
}

/** Shares of the tiers in a total size. */
function tierRatios({ tierRatio }: PoolCreateReq, hasData: boolean): readonly [number, number] {
  if (!hasData) return [1, 0];
  const [scm, nvme] = tierRatio;
  if (scm === undefined || nvme === undefined) throw new DaosError('INVAL', 'a total size requires a ratio for each tier');
  return [scm, nvme];
}

/** The sizes per rank that a resize asks for. DER_INVAL when a tier would shrink, or a data tier would be added. */
export function resizedTierBytes({ totalBytes, tierBytes }: PoolResizeReq, present: TierBytes, rankCount: number): TierBytes {
  const [scm = 0n, nvme = 0n, ...more] = tierBytes;
  if (more.length > 0) throw new DaosError('INVAL', 'more than two tier sizes given');
  if (totalBytes > 0n === scm + nvme > 0n) throw new DaosError('INVAL', 'specify either a total size or tier sizes, larger than zero');
  if (totalBytes > 0n) {
    const rankBytes = totalBytes / BigInt(rankCount);
    const presentBytes = present[0] + present[1];
    checkNotSmaller('the pool has', presentBytes * BigInt(rankCount), totalBytes);
    const scaled = (present[0] * rankBytes) / presentBytes;
    return [scaled, rankBytes - scaled];
  }
  if (nvme > 0n && present[1] === 0n) throw new DaosError('INVAL', 'the pool has no NVMe tier, and none can be added');
  const wanted: TierBytes = [scm === 0n ? present[0] : scm, nvme === 0n ? present[1] : nvme];
  checkNotSmaller('the SCM tier of each rank has', present[0], wanted[0]);
  checkNotSmaller('the NVMe tier of each rank has', present[1], wanted[1]);
  return wanted;
}

function checkNotSmaller(subject: string, present: bigint, wanted: bigint): void {
  if (wanted >= present) return;
  throw new DaosError('INVAL', `a pool cannot shrink: ${subject} ${formatBytes(present)} (${present} bytes), ${wanted} bytes requested`);
}

/** DER_NOSPACE, naming rank, tier and what is available, when a rank cannot hold the sizes. `hint` ends the sentence. */
export function checkRoom(rank: number, wanted: TierBytes, usage: RankUsage, hint = ''): void {
  const check = (tier: string, bytes: bigint, available: bigint) => {
    if (bytes > available) {
      throw new DaosError(
        'NOSPACE',
        `rank ${rank} has ${formatBytes(available)} of ${tier} available, ${formatBytes(bytes)} requested${hint}`,
      );
    }
  };
  check('SCM', wanted[0], usage.scm.availableBytes);
  check('NVMe', wanted[1], usage.data?.availableBytes ?? 0n);
}

/** Which total size all ranks have room for, for a request that gave one: the ranks alone tell the user little. */
export function largestPoolHint(request: PoolCreateReq, usages: readonly RankUsage[]): string {
  if (request.tierBytes.length > 0) return '';
  const ratios = tierRatios(
    request,
    usages.every(({ data }) => data !== undefined),
  );
  const totals = usages.flatMap(({ scm, data }) =>
    [scm.availableBytes, data?.availableBytes ?? 0n].flatMap((bytes, tier) => {
      const ratio = ratios[tier] ?? 0;
      return ratio === 0 ? [] : [(Number(bytes) / ratio) * usages.length];
    }),
  );
  if (Math.min(...totals) < MB) return '';
  return `; a pool of ${roundedSize(Math.min(...totals), 'down')} in total would fit`;
}

/** A size that can be given back as it is printed, and is not beyond the exact one. */
function roundedSize(bytes: number, direction: 'up' | 'down'): string {
  const [unit, name] = bytes < 10 * GB ? [MB, 'MB'] : [GB, 'GB'];
  return `${direction === 'up' ? Math.ceil(bytes / unit) : Math.floor(bytes / unit)} ${name}`;
}
