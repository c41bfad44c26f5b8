// The feature level in the pool service's metadata.
import type { Uuid } from '@daos/common';
import { FEATURE_LEVEL, FEATURE_LEVELS, type PoolMigration } from '@daos/common/internal';
import { assert } from '@daos/gurt';
import type { RdbQueries, RdbTx } from '@daos/rdb';

import { decodeU32, encodeU32 } from '../service/codec.js';
import { BoundsState, PATH_ROOT, PoolKey } from '../service/layout.js';
import { poolHasTierSplit, poolPropsShareTiers } from '../service/pool_props.js';

interface Migration {
  isDone(tx: RdbQueries): boolean;
  /** Idempotent. */
  apply(tx: RdbTx): void;
}

export const MIGRATIONS: Readonly<Record<PoolMigration, Migration>> = {
  shareTiers: { isDone: poolHasTierSplit, apply: poolPropsShareTiers },
  enableBounds: { isDone: (tx) => boundsState(tx) !== BoundsState.OFF, apply: (tx) => storeBoundsState(tx, BoundsState.ON) },
};

/** 0 for a pool that was created with an engine before 0.7.0, until it is upgraded. */
export function recordedLevel(tx: RdbQueries): number {
  const stored = tx.lookup(PATH_ROOT, PoolKey.FEATURE_LEVEL);
  return stored ? decodeU32(stored) : 0;
}

export function migrateMetadata(tx: RdbTx): void {
  for (const { migration } of FEATURE_LEVELS) if (migration) MIGRATIONS[migration].apply(tx);
}

/** Queues this release's level. It includes the migrations, because a leader of an earlier release may have begun the upgrade. */
export function recordLevel(tx: RdbTx): void {
  assert(recordedLevel(tx) <= FEATURE_LEVEL, 'the feature level of a pool never falls');
  migrateMetadata(tx);
  tx.update(PATH_ROOT, PoolKey.FEATURE_LEVEL, encodeU32(FEATURE_LEVEL));
}

/** Why this engine must not serve a pool of that level; undefined if it may. */
export function levelRefusal(pool: Uuid, level: number): string | undefined {
  if (level <= FEATURE_LEVEL) return undefined;
  return `pool ${pool} has feature level ${level}, and this release supports ${FEATURE_LEVEL}: upgrade this server`;
}

export function boundsState(tx: RdbQueries): number {
  const stored = tx.lookup(PATH_ROOT, PoolKey.BOUNDS);
  return stored ? decodeU32(stored) : BoundsState.OFF;
}

/** `ON` is final. */
export function storeBoundsState(tx: RdbTx, state: number): void {
  if (boundsState(tx) !== BoundsState.ON) tx.update(PATH_ROOT, PoolKey.BOUNDS, encodeU32(state));
}
