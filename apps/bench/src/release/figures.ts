import { sumOf } from '../measure/host_counters.js';
import type { Results, Sample } from './results.js';

export const PHASES = ['warm', 'new'] as const;
export type Phase = (typeof PHASES)[number];

export const MISSING = 'n/a';

/** How two systems compare, in each repeat that has measured both. */
export class Ratio {
  constructor(readonly repeats: readonly number[]) {}

  /** The geometric mean of several, repeat by repeat. */
  static meanOf(ratios: readonly Ratio[]): Ratio {
    const count = Math.min(...ratios.map(({ repeats }) => repeats.length));
    return new Ratio(Array.from({ length: count }, (_, i) => geometricMean(ratios.map(({ repeats }) => repeats[i] as number))));
  }

  /** The geometric mean of the repeats; NaN without any. */
  get value(): number {
    return geometricMean(this.repeats);
  }

  /** The factor by which the farthest repeat differs from `value`; NaN with fewer than two. */
  get spread(): number {
    const { repeats, value } = this;
    return repeats.length < 2 ? Number.NaN : Math.max(...repeats.flatMap((one) => [one / value, value / one]));
  }

  get isTie(): boolean {
    return Math.max(this.value, 1 / this.value) <= this.spread;
  }

  /** A loss is bold. */
  format(isLessBetter = false): string {
    const { value } = this;
    if (!Number.isFinite(value)) return MISSING;
    if (this.isTie) return `${value.toFixed(2)} (tie)`;
    return (isLessBetter ? value > 1 : value < 1) ? `**${value.toFixed(2)}**` : value.toFixed(2);
  }

  formatSpread(): string {
    return Number.isFinite(this.spread) ? `${Math.round(100 * (this.spread - 1))} %` : MISSING;
  }
}

/** The figures of the first round (`new`), or the means of the later ones (`warm`). What was not measured is NaN. */
export class Figures {
  private readonly samples: readonly Sample[];

  constructor(results: Results, phase: Phase) {
    this.samples = Object.values(results).flatMap(({ samples }) => samples.filter(({ round }) => (round === 0) === (phase === 'new')));
  }

  value(id: string, system: string): number {
    return geometricMean([...this.byRepeat(id, system).values()]);
  }

  ratio(id: string, system: string, other: string): Ratio {
    const others = this.byRepeat(id, other);
    return new Ratio(
      [...this.byRepeat(id, system)].flatMap(([repeat, own]) => (others.has(repeat) ? own / (others.get(repeat) as number) : [])),
    );
  }

  /** Relative to CephFS. Jobs are measured in seconds, so the ratio is inverted. */
  mountSpeeds(jobs: readonly string[], mode: string): Ratio[] {
    return jobs.map((job) => this.ratio(job, 'cephfs', mode));
  }

  private byRepeat(id: string, system: string): Map<number, number> {
    const found = this.samples.filter((sample) => sample.id === id && sample.system === system);
    const repeats = [...new Set(found.map(({ repeat = 0 }) => repeat))];
    return new Map(
      repeats.map((wanted) => {
        const rounds = found.filter(({ repeat = 0 }) => repeat === wanted);
        return [wanted, sumOf(rounds, ({ value }) => value) / rounds.length];
      }),
    );
  }
}

function geometricMean(values: readonly number[]): number {
  return Math.exp(sumOf(values, Math.log) / values.length);
}
