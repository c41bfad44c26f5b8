// Exports that DAOS itself does not use. They remain for the programs that import them.
import { systemClock, type Clock } from '@daos/gurt';

import { RECORDED_LEVEL_MIN, type FeatureLevel } from './feature_level.js';
import { isUnknownRpc, olderServerError, orEarlier } from './previous_release.js';

/** A rejected level is tried again after this long: the server may have been upgraded. */
const REJECTED_MS = 60_000;

/** @deprecated DER_NOTSUPPORTED, with the version to install, if the server does not know the RPC. */
export function needsLevel<T>(level: FeatureLevel, action: string, call: Promise<T>): Promise<T> {
  return orEarlier(call, () => Promise.reject(olderServerError(level, action)));
}

interface KnownPool {
  /** As reported by its service: 0 if it has none on record. Absent: every level is tried. */
  readonly featureLevel?: number;
}

/** @deprecated Which optional RPCs are worth sending to the engines of a pool. */
export class PoolFeatures {
  private readonly rejectedUntilMs = new Map<FeatureLevel, number>();

  constructor(
    private readonly pool: KnownPool = {},
    private readonly clock: Pick<Clock, 'monotonicMs'> = systemClock,
  ) {}

  /** A level that pools record needs that record. A lower one is assumed until an engine rejects it. */
  has(level: FeatureLevel): boolean {
    if (level >= RECORDED_LEVEL_MIN && level > (this.pool.featureLevel ?? level)) return false;
    const untilMs = this.rejectedUntilMs.get(level);
    return untilMs === undefined || this.clock.monotonicMs() >= untilMs;
  }

  /** Takes the failure of an RPC of this level. True if the engine lacks the level. */
  noteFailure(level: FeatureLevel, error: unknown): boolean {
    if (!isUnknownRpc(error)) return false;
    this.noteMissing(level);
    return true;
  }

  noteMissing(level: FeatureLevel): void {
    this.rejectedUntilMs.set(level, this.clock.monotonicMs() + REJECTED_MS);
  }
}

const featuresByHandle = new WeakMap<KnownPool, PoolFeatures>();

/** @deprecated Shared by all users of a pool handle. */
export function featuresOf(pool: KnownPool): PoolFeatures {
  let features = featuresByHandle.get(pool);
  if (!features) featuresByHandle.set(pool, (features = new PoolFeatures(pool)));
  return features;
}
