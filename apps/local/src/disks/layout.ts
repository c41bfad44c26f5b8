// How disks become servers, and a size becomes a pool.
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { formatBytes } from '@daos/control';

import { DATA_RESERVE_BYTES, POOL_SHARE, rankTierBytes, type TierBytes } from '../sizes.js';
import { sharingSpace } from './devices.js';
import { ENGINE_NAME, type Membership } from './label.js';
import { shareCount } from './membership.js';
import { spaceOf } from './paths.js';
import type { DiskRecord } from './record.js';

const GIB = 2 ** 30;
/** A format requires its size to be free, and other programs may write until then. */
const FORMAT_SHARE = 0.95;
/** More would not help data that tolerates one failure. */
export const VOTERS = 3;
const REPLICATION = { dataShards: 1, shards: 2 };
export const ERASURE_CODE = { dataShards: 2, shards: 3, fileClass: 'EC_2P1GX' };

export function faultDomainOf(slot: number): string {
  return `/disk=${slot}`;
}

export function storageOf({ places, dir }: DiskRecord, slot: number): string {
  return join(places[slot]?.path ?? join(dir, 'missing'), ENGINE_NAME);
}

/** What `daos_server.yml` has for a disk. */
export function diskServerSettings(slot: number): object {
  return { fault_path: faultDomainOf(slot), mirror_services: true, mgmt_svc_voters: VOTERS };
}

export function diskEngineSettings(storage: string): object {
  const { freeBytes = GIB, totalBytes = GIB } = spaceOf(join(storage, '..')) ?? {};
  const bytes = existsSync(join(storage, 'scm', 'superblock')) ? totalBytes : freeBytes * FORMAT_SHARE;
  return {
    // Both tiers fail together, so the rank is excluded as a whole, and returns with its disk.
    bdev_auto_faulty: { enable: false },
    storage: [
      { class: 'file', scm_mount: join(storage, 'scm') },
      { class: 'file', bdev_list: [join(storage, 'data')], bdev_size: Math.max(1, Math.floor((bytes / GIB) * 1024)) / 1024 },
    ],
  };
}

/** The tiers of each disk, for `capacity` bytes of files: also as one file, and also after the rebuild of a failed disk. */
export function diskTierBytes(capacity: bigint, membership: Membership): TierBytes {
  const { targets, erasureCode } = membership;
  const { dataShards, shards } = erasureCode ? ERASURE_CODE : REPLICATION;
  const disks = shareCount(membership);
  const afterRebuild = shards / Math.max(disks - 1, shards);
  const ofOneFile = targets / Math.floor((disks * targets) / shards);
  return rankTierBytes((Number(capacity) * Math.max(afterRebuild, ofOneFile)) / dataShards, targets, disks);
}

/** Whether the other disks lack the space for the data of one that fails. With too few of them, nothing is rebuilt. */
export function exceedsRebuild(
  { totalBytes, freeBytes }: { readonly totalBytes: bigint; readonly freeBytes: bigint },
  disks: number,
  { targets, erasureCode }: Membership,
): boolean {
  const usableBytes = Number(totalBytes) - disks * targets * DATA_RESERVE_BYTES;
  return disks > (erasureCode ? ERASURE_CODE : REPLICATION).shards && Number(totalBytes - freeBytes) > (usableBytes * (disks - 1)) / disks;
}

/** The tiers of a new pool; by default, most of the smallest disk. Throws if they do not fit. */
export function firstTierBytes(capacity: bigint | undefined, membership: Membership, paths: readonly string[]): TierBytes {
  const groups = sharingSpace(paths);
  const shareOf = (path: string): number => (spaceOf(path)?.freeBytes ?? 0) / (groups.find((group) => group.includes(path))?.length ?? 1);
  const smallest = paths.reduce((least, path) => (shareOf(path) < shareOf(least) ? path : least));
  const freeBytes = Math.floor(shareOf(smallest));
  const tiers = diskTierBytes(capacity ?? largestCapacity(freeBytes * POOL_SHARE, membership), membership);
  if (tiers[0] + tiers[1] <= freeBytes * FORMAT_SHARE) return tiers;
  const largest = largestCapacity(freeBytes * FORMAT_SHARE, membership);
  throw new Error(
    `${smallest} has ${formatBytes(BigInt(freeBytes))} free for the system, but each disk needs ${formatBytes(tiers[0] + tiers[1])} ` +
      `and a margin: use a larger disk${largest > 0n ? `, or a --size below ${formatBytes(largest)}` : ''}`,
  );
}

/** The inverse of `diskTierBytes`. */
function largestCapacity(diskBytes: number, membership: Membership): bigint {
  let capacity = 0n;
  for (let step = 2n ** 50n; step > 0n; step /= 2n) {
    const [metadata, data] = diskTierBytes(capacity + step, membership);
    if (metadata + data <= diskBytes) capacity += step;
  }
  return capacity;
}
