export { startEndingProcess, type EndingProcess } from './ending_process.js';
export { FAKE_TIMEOUTS } from './fake_timeouts.js';
export { HAS_LOOP_DEVICES, LoopDevice } from './loop_device.js';
export { ManualClock } from './manual_clock.js';
export { forSeeds, seedsOf, type SeedsOptions } from './seeds.js';
export { auditSettings, schemaKeys, type SettingsAudit } from './settings_audit.js';
export { SmallDisk, whyNoDisk, type SmallFileSystem } from './small_disk.js';
export { spoilDurableWrites } from './spoiled_file.js';
export { until } from './until.js';
