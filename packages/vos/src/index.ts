export {
  vosDtxActive,
  vosDtxCommitted,
  vosDtxDiscardInvalid,
  vosFreeRegionAdd,
  vosFreeRegions,
  vosLogClear,
  vosLogCommit,
  vosLogEntries,
  type VosCommittedDtx,
  type VosFreeRegion,
  type VosLogEntry,
  type VosLogPlace,
} from './admin.js';
export { DtxFlag } from './dtx/active_dtx.js';
export { dtxIdEquals, dtxIdParse, dtxIdText, type DtxId } from './dtx/dtx_id.js';
export { UndecidedError } from './dtx/view.js';
export { DTX_REFRESH_MAX, DTX_WIDE, DtxHandle, NO_MEMBERSHIP, type DtxMembership, type DtxParams, type DtxRefresh } from './dtx/handle.js';
export type { GcSlice } from './garbage.js';
export { vosShardCopy, type VosCopied, type VosShardCopy } from './migrate/copy.js';
export { vosShardDigests, type VosDkeyDigest, type VosShardDigests, type VosShardDigestsRequest } from './migrate/digests.js';
export { VosDoubts } from './migrate/doubts.js';
export { vosShardExport, vosShardMaxWrite, vosShardSince, type VosExported, type VosShardExport } from './migrate/export.js';
export { vosHistoryPart, vosHistoryRows, type VosHistoryRow, type VosMark, type VosVersion } from './migrate/history.js';
export { vosShardImport, type VosImported } from './migrate/import.js';
export { vosShardObjects, type VosShardObject } from './migrate/objects.js';
export { vosUnreplicatedVerify } from './migrate/unreplicated.js';
export type { VosShardPart } from './migrate/part.js';
export { VosIterator, vosIterate } from './iterate/iterate.js';
export { vosScrubSource, type ScrubSurroundings } from './iterate/scrub_source.js';
export {
  EpochExpr,
  VosIterAction,
  VosIterFlag,
  VosIterType,
  type VosIterAnchors,
  type VosIterCallback,
  type VosIterCallbacks,
  type VosIterEntry,
  type VosIterParams,
  type VosIterStand,
} from './iterate/types.js';
export { VosFlag } from './ops/flags.js';
export { vosPoolUpgradeLayout, vosPoolDestroy, vosPoolDistrust, vosPoolKill, vosPoolOpen, vosPoolRepair } from './shard/open_shards.js';
export { vosPoolFinishReplace, vosPoolReplace } from './shard/replace.js';
export { VosPoolFlag } from './shard/pool_flags.js';
export { vosHoldsShard, vosPoolCreate, type DataOpener, type VosPoolOpenParams } from './shard/pool_files.js';
export { DF_VERSION, LAYOUT_VERSION, LayoutVersion, PoolCompat } from './shard/superblock.js';
export { SpaceGrants } from './space_grants.js';
export type { VosUsage } from './usage/usage.js';
export { TierFullError, type VosTier } from './tier.js';
export { TargetTimestamps } from './ts/pool_timestamps.js';
export { vosPoolHasLostData, vosPoolReset } from './shard/lost_data.js';
export { TimestampTable } from './ts/timestamp_table.js';
export type { LogWriteListener, UmemEvent, UmemListener } from './umem/umem_event.js';
export { CHECKPOINT_POLICY } from './umem/checkpoint/checkpoint_policy.js';
export {
  SCRUB_DISABLED_VARIABLE,
  SCRUB_METRICS,
  ScrubMode,
  Scrubber,
  scrubLoop,
  type ScrubContainer,
  type ScrubPlace,
  type ScrubSettings,
  type ScrubSource,
  type ScrubStatistics,
  type ScrubValue,
} from './scrub/index.js';
export type * from './types.js';
export { AggregateFlag } from './aggregate/aggregation_context.js';
