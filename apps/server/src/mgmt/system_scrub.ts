import { PoolProp } from '@daos/common';
import { describeError } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { PoolSetPropReq, PoolSetPropResp, type PoolProperty } from '@daos/proto/mgmt/pool';
import type { DaosResp } from '@daos/proto/mgmt/svc';
import type { SystemSetPropReq } from '@daos/proto/mgmt/system';

import type { ServerContext } from '../context.js';
import type { UnaryHandler } from '../grpc/chain.js';
import { propertyAttributes, readProperty } from '../system/properties.js';
import { forwardToPool } from './pools/forward.js';
import type { PoolLocks } from './pools/locks.js';

const SCRUB_MODES = ['off', 'lazy', 'timed'];

/** System properties that say how all pools are scrubbed, as pool properties. */
const SCRUBBING: Readonly<Record<string, (value: string) => PoolProperty>> = {
  pool_scrub_mode: (value) => number(PoolProp.SCRUB_MODE, SCRUB_MODES.indexOf(value)),
  pool_scrub_thresh: (value) => number(PoolProp.SCRUB_THRESH, Number(value)),
};

function number(property: number, value: number): PoolProperty {
  return { number: property, value: { $case: 'numval', value: BigInt(value) } };
}

/** Properties of a new pool, with the system's scrubbing where the request does not say another. */
export function withSystemScrubbing(properties: readonly PoolProperty[], attributes: ReadonlyMap<string, string>): PoolProperty[] {
  const given = new Set(properties.map((property) => property.number));
  const scrubbing = Object.entries(SCRUBBING).map(([key, toPool]) => toPool(readProperty(attributes, key)));
  return [...properties, ...scrubbing.filter((property) => !given.has(property.number))];
}

/** Sets system properties; those of scrubbing reach the pools that exist, too. */
export function setSystemProperties(context: ServerContext, locks: PoolLocks): UnaryHandler<SystemSetPropReq, DaosResp> {
  const setOnPool = forwardToPool(context, MgmtMethod.POOL_SET_PROP, PoolSetPropReq, PoolSetPropResp, { locks });
  return async (request, call) => {
    const db = context.ms.requireLeader();
    await db.setAttributes(propertyAttributes(request.properties));
    const properties = Object.entries(request.properties).flatMap(([key, value]) => SCRUBBING[key]?.(value) ?? []);
    if (properties.length === 0) return { status: 0 };
    const failures: string[] = [];
    for (const { uuid, label } of db.state.pools.filter(({ state }) => state === 'Ready')) {
      await setOnPool(PoolSetPropReq.fromPartial({ id: uuid, properties }), call).catch((error: unknown) => {
        failures.push(`pool ${label}: ${describeError(error)}`);
      });
    }
    if (failures.length > 0)
      throw new Error(`the property was set for new pools, but could not be applied to these existing pools: ${failures.join(', ')}`);
    return { status: 0 };
  };
}
