import { ComponentStatus, type PoolMap, type PoolTarget } from '@daos/common';
import { isOutAfterFailure, type TargetFailure } from '@daos/pool/ds';

/**
 * What is known about the failures that made a container unclean. It becomes healthy again only on evidence: every target that failed
 * has passed an audit of its shards and serves again, and no other target has changed, so that each object is placed where it was left.
 */
export interface Recovery {
  /** Of the container's status. An older release sets a container healthy without deleting this record, which then no longer matches. */
  readonly healthyVersion: number;
  /** The last map version before the first failure. */
  readonly since: number;
  readonly audited: readonly TargetFailure[];
}

/** `waiting`: for failed targets to return. `complete`: nothing was lost. `void`: data may be lost, and the owner has to decide. */
export type RecoveryState = 'waiting' | 'complete' | 'void';

/** For a container that the map has just made unclean. */
export function recoveryBegin(map: PoolMap, healthyVersion: number): Recovery {
  const failed = map.targets.filter((target) => target.failSeq > healthyVersion && isOutAfterFailure(target, healthyVersion));
  const first = failed.reduce((min, { failSeq }) => Math.min(min, failSeq), Infinity);
  return { healthyVersion, since: failed.length > 0 ? first - 1 : healthyVersion, audited: [] };
}

export function withAudited(recovery: Recovery, targets: readonly TargetFailure[]): Recovery {
  const others = recovery.audited.filter(({ id }) => !targets.some((target) => target.id === id));
  return { ...recovery, audited: [...others, ...targets.map(({ id, failSeq }) => ({ id, failSeq }))] };
}

export function recoveryState(map: PoolMap, { since, audited }: Recovery): RecoveryState {
  const isAudited = ({ id, failSeq }: PoolTarget): boolean => audited.some((other) => other.id === id && other.failSeq === failSeq);
  const isAwaited = (target: PoolTarget): boolean =>
    target.failSeq > since && target.status !== ComponentStatus.UP && isOutAfterFailure(target, since);
  const changed = map.targets.filter(({ failSeq, inOutVersion }) => failSeq > since || inOutVersion > since);
  if (changed.length === 0 || !changed.every((target) => isAudited(target) || isAwaited(target))) return 'void';
  return changed.every(({ status }) => status === ComponentStatus.UPIN) ? 'complete' : 'waiting';
}
