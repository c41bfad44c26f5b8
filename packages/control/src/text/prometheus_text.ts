export type MetricSetType = 'counter' | 'gauge' | 'summary' | 'histogram' | 'generic';

export type MetricLabels = Readonly<Record<string, string>>;

/** One value of a counter, a gauge, or of what tells no type. */
export interface SimpleMetric {
  readonly labels: MetricLabels;
  readonly value: number;
}

/** Values counted below upper bounds (cumulated, the last is infinite), or at quantiles. */
export interface SampledMetric {
  readonly labels: MetricLabels;
  readonly sampleCount: number;
  readonly sampleSum: number;
  readonly buckets: readonly { readonly upperBound: number; readonly cumulativeCount: number }[];
  readonly quantiles: readonly { readonly quantile: number; readonly value: number }[];
}

export type ScrapedMetric = SimpleMetric | SampledMetric;

/** All metrics of one name. */
export interface MetricSet {
  readonly name: string;
  readonly type: MetricSetType;
  readonly description: string;
  readonly metrics: readonly ScrapedMetric[];
}

export function isSampled(metric: ScrapedMetric): metric is SampledMetric {
  return 'sampleCount' in metric;
}

/** Text that is not in Prometheus's format. */
export class PrometheusTextError extends Error {
  override readonly name = 'PrometheusTextError';
}

const SAMPLE_RE = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})?\s+(\S+)(?:\s+-?\d+)?$/;
const LABEL_RE = /\s*([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"\s*(?:,|$)/y;
const TYPES: Readonly<Record<string, MetricSetType>> = {
  counter: 'counter',
  gauge: 'gauge',
  summary: 'summary',
  histogram: 'histogram',
  untyped: 'generic',
};

/** Reads Prometheus's text format, version 0.0.4; sets come in the order of their names. Throws `PrometheusTextError`. */
export function parsePrometheusText(text: string): MetricSet[] {
  const sets = new Map<string, SetBuilder>();
  const setOf = (name: string): SetBuilder => {
    const set = sets.get(name) ?? new SetBuilder(name);
    sets.set(name, set);
    return set;
  };
  text.split('\n').forEach((line, i) => {
    const trimmed = line.trim();
    if (trimmed === '') return;
    if (trimmed.startsWith('#')) readComment(trimmed, setOf);
    else readSample(trimmed, i + 1, sets, setOf);
  });
  return [...sets.values()].map((set) => set.build()).sort((a, b) => (a.name < b.name ? -1 : 1));
}

function readComment(line: string, setOf: (name: string) => SetBuilder): void {
  const [, keyword, name = '', rest = ''] = /^#\s+(HELP|TYPE)\s+(\S+)\s*(.*)$/.exec(line) ?? [];
  if (keyword === 'HELP') setOf(name).description = unescape(rest);
  if (keyword === 'TYPE') setOf(name).type = TYPES[rest] ?? 'generic';
}

function readSample(line: string, lineNumber: number, sets: ReadonlyMap<string, SetBuilder>, setOf: (name: string) => SetBuilder): void {
  const [, name, labelText = '', valueText = ''] = SAMPLE_RE.exec(line) ?? [];
  const value = numberOf(valueText);
  const labels = labelsOf(labelText);
  if (name === undefined || value === undefined || !labels)
    throw new PrometheusTextError(`cannot parse line ${lineNumber} of the metrics: ${line.slice(0, 80)}`);
  const [, base = '', part = ''] = /^(.*)_(bucket|sum|count)$/.exec(name) ?? [];
  const whole = sets.get(base);
  if (whole?.isSampled === true) whole.addPart(part, labels, value);
  else setOf(name).addPart('', labels, value);
}

function labelsOf(text: string): Map<string, string> | undefined {
  const labels = new Map<string, string>();
  LABEL_RE.lastIndex = 0;
  for (let at = 0; at < text.trimEnd().length; at = LABEL_RE.lastIndex) {
    const [, name, value] = LABEL_RE.exec(text) ?? [];
    if (name === undefined || value === undefined) return undefined;
    labels.set(name, unescape(value));
  }
  return labels;
}

function numberOf(text: string): number | undefined {
  const infinite = /^([+-]?)Inf$/.exec(text);
  if (infinite) return infinite[1] === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  if (text === 'NaN' || text === 'Nan') return Number.NaN;
  const value = Number(text);
  return text === '' || Number.isNaN(value) ? undefined : value;
}

function unescape(text: string): string {
  return text.replaceAll(/\\(.)/g, (_, character: string) => (character === 'n' ? '\n' : character));
}

interface SampledBuilder {
  labels: MetricLabels;
  sampleCount: number;
  sampleSum: number;
  buckets: { upperBound: number; cumulativeCount: number }[];
  quantiles: { quantile: number; value: number }[];
}

/** Gathers the lines of one name. */
class SetBuilder {
  type: MetricSetType = 'generic';
  description = '';
  private readonly simple: SimpleMetric[] = [];
  private readonly sampled = new Map<string, SampledBuilder>();

  constructor(readonly name: string) {}

  get isSampled(): boolean {
    return this.type === 'histogram' || this.type === 'summary';
  }

  /** `part` is `bucket`, `sum`, `count`, or empty for the name itself. */
  addPart(part: string, labels: Map<string, string>, value: number): void {
    if (!this.isSampled) {
      this.simple.push({ labels: Object.fromEntries(labels), value });
      return;
    }
    const bound = numberOf((part === 'bucket' ? labels.get('le') : labels.get('quantile')) ?? '');
    labels.delete(part === 'bucket' ? 'le' : 'quantile');
    const metric = this.sampledOf(Object.fromEntries(labels));
    if (part === 'sum') metric.sampleSum = value;
    else if (part === 'count') metric.sampleCount = value;
    else if (part === 'bucket') metric.buckets.push({ upperBound: bound ?? Number.NaN, cumulativeCount: value });
    else metric.quantiles.push({ quantile: bound ?? Number.NaN, value });
  }

  build(): MetricSet {
    const { name, type, description } = this;
    return { name, type, description, metrics: [...this.simple, ...this.sampled.values()] };
  }

  private sampledOf(labels: MetricLabels): SampledBuilder {
    const key = JSON.stringify(Object.entries(labels).sort());
    const metric = this.sampled.get(key) ?? { labels, sampleCount: 0, sampleSum: 0, buckets: [], quantiles: [] };
    this.sampled.set(key, metric);
    return metric;
  }
}
