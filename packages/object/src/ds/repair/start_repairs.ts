import { dsContOnDamage, dsContShard, dsContSuspect } from '@daos/container/ds';
import type { Uuid } from '@daos/common';
import { POOL_CHILDREN } from '@daos/pool/ds';

import { PoolRules } from '../ec/pool_rules.js';
import { objectOf, type ObjTarget } from '../target.js';
import { serveRepairs } from './serve_repairs.js';
import { soundBytes } from './sound_bytes.js';

/** Has the scrubber of a target inspect what reads find damaged and ask others for the bytes, and serves others that ask. */
export function startRepairs(target: ObjTarget): void {
  const { xs } = target;
  serveRepairs(target, (pool, container, work) => dsContShard(xs, pool, container, work));
  target.onSuspect = (head, dkey) => {
    const { unit: oid, flavours } = objectOf(head, head);
    dsContSuspect(xs, head, { oid, flavours, dkey });
  };
  const pools = new Map<Uuid, PoolRules>();
  xs.tls(POOL_CHILDREN).onStop((pool) => void pools.delete(pool));
  const rulesOf = (pool: Uuid): PoolRules => {
    let rules = pools.get(pool);
    if (!rules) pools.set(pool, (rules = new PoolRules(xs, pool)));
    return rules;
  };
  dsContOnDamage(xs, (pool, container, value) => {
    const rules = rulesOf(pool);
    return soundBytes(
      { pool, rulesOf: (uuid) => rules.of(uuid), call: (to, rpc, input, options) => xs.cart.call(to, rpc, input, options) },
      container,
      value,
    );
  });
}
