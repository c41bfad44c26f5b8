import { dsContOnAggregation } from '@daos/container/ds';
import type { Uuid } from '@daos/common';

import { PoolRules } from '../pool_rules.js';
import type { ObjTarget } from '../../target.js';
import { serveEncoding } from './serve.js';
import { StripeEncoder, type EncoderHost } from './stripe_encoder.js';

/** Has a target encode stripes in the background, and serve others that do. */
export function startEncoding(target: ObjTarget): void {
  serveEncoding(target);
  dsContOnAggregation(target.xs, (pool) => new StripeEncoder(hostOf(target, pool)));
}

function hostOf(target: ObjTarget, pool: Uuid): EncoderHost {
  const { xs, metrics } = target;
  const rules = new PoolRules(xs, pool);
  return {
    pool,
    rank: xs.engine.rank,
    target: xs.target,
    dtx: target.dtx,
    now: () => xs.hlc.get(),
    call: (to, rpc, input, options) => xs.cart.call(to, rpc, input, options),
    mapVersion: () => rules.mapVersion,
    rulesOf: (container) => rules.of(container),
    encoded: (stripes) => {
      metrics.stripesEncoded(pool, stripes);
    },
    failed: () => {
      metrics.encodingDeferred(pool);
    },
  };
}
