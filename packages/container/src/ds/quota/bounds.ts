import type { Uuid } from '@daos/common';
import type { VosUsage } from '@daos/vos';

/** What some targets know of the bytes that a container uses on them. */
export type UsageBounds = Pick<VosUsage, 'isCounted' | 'lowBytes' | 'highBytes'>;

export const NO_USAGE: UsageBounds = { isCounted: true, lowBytes: 0, highBytes: 0 };

export interface ContQuota {
  readonly uuid: Uuid;
  /** 0: none. */
  readonly quotaBytes: number;
}

/** See CONT_TGT_USAGE. */
export interface UsageRequest {
  readonly pool: Uuid;
  readonly targets: readonly number[];
  readonly effort: number;
  readonly containers: readonly ContQuota[];
}

/** The service's reply to a target that renews its allowance. */
export interface QuotaState {
  readonly verdict: number;
  readonly usedBytes: number;
  readonly quotaBytes: number;
  readonly targetCount: number;
}

/** The sums for each of `count` containers, of reports that list them in the same order. */
export function sumBounds(reports: readonly (readonly UsageBounds[])[], count: number): UsageBounds[] {
  return Array.from({ length: count }, (_, at) => {
    const parts = reports.map((report) => report[at] ?? NO_USAGE);
    const sum = (field: 'lowBytes' | 'highBytes'): number => Math.round(parts.reduce((bytes, part) => bytes + part[field], 0));
    return { isCounted: parts.every(({ isCounted }) => isCounted), lowBytes: sum('lowBytes'), highBytes: sum('highBytes') };
  });
}
