import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { DaosError, Retry, isDaosError, isTransient, pause, retrying, type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas, type TargetXstream } from '@daos/engine';
import { Backoff, errorMessage, getLogger, replaceFile } from '@daos/gurt';
import { vosPoolRepair, vosPoolReplace, vosUnreplicatedVerify } from '@daos/vos';

import { POOL_CHILDREN, type PoolChildren } from '../shard/child.js';
import { PoolStorage } from '../shard/storage.js';
import { ShardRebuildOp, type CorruptShard } from './shard_rebuild.js';

/** For each step of a rebuild: the pool may have no leader, another rank may have to return first, and the copying takes time. */
const STEP_TIMEOUT_MS = 7 * 24 * 3_600_000;
const PAUSES = { zeros: 0, firstMs: 100, factor: 2, maxMs: 2000 };
const MAP_POLL_MS = 1000;
const MANUAL = 'see "Corrupt metadata" in the manual';
const log = getLogger('pool');

/**
 * Repairs the shards of a target whose index is corrupt. Such a shard still serves the reads that it can verify, but no modifications.
 *
 * 1. The index is restored from its checksums. That corrects one flipped bit per record, and needs no redundancy.
 * 2. Otherwise the pool excludes and reintegrates the target, unless the damage affects an object without redundancy. The
 *    reintegration sets the shard aside (`dsPoolReplaceShard`) and fills a new one. A refused exclusion is requested again with each new pool map.
 *
 * After a restart the corruption is found again. Two marker files tell that the target's exclusion is the repair's own.
 */
export function startShardRepair(xs: TargetXstream, children: PoolChildren): { stop(): void } {
  const stopping = new AbortController();
  const run = (pool: Uuid, work: Promise<void>): void => {
    countRepairs(children, pool, 1);
    work
      .catch((error: unknown) => {
        if (stopping.signal.aborted || isOver(error)) return;
        report(xs, pool, `was not repaired: ${errorMessage(error)}; ${MANUAL}`);
      })
      .finally(() => countRepairs(children, pool, -1));
  };
  children.onCorrupt((pool, damage) => run(pool, repair(xs, pool, damage, stopping.signal)));
  children.onStart(({ uuid: pool }) => {
    const { inShard, beside } = markersOf(xs, pool);
    const isReplaced = existsSync(beside) && !existsSync(inShard);
    if (isReplaced && !children.repairing.has(pool))
      run(pool, reintegrate(xs, { pool, target: xs.target, losesNothing: true }, stopping.signal));
  });
  return { stop: () => stopping.abort() };
}

/**
 * Sets the corrupt shard of an excluded target aside. The new one takes over the objects without redundancy of the `spared` containers,
 * which expect them back. DER_RF when those cannot be read, DER_NOSPACE.
 */
export async function dsPoolReplaceShard(xs: TargetXstream, pool: Uuid, spared: readonly Uuid[]): Promise<void> {
  try {
    const aside = await xs.tls(POOL_CHILDREN).rewrite(pool, (place) => vosPoolReplace(place, spared));
    log.warn(`pool ${pool}: the corrupt shard of target ${xs.target} was replaced, and kept as ${aside.join(' and ')}`);
  } catch (cause) {
    if (!isUnreadable(cause)) throw cause;
    const why = `the corrupt shard of target ${xs.target} has the only copy of objects of the containers ${spared.join(', ')}`;
    throw new DaosError('RF', `pool ${pool}: ${why}; status:healthy gives up those objects`, { cause });
  }
}

async function repair(xs: TargetXstream, pool: Uuid, damage: DaosError, signal: AbortSignal): Promise<void> {
  report(xs, pool, `is being repaired: ${damage.detail}`);
  try {
    const corrected = await xs.tls(POOL_CHILDREN).rewrite(pool, ({ dir }, cancelled) => vosPoolRepair(dir, cancelled));
    repaired(xs, pool, `${corrected} records were corrected from their checksums`);
    return;
  } catch (error) {
    if (!isDaosError(error) || isOver(error)) throw error;
    log.error(`pool ${pool}: the shard of target ${xs.target} has to be rebuilt from redundancy: ${error.message}`);
  }
  await rebuild(xs, pool, signal);
}

async function rebuild(xs: TargetXstream, pool: Uuid, signal: AbortSignal): Promise<void> {
  const children = xs.tls(POOL_CHILDREN);
  const shard: CorruptShard = { pool, target: xs.target, losesNothing: await canCarryOver(xs, pool) };
  // A reintegration that is not the repair's own replaces the shard too.
  for (let isFirst = true; children.isCorrupt(pool); isFirst = false) {
    const mapVersion = children.mapVersion(pool);
    try {
      await exclude(xs, shard, signal);
    } catch (error) {
      if (!isDaosError(error, 'RF', 'NO_PERM', 'BUSY')) throw error;
      if (isFirst) report(xs, pool, `${refusalText(shard, error)}; ${MANUAL}`);
      await awaitNewerMap(children, pool, mapVersion, signal);
      continue;
    }
    return reintegrate(xs, shard, signal);
  }
}

async function exclude(xs: TargetXstream, shard: CorruptShard, signal: AbortSignal): Promise<void> {
  const { inShard, beside } = markersOf(xs, shard.pool);
  if (!existsSync(inShard)) await step(xs, ShardRebuildOp.CHECK_IN_SERVICE, shard, signal, (error) => isDaosError(error, 'AGAIN'));
  const markers = [inShard, beside];
  for (const marker of markers) await replaceFile(marker, '');
  await step(xs, ShardRebuildOp.EXCLUDE, shard, signal).catch(async (error: unknown) => {
    // the pool has refused, so a later exclusion is somebody else's
    if (isDaosError(error, 'RF', 'NO_PERM')) for (const marker of markers.reverse()) await rm(marker);
    throw error;
  });
}

function refusalText({ losesNothing }: CorruptShard, refusal: DaosError): string {
  if (refusal.der !== 'RF') return `waits for its repair: ${refusal.detail}`;
  return losesNothing ? 'waits for its repair until absent ranks have returned or are rebuilt' : `was not repaired: ${refusal.message}`;
}

/** This does not count as a repair, because the rebuild that it waits for includes a verification, which waits for repairs. */
async function awaitNewerMap(children: PoolChildren, pool: Uuid, mapVersion: number, signal: AbortSignal): Promise<void> {
  countRepairs(children, pool, -1);
  try {
    while (children.mapVersion(pool) === mapVersion) {
      await pause(MAP_POLL_MS, signal);
      signal.throwIfAborted();
    }
  } finally {
    countRepairs(children, pool, 1);
  }
}

function countRepairs({ repairing }: PoolChildren, pool: Uuid, change: number): void {
  const repairs = (repairing.get(pool) ?? 0) + change;
  if (repairs > 0) repairing.set(pool, repairs);
  else repairing.delete(pool);
}

async function reintegrate(xs: TargetXstream, shard: CorruptShard, signal: AbortSignal): Promise<void> {
  await step(xs, ShardRebuildOp.REINTEGRATE, shard, signal, (error) => isTransient(error) || isDaosError(error, 'RF'));
  await rm(markersOf(xs, shard.pool).beside, { force: true });
  await step(xs, ShardRebuildOp.CHECK_IN_SERVICE, shard, signal);
  repaired(xs, shard.pool, `it was rebuilt from the other targets; its old files (vos-${xs.target}*.corrupt-*) can be deleted`);
}

function step(
  xs: TargetXstream,
  name: string,
  shard: CorruptShard,
  signal: AbortSignal,
  mayPass: (error: unknown) => boolean = isTransient,
): Promise<void> {
  const rules = { pauses: new Backoff(PAUSES), timeoutMs: STEP_TIMEOUT_MS, mayPass, signal };
  return retrying(rules, () => xs.onSystem<CorruptShard, void>(name, shard));
}

/** The one in the shard's directory goes when the shard is set aside; the other stays until the target is reintegrated. */
function markersOf(xs: TargetXstream, pool: Uuid): { readonly inShard: string; readonly beside: string } {
  const { dir } = new PoolStorage(xs.engine).shard(pool, xs.target);
  return { inShard: join(dir, 'rebuilding'), beside: `${dir}.rebuilding` };
}

async function canCarryOver(xs: TargetXstream, pool: Uuid): Promise<boolean> {
  try {
    return (await xs.tls(POOL_CHILDREN).inspect(pool, (vos) => vosUnreplicatedVerify(vos).then(() => true))) === true;
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    return false;
  }
}

/** A shard that takes no modifications cannot decide its open transactions either. */
function isUnreadable(error: unknown): boolean {
  return Retry.isDamaged(error) || isDaosError(error, 'INPROGRESS');
}

/** The pool or the engine is stopping. */
function isOver(error: unknown): boolean {
  return isDaosError(error, 'CANCELED', 'SHUTDOWN', 'NONEXIST');
}

function report(xs: TargetXstream, pool: Uuid, what: string): void {
  const msg = `metadata corruption detected on target ${xs.target}, whose shard ${what}`;
  raiseRas(xs, { id: RasId.POOL_CORRUPTION_DETECTED, type: RasType.INFO, severity: RasSeverity.ERROR, msg, poolUuid: pool });
}

function repaired(xs: TargetXstream, pool: Uuid, how: string): void {
  const msg = `the shard of target ${xs.target} was repaired: ${how}`;
  raiseRas(xs, { id: RasId.POOL_CORRUPTION_REPAIRED, type: RasType.INFO, severity: RasSeverity.NOTICE, msg, poolUuid: pool });
}
