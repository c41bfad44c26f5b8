export { errnoNameOf } from './disk_error.js';
export { hedged, type HedgeRules } from './hedged.js';
