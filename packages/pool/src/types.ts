import { DaosError, type PropertyEntry, type Uuid } from '@daos/common';

export { PoolCapability as PoolCapa, PoolConnectFlag } from '@daos/common';

/** Parts of a pool query beyond the basic fields, numbered as in DAOS. */
export const PoolQueryBit = {
  SPACE: 1,
  REBUILD_STATUS: 2,
  ENGINES_ENABLED: 4,
  ENGINES_DISABLED: 8,
  ENGINES_DEAD: 16,
  REBUILD_MAX_LAYOUT_VER: 32,
  SELF_HEAL_POLICY: 64,
  ALL: 127,
} as const;

/** Space of one medium over all targets of a pool, in bytes. */
export interface PoolTierSpace {
  readonly mediaType: 'scm' | 'nvme';
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** Free space of the fullest and the emptiest target, and the mean. */
  readonly minFreeBytes: number;
  readonly maxFreeBytes: number;
  readonly meanFreeBytes: number;
}

/** The rebuild that goes on, or the last one. */
export interface PoolRebuildStatus {
  /** Map version that it is for; 0 when there was none. */
  readonly version: number;
  readonly state: 'idle' | 'busy' | 'done';
  /** 0, or the negative DER number of what went wrong; DER_OP_CANCELED when the administrator stopped it. */
  readonly errorStatus: number;
  /** Objects that have to be copied, as far as they are found. */
  readonly found: number;
  /** Objects, records and bytes that were copied. */
  readonly objects: number;
  readonly records: number;
  readonly bytes: number;
  readonly seconds: number;
}

export const POOL_REBUILD_NONE: PoolRebuildStatus = {
  version: 0,
  state: 'idle',
  errorStatus: 0,
  found: 0,
  objects: 0,
  records: 0,
  bytes: 0,
  seconds: 0,
};

export function rebuildIsStopped({ errorStatus }: PoolRebuildStatus): boolean {
  return errorStatus === new DaosError('OP_CANCELED').status;
}

/** The state of a rebuild together with how it ends, or has ended. */
export type RebuildDerivedState = PoolRebuildStatus['state'] | 'stopping' | 'stopped' | 'failing' | 'failed';

export function rebuildDerivedState(rebuild: PoolRebuildStatus): RebuildDerivedState {
  const { state, errorStatus } = rebuild;
  if (errorStatus === 0) return state;
  if (state === 'busy') return rebuildIsStopped(rebuild) ? 'stopping' : 'failing';
  return state === 'idle' && rebuildIsStopped(rebuild) ? 'stopped' : 'failed';
}

/** How many more failures a pool tolerates, and what is wrong with it. A negative count means that the subject is unavailable. */
export interface PoolHealth {
  /** As in a query, but it also counts ranks that are silent and not yet declared dead. */
  readonly isDegraded: boolean;
  readonly containerCount: number;
  /** At most 256, those that tolerate the least first. `failures` counts fault domains at the container's `rd_lvl`. */
  readonly containers: readonly { readonly name: string; readonly redundancyFactor: number; readonly failures: number }[];
  /** In ranks. */
  readonly serviceFailures: number;
  /** In servers; undefined: unknown. */
  readonly managementFailures?: number | undefined;
  /** In the order in which to solve them. */
  readonly problems: readonly PoolProblem[];
}

export interface PoolProblem {
  readonly text: string;
  /** What to run next. */
  readonly command: string;
}

/** Answer of a pool query. */
export interface PoolQueryResult {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  readonly targetCount: number;
  readonly nodeCount: number;
  readonly disabledTargetCount: number;
  /** Data awaits a rebuild or a dead rank, or too few ranks are left for the redundancy of a container or of the pool service. */
  readonly isDegraded: boolean;
  readonly mapVersion: number;
  readonly layoutVersion: number;
  readonly upgradeLayoutVersion: number;
  readonly leaderRank: number;
  readonly serviceRanks: readonly number[];
  /** Ranks whose targets are all usable, and the others. */
  readonly enabledRanks: readonly number[];
  readonly disabledRanks: readonly number[];
  readonly deadRanks: readonly number[];
  /** Empty unless space was asked for. */
  readonly tiers: readonly PoolTierSpace[];
  readonly rebuild: PoolRebuildStatus;
}

/** State of one target as the query of targets reports it. */
export type PoolTargetState = 'unknown' | 'down_out' | 'down' | 'up' | 'up_in' | 'new' | 'drain';

export interface PoolTargetInfo {
  readonly rank: number;
  readonly target: number;
  readonly state: PoolTargetState;
  readonly scm: { readonly totalBytes: number; readonly freeBytes: number };
  readonly nvme: { readonly totalBytes: number; readonly freeBytes: number };
}

/** A property by number: pool properties from 1, container properties from 0x1001. */
export type PropEntry = PropertyEntry;

/** A container as listings of a pool show it. */
export interface PoolContainer {
  readonly uuid: Uuid;
  readonly label: string | undefined;
}
