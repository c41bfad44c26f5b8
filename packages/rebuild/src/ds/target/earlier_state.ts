import { targetTag } from '@daos/cart';
import { ComponentStatus, Retry, isDaosError, type PoolTarget, type UnitOid, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import type { ShardPlace } from '@daos/placement';
import { vosShardMaxWrite, type VosShardDigests, type VosShardDigestsRequest } from '@daos/vos';

import { REBUILD_DIGESTS, REBUILD_MISSING, type MissingShardMessage } from '../../rpc.js';
import { isUnreplicated, witnessesOfOwn } from './placement_plan.js';
import { discardShard } from './reclaim.js';
import type { RunContext } from './run_context.js';
import { scanObjects } from './scan.js';

const TIMEOUT_MS = 30_000;
/** A dkey may have any number of versions, and all of them are looked at for one answer. */
const DIGESTS_TIMEOUT_MS = 180_000;
/** Shards that are asked about together. */
const ASKED_MAX = 512;

/** A target that comes back, or joins, may have objects as they were earlier: whatever has changed since is found out. */
export function mayHaveEarlierState({ settings: { map }, self }: RunContext): boolean {
  return map.targetOf(self.rank, self.target)?.status === ComponentStatus.UP;
}

/** `vosShardDigests` at a source. */
export async function digestsAt(
  { xs, signal, settings: { pool, run } }: RunContext,
  source: ShardPlace,
  container: Uuid,
  { oid: { oid }, epr: { hi }, from }: VosShardDigestsRequest,
  layoutVersion: number,
): Promise<VosShardDigests> {
  const to = { rank: source.rank, tag: targetTag(source.target) };
  const input = { pool, run, container, oidHi: oid.hi, oidLo: oid.lo, shard: source.shard, layoutVersion, hi, from };
  const { object, dkeys, next } = (await xs.cart.call(to, REBUILD_DIGESTS, input, { timeoutMs: DIGESTS_TIMEOUT_MS, signal })).output;
  return { dkeys, ...(object && { object }), ...(next && { next }) };
}

/** Copies only add to the shards of lost groups. So this target first deletes those that it had left before the outage. */
export async function forgetSuperseded(context: RunContext): Promise<void> {
  const { lostGroups, self, settings } = context;
  const own = settings.map.targetOf(self.rank, self.target) as PoolTarget;
  const containers: Uuid[] = [];
  for (const container of context.child.vos.containerList()) if (await lostGroups.mayBeIn(container)) containers.push(container);
  await scanObjects(
    context,
    async (container, { oid: unit }) => {
      if ((await lostGroups.has(container, unit)) && !(await lostGroups.isHeldBy(own, container, unit)))
        await discardShard(context, container, unit);
    },
    containers,
  );
}

/** Own shards whose objects have the same first witness. */
interface Asked {
  readonly container: Uuid;
  readonly shards: { readonly unit: UnitOid; readonly witnesses: readonly ShardPlace[] }[];
}

/** Has shards copied from their sources. */
type Refill = (shards: readonly MissingShardMessage[]) => Promise<void>;

/**
 * Deletes the earlier state of objects that were deleted while this target was away. One that clients have written since the run's epoch
 * is refilled instead, because its earlier state may have changed the effect of those writes.
 */
export async function forgetMissing(context: RunContext, refill: Refill): Promise<void> {
  const { lostGroups, placement, self, settings } = context;
  const asked = new Map<string, Asked>();
  await scanObjects(context, async (container, { oid: unit, since }, rules) => {
    if (since > settings.epoch || isUnreplicated(unit)) return;
    const witnesses = witnessesOfOwn(placement, unit, self, rules);
    if (witnesses.length === 0 || (await lostGroups.has(container, unit))) return;
    const key = `${container} ${witnesses[0]?.targetId}`;
    const of = asked.get(key) ?? { container, shards: [] };
    asked.set(key, of);
    if (of.shards.push({ unit, witnesses }) < ASKED_MAX) return;
    asked.delete(key);
    await forgetOf(context, of, refill);
  });
  for (const of of asked.values()) await forgetOf(context, of, refill);
}

async function forgetOf(context: RunContext, asked: Asked, refill: Refill): Promise<void> {
  const { container } = asked;
  const { xs, settings } = context;
  const { pool, epoch } = settings;
  const retry = context.patience((error) => Retry.isSilent(error) || isDaosError(error, 'NONEXIST', 'STALE'));
  for (;;) {
    context.checkRunning();
    // destroyed meanwhile
    if (!(await context.placeRulesNow(container))) return;
    try {
      const rewritten: MissingShardMessage[] = [];
      for (const { unit, witnesses } of await missingEverywhere(context, asked)) {
        await dsContShard(xs, pool, container, async (vos) => {
          if (vosShardMaxWrite(vos, unit) <= epoch) await vos.discard({ lo: 0n, hi: epoch }, unit, { signal: context.signal });
          else rewritten.push({ ...wireOf(unit), container, sources: witnesses.flatMap(({ targetId, shard }) => [targetId, shard]) });
        });
      }
      return await refill(rewritten);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      await retry(error);
    }
  }
}

async function missingEverywhere({ xs, settings: { pool, run } }: RunContext, { container, shards }: Asked): Promise<Asked['shards']> {
  const targets = new Map(shards.flatMap(({ witnesses }) => witnesses.map((place) => [place.targetId, place] as const)));
  const missing = new Set(shards);
  for (const { rank, target, targetId } of targets.values()) {
    const there = [...missing].flatMap((own) =>
      own.witnesses.flatMap((place) => (place.targetId === targetId ? { own, shard: place.shard } : [])),
    );
    if (there.length === 0) continue;
    const input = { pool, run, container, shards: there.map(({ own, shard }) => ({ ...wireOf(own.unit), shard })) };
    const { output } = await xs.cart.call({ rank, tag: targetTag(target) }, REBUILD_MISSING, input, { timeoutMs: TIMEOUT_MS });
    for (const [i, { own }] of there.entries()) if (!output.isMissing[i]) missing.delete(own);
  }
  return [...missing];
}

function wireOf({ oid, shard, layoutVersion }: UnitOid): Omit<MissingShardMessage, 'container' | 'sources'> {
  return { oidHi: oid.hi, oidLo: oid.lo, shard, layoutVersion };
}
