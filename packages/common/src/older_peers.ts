// A server rejects an RPC that is newer than its release with DER_UNREG, without executing it. That is the only sign of its level before
// 0.7.0, and of a downgrade to such a release. Callers decide what to do instead; only this module interprets and remembers the rejection.
import { systemClock, type Clock } from '@daos/gurt';

import { DaosError, isDaosError } from './error.js';
import { RECORDED_LEVEL_MIN, versionOfLevel, type FeatureLevel } from './feature_level.js';

/** A rejected level is tried again after this long: the server may have been upgraded. */
const REJECTED_MS = 60_000;

export function isUnknownRpc(error: unknown): boolean {
  return isDaosError(error, 'UNREG');
}

/** The result of `call`, or of `earlier` if the server does not know the RPC. */
export async function orEarlier<T, U = T>(call: Promise<T>, earlier: () => U | Promise<U>): Promise<T | U> {
  try {
    return await call;
  } catch (error) {
    if (!isUnknownRpc(error)) throw error;
    return earlier();
  }
}

/** `action` completes "cannot". */
export function olderServerError(level: FeatureLevel, action: string, server = 'a server'): DaosError {
  return new DaosError(
    'NOTSUPPORTED',
    `cannot ${action}: ${server} runs an older release; upgrade it to ${versionOfLevel(level)} or later`,
  );
}

/** For a call without a fallback: DER_NOTSUPPORTED, with the version to install, if the server does not know the RPC. */
export function needsLevel<T>(level: FeatureLevel, action: string, call: Promise<T>): Promise<T> {
  return orEarlier(call, () => Promise.reject(olderServerError(level, action)));
}

interface KnownPool {
  /** As reported by its service: 0 if it has none on record. Absent: every level is tried. */
  readonly featureLevel?: number;
}

/** Which optional RPCs are worth sending to the engines of a pool. */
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

/** Shared by all users of a pool handle. */
export function featuresOf(pool: KnownPool): PoolFeatures {
  let features = featuresByHandle.get(pool);
  if (!features) featuresByHandle.set(pool, (features = new PoolFeatures(pool)));
  return features;
}
