import { formatBytes } from '@daos/control';
import { fileSystemSpaceSync } from '@daos/gurt';

import type { ServerPlan } from './folder.js';

const MIB = 2 ** 20;
const GIB = 2 ** 30;
/** What aggregation reserves of a target's data tier. */
export const DATA_RESERVE_BYTES = 40 * MIB;
/** For partly used blocks, and what the allocator keeps for small values. */
const DATA_EXTRA_SHARE = 0.03;
/** Chunks of 1 MiB are placed by a hash, and the fullest target decides: this many standard deviations. */
const IMBALANCE = 4;
/** Beyond this the metadata tier borrows from the data tier. */
const METADATA = { share: 0.2, bytesMinPerTarget: 32 * MIB, bytesMaxPerEngine: 3 * GIB };
/** Share of the free disk space that a new system may use at most, unless it is given a pool size. */
const DISK_SHARE = 0.5;
/** Share of the storage that the default pool takes; the rest is for pools that the user creates. */
export const POOL_SHARE = 0.75;
/** Multiples of one over this are exact in the 32-bit floats of a request, so that the tiers never add up to more than the size. */
const RATIO_STEPS = 256;

export type TierBytes = [metadata: bigint, data: bigint];

/** GiB of each tier per engine. */
export interface TierSizes {
  readonly scmGib: number;
  readonly dataGib: number;
}

export const SIZES_DEFAULT: TierSizes = { scmGib: 4, dataGib: 16 };

/**
 * The storage of each engine: `present` for an existing system, else the defaults, or less on a small disk. It is raised when a default
 * pool of `poolBytes` needs more. Throws when the disk is too small.
 */
export function planSizes(dir: string, engines: number, present: TierSizes | undefined, poolBytes: bigint | undefined): TierSizes {
  const { freeBytes } = fileSystemSpaceSync(dir);
  const sizes = present ?? defaultSizes(dir, engines, freeBytes);
  const fittingBytes = (sizes.scmGib + sizes.dataGib) * GIB * engines * POOL_SHARE;
  const factor = Number(poolBytes ?? 0n) / fittingBytes;
  if (poolBytes === undefined || factor <= 1) return sizes;
  const raised = { scmGib: Math.ceil(sizes.scmGib * factor), dataGib: Math.ceil(sizes.dataGib * factor) };
  // a format requires free space for all of the storage
  const neededBytes = present ? Number(poolBytes) - fittingBytes : (raised.scmGib + raised.dataGib) * GIB * engines;
  if (neededBytes > freeBytes) {
    throw new Error(
      `${dir} has ${formatBytes(BigInt(freeBytes))} free, too little for a pool of ${formatBytes(poolBytes)}: use a smaller --size`,
    );
  }
  return raised;
}

/** The tiers of each rank, for a pool that holds `capacity` bytes of files without redundancy. */
export function tierBytesFor(capacity: bigint, servers: readonly ServerPlan[]): TierBytes {
  const engines = servers.flatMap((server) => server.engines);
  return rankTierBytes(Number(capacity) / engines.length, engines[0]?.targets ?? 1, engines.length);
}

/** The tiers of one of `ranks` that holds `bytes` on average. */
export function rankTierBytes(bytes: number, targets: number, ranks: number): TierBytes {
  const metadata = Math.max(Math.min(bytes * METADATA.share, METADATA.bytesMaxPerEngine), targets * METADATA.bytesMinPerTarget);
  const imbalance = IMBALANCE * Math.sqrt((bytes / targets) * MIB * (1 - 1 / (targets * ranks)));
  const data = bytes * (1 + DATA_EXTRA_SHARE) + targets * (DATA_RESERVE_BYTES + imbalance);
  return [BigInt(Math.ceil(metadata)), BigInt(Math.ceil(data))];
}

/** The share of each tier in the storage. */
export function tierRatioOf({ scmGib, dataGib }: TierSizes): number[] {
  const scm = Math.ceil((RATIO_STEPS * scmGib) / (scmGib + dataGib)) / RATIO_STEPS;
  return [scm, 1 - scm];
}

function defaultSizes(dir: string, engines: number, freeBytes: number): TierSizes {
  const budgetGib = Math.floor((freeBytes * DISK_SHARE) / GIB / engines);
  if (budgetGib < 2) {
    throw new Error(`${dir} has ${(freeBytes / GIB).toFixed(1)} GiB free; ${engines} engine(s) need at least ${4 * engines} GiB`);
  }
  const scmGib = Math.min(SIZES_DEFAULT.scmGib, Math.max(1, Math.floor(budgetGib / 4)));
  return { scmGib, dataGib: Math.min(SIZES_DEFAULT.dataGib, budgetGib - scmGib) };
}
