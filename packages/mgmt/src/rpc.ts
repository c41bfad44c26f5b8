import { defineRpc, f } from '@daos/cart';

export {
  CHK_RELAY_REPLY,
  CHK_RELAY_REQUEST,
  CHK_TIMEOUT_MS,
  CheckRpc,
  type PoolClue,
  type ReplicaClue,
  type ServiceEdit,
  type ServiceMetadata,
  INSPECT_FLAG,
  STORED_POOL,
  type StoredPool,
} from './check_rpc.js';

const MODULE = 1;
const VERSION = 4;

/** What the management service tells about one pool. */
const poolFields = {
  uuid: f.uuid,
  label: f.nullable(f.str),
  svcRanks: f.array(f.u32),
};

/** Parameters of engines that can be set while they run. The numbers are DAOS's. */
export const ParamKey = {
  /** A place that fails: a `FailId` with a `FailMode`, or 0 for none. */
  FAIL_LOC: 0,
  /** An argument for the place that fails. */
  FAIL_VALUE: 1,
  /** How often a place with `FailMode.SOME` fails. */
  FAIL_NUM: 2,
} as const;

/** `extra`, when it is not 0, is the FAIL_VALUE that goes with a FAIL_LOC. */
const paramFields = { key: f.u32, value: f.int, extra: f.int };

/** Sets a parameter of the engine that gets the request, or of all: `rank` says whose, undefined for all. */
export const MGMT_PARAMS_SET = defineRpc({
  name: 'MGMT_PARAMS_SET',
  module: MODULE,
  version: VERSION,
  index: 1,
  callers: 'anyone',
  request: { rank: f.nullable(f.u32), ...paramFields },
  reply: {},
});

/** Ranks of a pool's service replicas. */
export const MGMT_POOL_GET_SVCRANKS = defineRpc({
  name: 'MGMT_POOL_GET_SVCRANKS',
  module: MODULE,
  version: VERSION,
  index: 3,
  callers: 'anyone',
  request: { poolUuid: f.uuid },
  reply: { svcRanks: f.array(f.u32) },
});

/** Finds a pool by label or UUID: exactly one of them is given. */
export const MGMT_POOL_FIND = defineRpc({
  name: 'MGMT_POOL_FIND',
  module: MODULE,
  version: VERSION,
  index: 4,
  callers: 'anyone',
  request: { uuid: f.nullable(f.uuid), label: f.nullable(f.str) },
  reply: poolFields,
});

export const MGMT_POOL_LIST = defineRpc({
  name: 'MGMT_POOL_LIST',
  module: MODULE,
  version: VERSION,
  index: 5,
  callers: 'anyone',
  request: {},
  reply: { pools: f.array(f.struct(poolFields)) },
});

/** Writes a line that marks the moment to the log of every engine. */
export const MGMT_MARK = defineRpc({
  name: 'MGMT_MARK',
  module: MODULE,
  version: VERSION,
  index: 6,
  callers: 'anyone',
  request: { mark: f.str },
  reply: {},
});

/** Server to server: makes a pool's storage on one rank. Sizes are bytes per target. */
export const MGMT_TGT_CREATE = defineRpc({
  name: 'MGMT_TGT_CREATE',
  module: MODULE,
  version: VERSION,
  index: 8,
  callers: 'servers',
  request: { poolUuid: f.uuid, scmBytesPerTarget: f.int, nvmeBytesPerTarget: f.int },
  reply: {},
});

/** Server to server: removes a pool's storage from one rank. Nothing there is success. */
export const MGMT_TGT_DESTROY = defineRpc({
  name: 'MGMT_TGT_DESTROY',
  module: MODULE,
  version: VERSION,
  index: 9,
  callers: 'servers',
  request: { poolUuid: f.uuid },
  reply: {},
});

/** Server to server, collective: sets a parameter of each engine that gets it. */
export const MGMT_TGT_PARAMS_SET = defineRpc({
  name: 'MGMT_TGT_PARAMS_SET',
  module: MODULE,
  version: VERSION,
  index: 10,
  callers: 'servers',
  request: paramFields,
  reply: {},
});

/** Server to server: the members of the primary group. A version that is not newer changes nothing. */
export const MGMT_TGT_MAP_UPDATE = defineRpc({
  name: 'MGMT_TGT_MAP_UPDATE',
  module: MODULE,
  version: VERSION,
  index: 12,
  callers: 'servers',
  request: { version: f.u32, members: f.array(f.struct({ rank: f.u32, uri: f.str, incarnation: f.u64 })) },
  reply: {},
});

/** Server to server, collective: marks the log of each engine that gets it. */
export const MGMT_TGT_MARK = defineRpc({
  name: 'MGMT_TGT_MARK',
  module: MODULE,
  version: VERSION,
  index: 13,
  callers: 'servers',
  request: { mark: f.str },
  reply: {},
});

/** Server to server: raises a pool's storage on one rank to at least these sizes per target. Not in DAOS. */
export const MGMT_TGT_RESIZE = defineRpc({
  name: 'MGMT_TGT_RESIZE',
  module: MODULE,
  version: VERSION,
  index: 70,
  callers: 'servers',
  request: { poolUuid: f.uuid, scmBytesPerTarget: f.int, nvmeBytesPerTarget: f.int },
  reply: {},
});
