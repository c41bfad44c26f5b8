import type { Endpoint } from '@daos/cart';
import type { DaosError } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { SilentRanks } from '../replicas.js';
import { Hedge } from './hedge.js';
import { pingTarget } from './ping.js';

type Pool = DcCont['pool'];

/** The rank that is asked for the pool map may be the hung one. */
const REFRESH_TIMEOUT_MS = 1000;

/** What a client has learned about the targets of one pool from its own RPCs. */
export interface Liveness {
  readonly silentRanks: SilentRanks;
  /** Ranks that have lately not accepted a deposit. */
  readonly refusingRanks: SilentRanks;
  readonly hedge: Hedge;
}

const known = new WeakMap<Pool, Liveness>();

export function livenessOf(pool: Pool): Liveness {
  let liveness = known.get(pool);
  if (!liveness) {
    const hedge = new Hedge((endpoint) => pingTarget(pool.system.cart, endpoint));
    known.set(pool, (liveness = { silentRanks: new SilentRanks(), refusingRanks: new SilentRanks(), hedge }));
  }
  return liveness;
}

/**
 * Watches a modification until the returned function is called. While its leader hangs, the pool map is polled, and a new one cancels the
 * RPC: another target may lead by then.
 */
export function watchLeader(pool: Pool, endpoint: Endpoint, cancel: (error: DaosError) => void): () => void {
  const { version } = pool.map;
  return livenessOf(pool).hedge.watch(
    {
      endpoint,
      peers: () => [endpoint],
      onHung: () => pool.refreshMap({ timeoutMs: REFRESH_TIMEOUT_MS }),
      hasAlternative: () => pool.map.version !== version,
    },
    cancel,
  );
}
