import {
  ComponentStatus,
  ContProp,
  DaosError,
  contStatusPack,
  contStatusUnpack,
  isDaosError,
  poolMapRedundancyVerify,
  type PoolMap,
  type PoolTarget,
  type PropertyEntry,
  type Uuid,
} from '@daos/common';
import { isOutAfterFailure } from '@daos/pool/ds';
import { revertedFailures } from '@daos/pool/internal';
import type { RdbQueries, RdbTx } from '@daos/rdb';

import { ContStatusFlag } from '../types.js';
import { contNumber, contPropsStore } from './cont_props.js';
import { contCheckTolerance } from './tolerance.js';

/** A container's health under one version of the pool map. */
export interface ContHealth {
  readonly isUnclean: boolean;
  /** The map version at which it was created, or last set healthy. */
  readonly healthyVersion: number;
  readonly mapVersion: number;
}

/**
 * A container is healthy as of a version of the pool map: when it was created, or stated so by its owner. It is unclean
 * when more fault domains than it tolerates (`contTolerance`) failed at the same time since then: data may be lost. That
 * is stored by the check that follows an exclusion, and stays until `ContRecovery` or the owner clears it.
 */
export function contIsMarkedUnclean(tx: RdbTx, container: Uuid): boolean {
  return !contStatusUnpack(contNumber(tx, container, ContProp.STATUS)).healthy;
}

/** DER_RF when the container is unclean, marked or not. A map that is not stored yet brings its own `reverted` failures. */
export function contCheckRedundancy(tx: RdbTx, map: PoolMap, container: Uuid, reverted = revertedFailures(tx)): void {
  const { healthy, mapVersion } = contStatusUnpack(contNumber(tx, container, ContProp.STATUS));
  if (!healthy) {
    const advice = 'daos health check shows how to restore it';
    throw new DaosError('RF', `container ${container} is unclean: too many fault domains had failed; ${advice}`);
  }
  const level = Number(contNumber(tx, container, ContProp.REDUN_LVL));
  const factor = Number(contNumber(tx, container, ContProp.REDUN_FAC));
  poolMapRedundancyVerify(map, mapVersion, map.faultLevel(level), factor, reverted);
  contCheckTolerance(tx, map, container, mapVersion);
}

export function contIsUnclean(tx: RdbTx, map: PoolMap, container: Uuid, reverted?: Set<number>): boolean {
  try {
    contCheckRedundancy(tx, map, container, reverted);
    return false;
  } catch (error) {
    if (isDaosError(error, 'RF')) return true;
    throw error;
  }
}

export function contHealth(tx: RdbTx, map: PoolMap, container: Uuid): ContHealth {
  return { isUnclean: contIsUnclean(tx, map, container), healthyVersion: contHealthyVersion(tx, container), mapVersion: map.version };
}

/** Keeps the version at which the container was last healthy: it identifies the failures that matter. */
export function contMarkUnclean(tx: RdbTx, container: Uuid): void {
  const value = contStatusPack({ healthy: false, flags: 0, mapVersion: contHealthyVersion(tx, container) });
  contPropsStore(tx, container, [{ number: ContProp.STATUS, value }]);
}

/**
 * Checks that an unclean container may be set healthy with the requested `status`. Until the targets that failed serve again, their
 * data would read as absent. DER_BUSY while they are being reintegrated; DER_RF while they are excluded, unless the status has
 * `ContStatusFlag.ACCEPT_LOSS`.
 */
export function contCheckMayBeHealthy(tx: RdbTx, map: PoolMap, container: Uuid, status: bigint): void {
  if (!contIsUnclean(tx, map, container)) return;
  const since = contHealthyVersion(tx, container);
  const failed = map.targets.filter((target) => isOutAfterFailure(target, since));
  const returning = failed.filter((target) => target.status === ComponentStatus.UP);
  if (returning.length > 0) {
    throw new DaosError(
      'BUSY',
      `container ${container} stays unclean while rank ${ranksOf(returning)} is being reintegrated; ` +
        'retry when dmg pool query shows "Rebuild done"',
    );
  }
  if (failed.length === 0 || acceptsLoss(status)) return;
  throw new DaosError(
    'RF',
    `container ${container} may have data on excluded rank ${ranksOf(failed)}; run dmg pool reintegrate and wait for the rebuild, or ` +
      'use --force to accept the loss of that data',
  );
}

/** The status to store when the owner sets `status`. A new map version forgives the failures so far, also those of a healthy container. */
export function contStatusStated(tx: RdbTx, map: PoolMap, container: Uuid, status: bigint): PropertyEntry {
  if (acceptsLoss(status) || contIsUnclean(tx, map, container)) return contStatusNow(map, true);
  return { number: ContProp.STATUS, value: contNumber(tx, container, ContProp.STATUS) };
}

function acceptsLoss(status: bigint): boolean {
  return (contStatusUnpack(status).flags & ContStatusFlag.ACCEPT_LOSS) !== 0;
}

function ranksOf(targets: readonly PoolTarget[]): string {
  return [...new Set(targets.map(({ rank }) => rank))].join(',');
}

export function contHealthyVersion(tx: RdbQueries, container: Uuid): number {
  return contStatusUnpack(contNumber(tx, container, ContProp.STATUS)).mapVersion;
}

/** The status as it is stated for the present pool map. */
export function contStatusNow(map: PoolMap, healthy: boolean): PropertyEntry {
  return { number: ContProp.STATUS, value: contStatusPack({ healthy, flags: 0, mapVersion: map.version }) };
}
