export { hedged, type HedgeRules } from './hedged.js';
