export { checkModule } from './check/module.js';
export { mgmtCheckModeModule, mgmtModule } from './module.js';
export { findPoolByLabel, findPoolByUuid, listPools, type ServicePool } from './upcall.js';
