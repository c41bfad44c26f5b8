import { defineRpc, f } from '@daos/cart';

import { defineServiceRpc } from './service_rpc.js';

const rsvc = { module: 6, version: 5 };
const pool = { module: 2, version: 7 };
const replica = f.struct({ rank: f.u32, generation: f.u32 });

/**
 * Server to server: starts a service replica on a rank, or makes it. `replicas`: all of a new service, or none where the
 * leader is going to add this one. `campaigns`: it stands for election at once, since all others run.
 */
export const RSVC_START = defineRpc({
  ...rsvc,
  name: 'RSVC_START',
  index: 0,
  callers: 'servers',
  request: {
    id: f.uuid,
    create: f.bool,
    generation: f.u32,
    replicas: f.array(replica),
    callerTerm: f.nullable(f.int),
    capacityBytes: f.nullable(f.int),
    campaigns: f.bool,
  },
  /** False: the replica was there and is started. */
  reply: { isNew: f.bool },
});

/** Server to server: stops a service replica of a generation, or of an older one. */
export const RSVC_STOP = defineRpc({
  ...rsvc,
  name: 'RSVC_STOP',
  index: 1,
  callers: 'servers',
  request: { id: f.uuid, destroy: f.bool, generation: f.nullable(f.u32), callerTerm: f.nullable(f.int) },
  reply: {},
});

/** Server to server: whether a rank stores a replica of a service, and runs it. */
export const RSVC_QUERY = defineRpc({
  ...rsvc,
  name: 'RSVC_QUERY',
  index: 10,
  callers: 'servers',
  request: { id: f.uuid },
  reply: { isStored: f.bool, isRunning: f.bool },
});

/** For tests: stops the replica that leads. */
export const POOL_SVC_STOP = defineServiceRpc({ ...pool, name: 'POOL_SVC_STOP', index: 12, callers: 'servers', request: {}, reply: {} });

const replicasChange = { request: { ranks: f.array(f.u32) }, reply: { failed: f.array(f.u32) } };
/** The reply names the ranks that could not be added. */
export const POOL_REPLICAS_ADD = defineServiceRpc({ ...pool, name: 'POOL_REPLICAS_ADD', index: 17, callers: 'servers', ...replicasChange });
export const POOL_REPLICAS_REMOVE = defineServiceRpc({
  ...pool,
  name: 'POOL_REPLICAS_REMOVE',
  index: 18,
  callers: 'servers',
  ...replicasChange,
});
