import type { ReactNode } from 'react';

import type { PoolSpace, TargetSpace, Usage } from '../src/reports';
import { formatBytes, formatPercent } from './format';
import { Bar, type Tone } from './widgets';

export const TIERS = ['data', 'metadata'] as const;
export type Tier = (typeof TIERS)[number];

/** The thresholds of the alert rules. */
const SHARE_WARNING = 0.8;
const SHARE_CRITICAL = 0.95;

export function shareOf({ usedBytes, totalBytes }: Usage): number {
  return totalBytes === 0 ? 0 : usedBytes / totalBytes;
}

export function isInService({ state }: TargetSpace): boolean {
  return state === 'up_in' || state === 'up' || state === 'drain';
}

export function targetsInService(pools: readonly PoolSpace[]): TargetSpace[] {
  return pools.flatMap(({ ranks }) => ranks.flatMap(({ targets = [] }) => targets.filter(isInService)));
}

export function totalOf(targets: readonly TargetSpace[], tier: Tier): Usage {
  const sum = (field: keyof Usage): number => targets.reduce((total, target) => total + target[tier][field], 0);
  return { usedBytes: sum('usedBytes'), totalBytes: sum('totalBytes') };
}

export function usageText({ usedBytes, totalBytes }: Usage): string {
  return `${formatBytes(usedBytes)} of ${formatBytes(totalBytes)}`;
}

/** Undefined while there is enough free space. */
export function alarmOf(share: number): Tone | undefined {
  if (share >= SHARE_CRITICAL) return 'bad';
  return share >= SHARE_WARNING ? 'warn' : undefined;
}

export function UsageBar({ usage, subject }: { readonly usage: Usage; readonly subject: string }): ReactNode {
  const share = shareOf(usage);
  return (
    <span className="usage">
      <Bar role="meter" share={share} tone={alarmOf(share) ?? 'busy'} label={`${subject}: ${usageText(usage)} used`} />
      <span>{formatPercent(share)}</span>
    </span>
  );
}
