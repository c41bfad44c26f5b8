import { ComponentStatus, PoolMap, type PoolComponent, type PoolTarget } from '@daos/common';

const { UP, UPIN } = ComponentStatus;
const NEVER_FAILED = 1;

/**
 * A map with the layouts that were in service when a target failed. A map records only the last change of each target, so this is
 * undefined if others than new targets have changed since, apart from those that failed with it.
 */
export function mapAtFailure(map: PoolMap, { failSeq }: PoolTarget): PoolMap | undefined {
  const { first, last } = outageAround(map, failSeq);
  const isOfOutage = (one: PoolComponent): boolean => first <= one.failSeq && one.failSeq <= last;
  const hasJoined = (one: PoolComponent): boolean => one.failSeq === NEVER_FAILED && one.inOutVersion > first;
  const isUnchanged = (one: PoolComponent): boolean => one.failSeq < first && one.inOutVersion < first;
  if (!map.targets.every((one) => isOfOutage(one) || hasJoined(one) || isUnchanged(one))) return undefined;
  const restored = (one: PoolComponent): PoolComponent => ({ ...one, status: isOfOutage(one) ? UPIN : hasJoined(one) ? UP : one.status });
  return PoolMap.fromComponents([...map.domains.slice(1), ...map.targets].map(restored), map.version);
}

/** The adjacent map versions in which targets have left. No rebuild has ended between them, because that takes a version too. */
export function outageAround({ targets, domains }: PoolMap, version: number): { first: number; last: number } {
  const failSeqs = (all: readonly PoolComponent[]): number[] => all.flatMap(({ failSeq }) => (failSeq > NEVER_FAILED ? failSeq : []));
  // A domain takes the version after that of its last target.
  const versions = new Set([...failSeqs(targets), ...failSeqs(domains).map((failSeq) => failSeq + 1)]);
  let [first, last] = [version, version];
  while (versions.has(first - 1)) first--;
  while (versions.has(last + 1)) last++;
  return { first, last };
}
