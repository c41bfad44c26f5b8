import { RDB_ROOT, rdbStringKey, type RdbPath } from '@daos/rdb';

/** Version of the metadata layout that is written, and the newest that is understood. */
export const POOL_GLOBAL_VERSION = 4;

/** Whether new files are bounded arrays. `UNCHECKED`: they are if all engines turn out to support that. */
export const BoundsState = { OFF: 0, UNCHECKED: 1, ON: 2 } as const;

/** Keys of the root KVS. Container metadata lives in the same one: its keys are in the container service. */
export const PoolKey = {
  MAP_VERSION: rdbStringKey('map_version'),
  MAP_BUFFER: rdbStringKey('map_buffer'),
  OWNER: rdbStringKey('owner'),
  OWNER_GROUP: rdbStringKey('owner_group'),
  ACL: rdbStringKey('acl'),
  LABEL: rdbStringKey('label'),
  GLOBAL_VERSION: rdbStringKey('global_version'),
  /** A `BoundsState`; absent in pools of earlier releases. */
  BOUNDS: rdbStringKey('array_bounds_v1'),
  /** See `recordedLevel`. */
  FEATURE_LEVEL: rdbStringKey('feature_level'),
  CONNECTABLE: rdbStringKey('connectable'),
  NHANDLES: rdbStringKey('nhandles'),
  HANDLES: rdbStringKey('handles'),
  USER: rdbStringKey('user'),
  SVC_OPS: rdbStringKey('svc_ops'),
  SVC_OPS_ENABLED: rdbStringKey('svc_ops_enabled'),
  SVC_OPS_MAX: rdbStringKey('svc_ops_max'),
  SVC_OPS_NUM: rdbStringKey('svc_ops_num'),
  SVC_OPS_AGE: rdbStringKey('svc_ops_age'),
  SRV_HANDLE: rdbStringKey('srv_handle'),
  SRV_CONT_HANDLE: rdbStringKey('srv_cont_handle'),
  /** Map version since which nothing is written to the pool (`reintegration:no_data_sync`); it counts while the property is set. */
  READ_ONLY_VERSION: rdbStringKey('read_only_version'),
  /** How far the movement of data is. */
  REBUILD: rdbStringKey('rebuild'),
  /** Ranks that failure detection has excluded; the name carries the version of the format. */
  ABSENCES: rdbStringKey('absences_v1'),
  /** Ranks of the map that have left the system for good. */
  RETIRED_RANKS: rdbStringKey('retired_ranks_v1'),
  /** Wall-clock time in ms (u64) until which the data of excluded ranks is not rebuilt. */
  REBUILD_HOLD: rdbStringKey('rebuild_hold_v1'),
  /** See `failureMaps`. */
  FAILURE_MAPS: rdbStringKey('failure_maps_v1'),
  FAILURE_GAP: rdbStringKey('failure_gap_v1'),
  /** See `revertedFailures`. */
  REVERTED_FAILURES: rdbStringKey('reverted_failures_v1'),
  /** Scrubs, damaged objects and the errors of devices: see `ScrubRecord` of `@daos/rebuild`. */
  DAMAGE: rdbStringKey('damage_v1'),
} as const;

export const PATH_ROOT: RdbPath = RDB_ROOT;
export const PATH_HANDLES: RdbPath = [PoolKey.HANDLES];
export const PATH_USER: RdbPath = [PoolKey.USER];
export const PATH_SVC_OPS: RdbPath = [PoolKey.SVC_OPS];
