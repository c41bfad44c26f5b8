import { MapOp } from '@daos/common';

import {
  POOL_ADD_IN,
  POOL_DRAIN,
  POOL_EVAL_SELF_HEAL,
  POOL_EXCLUDE,
  POOL_EXCLUDE_OUT,
  POOL_EXTEND,
  POOL_EXTEND_DOMAINS,
  POOL_RANKS_GET,
  POOL_REINT,
  POOL_REPLACE,
  POOL_RETIRE,
  POOL_TGT_SUCCESSION,
  type PoolMapChange,
  type RankTargets,
} from '../../membership_rpc.js';
import type { ServiceRpc } from '../../service_rpc.js';
import { serveHealth } from '../health/serve.js';
import { servePoolRpc } from '../serve.js';
import type { PoolSystem } from '../system.js';
import { poolChangeTargets, poolExtend } from './map_change.js';
import { poolRetire } from './retirement.js';
import { poolReplace } from './succession.js';
import { systemSelfHealParse } from './system_policy.js';

const SERVER = { serverOnly: true } as const;

/** Serves what changes a pool's members; the calls come from engines, in the name of the administrator. */
export function serveMembership(system: PoolSystem): void {
  serveHealth(system);
  serveTargetsChange(system, POOL_EXCLUDE, MapOp.EXCLUDE);
  serveTargetsChange(system, POOL_DRAIN, MapOp.DRAIN);
  serveTargetsChange(system, POOL_REINT, MapOp.REINT);
  serveTargetsChange(system, POOL_ADD_IN, MapOp.ADD_IN);
  serveTargetsChange(system, POOL_EXCLUDE_OUT, MapOp.EXCLUDE_OUT);
  servePoolRpc(system, POOL_EXTEND, async ({ service, request, body }) => ({ body: await poolExtend(service, request, body) }), SERVER);
  servePoolRpc(
    system,
    POOL_EXTEND_DOMAINS,
    async ({ service, request, body }) => ({ body: await poolExtend(service, request, body) }),
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_EVAL_SELF_HEAL,
    async ({ service, body }) => {
      service.applySystemPolicy(systemSelfHealParse(body.systemPolicy));
      service.duties?.policyChanged();
      return { body: {} };
    },
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_RETIRE,
    async ({ service, body }) => ({ body: { obstacle: await poolRetire(service, body.ranks, body.isDryRun) } }),
    SERVER,
  );
  servePoolRpc(system, POOL_REPLACE, async ({ service, body }) => ({ body: await poolReplace(service, body.action, body) }), SERVER);
  system.caller.handle(POOL_TGT_SUCCESSION, () => ({ output: { targetCount: system.xs.engine.targetCount } }));
  servePoolRpc(system, POOL_RANKS_GET, async ({ service }) => ({ body: { ranks: service.map.ranks() } }), SERVER);
}

interface TargetsBody {
  readonly targets: readonly RankTargets[];
  readonly force?: boolean;
}

function serveTargetsChange<Req extends TargetsBody>(system: PoolSystem, rpc: ServiceRpc<Req, PoolMapChange>, op: MapOp): void {
  servePoolRpc(
    system,
    rpc,
    async ({ service, request, body: { targets, force = false } }) => ({
      body: await poolChangeTargets(service, request, { op, targets, force, source: 'admin' }),
    }),
    SERVER,
  );
}
