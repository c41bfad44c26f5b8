// For the packages of this project only: not part of the public API.
export { vosChanges, vosChangesBackfill, vosNeedsAggregation, vosTracksChanges, type VosChange } from './changes/changes.js';
export { vosUndo } from './changes/undo.js';
export { MINOR_MAX, MINOR_REPLAY } from './ilog/punch_mark.js';
export { MINOR_HOLE, MINOR_PUNCH, MINOR_WRITE } from './order.js';
export { vosShardOverwrite } from './migrate/import.js';
export { forgetDkey as vosDkeyDiscard } from './migrate/renew.js';
export { vosPoolDataFault, vosPoolExists, vosPoolShape, type ShardShape } from './shard/lost_data.js';
export { MINOR_RESTATED } from './value/extent/extent_ref.js';
export { vosDtxDissolve } from './migrate/dissolve.js';
export { vosPartRepair } from './migrate/history.js';
export { keyName } from './migrate/replacement.js';
export { vosDetachedRemove, vosIndexDetach } from './shard/detached_index.js';
export { vosVersionRewrite, type AkeyPlace } from './iterate/repair_value.js';
export { vosKeyOrder, vosPositionCompare, vosShardAnchor, type VosKeyPosition } from './migrate/key_position.js';
export { vosScrubStore, type VosScrubStore } from './scrub/store.js';
export { ScrubStatistics, scrubWaitMs } from './scrub/index.js';
