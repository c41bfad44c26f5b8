import { dsContOnAggregation } from '@daos/container/ds';
import type { Uuid } from '@daos/common';
import { telemetry, type Counter } from '@daos/gurt';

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
  const { xs } = target;
  const rules = new PoolRules(xs, pool);
  const counterOf = (name: string, description: string): Counter =>
    telemetry.counter(`pool/${pool}/EC_agg/${name}/tgt_${xs.target}`, { description });
  const encoded = counterOf('stripes', 'Stripes of small writes that were encoded into parity');
  const failed = counterOf('blocked', 'Stripe encoding attempts that were deferred');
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
      encoded.increment(stripes);
    },
    failed: () => {
      failed.increment();
    },
  };
}
