export type * from './container/container_types.js';
export type * from './types.js';
export { daosInit } from './daos.js';
export type { FileMetrics, FileOp } from './telemetry/file_metrics.js';
export { integerKey, integerKeyValue } from './keys.js';
export type { LeaseHolder, LeaseSession, NearIds, ObjectLease, ObjectState, SpaceNeeds } from '@daos/object/dc';
export type { ArrayLink, DumpedValue, LinkedValues, SmallArray } from '@daos/object/dc';
export { LeaseLevel, PRIVATE_AKEY, PRIVATE_DKEY, SESSION_VALID_MS } from '@daos/object/rpc';
