export { dsContListUsage, dsContSetOwner } from './administration.js';
export type { StripeEncoding } from './aggregate/encoding.js';
export type { AggregationHold } from './aggregate/holds.js';
export { contCatalog, contRedundancy, contRelabel, contSkipOids, type ContCatalog } from './catalog.js';
export { ContService, type ContGrant, type ContServiceHost } from './cont_service.js';
export type { DsContHandle } from './handle.js';
export { contModule, contModuleWith } from './module.js';
export type { ContModuleOptions } from './options.js';
export type { ContPlacement } from './ops/placement.js';
export type { Allowance, QuotaCharge } from './quota/allowance.js';
export {
  dsContHandleLookup,
  dsContHoldStill,
  dsContIsUnclean,
  dsContOnAggregation,
  dsContOnDamage,
  dsContOnDestroy,
  dsContOnOpen,
  dsContOnShardClose,
  dsContOnSnapshot,
  dsContPlacement,
  dsContReclaimFor,
  dsContReportLoss,
  dsContShard,
  dsContSuspect,
} from './target.js';
export type { FindSoundBytes } from './scrub_hooks.js';
export { dsContReportTolerance } from './tolerance.js';
