import type { ReactNode } from 'react';

import type { RebuildReport } from '../src/reports';
import { formatBytes, formatCount, formatDuration, plural } from './format';
import { Bar } from './widgets';

/** A rate over less time says nothing. */
const RATE_SECONDS_MIN = 2;

export function RebuildProgress(rebuild: RebuildReport & { readonly pool: string }): ReactNode {
  const { pool, objects, totalObjects, bytes, seconds, isStalled } = rebuild;
  const share = totalObjects === 0 ? 0 : Math.min(1, objects / totalObjects);
  const hasRate = seconds >= RATE_SECONDS_MIN && !isStalled;
  const parts = [
    `${formatCount(objects)} of ${plural(totalObjects, 'object')}`,
    formatBytes(bytes),
    ...(isStalled ? ['no progress'] : []),
    ...(hasRate ? [`${formatBytes(bytes / seconds)}/s`] : []),
    ...(hasRate && share > 0 && share < 1 ? [`about ${formatDuration((seconds * (1 - share)) / share)} left`] : []),
  ];
  return (
    <div className="rebuild">
      <span>
        Rebuild of <strong>{pool}</strong>
      </span>
      <span className="muted">{totalObjects === 0 ? 'scanning for objects' : parts.join(' · ')}</span>
      <Bar role="progressbar" share={share} tone="busy" label={`Rebuild of ${pool}`} />
    </div>
  );
}

export function rebuildSummary({ state, objects, bytes, seconds, failure }: RebuildReport): string {
  if (failure !== undefined) return `${state}: ${failure}`;
  return state === 'done' ? `done: ${plural(objects, 'object')}, ${formatBytes(bytes)} in ${formatDuration(seconds)}` : state;
}
