// For the packages of this project only: not part of the public API.
import type { Uuid } from '@daos/common';
import type { Xstream } from '@daos/engine';

import type { PoolRollback, RollbackOptions } from './restore/restores.js';
import { POOL_SYSTEM } from './system.js';

export { deviceUnder, faultyDevicesOf } from './faults/faulty_devices.js';
export { DISK_FULL } from './faults/target_report.js';
export { isMissing } from './health/tolerance.js';
export { ReplaceAction } from '../membership_rpc.js';
export { dsPoolSvcMap, dsPoolSvcOmit, dsPoolSvcReplace } from './membership/client.js';
export { checkHasPlaces } from './membership/map_plan.js';
export { poolChangeTargets } from './membership/map_change.js';
export { OnlyCopyMark, reportOnlyCopy } from './devices/only_copy.js';
export { prepareFaultyTargets } from './membership/own_targets.js';
export { absencesUpdate } from './membership/absences.js';
export { checkAttached } from './shard/child.js';
export { PoolDirectories } from './shard/storage.js';
export { engineLevel } from './level/engines.js';
export { dsPoolSvcLevel } from './level/status.js';
export { revertedFailures, revertedFailuresAfter } from './service/reverted_failures.js';
export { storeMap } from './service/store_map.js';
export type { PoolRollback, RollbackOptions };

/**
 * Begins to accept the rollback of a pool, or with `dryRun` only reports its state. Runs in the system xstream of any engine that has the
 * pool (DER_NONEXIST otherwise). DER_UNREACH names a rank that is needed; DER_AGAIN while ranks are verifying their storage.
 */
export function dsPoolAcceptRollback(xs: Xstream, pool: Uuid, options: RollbackOptions): Promise<PoolRollback> {
  return xs.tls(POOL_SYSTEM).restores.accept(pool, options);
}

export { dsPoolSvcScrub } from './membership/client.js';
export type { PoolDamage, PoolScrub } from './service/pool_scrub.js';
export { DamageState, ScrubAction, type PoolDeviceErrors, type PoolScrubCounts, type PoolScrubRun } from '../scrub_rpc.js';
export { MAP_FLAG_LEVELS, raiseLevelFor } from './level/formats.js';
export { failureMaps, failureMapsAfter, isMissingIn, type FailureMaps } from './membership/failure_maps.js';
export { dsPoolFailureMaps } from './membership/serve_failure_maps.js';
