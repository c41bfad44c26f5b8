import { FEATURE_LEVEL } from '@daos/common/internal';

import { POOL_LEVEL_QUERY, POOL_TGT_LEVEL } from '../../level_rpc.js';
import { POOL_UPGRADE } from '../../rpc.js';
import { servePoolRpc } from '../serve.js';
import type { PoolSystem } from '../system.js';
import { serveShardUpgrade, shardLayouts } from './shard_upgrade.js';
import { levelStatus } from './status.js';
import { poolRaiseLevel } from './upgrade.js';

const SERVER = { serverOnly: true } as const;

export function serveLevels(system: PoolSystem): void {
  system.caller.handle(POOL_TGT_LEVEL, () => ({ output: { level: FEATURE_LEVEL } }));
  serveShardUpgrade(system);
  servePoolRpc(
    system,
    POOL_LEVEL_QUERY,
    async ({ service }) => {
      const shards = await shardLayouts(system, service);
      return { body: await service.readCommitted((tx) => levelStatus(tx, shards)) };
    },
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_UPGRADE,
    async ({ service, request }) => {
      await poolRaiseLevel(system, service, request);
      return { body: {} };
    },
    SERVER,
  );
}
