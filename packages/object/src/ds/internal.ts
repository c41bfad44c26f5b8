// For the packages of this project only: not part of the public API.
export { groupBy, newest, type ShardAge } from './merge/members.js';
export { mergeDkey, type MergedGroup } from './merge/merge_dkey.js';
export { OBJ_REPAIR } from '../rpc/repair.js';
export { PoolRules } from './ec/pool_rules.js';
export { OBJ_TARGET } from './target.js';
export { outdatedDkeys } from './ec/restore/outdated.js';
export type { ReadOutline } from './ec/restore/outlines.js';
export { isDamaged } from './ec/restore/settled.js';
