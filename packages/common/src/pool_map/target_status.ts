import { ComponentFlag, ComponentStatus, type PoolComponent } from './pool_component.js';

/** Undefined stands for a target that the pool does not have. */
type Target = Pick<PoolComponent, 'status' | 'flags'> | undefined;

/** It receives writes. One that is being filled serves no reads yet. */
export function isServing(target: Target): boolean {
  return isInService(target) || target?.status === ComponentStatus.UP;
}

/** It has all of its data: it serves reads, votes on transactions, and is a source of rebuilds. */
export function isInService(target: Target): boolean {
  return target?.status === ComponentStatus.UPIN || target?.status === ComponentStatus.DRAIN;
}

/** It has left the pool, whether or not its data has been rebuilt. */
export function isExcluded(target: Target): boolean {
  return target?.status === ComponentStatus.DOWN || target?.status === ComponentStatus.DOWNOUT;
}

/** It is being reintegrated after a failure, and may hold what it held then. Drains and extensions set no flags. */
export function isReturning(target: Target): boolean {
  return target?.status === ComponentStatus.UP && target.flags !== 0;
}

/** A successor has taken its place, in the map version `failSeq`. Placement does not see it, and it never returns. */
export function isReplaced(component: Pick<PoolComponent, 'status' | 'failSeq'> | undefined): boolean {
  return component?.status === ComponentStatus.NEW && component.failSeq > 1;
}

/** Of a domain: see `pool_map_succession.ts`. */
export function isSurplus({ flags }: Pick<PoolComponent, 'flags'>): boolean {
  return (flags & (ComponentFlag.SUCCESSOR | ComponentFlag.SURPLUS)) !== 0;
}
