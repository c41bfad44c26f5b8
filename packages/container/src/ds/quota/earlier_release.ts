// Translates to and from the RPCs before 0.5.0, whose targets know only bounds of the use, and no total quota.
import { DaosError } from '@daos/common';

import { QuotaVerdict, UsageEffort } from '../../types.js';
import { NO_USAGE, freeOfQuota, type QuotaState, type UsageReport } from './reports.js';

interface Bounds {
  readonly isCounted: boolean;
  readonly lowBytes: number;
  readonly highBytes: number;
}

type Verdict = Pick<QuotaState, 'usedBytes' | 'quotaBytes' | 'targetCount'> & { readonly verdict: number };

export function boundsOf({ isCounted, usedBytes }: UsageReport): Bounds {
  return { isCounted, lowBytes: usedBytes, highBytes: usedBytes };
}

/** A write is refused only by the lower bound. */
export function reportOf({ isCounted, lowBytes, highBytes }: Bounds, effort: number): UsageReport {
  return { ...NO_USAGE, isCounted, isExact: isCounted, usedBytes: effort === UsageEffort.EXACT ? lowBytes : highBytes };
}

export function verdictOf(state: QuotaState): Verdict {
  return { ...state, verdict: freeOfQuota(state) > 0 ? QuotaVerdict.OPEN : QuotaVerdict.FULL };
}

export function stateOf({ verdict, ...figures }: Verdict): QuotaState {
  if (verdict === QuotaVerdict.UNDECIDED) throw new DaosError('AGAIN', 'the use of the container is being counted');
  return { ...figures, totalQuotaBytes: 0, retainedBytes: 0, isReclaiming: false, cellRecords: 0 };
}
