// For the packages of this project only: not part of the public API.
export { groupBy, newest, type ShardAge } from './merge/members.js';
export { mergeDkey, type MergedGroup } from './merge/merge_dkey.js';
export { OBJ_REPAIR } from '../rpc/repair.js';
export { PoolRules } from './ec/pool_rules.js';
export { OBJ_TARGET } from './target.js';
export { outdatedDkeys } from './ec/restore/outdated.js';
export type { ReadOutline } from './ec/restore/outlines.js';
export { erasureOf } from '../dc/ec/erasure.js';
export { GroupState, OBJ_SUMMARIZE, OBJ_VERIFY, type ShardSummary, type SummaryRange } from '../rpc/verify.js';
export { chooseBytes } from './repair/choose_bytes.js';
export { isSound } from './repair/chunks.js';
export type { Holder } from './repair/repair_akey.js';
export { joinHoldings, replicaOffers, sameCellOffers, versionsOverlap, type Holding } from './repair/value_search.js';
export { summarizeShard, type SummaryHost } from './verify/shard_summary.js';
export {
  rangeOfDkey,
  severityOf,
  verifyGroup,
  type GroupFinding,
  type GroupMember,
  type GroupVerdict,
  type VerifiedPage,
  type VerifiedRange,
} from './verify/verify_group.js';
export { isDamaged } from './ec/restore/settled.js';
