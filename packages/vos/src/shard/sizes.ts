import { DaosError } from '@daos/common';
import { VEA_BLOCKS_MAX, VEA_BLOCK_BYTES } from '@daos/vea';

import type { VosTier } from '../tier.js';

export const SCM_BYTES_MAX = 2 ** 44;
const NVME_BYTES_MAX = VEA_BLOCKS_MAX * VEA_BLOCK_BYTES;
/** An overdraft grows by this share of the tier's size at a time, up to the size itself. */
const OVERDRAFT_STEP_SHARE = 1 / 8;

export type TierBytes = Readonly<Record<VosTier, number>>;

/** The capacity of both tiers, as the superblock records it. */
export interface ShardCapacity {
  readonly scmBytes: number;
  readonly nvmeBytes: number;
  /** The part of the capacity beyond the shard's size: only rebuilds and the system use it. */
  readonly overdraft?: TierBytes;
}

/** The size of each tier as clients see it. */
export function shardSize({ scmBytes, nvmeBytes, overdraft }: ShardCapacity): TierBytes {
  return { scm: scmBytes - (overdraft?.scm ?? 0), nvme: nvmeBytes - (overdraft?.nvme ?? 0) };
}

/** The capacity for at least `wanted`, which uses up an overdraft first; `present` if that suffices. DER_INVAL for an impossible size. */
export function grownCapacity(present: ShardCapacity, wanted: TierBytes): ShardCapacity {
  const size = shardSize(present);
  checkSize('index', wanted.scm, SCM_BYTES_MAX);
  checkSize('data file', wanted.nvme, NVME_BYTES_MAX);
  if (size.nvme === 0 && wanted.nvme > 0)
    throw new DaosError('INVAL', 'a data tier cannot be added to a pool that was created without one');
  const scm = Math.max(size.scm, wanted.scm);
  const nvme = Math.max(size.nvme, wanted.nvme);
  if (scm === size.scm && nvme === size.nvme) return present;
  const scmBytes = Math.max(present.scmBytes, scm);
  const nvmeBytes = Math.max(present.nvmeBytes, nvme);
  return { scmBytes, nvmeBytes, overdraft: { scm: scmBytes - scm, nvme: nvmeBytes - nvme } };
}

/** The capacity with one more step of overdraft in a tier; the same when that has reached its limit. */
export function overdrawnCapacity(present: ShardCapacity, tier: VosTier): ShardCapacity {
  const size = shardSize(present);
  const before = present.overdraft ?? { scm: 0, nvme: 0 };
  const limit = Math.min(size[tier], (tier === 'scm' ? SCM_BYTES_MAX : NVME_BYTES_MAX) - size[tier]);
  const bytes = Math.min(before[tier] + Math.ceil(size[tier] * OVERDRAFT_STEP_SHARE), limit);
  const overdraft = { ...before, [tier]: Math.max(before[tier], bytes) };
  return { scmBytes: size.scm + overdraft.scm, nvmeBytes: size.nvme + overdraft.nvme, overdraft };
}

function checkSize(what: string, bytes: number, bytesMax: number): void {
  if (Number.isSafeInteger(bytes) && bytes >= 0 && bytes <= bytesMax) return;
  throw new DaosError('INVAL', `invalid ${what} size of ${bytes} bytes: must be 0 to ${bytesMax} per target`);
}
