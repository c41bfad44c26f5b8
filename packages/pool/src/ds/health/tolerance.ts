import { ComponentFlag, ComponentStatus, type PoolMap, type PoolTarget } from '@daos/common';
import { isInService } from '@daos/common/internal';

import { deviceUnder, type FaultyDevice } from '../faults/faulty_devices.js';
import type { IdleReplicas } from '../replicas/idle_replicas.js';
import type { ContainerState } from '../service/container_state.js';
import type { PoolDamage } from '../service/pool_scrub.js';

/** What decides how many more failures a pool tolerates. */
export interface ToleranceFacts {
  readonly map: PoolMap;
  /** Ranks with targets in service or a replica of the pool service that do not respond. */
  readonly deadRanks: readonly number[];
  readonly retiredRanks?: readonly number[];
  readonly serviceRanks: readonly number[];
  /** Undefined where the ranks were not asked. */
  readonly idleReplicas?: IdleReplicas;
  /** Undefined where the ranks were not asked. */
  readonly faultyDevices?: readonly FaultyDevice[];
  readonly damage?: PoolDamage | undefined;
  /** The property `svc_rf`. */
  readonly serviceFactor: number;
  readonly containers: readonly ContainerState[];
}

type Outages = Pick<ToleranceFacts, 'map' | 'deadRanks' | 'faultyDevices'>;

const { NEW, UP, DOWN } = ComponentStatus;

/** Further replicas that a Raft group may lose; negative when it has no quorum. */
export function quorumTolerance(replicas: number, down: number): number {
  return replicas - down - (Math.floor(replicas / 2) + 1);
}

export function serviceTolerance({ serviceRanks, deadRanks, idleReplicas }: ToleranceFacts): number {
  const down = [...deadRanks, ...(idleReplicas?.missing ?? []), ...(idleReplicas?.stopped ?? [])];
  return quorumTolerance(serviceRanks.length, serviceRanks.filter((rank) => down.includes(rank)).length);
}

/** What the service would tolerate with all ranks in service, as far as the containers need it; one failure counts for every pool. */
export function serviceToleranceExpected({ map, serviceFactor, containers, retiredRanks = [] }: ToleranceFacts): number {
  const needed = containers.reduce((most, { redundancyFactor }) => Math.max(most, redundancyFactor), 1);
  const ranks = new Set(map.targets.filter(hasServed).map(({ rank }) => rank));
  for (const rank of retiredRanks) ranks.delete(rank);
  return Math.min(needed, serviceFactor, quorumTolerance(ranks.size, 0));
}

/** Further fault domains that a container may lose; -1 when some of its data is unavailable already. */
export function containerTolerance(facts: Outages, container: ContainerState): number {
  const { map } = facts;
  if (container.unclean) return -1;
  const isDead = (target: PoolTarget): boolean => isUnavailable(facts, target);
  const isExposed = (target: PoolTarget): boolean => isDead(target) || isMissing(target);
  const isNew = (target: PoolTarget): boolean => isDead(target) || (isMissing(target) && target.failSeq > container.healthyVersion);
  const domains = domainsOf(map, container);
  const failed = domains.filter((targets) => targets.some(isExposed)).length;
  // Failures from before the container was last healthy use up its redundancy, but only a new one makes it unavailable.
  const exposed = map.targets.some(isNew) ? failed : Math.min(failed, container.tolerance);
  const serving = domains.filter((targets) => targets.some((target) => isInService(target) && !isDead(target))).length;
  return Math.max(-1, Math.min(container.tolerance - exposed, serving - 1));
}

/** As `containerTolerance`, less what is known or suspected to be corrupt. Damage alone makes no container unavailable. */
export function verifiedTolerance(facts: Outages & Pick<ToleranceFacts, 'damage'>, container: ContainerState): number {
  const { objects = [], suspects = [], omittedState = 0 } = facts.damage ?? {};
  const intact = containerTolerance(facts, container);
  const unverified = containerTolerance({ ...facts, deadRanks: [...facts.deadRanks, ...suspects.map(({ rank }) => rank)] }, container);
  const outages = container.tolerance - unverified;
  const left = objects.flatMap((object) => (object.container === container.uuid ? object.failures - outages : []));
  return Math.min(intact, Math.max(0, Math.min(omittedState > 0 ? 0 : unverified, ...left)));
}

/**
 * The fault domains at a redundancy level whose data has not been rebuilt, if a target has failed since a map version; else 0. DAOS
 * omits the targets that failed earlier, and those that are being refilled, although no rebuild can copy from them.
 */
export function domainsMissingSince(map: PoolMap, redundancyLevel: number, version: number): number {
  if (!map.targets.some((target) => isMissing(target) && target.failSeq > version)) return 0;
  return domainsOf(map, { redundancyLevel }).filter((targets) => targets.some(isMissing)).length;
}

/** Available containers that tolerate fewer failures than they would with all ranks in service. */
export function weakenedContainers(facts: ToleranceFacts): ContainerState[] {
  return facts.containers.filter((container) => {
    const failures = containerTolerance(facts, container);
    return failures >= 0 && failures < Math.min(container.redundancyFactor, domainsOf(facts.map, container).length - 1);
  });
}

/** Data awaits a rebuild, a dead rank or a faulty device. */
export function lacksReplicas(facts: ToleranceFacts): boolean {
  return facts.map.targets.some((target) => isMissing(target) || isUnavailable(facts, target));
}

/** The pool still counts on the target, but its rank or its device has failed. */
function isUnavailable({ deadRanks, faultyDevices = [] }: Outages, target: PoolTarget): boolean {
  return isInService(target) && (deadRanks.includes(target.rank) || deviceUnder(faultyDevices, target) !== undefined);
}

/** Even after its rebuild, a pool is degraded while its remaining ranks are too few for the redundancy that it had. */
export function isDegraded(facts: ToleranceFacts): boolean {
  return lacksReplicas(facts) || serviceTolerance(facts) < serviceToleranceExpected(facts) || weakenedContainers(facts).length > 0;
}

/** False until the extension that adds a target has finished. */
function hasServed({ status, failSeq }: PoolTarget): boolean {
  return status !== NEW && !(status === UP && failSeq <= 1);
}

/** Its data has not been rebuilt yet, neither elsewhere nor on the target itself. */
export function isMissing({ status, flags }: PoolTarget): boolean {
  return status === DOWN || (status === UP && (flags & ComponentFlag.DOWN2UP) !== 0);
}

/** The targets of each fault domain. */
function domainsOf(map: PoolMap, { redundancyLevel }: Pick<ContainerState, 'redundancyLevel'>): (readonly PoolTarget[])[] {
  return map
    .domainsOf(map.faultLevel(redundancyLevel))
    .map((domain) => map.targetsOf(domain))
    .filter((targets) => targets.some(hasServed));
}
