import { defineRpc, f } from '@daos/cart';

import { defineServiceRpc } from './service_rpc.js';

const pool = { module: 2, version: 7 };

/** The highest byte of the capabilities that `POOL_CONNECT` returns is the pool's recorded level. Releases before 0.7.0 ignore it. */
export const CAPAS_LEVEL_SHIFT = 24;
/** The number of the recorded level among the properties that the leader distributes to the engines. It is no property for users. */
export const LEVEL_PROP = 0xfff;

/** The highest feature level that an engine supports. */
export const POOL_TGT_LEVEL = defineRpc({
  ...pool,
  name: 'POOL_TGT_LEVEL',
  index: 210,
  callers: 'servers',
  request: {},
  reply: { level: f.u32 },
});

/** The shards of those targets that reply. `isMigrating` lasts until the change logs are complete. */
export const POOL_TGT_LAYOUTS = defineRpc({
  ...pool,
  name: 'POOL_TGT_LAYOUTS',
  index: 211,
  callers: 'servers',
  request: { pool: f.uuid, targets: f.array(f.u32) },
  reply: { shards: f.array(f.struct({ layout: f.u32, isMigrating: f.bool })) },
});

/** See `LevelStatus`. */
export const POOL_LEVEL_QUERY = defineServiceRpc({
  ...pool,
  name: 'POOL_LEVEL_QUERY',
  index: 212,
  callers: 'servers',
  request: {},
  reply: { featureLevel: f.u32, upgradeFeatureLevel: f.u32, shardUpgrade: f.str },
});
