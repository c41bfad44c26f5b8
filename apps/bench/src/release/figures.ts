import { sumOf } from '../measure/host_counters.js';
import type { Results, Sample } from './results.js';

export const PHASES = ['warm', 'new'] as const;
export type Phase = (typeof PHASES)[number];

export const MISSING = 'n/a';

/** The figures of the first round (`new`), or the means of the later ones (`warm`). What was not measured is NaN. */
export class Figures {
  private readonly samples: readonly Sample[];

  constructor(results: Results, phase: Phase) {
    this.samples = Object.values(results).flatMap(({ samples }) => samples.filter(({ round }) => (round === 0) === (phase === 'new')));
  }

  value(id: string, system: string): number {
    const found = this.samples.filter((sample) => sample.id === id && sample.system === system);
    return sumOf(found, ({ value }) => value) / found.length;
  }

  ratio(id: string, system: string, other: string): number {
    return this.value(id, system) / this.value(id, other);
  }

  /** Relative to CephFS. Jobs are measured in seconds, so the ratio is inverted. */
  mountSpeed(job: string, mode: string): number {
    return this.ratio(job, 'cephfs', mode);
  }

  /** The geometric mean. */
  meanMountSpeed(jobs: readonly string[], mode: string): number {
    return Math.exp(sumOf(jobs, (job) => Math.log(this.mountSpeed(job, mode))) / jobs.length);
  }

  jobsWon(jobs: readonly string[], mode: string): string {
    const speeds = jobs.map((job) => this.mountSpeed(job, mode));
    return speeds.some(Number.isNaN) ? MISSING : `${speeds.filter((speed) => speed > 1).length}/${jobs.length}`;
  }
}

/** A loss is bold. */
export function formatRatio(ratio: number, isLoss = ratio < 1): string {
  if (!Number.isFinite(ratio)) return MISSING;
  return isLoss ? `**${ratio.toFixed(2)}**` : ratio.toFixed(2);
}
