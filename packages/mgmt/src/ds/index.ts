export { checkModule } from './check/module.js';
export { readStoredPool } from './check/stored_pool.js';
export { mgmtCheckModeModule, mgmtModule } from './module.js';
export { findPoolByLabel, findPoolByUuid, listPools, type ServicePool } from './upcall.js';
