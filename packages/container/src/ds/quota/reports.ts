import type { Uuid } from '@daos/common';
import type { VosUsage } from '@daos/vos';

/** The space that a container takes on some targets. */
export interface UsageReport extends Pick<VosUsage, 'usedBytes' | 'retainedBytes' | 'isCounted' | 'isExact'> {
  /** The request has asked for it, and aggregation is about to free some of it. */
  readonly isReclaiming: boolean;
}

export const NO_USAGE: UsageReport = { usedBytes: 0, retainedBytes: 0, isCounted: true, isExact: true, isReclaiming: false };

/** 0: none. */
export interface Limits {
  readonly quotaBytes: number;
  readonly totalQuotaBytes: number;
}

export interface ContQuota extends Limits {
  readonly uuid: Uuid;
}

/** See CONT_TGT_SPACE. */
export interface UsageRequest {
  readonly pool: Uuid;
  readonly targets: readonly number[];
  readonly effort: number;
  readonly wantsReclaim: boolean;
  /** With the sums of the previous round. */
  readonly containers: readonly (ContQuota & Figures)[];
}

/** The service's reply to a target that renews its allowance. */
export interface QuotaState extends Limits, Pick<UsageReport, 'usedBytes' | 'retainedBytes' | 'isReclaiming'> {
  readonly targetCount: number;
  /** Of the container's erasure-coded arrays; 0 when it is not known. */
  readonly cellRecords: number;
}

export type Figures = Limits & Pick<UsageReport, 'usedBytes' | 'retainedBytes'>;

export function hasLimits({ quotaBytes, totalQuotaBytes }: Limits): boolean {
  return quotaBytes > 0 || totalQuotaBytes > 0;
}

export function freeOfQuota({ quotaBytes, usedBytes }: Figures): number {
  return (quotaBytes || Infinity) - usedBytes;
}

export function freeOfTotalQuota({ totalQuotaBytes, usedBytes, retainedBytes }: Figures): number {
  return (totalQuotaBytes || Infinity) - usedBytes - retainedBytes;
}

/** The sums for each of `count` containers, of reports that list them in the same order. */
export function sumReports(reports: readonly (readonly UsageReport[])[], count: number): UsageReport[] {
  return Array.from({ length: count }, (_, at) => reports.map((report) => report[at] ?? NO_USAGE).reduce(sum, NO_USAGE));
}

function sum(a: UsageReport, b: UsageReport): UsageReport {
  return {
    usedBytes: a.usedBytes + b.usedBytes,
    retainedBytes: a.retainedBytes + b.retainedBytes,
    isCounted: a.isCounted && b.isCounted,
    isExact: a.isExact && b.isExact,
    isReclaiming: a.isReclaiming || b.isReclaiming,
  };
}
