import { DAOS_VERSION, currentBuild, type ControlLog } from '@daos/control';
import { errorMessage, prometheusText, RateLimit, type MetricSnapshot, type MetricSource } from '@daos/gurt';

import type { EngineInstance } from '../harness/instance.js';

/** So long may an engine take to tell its metrics; Prometheus gives a scrape 10 s by default. */
const ENGINE_TIMEOUT_MS = 5_000;
const COMPLAINT_INTERVAL_MS = 60_000;

/** What a scrape needs of an engine. */
export type ScrapedInstance = Pick<EngineInstance, 'index' | 'state' | 'rank' | 'requireClient'>;

export interface EngineScraperOptions {
  readonly instances: readonly ScrapedInstance[];
  readonly log: Pick<ControlLog, 'error'>;
  /** The server's own metrics. */
  readonly own?: () => readonly MetricSource[];
  /** Per engine. Default 5 s. */
  readonly timeoutMs?: number;
}

/**
 * The metrics of all engines of this host that are ready, each with its rank as a label. An engine that does not answer
 * in time is left out; how often that was, is a metric itself: `engine_scrape_failures`.
 */
export class EngineScraper {
  private readonly failures = new Map<number, number>();
  private readonly complaints = new RateLimit(COMPLAINT_INTERVAL_MS);
  private running: Promise<string> | undefined;

  constructor(private readonly options: EngineScraperOptions) {}

  /** Metrics in Prometheus's text format. Engines are asked once for all who want them at the same time. */
  text(): Promise<string> {
    this.running ??= this.scrape().finally(() => {
      this.running = undefined;
    });
    return this.running;
  }

  private async scrape(): Promise<string> {
    const ready = this.options.instances.filter(({ state }) => state === 'Ready');
    const sources = await Promise.all(ready.map((instance) => this.sourceOf(instance)));
    return prometheusText([...sources, buildSource(), ...(this.options.own?.() ?? [])]);
  }

  private async sourceOf(instance: ScrapedInstance): Promise<MetricSource> {
    const { index, rank } = instance;
    const metrics = await this.metricsOf(instance);
    const labels = rank === undefined ? {} : { rank };
    return { labels, metrics: [...metrics, failureMetric(this.failures.get(index) ?? 0)] };
  }

  private async metricsOf(instance: ScrapedInstance): Promise<readonly MetricSnapshot[]> {
    const { index } = instance;
    try {
      return await instance.requireClient().readMetrics(this.options.timeoutMs ?? ENGINE_TIMEOUT_MS);
    } catch (error) {
      this.failures.set(index, (this.failures.get(index) ?? 0) + 1);
      this.complaints.run(String(index), () => {
        this.options.log.error(`cannot read the metrics of engine ${index}: ${errorMessage(error)}`);
      });
      return [];
    }
  }
}

function failureMetric(value: number): MetricSnapshot {
  return {
    path: 'scrape_failures',
    type: 'counter',
    description: 'Number of scrapes to which this engine did not respond',
    unit: '',
    value,
  };
}

/** A server and its engines come from one package. */
function buildSource(): MetricSource {
  const description = 'Always 1; the labels identify the build of this server';
  return {
    labels: { version: DAOS_VERSION, ...currentBuild() },
    metrics: [{ path: 'build_info', type: 'gauge', description, unit: '', value: 1 }],
  };
}
