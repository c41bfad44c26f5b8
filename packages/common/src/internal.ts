export { errnoNameOf } from './disk_error.js';
export { lackOfRoom } from './disk_room.js';
export { FEATURE_LEVEL, FEATURE_LEVELS, FeatureLevel, RECORDED_LEVEL_MIN, type PoolMigration } from './feature_level.js';
export { isParityOver } from './erasure_order.js';
export { ClassTooWide } from './object/object_id_generate.js';
export { PoolFeatures, featuresOf, needsLevel } from './deprecated.js';
export { OFFLINE_UPGRADE, PREVIOUS_VERSION, engineTooOldError, isUnknownRpc, olderServerError, orEarlier } from './previous_release.js';
export { hedged, type HedgeRules } from './hedged.js';
export { ancestorsOf, successionBegin, successionFinish, successionRevert } from './pool_map/pool_map_succession.js';
export { isExcluded, isInService, isReplaced, isReturning, isServing } from './pool_map/target_status.js';
export { isExtraProperty, isQuotaProperty } from './property/container_property.js';
export { incompleteLabel, isIncompleteLabel } from './property/label.js';

/** Stands for the host of a rank whose address is not known. It is never dialed, and for older clients the kernel refuses it. */
export const UNKNOWN_HOST = '255.255.255.255';
export { SNAPSHOT_PERIODS, scheduledCount, type SnapshotPeriod } from './property/snapshot_schedule.js';
export { LIBFABRIC_PROVIDERS, PROVIDERS, SOCKET_PROVIDER, providerNamed } from './providers.js';
export { AvailableShare, availableBytes, availableShare, capacityBytes, type TierSpace } from './tier_space.js';
