import { AvailableShare, availableShare, type TierSpace } from '@daos/common/internal';

export type SchedTierSpace = TierSpace;

export interface Pressure {
  /** 0 (none) to 5. */
  readonly level: number;
  /** More than so many percent are available in every tier; 0 at the highest level. */
  readonly freePercent: number;
  /** Share of the thread that reclaiming space is entitled to. */
  readonly gcPercent: number;
}

const NONE: Pressure = { level: 0, freePercent: 40, gcPercent: 10 };
const HIGHEST: Pressure = { level: 5, freePercent: 0, gcPercent: 90 };

/** From none to the highest. */
export const PRESSURES: readonly Pressure[] = [
  NONE,
  { level: 1, freePercent: 30, gcPercent: 30 },
  { level: 2, freePercent: 20, gcPercent: 45 },
  { level: 3, freePercent: 10, gcPercent: 60 },
  { level: 4, freePercent: 5, gcPercent: 75 },
  HIGHEST,
];

export const NO_PRESSURE = NONE;
/** From this level on, reclamation does not rest for clients. */
export const PRESSURE_LEVEL_SHORT = (PRESSURES.find(({ freePercent }) => freePercent < 100 * AvailableShare.SHORT) ?? HIGHEST).level;
export const PRESSURE_LEVEL_MAX = HIGHEST.level;

/** The fullest tier decides. */
export function pressureOf(tiers: readonly SchedTierSpace[]): Pressure {
  const percent = 100 * availableShare(tiers);
  return PRESSURES.find(({ freePercent }) => percent > freePercent) ?? HIGHEST;
}
