import { ComponentStatus, MapOp, type PoolMap } from '@daos/common';

import type { MapChangeSource } from './map_plan.js';

/** Bits of the pool property `self_heal`. */
export const PoolSelfHeal = { EXCLUDE: 1, REBUILD: 2, DELAY_REBUILD: 4 } as const;

/** Data that is to be moved because the pool's members have changed. */
export interface RebuildRequest {
  /** Map version that names it. */
  readonly version: number;
  /** Changes that come meanwhile join it. Undefined: it waits until another one is not to wait, or is started by hand. */
  readonly delayMs: number | undefined;
}

export interface RebuildRules {
  /** `PoolSelfHeal` bits of the pool. */
  readonly selfHeal: number;
  /** The system's policy lets pools rebuild by themselves. */
  readonly systemRebuilds: boolean;
  /** `DAOS_REBUILD=no`. */
  readonly isDisabled: boolean;
  /** How long the excluded ranks are still waited for. */
  readonly holdMs?: number;
}

const SOON_MS = 2000;
/** Several engines of a host fail, or come back, one after the other. */
const GROUPED_MS = 5000;

/** Whether the pool and the system let data move without a command. */
export function rebuildsAutomatically({ selfHeal, systemRebuilds }: RebuildRules): boolean {
  return systemRebuilds && (selfHeal & (PoolSelfHeal.REBUILD | PoolSelfHeal.DELAY_REBUILD)) !== 0;
}

/** Whether and when data moves after a change of the map. Policies bind what happens by itself, not the administrator. */
export function planRebuild(op: MapOp, version: number, source: MapChangeSource, rules: RebuildRules): RebuildRequest | undefined {
  const { selfHeal, isDisabled, holdMs = 0 } = rules;
  if (version === 0 || isDisabled) return undefined;
  const isDelayed = op === MapOp.EXCLUDE && (selfHeal & PoolSelfHeal.DELAY_REBUILD) !== 0;
  if (source === 'detection' && !rebuildsAutomatically(rules)) return undefined;
  if (isDelayed) return { version, delayMs: undefined };
  return { version, delayMs: op === MapOp.EXTEND ? SOON_MS : Math.max(GROUPED_MS, holdMs) };
}

export interface ResumptionRules extends RebuildRules {
  /** Property `reintegration:no_data_sync`. */
  readonly isReadOnly: boolean;
  /** The administrator asks for it. */
  readonly isByHand: boolean;
}

/** Whether and when data moves that a new leader, or the administrator, finds unmoved: as of `RebuildRequest`, undefined for not at all. */
export function planResumption(
  map: PoolMap,
  { selfHeal, systemRebuilds, isDisabled, isReadOnly, isByHand, holdMs = 0 }: ResumptionRules,
): Pick<RebuildRequest, 'delayMs'> | undefined {
  if (isDisabled) return undefined;
  const delayMs = isByHand ? 0 : GROUPED_MS;
  if (map.targets.some(({ status }) => (status & (ComponentStatus.UP | ComponentStatus.DRAIN)) !== 0)) return { delayMs };
  if (isReadOnly || !map.targets.some(({ status }) => status === ComponentStatus.DOWN)) return undefined;
  if ((selfHeal & PoolSelfHeal.DELAY_REBUILD) !== 0) return { delayMs: undefined };
  const isAutomatic = systemRebuilds && (selfHeal & PoolSelfHeal.REBUILD) !== 0;
  if (isByHand) return { delayMs };
  return isAutomatic ? { delayMs: Math.max(delayMs, holdMs) } : undefined;
}
