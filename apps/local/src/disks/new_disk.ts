import { join } from 'node:path';

import { formatBytes, poolQuery, type ControlClient, type PoolTier } from '@daos/control';

import { POOL_LABEL } from '../storage/defaults.js';
import { poolNames } from '../storage/pools.js';
import { checkMounted, pathsOf } from './assembly.js';
import { lockDisk, type DiskSet } from './disk_set.js';
import { ASIDE_NAME } from './label.js';
import { hasDiverged } from './membership.js';
import { checkDistinct, spaceOf } from './paths.js';
import { probe } from './probe.js';

const QUERY = { timeoutMs: 60_000 };

/** Throws unless a directory can become the disk that `replaces` these slots, or a further one. `former` is the slot that has it now. */
export async function checkNewDisk(
  set: DiskSet,
  client: ControlClient,
  path: string,
  replaces: readonly number[],
  former: number | undefined,
): Promise<void> {
  const { membership } = set;
  const refusal = (reason: string): Error => new Error(`cannot use ${path}: ${reason}`);
  const isInPlace = former !== undefined && replaces.includes(former);
  const others = set.places.map((place, slot) => (isInPlace && (slot === former || place?.path === join(path, ASIDE_NAME)) ? null : place));
  checkDistinct([path, ...pathsOf({ places: others })], set.dir);
  const { content, label, problem } = await probe(path);
  if (content !== 'empty' && content !== 'disk' && !(content === 'remains' && isInPlace))
    throw refusal(`${problem}. A new disk is an existing, empty directory`);
  checkMounted(path);
  if (label && label.membership.system !== membership.system) throw refusal('it is a disk of another system. Empty it first');
  if (label && hasDiverged(label.membership, membership))
    throw refusal('it has run alone, and may hold writes that this system lacks. To give them up, empty it first');
  const original = set.slots.find((slot) => set.member(slot).id === label?.disk);
  if (original !== undefined && !(replaces.includes(original) && (isInPlace || set.problems.has(original))))
    throw refusal(`it is the disk ${set.name(original)}, or a copy of it`);
  if (!isInPlace || set.problems.has(former)) lockDisk(path)?.release();
  const { shareBytes, usedBytes } = await shareOf(
    client,
    replaces.length > 0 ? await poolNames(client, QUERY) : [POOL_LABEL],
    membership.targets,
  );
  const { freeBytes = 0, totalBytes = 0 } = spaceOf(path) ?? {};
  // A pool is extended only to a rank on which all of its share is free.
  const neededBytes = totalBytes < shareBytes || replaces.length === 0 ? shareBytes : usedBytes;
  if (freeBytes >= neededBytes) return;
  const remedy = content === 'empty' ? 'Use a larger disk' : 'Its old content stays until it is refilled, unless you empty it first';
  throw refusal(`it has ${formatBytes(BigInt(freeBytes))} free, and needs ${formatBytes(neededBytes)}. ${remedy}`);
}

/** What the pools may take of one disk, and what they take on average. */
async function shareOf(
  client: ControlClient,
  pools: readonly string[],
  targets: number,
): Promise<{ shareBytes: bigint; usedBytes: bigint }> {
  let [shareBytes, usedBytes] = [0n, 0n];
  for (const pool of pools) {
    const { tiers = [], activeTargets } = await poolQuery(client, pool, ['space'], QUERY).catch((cause: unknown) => {
      throw new Error(`pool ${pool} does not respond: follow "daos_local status" first`, { cause });
    });
    const perDisk = (bytesOf: (tier: PoolTier) => bigint): bigint =>
      (tiers.reduce((sum, tier) => sum + bytesOf(tier), 0n) * BigInt(targets)) / BigInt(Math.max(1, activeTargets));
    shareBytes += perDisk(({ totalBytes }) => totalBytes);
    usedBytes += perDisk(({ totalBytes, freeBytes }) => totalBytes - freeBytes);
  }
  return { shareBytes, usedBytes };
}
