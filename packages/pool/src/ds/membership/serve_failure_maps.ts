import { UUID_NIL, type Uuid } from '@daos/common';
import { orEarlier } from '@daos/common/internal';
import type { TargetXstream } from '@daos/engine';

import { dcRsvcCall } from '../../dc/service_call.js';
import { POOL_FAILURE_MAPS } from '../../membership_rpc.js';
import { servePoolRpc } from '../serve.js';
import type { PoolSystem } from '../system.js';
import { decodeMaps, failureMaps, gapIn, type EncodedMap, type FailureMaps } from './failure_maps.js';

const FETCH = 'pool.fetchFailureMaps';
const TIMEOUT_MS = 30_000;

/** Asks the leader for the `failureMaps`. */
export async function dsPoolFailureMaps(xs: TargetXstream, pool: Uuid): Promise<FailureMaps> {
  return decodeMaps(await xs.onSystem<Uuid, FailureMaps<EncodedMap>>(FETCH, pool));
}

export function serveFailureMaps(system: PoolSystem): void {
  servePoolRpc(
    system,
    POOL_FAILURE_MAPS,
    async ({ service }) => {
      const stored = await service.read(failureMaps);
      return { body: { ...stored, gap: gapIn(stored, service.map) } };
    },
    { serverOnly: true },
  );
  system.xs.operation(FETCH, (pool: Uuid): Promise<FailureMaps<EncodedMap>> => {
    const asking = dcRsvcCall(
      system.peer(pool),
      POOL_FAILURE_MAPS,
      UUID_NIL,
      {},
      { timeoutMs: TIMEOUT_MS, signal: system.stopping.signal },
    );
    return orEarlier(
      asking.then(({ body }) => body),
      () => ({ maps: [], gap: 0 }),
    );
  });
}
