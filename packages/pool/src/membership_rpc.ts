import { defineRpc, f } from '@daos/cart';

import { defineServiceRpc } from './service_rpc.js';

const pool = { module: 2, version: 7 };

/** Targets of one rank by their index there; all of them when none are listed. */
export interface RankTargets {
  readonly rank: number;
  readonly targets?: readonly number[] | undefined;
}

/** What became of a change of a pool's members. */
export interface PoolMapChange {
  /** Version of the pool map after it. */
  readonly mapVersion: number;
  /** Map version that names the movement of data which finishes the change; 0: there is nothing to move. */
  readonly rebuildVersion: number;
}

const targetsField = f.array(f.struct({ rank: f.u32, targets: f.array(f.u32) }));
const change = { mapVersion: f.u32, rebuildVersion: f.u32 };

/** `force`: whatever redundancy is lost. */
export const POOL_EXCLUDE = defineServiceRpc({
  ...pool,
  name: 'POOL_EXCLUDE',
  index: 5,
  callers: 'servers',
  request: { targets: targetsField, force: f.bool },
  reply: change,
});
/** A target with a corrupt shard asks for its own exclusion. Without `losesNothing`, no container may depend on the target. */
export const POOL_EXCLUDE_CORRUPT = defineServiceRpc({
  ...pool,
  name: 'POOL_EXCLUDE_CORRUPT',
  index: 73,
  callers: 'servers',
  request: { targets: targetsField, losesNothing: f.bool },
  reply: change,
});
/** That target asks for its return. Its objects without redundancy are carried over to its new shard. */
export const POOL_REINT_CORRUPT = defineServiceRpc({
  ...pool,
  name: 'POOL_REINT_CORRUPT',
  index: 74,
  callers: 'servers',
  request: { targets: targetsField },
  reply: change,
});
export const POOL_DRAIN = defineServiceRpc({
  ...pool,
  name: 'POOL_DRAIN',
  index: 6,
  callers: 'servers',
  request: { targets: targetsField },
  reply: change,
});
/** The new ranks have the pool's storage already. `faultDomains` as in POOL_CREATE, with the whole path to each rank. */
export const POOL_EXTEND = defineServiceRpc({
  ...pool,
  name: 'POOL_EXTEND',
  index: 7,
  callers: 'servers',
  request: { ranks: f.array(f.u32), targetsPerRank: f.u32, faultDomains: f.array(f.u32) },
  reply: change,
});
/** As `POOL_EXTEND`, with all members of each domain, by which the pool finds the domain in its map. Since 0.8.0. */
export const POOL_EXTEND_DOMAINS = defineServiceRpc({
  ...pool,
  name: 'POOL_EXTEND_DOMAINS',
  index: 133,
  callers: 'servers',
  request: {
    ranks: f.array(f.u32),
    targetsPerRank: f.u32,
    faultDomains: f.array(f.u32),
    domainRanks: f.array(f.struct({ id: f.u32, ranks: f.array(f.u32) })),
  },
  reply: change,
});
export const POOL_REINT = defineServiceRpc({
  ...pool,
  name: 'POOL_REINT',
  index: 9,
  callers: 'servers',
  request: { targets: targetsField },
  reply: change,
});
/** Ends a reintegration or extension: what was filled serves from now on. */
export const POOL_ADD_IN = defineServiceRpc({
  ...pool,
  name: 'POOL_ADD_IN',
  index: 10,
  callers: 'servers',
  request: { targets: targetsField },
  reply: change,
});
/** Ends an exclusion or drain: what was taken away is out for good. */
export const POOL_EXCLUDE_OUT = defineServiceRpc({
  ...pool,
  name: 'POOL_EXCLUDE_OUT',
  index: 11,
  callers: 'servers',
  request: { targets: targetsField },
  reply: change,
});

/** Ranks of the pool map. */
export const POOL_RANKS_GET = defineServiceRpc({
  ...pool,
  name: 'POOL_RANKS_GET',
  index: 30,
  callers: 'servers',
  request: {},
  reply: { ranks: f.array(f.u32) },
});
/** Brings the layout of the pool's metadata up to this version's. */
export const POOL_UPGRADE = defineServiceRpc({
  ...pool,
  name: 'POOL_UPGRADE',
  index: 31,
  callers: 'servers',
  request: {},
  reply: {},
});
/** Has the rebuild of the pool stop, until it is started, or the pool's members change again. */
export const POOL_REBUILD_STOP = defineServiceRpc({
  ...pool,
  name: 'POOL_REBUILD_STOP',
  index: 33,
  callers: 'servers',
  request: { force: f.bool },
  reply: {},
});
export const POOL_REBUILD_START = defineServiceRpc({
  ...pool,
  name: 'POOL_REBUILD_START',
  index: 34,
  callers: 'servers',
  request: {},
  reply: {},
});
/** How the pool's rebuild is doing. */
export const POOL_REBUILD_QUERY = defineServiceRpc({
  ...pool,
  name: 'POOL_REBUILD_QUERY',
  index: 65,
  callers: 'anyone',
  request: {},
  reply: {
    version: f.u32,
    state: f.u32,
    errorStatus: f.int,
    found: f.int,
    objects: f.int,
    records: f.int,
    bytes: f.int,
    seconds: f.u32,
  },
});
/** Where and why the rebuild failed; empty when it has not, or the leader does not know. */
export const POOL_REBUILD_FAILURE = defineServiceRpc({
  ...pool,
  name: 'POOL_REBUILD_FAILURE',
  index: 80,
  callers: 'servers',
  request: {},
  reply: { detail: f.str },
});
/**
 * Records that ranks have left for good, unless the pool needs one: `obstacle` then says why. Their service replicas move afterwards, and
 * are an obstacle until then, except in a dry run. Ranks that are not in the pool are ignored.
 */
export const POOL_RETIRE = defineServiceRpc({
  ...pool,
  name: 'POOL_RETIRE',
  index: 130,
  callers: 'servers',
  request: { ranks: f.array(f.u32), isDryRun: f.bool },
  reply: { obstacle: f.str },
});
/** What a caller of `POOL_REPLACE` wants, beside the state. */
export const ReplaceAction = { QUERY: 0, ADVANCE: 1, BEGIN: 2, REVERT: 3 } as const;
/**
 * One idempotent step in giving the place of one of `ranks` to `successor`; `ds/membership/succession.ts` describes the fields. BEGIN needs
 * the pool's storage on the successor.
 */
export const POOL_REPLACE = defineServiceRpc({
  ...pool,
  name: 'POOL_REPLACE',
  index: 131,
  callers: 'servers',
  request: { action: f.u32, ranks: f.array(f.u32), successor: f.u32, neighbors: f.array(f.array(f.u32)), force: f.bool },
  reply: { state: f.str, detail: f.str, objects: f.u64, totalObjects: f.u64, bytes: f.u64 },
});
/** Engines before 0.8.0 do not know it, nor the layouts during a replacement. */
export const POOL_TGT_SUCCESSION = defineRpc({
  ...pool,
  name: 'POOL_TGT_SUCCESSION',
  index: 132,
  callers: 'servers',
  request: {},
  reply: { targetCount: f.u32 },
});
/** See `PoolHealth`. */
export const POOL_QUERY_HEALTH = defineServiceRpc({
  ...pool,
  name: 'POOL_QUERY_HEALTH',
  index: 90,
  callers: 'anyone',
  request: {},
  reply: {
    isDegraded: f.bool,
    containerCount: f.u32,
    containers: f.array(f.struct({ name: f.str, redundancyFactor: f.u32, failures: f.int })),
    serviceFailures: f.int,
    managementFailures: f.nullable(f.int),
    problems: f.array(f.struct({ text: f.str, command: f.str })),
  },
});
/** The policy of the system (`self_heal` of the management service) has changed: what was held back may go on. */
export const POOL_EVAL_SELF_HEAL = defineServiceRpc({
  ...pool,
  name: 'POOL_EVAL_SELF_HEAL',
  index: 35,
  callers: 'servers',
  request: { systemPolicy: f.str },
  reply: {},
});

/** See `failureMaps`. Engines of 0.7.0 do not know it. */
export const POOL_FAILURE_MAPS = defineServiceRpc({
  ...pool,
  name: 'POOL_FAILURE_MAPS',
  index: 221,
  callers: 'servers',
  request: {},
  reply: { maps: f.array(f.struct({ version: f.u32, bytes: f.bytes })), gap: f.u32 },
});
