export { dcPoolAvailable, dcPoolIndexAvailable } from './available.js';
export { dcPoolConnect, type DcPoolConnectOptions } from './connect.js';
export { dcPoolGlobal2Local, dcPoolLocal2Global } from './global_handle.js';
export { LeaderSearch, type TryOutcome } from './leader_search.js';
export type { DcPool } from './pool.js';
export { Reconnector, type ReplaceableHandle } from './reconnector.js';
export { dcRsvcCall, isRetryable, type ServiceAnswer, type ServicePeer } from './service_call.js';
export type { DcOptions, DcSystem, FoundPool, RequestMeter } from './system.js';
export { dcIsRankTooOld } from './release.js';
