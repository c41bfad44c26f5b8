/** What a pool's engines and stored formats support. Each level includes the lower ones. The numbers are stored and sent. */
export const FeatureLevel = { BASE: 1, LEASES: 2, QUOTAS: 3, BOUNDS: 4, CHANGE_LOG: 5, UNDO: 6, SUCCESSION: 7 } as const;
export type FeatureLevel = (typeof FeatureLevel)[keyof typeof FeatureLevel];

/** The level of this release. */
export const FEATURE_LEVEL: FeatureLevel = FeatureLevel.SUCCESSION;
/** Pools store their level from this one on. A lower one is derived from what is stored. */
export const RECORDED_LEVEL_MIN: FeatureLevel = FeatureLevel.UNDO;

/** A change of the pool service's metadata. */
export type PoolMigration = 'shareTiers' | 'enableBounds';

export interface FeatureLevelRow {
  /** Every build of this version supports the level. */
  readonly version: string;
  /** What works as soon as the servers run that version. */
  readonly serves: string;
  /** What an existing pool gets from `dmg pool upgrade`. */
  readonly enables: string;
  readonly shardLayout: number;
  readonly migration?: PoolMigration;
}

const ROWS: Readonly<Record<FeatureLevel, FeatureLevelRow>> = {
  1: { version: '0.1.0', serves: 'pools, containers and objects', enables: '', shardLayout: 2 },
  2: { version: '0.2.0', serves: 'rebuild, erasure coding, leases for clients', enables: 'checksums of the index', shardLayout: 4 },
  3: {
    version: '0.3.0',
    serves: 'quotas, names of snapshots, leases for engines',
    enables: 'shared tiers, a multi-level index',
    shardLayout: 5,
    migration: 'shareTiers',
  },
  4: {
    version: '0.4.0',
    serves: 'batched reads of small files, repair of objects, recovery from restored images',
    enables: 'bounded files',
    shardLayout: 5,
    migration: 'enableBounds',
  },
  5: { version: '0.5.0', serves: 'total quotas, snapshot schedules', enables: 'diff, rollback, incremental backups', shardLayout: 6 },
  6: {
    version: '0.7.0',
    serves: 'holds of snapshots, undoing a rollback without free space, leases with lookups',
    enables: 'a recorded feature level, bounded files in copies',
    shardLayout: 6,
  },
  7: { version: '0.8.0', serves: 'scrubs that compare all copies, recovery without a quorum', enables: 'replacing a rank', shardLayout: 6 },
};

/** In ascending order. `dmg pool upgrade`, the status of a pool and the manual's table follow it. */
export const FEATURE_LEVELS: readonly (FeatureLevelRow & { readonly level: FeatureLevel })[] = Object.values(FeatureLevel).map((level) => ({
  level,
  ...ROWS[level],
}));

export function versionOfLevel(level: FeatureLevel): string {
  return ROWS[level].version;
}
