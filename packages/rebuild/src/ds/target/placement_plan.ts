import { ComponentFlag, ComponentStatus, objectIdClass, type PoolTarget, type UnitOid } from '@daos/common';
import { isReturning } from '@daos/common/internal';
import type { Placement, ShardPlace } from '@daos/placement';

/** A target's place in the pool. */
export interface Self {
  readonly rank: number;
  readonly target: number;
}

/** By which rules objects of a container are placed. */
export interface PlaceRules {
  readonly faultLevel: number;
  /** Of erasure-coded arrays. */
  readonly cellRecords: number;
}

type Rules = Pick<PlaceRules, 'faultLevel'>;

/** A shard that a target has to fill. */
export interface MissingShard {
  readonly shard: number;
  readonly targetId: number;
  /** Where it can be read, the best first. Of an erasure-coded shard that is lost: all others of its group, the one that tells first. */
  readonly sources: readonly ShardPlace[];
}

/**
 * The shards that this target has to tell others of, since it has a replica of them. Of all that have one exactly one tells. A shard of an erasure-coded
 * group knows only what it has itself: when another one is lost, each tells that has something of the object. Empty for an object that has no place
 * in the pool.
 */
export function missingShards(placement: Placement, unit: UnitOid, self: Self, { faultLevel }: Rules): MissingShard[] {
  const { oid, shard, layoutVersion } = unit;
  const group = Math.trunc(shard / objectIdClass(oid).groupSize);
  const wanted = placement.findRebuild(oid, placement.map.version, { faultLevel, layoutVersion, group });
  // most objects of a large pool
  if (wanted.length === 0) return [];
  const readable = readableGroup(placement, unit, { faultLevel });
  const own = readable.find((place) => isAt(place, self) && place.shard === shard);
  if (!own) return [];
  const missing: MissingShard[] = [];
  for (const found of wanted) {
    const sources = sourcesOf(unit, found.shard, readable);
    if (sources[0] === own) missing.push({ ...found, sources });
    // what too few are left of is lost
    else if (sources.length === 0 && readable.length >= objectIdClass(oid).dataCells) {
      missing.push({ ...found, sources: [own, ...readable.filter((place) => place !== own)] });
    }
  }
  return missing;
}

/**
 * The shard that clients wrote on this target while its own was down, if it has to move on and its group cannot restore it: no layout lists
 * such a stand-in as in service, so `missingShards` finds no source. `settled`: the placement without the targets that are being filled.
 */
export function standInShards(placement: Placement, settled: Placement, unit: UnitOid, self: Self, { faultLevel }: Rules): MissingShard[] {
  const { oid, shard, layoutVersion } = unit;
  const group = Math.trunc(shard / objectIdClass(oid).groupSize);
  const wanted = placement.findRebuild(oid, placement.map.version, { faultLevel, layoutVersion, group }).filter((to) => to.shard === shard);
  if (wanted.length === 0) return [];
  const readable = readableGroup(placement, unit, { faultLevel });
  if (suffice(readable, unit) || readable.some((place) => place.shard === shard)) return [];
  const own = settled.placeGroup(oid, group, { faultLevel, layoutVersion, forClients: true }).find((place) => place.shard === shard);
  if (!own || !isAt(own, self)) return [];
  return wanted.filter(({ targetId }) => targetId !== own.targetId).map((found) => ({ ...found, sources: [own] }));
}

/** Whether these shards of a group can restore the others. */
function suffice(readable: readonly ShardPlace[], { oid }: UnitOid): boolean {
  return readable.length >= Math.max(1, objectIdClass(oid).dataCells);
}

/** Whether this target holds a shard of an erasure-coded group of which too few are left to restore the others. */
export function isBeyondRepair(placement: Placement, unit: UnitOid, self: Self, rules: Rules): boolean {
  const { kind, dataCells } = objectIdClass(unit.oid);
  if (kind !== 'ec') return false;
  const readable = readableGroup(placement, unit, rules);
  return readable.length < dataCells && readable.some((place) => isAt(place, self) && place.shard === unit.shard);
}

/** Where a shard can be read, of the places of its group that are in service. */
function sourcesOf({ oid }: UnitOid, shard: number, readable: readonly ShardPlace[]): ShardPlace[] {
  const same = readable.filter((place) => place.shard === shard);
  // a replica that only moves is read where it is; of others each is read first as often as the next
  const others = objectIdClass(oid).kind === 'rp' ? readable.filter((place) => place.shard !== shard) : [];
  return [...same, ...others.map((_, i) => others[(shard + i) % others.length] as ShardPlace)];
}

/** The places that know whether an object still exists of which this target has to fill a shard; none when it has not. */
export function witnessesOfOwn(placement: Placement, unit: UnitOid, self: Self, rules: Rules): readonly ShardPlace[] {
  const { oid, shard } = unit;
  const isOwn = (place: ShardPlace): boolean => isAt(place, self) && place.shard === shard;
  const readable = readableGroup(placement, unit, rules);
  if (readable.some(isOwn) || !isDestination(placement, unit, self, rules)) return [];
  const [source] = sourcesOf(unit, shard, readable);
  // any one shard of an erasure-coded group may have nothing of the object
  return source ? [source] : readable.length >= objectIdClass(oid).dataCells ? readable : [];
}

/** Whether an object of this class has one replica of everything. */
export function isUnreplicated({ oid }: UnitOid): boolean {
  const { kind, groupSize } = objectIdClass(oid);
  return kind === 'rp' && groupSize === 1;
}

/** Whether a target is excluded without having been drained. It may have the only copy of anything. */
export function hasFailed(target: PoolTarget | undefined): boolean {
  return target?.status === ComponentStatus.DOWN || (target?.status === ComponentStatus.DOWNOUT && target.flags === ComponentFlag.DOWN2OUT);
}

/**
 * Whether the pool still counts on a shard that this target has. `isFailed`: a rebuild has failed, and what it has filled counts for nothing.
 * Where too few shards are in service, whatever there is counts: it may be all that was written since the others went. So do the replicas on a
 * target that returns from a failure (`REBUILD_DISCARD`): an only replica is the data itself, and others are compared with their sources.
 * What its stand-ins have received counts until it is back in service, because the sources may fail.
 */
export function isNeeded(placement: Placement, unit: UnitOid, self: Self, rules: Rules, isFailed: boolean): boolean {
  const { oid, shard, layoutVersion } = unit;
  const isOwn = (place: ShardPlace): boolean => isAt(place, self) && place.shard === shard;
  const readable = readableGroup(placement, unit, rules);
  if (!suffice(readable, unit) || readable.some(isOwn)) return true;
  const target = placement.map.targetOf(self.rank, self.target);
  if (hasFailed(target) || isReturning(target)) return true;
  const { shards } = placement.placeObject(oid, { ...rules, layoutVersion, readOnly: true });
  if (!isFailed) return shards.some(isOwn);
  // a destination starts empty
  return shards[shard]?.reintegrating === true && !isDestination(placement, unit, self, rules);
}

/** Whether some shards of an erasure-coded group are in service, but too few to tell what another one should have. */
export function lacksSources(placement: Placement, unit: UnitOid, rules: Rules): boolean {
  const readable = readableGroup(placement, unit, rules);
  return readable.length > 0 && !suffice(readable, unit);
}

/** Whether a shard belongs on this target once the running changes have ended. */
export function isDestination(placement: Placement, { oid, shard, layoutVersion }: UnitOid, self: Self, rules: Rules): boolean {
  return placement.placeObject(oid, { ...rules, layoutVersion }).shards.some((place) => isAt(place, self) && place.shard === shard);
}

/** How many fault domains a shard's redundancy group can lose in the worst case; shards that share a domain fail together. */
export function groupTolerance(placement: Placement, unit: UnitOid, rules: Rules): number {
  const { map } = placement;
  const { groupSize, allowedFailures } = objectIdClass(unit.oid);
  const readable = readableGroup(placement, unit, rules);
  const positions = readable.map(({ targetId }) => map.targetById(targetId)?.position ?? -1);
  const counts = map
    .domainsOf(map.faultLevel(rules.faultLevel))
    .map(({ targetStart, targetCount }) => positions.filter((at) => at >= targetStart && at < targetStart + targetCount).length)
    .sort((a, b) => b - a);
  let lost = groupSize - readable.length;
  let failures = 0;
  for (const count of counts) {
    lost += count;
    if (lost > allowedFailures) break;
    failures++;
  }
  return failures;
}

/** The shards of a group that are in service: clients go on writing and reading them until the running changes have ended. */
export function readableGroup(placement: Placement, unit: UnitOid, rules: Rules): readonly ShardPlace[] {
  return servedGroup(placement, unit, rules).filter(isReadable);
}

/** As `readableGroup`, with the places of failed targets that are not rebuilt yet. */
export function servedGroup(placement: Placement, { oid, shard, layoutVersion }: UnitOid, { faultLevel }: Rules): readonly ShardPlace[] {
  const { shards, groupSize } = placement.placeObject(oid, { faultLevel, layoutVersion, readOnly: true });
  const first = shard - (shard % groupSize);
  return shards.slice(first, first + groupSize).filter((place) => place.shard >= 0);
}

export function isReadable({ rebuilding, reintegrating }: ShardPlace): boolean {
  return !rebuilding && !reintegrating;
}

function isAt({ rank, target }: ShardPlace, self: Self): boolean {
  return rank === self.rank && target === self.target;
}
