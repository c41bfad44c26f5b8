import { FEATURE_LEVEL, FEATURE_LEVELS, RECORDED_LEVEL_MIN } from '@daos/common/internal';
import type { Xstream } from '@daos/engine';
import type { RdbQueries } from '@daos/rdb';
import { LAYOUT_VERSION } from '@daos/vos';

import { POOL_LEVEL_QUERY } from '../../level_rpc.js';
import type { PoolSvcTarget } from '../api.js';
import { svcCall } from '../svc_call.js';
import { MIGRATIONS, recordedLevel } from './record.js';
import type { ShardLayout } from './shard_upgrade.js';

export interface LevelStatus {
  /** What the metadata and all shards have reached. Below the recorded level if a target has missed the upgrade. */
  readonly featureLevel: number;
  /** What `dmg pool upgrade` reaches. */
  readonly upgradeFeatureLevel: number;
  /** `needed`, `running` or empty. */
  readonly shardUpgrade: string;
}

export function dsPoolSvcLevel(xs: Xstream, pool: PoolSvcTarget): Promise<LevelStatus> {
  return svcCall(xs, pool, POOL_LEVEL_QUERY, {});
}

export function levelStatus(tx: RdbQueries, shards: readonly ShardLayout[]): LevelStatus {
  const levelMax = recordedLevel(tx) || RECORDED_LEVEL_MIN - 1;
  const next = FEATURE_LEVELS.find(
    ({ level, migration, shardLayout }) =>
      level > levelMax || (migration && !MIGRATIONS[migration].isDone(tx)) || shards.some(({ layout }) => layout < shardLayout),
  );
  const levels = { featureLevel: next ? next.level - 1 : FEATURE_LEVEL, upgradeFeatureLevel: FEATURE_LEVEL };
  const idle = shards.filter(({ isMigrating }) => !isMigrating);
  if (idle.length < shards.length && idle.every(({ layout }) => layout >= LAYOUT_VERSION)) return { ...levels, shardUpgrade: 'running' };
  return { ...levels, shardUpgrade: next ? 'needed' : '' };
}
