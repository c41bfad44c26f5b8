/** For simulations of what runs on RDB; nothing that ships imports it. */
export { groupScenario, type GroupSetting, type GroupSystem } from './group.js';
export { SimStorage, type OnApply } from './sim_storage.js';
