import { ComponentStatus, PoolMap, objectIdClass, type PoolComponent, type PoolTarget, type UnitOid } from '@daos/common';
import { isReturning } from '@daos/common/internal';
import { poolPlacement, type Placement, type ShardPlace } from '@daos/placement';

import { hasFailed, readableGroup, type PlaceRules } from './placement_plan.js';

const { DOWNOUT, UP, UPIN } = ComponentStatus;
const NEVER_FAILED = 1;

type Rules = Pick<PlaceRules, 'faultLevel'>;

interface Versions {
  readonly first: number;
  readonly last: number;
}

/** Failures with no rebuild between them, as far as a later pool map shows them: it records only the last change of each target. */
export class Outage {
  /** The layouts that were in service when it began. */
  readonly before: Placement;
  /** False if `before` is an estimate, because others than new targets have changed since. */
  readonly isExact: boolean;
  private readonly versions: Versions;

  /** `failSeq`: of one of its targets. */
  constructor(
    private readonly map: PoolMap,
    failSeq: number,
  ) {
    const { first } = (this.versions = versionsAround(map, failSeq));
    const isOfOutage = (one: PoolComponent): boolean => isWithin(this.versions, one.failSeq);
    const hasJoined = (one: PoolComponent): boolean => one.failSeq === NEVER_FAILED && one.inOutVersion > first;
    const isUnchanged = (one: PoolComponent): boolean => one.failSeq < first && one.inOutVersion < first;
    const restored = (one: PoolComponent): PoolComponent => {
      if (isOfOutage(one)) return { ...one, status: UPIN };
      if (hasJoined(one) || one.version > first) return { ...one, status: UP, failSeq: NEVER_FAILED };
      if (isUnchanged(one)) return one;
      const hasReturned = one.failSeq > NEVER_FAILED && one.failSeq < first && (one.status === UP || one.status === UPIN);
      return { ...one, status: hasReturned ? DOWNOUT : UPIN };
    };
    this.isExact = map.targets.every((one) => isOfOutage(one) || hasJoined(one) || isUnchanged(one));
    this.before = poolPlacement(PoolMap.fromComponents([...map.domains.slice(1), ...map.targets].map(restored), map.version));
  }

  includes(target: PoolTarget): boolean {
    return hasFailedIn(this.versions, target);
  }

  /** The places of a shard's group at its beginning. */
  groupOf(unit: UnitOid, rules: Rules): readonly ShardPlace[] {
    return readableGroup(this.before, unit, rules);
  }

  /** Whether it has cost a shard's group more than that tolerates. With `since`, all failures after that map version count. */
  hasExceeded(unit: UnitOid, rules: Rules, since?: number): boolean {
    const { groupSize, allowedFailures } = objectIdClass(unit.oid);
    const survivors = this.groupOf(unit, rules).filter(({ targetId, failSeq }) => {
      const target = this.map.targetById(targetId) as PoolTarget;
      return since === undefined ? !this.includes(target) : Math.max(failSeq, target.failSeq) <= since;
    });
    return groupSize - survivors.length > allowedFailures;
  }
}

/** The most fault domains that the map shows in one outage after a version. */
export function widestOutage(map: PoolMap, { faultLevel }: Rules, since: number): number {
  const domains = map.domainsOf(map.faultLevel(faultLevel));
  let [widest, last] = [0, since];
  for (const { failSeq } of map.targets.toSorted((a, b) => a.failSeq - b.failSeq)) {
    if (failSeq <= Math.max(last, NEVER_FAILED)) continue;
    const versions = versionsAround(map, failSeq);
    const failed = domains.filter(({ targetStart: start, targetCount: count }) =>
      map.targets.slice(start, start + count).some((target) => hasFailedIn(versions, target)),
    );
    [widest, last] = [Math.max(widest, failed.length), versions.last];
  }
  return widest;
}

/** A drained target has stayed a source. */
function hasFailedIn(versions: Versions, target: PoolTarget): boolean {
  return isWithin(versions, target.failSeq) && (hasFailed(target) || isReturning(target) || target.status === UPIN);
}

function isWithin({ first, last }: Versions, version: number): boolean {
  return first <= version && version <= last;
}

/** The adjacent map versions in which targets have left. No rebuild has ended between them, because that takes a version too. */
function versionsAround({ targets, domains }: PoolMap, version: number): Versions {
  const failSeqs = (all: readonly PoolComponent[]): number[] => all.flatMap(({ failSeq }) => (failSeq > NEVER_FAILED ? failSeq : []));
  // A domain takes the version after that of its last target.
  const versions = new Set([...failSeqs(targets), ...failSeqs(domains).map((failSeq) => failSeq + 1)]);
  let [first, last] = [version, version];
  while (versions.has(first - 1)) first--;
  while (versions.has(last + 1)) last++;
  return { first, last };
}
