import { terminalTable } from '../measure/table.js';
import type { Job } from './job.js';
import type { Usage } from './usage.js';

export type Outcome = ({ readonly status: 'ok' } & Usage) | { readonly status: 'skipped' | 'failed'; readonly reason: string };

export interface Result {
  readonly job: Pick<Job, 'id' | 'name'>;
  readonly place: string;
  readonly outcome: Outcome;
}

/** One outcome for several rounds: the time of the fastest and the memory of the largest, unless a round did not succeed. */
export function bestOf(a: Outcome, b: Outcome): Outcome {
  if (a.status !== 'ok') return b.status === 'failed' ? b : a;
  if (b.status !== 'ok') return b;
  const peakRssBytes = (b.peakRssBytes ?? 0) > (a.peakRssBytes ?? 0) ? b.peakRssBytes : a.peakRssBytes;
  return { ...(b.seconds < a.seconds ? b : a), peakRssBytes };
}

export function resultTable(results: readonly Result[]): string {
  const table = terminalTable(['job', 'where', 'seconds', 'CPU seconds', 'dfuse peak MB'], [0, 1]);
  for (const [i, { job, place, outcome }] of results.entries()) {
    const figures =
      outcome.status === 'ok'
        ? [outcome.seconds.toFixed(2), outcome.cpuSeconds.toFixed(2), megabytes(outcome.peakRssBytes) ?? '']
        : [{ colSpan: 3, hAlign: 'left' as const, content: `${outcome.status}: ${outcome.reason}` }];
    table.push([job.id === results[i - 1]?.job.id ? '' : job.name, place, ...figures]);
  }
  return table.toString();
}

export function resultJson({ job, place, outcome }: Result): string {
  const details =
    outcome.status === 'ok'
      ? { seconds: Number(outcome.seconds.toFixed(4)), cpu_seconds: outcome.cpuSeconds, dfuse_peak_mb: megabytes(outcome.peakRssBytes) }
      : { reason: outcome.reason };
  return JSON.stringify({ job: job.id, name: job.name, place, status: outcome.status, ...details });
}

function megabytes(bytes: number | undefined): number | null {
  return bytes === undefined ? null : Math.round(bytes / 1e6);
}
